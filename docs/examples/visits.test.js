// This test fails on purpose: ioredis repeats the INCR whose reply is lost, so the visit counts twice.
// Run it with: raftkv exec --fail-unused-faults -- node --test visits.test.js
const { test } = require('node:test');
const assert = require('node:assert');
const Redis = require('ioredis');

test('a visit counts once', async (t) => {
  const redis = new Redis(process.env.REDIS_URL);
  t.after(() => redis.disconnect());
  await redis.call('RAFTKV.FAULT', 'lose-reply', 'INCR', 'once');
  await redis.incr('visits');
  assert.strictEqual(await redis.get('visits'), '1');
});
