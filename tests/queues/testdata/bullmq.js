const { Queue, Worker } = require('bullmq');
const readline = require('node:readline');

const [role, port, db] = process.argv.slice(2);
const connection = { host: '127.0.0.1', port: Number(port), db: Number(db) };

async function produce() {
  const queue = new Queue('jobs', { connection, defaultJobOptions: { removeOnComplete: 1000 } });
  queue.on('error', e => console.error(e.message));
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [n, seconds] = line.split(' ');
    try {
      // ioredis sends a command again if its connection breaks: with an id that is no second job.
      await queue.add('job', { n }, { jobId: `job-${n}`, delay: seconds * 1000 });
      console.log(`pushed ${n}`);
    } catch (e) {
      console.log(`failed ${n} ${e.message}`);
    }
  }
}

function work() {
  // A job that was fetched without an answer has stalled, and comes again when its lock is over.
  const options = { connection, concurrency: 5, lockDuration: 4000, stalledInterval: 2000, maxStalledCount: 100, runRetryDelay: 500 };
  new Worker('jobs', async job => console.log(`done ${job.data.n}`), options).on('error', e => console.error(e.message));
}

role === 'produce' ? produce() : work();
