const { createCluster } = require('redis');
const session = require('express-session');
const { Keyv } = require('keyv');
const { default: KeyvRedis } = require('@keyv/redis');
const { addrs, written, again, same, rounds } = require('./rounds');

const cluster = createCluster({
  rootNodes: addrs.map((addr) => ({ url: `redis://${addr}` })),
  topologyRefreshOnReconnectionAttemptStrategy: 500,
});
cluster.on('error', () => {}); // of one connection; commands have errors of their own
let store; // connect-redis can only be imported
const cache = new Keyv({ store: new KeyvRedis(cluster, { throwOnErrors: true }), namespace: 'cache' });

// With a listener, Keyv answers a failed call like a missing key. Without one, a lost connection ends the process.
let failure;
cache.on('error', (err) => { failure = err; });
async function cached(name, ...args) {
  failure = undefined;
  const value = await cache[name](...args);
  if (failure) throw failure;
  return value;
}

// call makes a promise of a function of the store that takes a callback.
const call = (name, ...args) => new Promise((done, fail) => {
  store[name](...args, (err, value) => (err ? fail(err) : done(value)));
});

const data = (user) => ({ user, cookie: new session.Cookie({ maxAge: 600000 }) });

async function round(n) {
  const id = `user${n}`;
  await again('a new session', () => call('set', id, data(n)));
  await again('a longer session', () => call('touch', id, data(n)));
  written.set(id, n);
  await again('another session', () => call('set', `${id}b`, data(n)));
  await again('its end', () => call('destroy', `${id}b`));
  same('a session that was ended', (await again('get', () => call('get', `${id}b`)))?.user, undefined);

  await again('a cached value', () => cached('set', id, { n }, 600000));
  same('the cached value', await again('get', () => cached('get', id)), { n });
  await again('its deletion', () => cached('delete', id));
  same('the deleted value', await again('get', () => cached('get', id)), undefined);
}

const get = async (id) => (await call('get', id))?.user;
Promise.all([import('connect-redis'), cluster.connect()]).then(([{ RedisStore }]) => {
  store = new RedisStore({ client: cluster, prefix: 'session:' });
  return rounds({ round, get, close: () => cluster.close() });
});
