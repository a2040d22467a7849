// Prints how much processor time a server needs for one of BullMQ's scripts, on a short queue and on one
// of a million jobs: node bullmq-million.js PORT. It takes a port of the leader, and leaves the jobs there.
const { Queue, Worker } = require('bullmq');
const Redis = require('ioredis');

const connection = { host: '127.0.0.1', port: Number(process.argv[2]) };
const redis = new Redis(connection);
const queue = new Queue('million', { connection });
const rounds = 3000;

async function seconds() {
  const info = await redis.info('cpu');
  return Number(/used_cpu_sys:(\S+)/.exec(info)[1]) + Number(/used_cpu_user:(\S+)/.exec(info)[1]);
}

async function measure(what, work) {
  const [waiting, before] = [await queue.getWaitingCount(), await seconds()];
  await work();
  console.log(`${what} with ${waiting} waiting: ${Math.round((await seconds() - before) / rounds * 1e6)} us a job`);
}

async function round() {
  await measure('add', async () => {
    for (let n = 0; n < rounds; n += 10) await Promise.all(Array.from({ length: 10 }, () => queue.add('job', { n })));
  });
  let worker, done = 0;
  await measure('finish and fetch', () => new Promise(end => {
    worker = new Worker('million', async () => ++done === rounds && end(), { connection, concurrency: 10 });
  }));
  await worker.close();
}

// fill copies a job, which is much faster than a million scripts.
async function fill() {
  const job = await redis.hgetall(queue.toKey((await queue.add('job', { n: 0 })).id));
  for (let n = 0; n < 1e6; n += 1000) {
    const ids = Array.from({ length: 1000 }, (_, i) => `copy-${n + i}`);
    const replies = await redis.pipeline([...ids.map(id => ['hset', queue.toKey(id), job]), ['lpush', queue.toKey('wait'), ...ids]]).exec();
    for (const [error] of replies) if (error) throw error;
  }
}

round().then(fill).then(round).then(() => process.exit());
