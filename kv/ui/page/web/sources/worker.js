// The playground's worker. It connects the simulator's host (kv/verify/sim/browser) to instances of the simulator's module,
// and paces the run. Its source text becomes the worker's script, so it must refer to nothing outside this function.
export function work() {
  const SLICE = 40; // ms of computing between two reports
  const STRIDE = 10; // virtual ms in one call
  const WARM_UP = 4000; // virtual ms before a new overview appears, so that its charts are not empty
  const ENDED = Symbol('the process has ended');
  const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];
  const instances = new Map();
  let host, module, imports, bytes, words, longs, parameters;
  let lastID = 0;
  let outputs = []; // [name, text], not posted yet
  let failure = '';

  // decode reverses sevenBits of playground.go.
  function decode(text) {
    const out = new Uint8Array(Math.floor(text.length * 7 / 8));
    for (let i = 0, at = 0, pending = 0, bits = 0; i < text.length; i++) {
      pending = pending << 7 | text.charCodeAt(i) & 127;
      if ((bits += 7) >= 8) out[at++] = pending >> (bits -= 8);
    }
    return out;
  }

  // A memory that grows empties the old views of it.
  function hostBytes() {
    if (!bytes?.length) {
      const { buffer } = host.mem ?? host.memory;
      [bytes, words, longs] = [new Uint8Array(buffer), new Int32Array(buffer), new BigInt64Array(buffer)];
    }
    return bytes;
  }

  function bytesOf(id) {
    const instance = instances.get(id);
    if (!instance.bytes?.length) instance.bytes = new Uint8Array(instance.exports.memory.buffer);
    return instance.bytes;
  }

  function copy(to, at, from, start, size) {
    if (at + size > to.length || start + size > from.length) return 0;
    if (size > 64) to.set(from.subarray(start, start + size), at);
    else for (let i = 0; i < size; i++) to[at + i] = from[start + i];
    return 1;
  }

  const worker = {
    emit(at, size) {
      const text = decoder.decode(hostBytes().subarray(at, at + size));
      const cut = text.indexOf('\n');
      if (text.startsWith('error\n')) failure = text.slice(cut + 1);
      else outputs.push([text.slice(0, cut), text.slice(cut + 1)]);
    },
    compile(at, size) { module = new WebAssembly.Module(hostBytes().subarray(at, at + size)); },
    instantiate() {
      try {
        instances.set(++lastID, { exports: new WebAssembly.Instance(module, imports).exports });
        return lastID;
      } catch {
        return 0;
      }
    },
    call(id, size) {
      try {
        const { exports } = instances.get(id);
        if (size < 0) exports._initialize();
        else exports.step(size);
        return 1;
      } catch {
        return 0; // the host records the trap, unless it has ended the process itself
      }
    },
    read: (id, address, at, size) => copy(hostBytes(), at, bytesOf(id), address >>> 0, size),
    write: (id, address, at, size) => copy(bytesOf(id), address >>> 0, hostBytes(), at, size),
    release(id) { instances.delete(id); },
  };

  // The host's own runtime needs a clock that advances. It has no arguments, files or randomness.
  function startHost(code) {
    const view = () => new DataView(hostBytes().buffer);
    const none = (count, size) => { view().setUint32(count, 0); view().setUint32(size, 0); return 0; };
    const wasi = {
      args_sizes_get: none, environ_sizes_get: none, random_get: () => 0, args_get: () => 0, environ_get: () => 0,
      clock_time_get(id, precision, at) { view().setBigInt64(at, BigInt(Math.ceil(performance.now() * 1e6 + 1)), true); return 0; },
      proc_exit() { throw new Error('the host of the simulator has crashed'); },
    };
    const BAD_FILE = 8;
    const wasi_snapshot_preview1 = new Proxy(wasi, { get: (known, name) => known[name] ?? (() => BAD_FILE) });
    host = new WebAssembly.Instance(code, { worker, wasi_snapshot_preview1 }).exports;
    bytes = null;
    host._initialize();
  }

  // pass calls an export of the host with an argument. Afterwards failure is that of this call.
  function pass(name, data) {
    failure = '';
    if (typeof data === 'string') data = encoder.encode(data);
    const at = host.buffer(data.length);
    hostBytes().set(data, at);
    return host[name]();
  }

  const forward = index => function () {
    hostBytes();
    for (let i = 0; i < arguments.length; i++) {
      if (typeof arguments[i] === 'bigint') longs[parameters + i] = arguments[i];
      else words[2 * (parameters + i)] = arguments[i];
    }
    const errno = host.invoke(index);
    if (errno < 0) throw ENDED;
    return errno;
  };

  async function load(packed) {
    // Not a Blob: in WebKit, the worker of a file: page cannot read one.
    const unzipped = new Response(decode(packed.host)).body.pipeThrough(new DecompressionStream('gzip'));
    const code = await WebAssembly.compile(await new Response(unzipped).arrayBuffer());
    startHost(code);
    pass('unpack', decode(packed.module));
    if (failure) throw new Error(failure);
    startHost(code); // frees the memory that unpacking took
    parameters = host.parameters() / 8;
    imports = {};
    for (const i of WebAssembly.Module.imports(module)) (imports[i.module] ??= {})[i.name] = forward(pass('lookup', i.name));
  }

  // The run. Times are virtual ms. It hurries to goal, and until the cluster is ready, and while an answer that waits is missing.
  const run = { at: 0, goal: 0, speed: 1, plays: false, hurries: false, starts: false, broken: '', holds: 0 };
  const awaited = new Map(); // by the number of an input: {id, waits}
  let opened = null; // the host's description of the recording
  let anchor = null; // {real, at}: the pace is measured from here
  let timer = 0;
  let sought = 0; // the id of a seek that is answered at the goal
  let unusable = ''; // why the modules have not loaded

  // The run pauses after each step of a scenario, at the next multiple of STRIDE. So no timeout passes while the user reads, and
  // the next step begins at a time that depends only on the seed.
  let heldFor = '';
  let holdAt = Infinity;

  function noteScene({ scenario, snapshot_run: race }) {
    run.starts &&= scenario ? scenario.busy && !scenario.step : !run.goal && run.at < WARM_UP;
    if (!scenario || scenario.busy || scenario.playing || scenario.abandoned || race?.running) return;
    const position = `${scenario.step} ${scenario.verdict} ${!!race}`;
    if (position !== heldFor && run.at > run.goal) holdAt = Math.ceil(run.at / STRIDE) * STRIDE;
    heldFor = position;
  }

  function begin(goal) {
    for (const { id } of awaited.values()) outputs.push(['answer', { id, status: 409, text: '{"error":"ERR the run began again"}' }]);
    if (sought) outputs.push(['answer', { id: sought, status: 409, text: '{"error":"the run began again"}' }]);
    [sought, heldFor, holdAt] = [0, '', Infinity];
    awaited.clear();
    Object.assign(run, { at: 0, goal, starts: true, hurries: false, broken: '' });
    outputs.push(['reset']);
  }

  const actions = {
    load,
    open({ id, text }) {
      pass('open', text);
      outputs.push(['answer', { id, status: failure ? 400 : 200, text: JSON.stringify({ error: failure }) }]);
      if (failure) return;
      opened = JSON.parse(outputs.findLast(([name]) => name === 'opened')[1]);
      begin(opened.end);
      run.plays = opened.end === 0;
    },
    seek({ id, at }) {
      host.restart(at);
      begin(at + 0.001); // reports have whole µs, so one more includes the event of that moment
      [opened.history, run.plays, sought] = ['', false, id];
    },
    pace({ plays = run.plays, speed = run.speed, hurries = run.hurries, holds }) {
      run.speed = speed;
      if (holds === run.holds || !plays) Object.assign(run, { plays, hurries }); // an order from before a hold does not end it
    },
    drain({ id }) { outputs.push(['answer', { id, status: 200, text: '{}' }]); },
    step({ id, group }) {
      Object.assign(run, { plays: false, at: host.step(run.at + 100, group), broken: failure });
      outputs.push(['answer', { id, status: 200, text: '{}' }]);
    },
    ask({ id, path, body, waits }) {
      const number = pass('add', `${path} ${body}`);
      if (failure) return outputs.push(['answer', { id, status: 409, text: JSON.stringify({ error: failure }) }]);
      awaited.set(number, { id, waits });
      opened.history = '';
      run.goal = run.at;
    },
    save({ id, build }) {
      pass('save', build);
      const text = JSON.stringify(failure ? { error: failure } : { text: outputs.pop()[1] });
      outputs.push(['answer', { id, status: failure ? 409 : 200, text }]);
    },
  };

  // target returns how far the run should be by now.
  function target() {
    if (run.at < run.goal) return run.goal;
    if (holdAt < Infinity) return holdAt;
    if (run.starts || !run.plays && [...awaited.values()].some(a => a.waits)) return run.at + (run.starts ? STRIDE : 1);
    if (!run.plays) return run.at;
    if (run.hurries) return run.at + STRIDE;
    anchor ??= { real: performance.now(), at: run.at };
    const due = anchor.at + (performance.now() - anchor.real) * run.speed;
    if (due - run.at > 1000 * run.speed) anchor = null; // a slow machine does not catch up later
    return Math.floor(due);
  }

  function collect(from) {
    for (const output of outputs.slice(from)) {
      const [number, status] = output[0].split(' ').map(Number);
      const isScene = output[0] === 'stream' && output[1].startsWith('data: ');
      if (isScene && (run.starts || heldFor)) noteScene(JSON.parse(output[1].slice('data: '.length)));
      if (!awaited.has(number)) continue;
      output.splice(0, 2, 'answer', { id: awaited.get(number).id, status, text: output[1] });
      awaited.delete(number);
    }
  }

  function tick() {
    const began = performance.now();
    let behind = false;
    collect(0);
    const hasTime = () => holdAt < Infinity || performance.now() - began < SLICE; // the page learns of a step's end at the hold
    while (opened && !run.broken && (behind = run.at < Math.min(target(), opened.limit)) && hasTime()) {
      const [from, until] = [outputs.length, Math.min((Math.floor(run.at / STRIDE) + 1) * STRIDE, target())];
      host.run(until); // a step may take the world a little beyond; that must not count as having reached the goal
      Object.assign(run, { at: until, broken: failure });
      collect(from);
      if (opened.history && run.at === opened.end) {
        host.history();
        opened.history = '';
      }
    }
    if (run.at >= holdAt) {
      Object.assign(run, { plays: false, hurries: false, holds: run.holds + 1 });
      [holdAt, behind] = [Infinity, true]; // an answer may still be missing
    }
    if (opened && run.at >= opened.limit) run.plays = false;
    if (!run.plays || run.starts || run.at < run.goal) anchor = null;
    if (sought && (run.at >= run.goal || run.broken)) {
      outputs.push(['answer', { id: sought, status: 200, text: '{}' }]);
      sought = 0;
    }
    postMessage({ run, outputs });
    outputs = [];
    clearTimeout(timer);
    if (!run.broken && (behind || run.plays)) timer = setTimeout(guarded, behind ? 0 : SLICE, tick);
  }

  // guarded reports a failure, also as the answer to the message that has caused it.
  async function guarded(action, message = {}) {
    try {
      if (unusable) throw new Error(unusable);
      await action();
    } catch (e) {
      run.broken = e.message || String(e);
      if (message.action === 'load') run.broken = unusable = `it could not be loaded (${e})`;
      postMessage({ run, outputs: [['answer', { id: message.id, status: 503, text: JSON.stringify({ error: run.broken }) }]] });
    }
  }

  let queue = Promise.resolve();
  onmessage = ({ data }) => {
    queue = queue.then(() => guarded(async () => {
      await actions[data.action](data);
      failure = '';
      anchor = null;
      tick();
    }, data));
  };
}
