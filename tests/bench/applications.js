// The application workloads of `go run . standalone`: node applications.js WORKLOAD SIZE PORT SECONDS
// It prints one line when the measurement begins, and one with the result, as JSON, when it ends.
const net = require('net');

const [workload, ...numbers] = process.argv.slice(2);
const [size, port, seconds] = numbers.map(Number);
const host = '127.0.0.1';

const encode = command => `*${command.length}\r\n` + command.map(arg => `$${String(arg).length}\r\n${arg}\r\n`).join('');
const randomKey = prefix => `${prefix}${Math.random() * 1e5 | 0}`;
const bulkString = reply => reply.split('\r\n')[1];

// complete reports whether text has count replies. It throws an error reply.
function complete(text, count) {
  let at = 0;
  for (let left = count; left > 0; left--) {
    const end = text.indexOf('\r\n', at), kind = text[at], length = Number(text.slice(at + 1, end));
    if (end < 0) return false;
    if (kind === '-') throw new Error(text);
    at = end + 2 + (kind === '$' && length >= 0 ? length + 2 : 0);
    if (kind === '*' && length > 0) left += length;
  }
  return at <= text.length;
}

// connect returns a function that sends commands in one write, and resolves to the text of their replies. A client
// library would take more processor time from the servers.
async function connect() {
  const socket = net.connect({ host, port, noDelay: true }).setEncoding('latin1');
  let text, count, resolve;
  socket.on('data', data => { if (complete(text += data, count)) resolve(text); });
  const send = (...commands) => new Promise(done => {
    [text, count, resolve] = ['', commands.length, done];
    socket.write(commands.map(encode).join(''));
  });
  await send(['PING']);
  return send;
}

const connectMany = count => Promise.all(Array.from({ length: count }, connect));

// repeat has each client repeat a step while time is left, and returns the number of steps.
async function repeat(clients, timeLeft, step) {
  let steps = 0;
  await Promise.all(clients.map(async client => { for (; timeLeft(); steps++) await step(client); }));
  return steps;
}

async function script(text, keys, ...args) {
  const clients = await connectMany(size), sha = bulkString(await clients[0](['SCRIPT', 'LOAD', text]));
  return timeLeft => repeat(clients, timeLeft, (send, chosen = keys()) => send(['EVALSHA', sha, chosen.length, ...chosen, ...args]));
}

async function counter(enclose) {
  const clients = await connectMany(size);
  return timeLeft => repeat(clients, timeLeft, (send, key = randomKey('count')) => send(...enclose([['INCR', key], ['EXPIRE', key, 60]])));
}

// jobs has 16 producers keep a backlog of at most size jobs for 16 workers.
async function jobs(command, ...timeout) {
  const ready = '{jobs}ready', active = '{jobs}active';
  const producers = await connectMany(16), workers = await connectMany(16), paused = [];
  const push = (send, count) => send(['LPUSH', ready, ...Array.from({ length: count }, () => `job${pushed++}`)]);
  let pushed = 0, done = 0, stopped = false;
  await producers[0](['DEL', ready, active]);
  await push(producers[0], size);
  return async timeLeft => {
    const working = repeat(workers, () => !stopped, async send => {
      await send(['LREM', active, 1, bulkString(await send([command, ready, active, 'RIGHT', 'LEFT', ...timeout]))]);
      done++;
      paused.shift()?.();
    });
    await repeat(producers, timeLeft, async send => {
      if (pushed - done >= size) await new Promise(resume => paused.push(resume));
      await push(send, 1);
    });
    stopped = true;
    await push(producers[0], workers.length); // ends the workers that are blocked
    return working;
  };
}

const limiter = "local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end return n";
const transfer = "redis.call('DECRBY', KEYS[1], 1) return redis.call('INCRBY', KEYS[2], 1)";
const job = { name: 'job', data: { user: 42 }, opts: { removeOnComplete: true } };

// emptyQueue returns a queue of BullMQ whose keys are in one slot.
async function emptyQueue() {
  const queue = new (require('bullmq').Queue)('{bull}', { connection: { host, port } });
  await queue.obliterate({ force: true });
  await queue.add(job.name, job.data, job.opts); // loads the script
  return queue;
}

// Each workload prepares its data and clients, and returns the function that is measured.
const workloads = {
  limiter: () => script(limiter, () => [randomKey('limit')], 60000),
  hotlimiter: () => script(limiter, () => ['hot'], 60000),
  transfer: () => script(transfer, () => [randomKey('account'), randomKey('account')]),
  multi: () => counter(commands => [['MULTI'], ...commands, ['EXEC']]),
  nomulti: () => counter(commands => commands),
  blmove: () => jobs('BLMOVE', 0),
  lmove: () => jobs('LMOVE'), // only for a backlog that never runs out

  async bulladd() {
    const queue = await emptyQueue();
    return timeLeft => repeat(Array(size).fill(queue), timeLeft, () => queue.add(job.name, job.data, job.opts));
  },

  // It works off 3,000 jobs, however long that takes.
  async bullprocess() {
    const queue = await emptyQueue(), count = 3000;
    for (let added = 0; added < count; added += 250) await queue.addBulk(Array(250).fill(job));
    const options = { connection: { host, port }, concurrency: size, autorun: false };
    const worker = new (require('bullmq').Worker)(queue.name, async () => {}, options);
    await worker.waitUntilReady();
    return () => new Promise(resolve => {
      let done = 0;
      worker.on('completed', () => { if (++done === count) resolve(done); }).run();
    });
  },
};

async function main() {
  const measured = await workloads[workload]();
  console.log('{}');
  const start = performance.now(), before = process.cpuUsage();
  const operations = await measured(() => performance.now() < start + seconds * 1000);
  const { user, system } = process.cpuUsage(before);
  console.log(JSON.stringify({ operations, seconds: (performance.now() - start) / 1000, microseconds: user + system }));
  process.exit();
}

main();
