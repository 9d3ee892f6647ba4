/** Tasks that the tests run in workers. */
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import type { ObjectRef } from "../../src/index.ts";
import type { ActorProxy, RefStream } from "../../src/tasks/index.ts";
import { actor, capture, Pool, task, taskContext } from "./package.ts";

export const add = task(import.meta, "add", (a: number, b: number) => a + b);
export const sum = task(import.meta, "sum", (rows: Float64Array) => rows.reduce((a, b) => a + b, 0));
export const fill = task(import.meta, "fill", (length: number, value: number) => new Float64Array(length).fill(value));
export const zeros = task(import.meta, "zeros", (length: number) => new Uint8Array(length));
export const lengthOf = task(import.meta, "lengthOf", (bytes: Uint8Array) => bytes.length);
/** Returns the first byte, and overwrites it. */
export const scribble = task(import.meta, "scribble", (bytes: Uint8Array) => {
  const first = bytes[0]!;
  bytes[0] = first + 1;
  return first;
});
export const fail = task(import.meta, "fail", (what: string): number => {
  throw new RangeError(what);
});
export const refuse = task(import.meta, "refuse", (input: Uint8Array) => {
  throw Object.assign(new RangeError("refused"), { size: () => input.length });
});
export const pidOf = task(import.meta, "pidOf", () => process.pid);
export const sleep = task(import.meta, "sleep", async (ms: number) => {
  await Bun.sleep(ms);
  return ms;
});
export const die = task(import.meta, "die", () => process.kill(process.pid, "SIGKILL"));
export const patient = task(import.meta, "patient", async () => {
  const signal = taskContext()!.signal;
  while (!signal.aborted) await Bun.sleep(1);
  return "gave up";
});
/** Like `patient`, but first creates `file`. */
export const patientOnceStarted = task(import.meta, "patientOnceStarted", (file: string) => {
  appendFileSync(file, "");
  return patient.run();
});
export const stubborn = task(import.meta, "stubborn", () => Bun.sleep(60_000));
export const depth = task(import.meta, "depth", async (levels: number): Promise<number> => {
  return levels === 0 ? 0 : 1 + (await Pool.current.get(depth.submit(levels - 1)));
});
/** Submits a task whose signal is aborted already. */
export const submitAborted = task(import.meta, "submitAborted", () =>
  Pool.current.get(stubborn.with({ signal: AbortSignal.abort() }).submit()).catch(error => (error as Error).name),
);
export const unreadable = task(import.meta, "unreadable", () => new WeakMap() as unknown);
/** Appends to a file, and dies the first time. */
export const dieOnce = task(
  import.meta,
  "dieOnce",
  async (file: string) => {
    const runs = (await Bun.file(file).exists()) ? await Bun.file(file).text() : "";
    await Bun.write(file, `${runs}x`);
    if (runs === "") process.kill(process.pid, "SIGKILL");
    return runs.length + 1;
  },
  { idempotent: true },
);
export const flaky = task(
  import.meta,
  "flaky",
  async (file: string) => {
    const runs = (await Bun.file(file).exists()) ? await Bun.file(file).text() : "";
    await Bun.write(file, `${runs}x`);
    if (runs.length < 2) throw new Error("not yet");
    return runs.length;
  },
  { retryOn: error => (error as Error).message === "not yet" },
);
/** Appends to a file. */
export const note = task(import.meta, "note", (file: string, text: string) => appendFileSync(file, text));
/** Notes each run, and fails when it is cancelled. */
export const failsLate = task(
  import.meta,
  "failsLate",
  async (file: string) => {
    appendFileSync(file, "x");
    const { signal } = taskContext()!;
    while (!signal.aborted) await Bun.sleep(1);
    throw new Error("stopped");
  },
  { retryOn: () => true },
);
/** Waits for a task that ends only when it is cancelled. */
export const waitForPatient = task(import.meta, "waitForPatient", () =>
  Pool.current.get(patient.submit(), { signal: taskContext()!.signal }),
);
/** Returns a function that calls another one twice. */
export const twice = task(import.meta, "twice", (run: (x: number) => number) =>
  capture(
    (x: number) => run(run(x)),
    () => ({ run }),
  ),
);
export const collect = task(import.meta, "collect", () => Bun.gc(true));
/** Waits for tasks that take no worker. */
export const waitForLight = task(import.meta, "waitForLight", async (count: number) => {
  const refs = Array.from({ length: count }, (_, i) => sleep.with({ cpus: 0 }).submit(i));
  return await Pool.current.store.get(refs);
});

export const Counter = actor(
  import.meta,
  "Counter",
  class {
    #count: number;
    #restarted = false;
    constructor(start = 0) {
      if (start < 0) throw new RangeError("below zero");
      this.#count = start;
    }
    add(by: number): number {
      this.#count += by;
      return this.#count;
    }
    async slowly(by: number): Promise<number> {
      const before = this.#count;
      await Bun.sleep(5);
      this.#count = before + by;
      return this.#count;
    }
    wait(): Promise<void> {
      return new Promise(() => undefined);
    }
    /** Writes a file, and fails when its signal is aborted. */
    listen(file: string): Promise<never> {
      appendFileSync(file, "x");
      return aborted.run();
    }
    /** Writes a file, and blocks its thread until that is gone. */
    block(file: string): void {
      appendFileSync(file, "x");
      while (existsSync(file)) Bun.sleepSync(5);
      Bun.sleepSync(5);
    }
    die(): void {
      process.kill(process.pid, "SIGKILL");
    }
    onRestart(): void {
      this.#restarted = true;
    }
    restarted(): boolean {
      return this.#restarted;
    }
    pid(): number {
      return process.pid;
    }
    call(by: number): number {
      return this.#count + by;
    }
  },
);
/** Uses an actor that it gets as a parameter, and one that it finds by its name. */
export const useActor = task(import.meta, "useActor", async (counter: { add(by: number): Promise<number> }) => {
  const named = await Counter.lookup("shared");
  return [await counter.add(10), await named.add(100)];
});

export const split = task(import.meta, "split", (text: string) => [text.slice(0, 1), text.slice(1)], { returns: 2 });
export const wrap = task(import.meta, "wrap", (value: number) => [value], { returns: 1 });
export const wrongCount = task(import.meta, "wrongCount", () => [1, 2, 3], { returns: 2 });
/** Gives numbers up to `count`, and appends each one to a file. */
export const numbers = task(import.meta, "numbers", async function* (count: number, file?: string) {
  for (let i = 0; i < count; i++) {
    if (file !== undefined) appendFileSync(file, `${i}\n`);
    yield i;
  }
});
export const frames = task(import.meta, "frames", function* (count: number) {
  for (let i = 0; i < count; i++) yield new Uint8Array(5_000_000).fill(i);
});
/** Appends to a file for each value. */
export const largeValues = task(import.meta, "largeValues", function* (count: number, file: string) {
  for (let i = 0; i < count; i++) {
    appendFileSync(file, "x");
    yield new Uint8Array(3_000_000);
  }
});
/** Its result is as large as its parameter. */
export const next = task(import.meta, "next", (bytes: Uint8Array) => {
  const result = new Uint8Array(bytes.length);
  for (let i = 0; i < bytes.length; i++) result[i] = bytes[i]! + 1;
  return result;
});
export const nextAgain = task(import.meta, "nextAgain", (bytes: Uint8Array) => next.run(bytes), { idempotent: true });
/** Reads its parameter between two large values. */
export const nextTwo = task(import.meta, "nextTwo", function* (bytes: Uint8Array) {
  yield next.run(bytes);
  yield next.run(next.run(bytes));
});
/** Appends to a file, and returns an array. */
export const largeResult = task(import.meta, "largeResult", (file: string) => {
  appendFileSync(file, "x");
  return new Uint8Array(3_000_000);
});
/** Its timer goes on after its end. */
export const leaveTimer = task(import.meta, "leaveTimer", (refs: readonly ObjectRef<number>[]) => {
  setTimeout(() => undefined, 600_000);
  return refs;
});
export const failingNumbers = task(import.meta, "failingNumbers", function* () {
  yield 1;
  throw new RangeError("no more");
});
export const dyingNumbers = task(import.meta, "dyingNumbers", async function* () {
  yield 1;
  await Bun.sleep(50);
  process.kill(process.pid, "SIGKILL");
  yield 2;
});
/** Notes when it begins and ends. */
export const span = task(import.meta, "span", async (ms: number) => {
  const from = performance.timeOrigin + performance.now();
  await Bun.sleep(ms);
  return [from, performance.timeOrigin + performance.now()] as const;
});
export const busy = task(import.meta, "busy", (ms: number) => {
  for (const end = performance.now() + ms; performance.now() < end;);
  return process.pid;
});
/** Blocks its thread until the file exists, without telling the host. */
export const blockUntil = task(import.meta, "blockUntil", (file: string) => {
  while (!existsSync(file)) Bun.sleepSync(1);
});
/** Adds the results of two tasks of the same kind. */
export const tree = task(import.meta, "tree", async (levels: number): Promise<number> => {
  if (levels === 0) return 1;
  const [a, b] = await Pool.current.store.get([tree.submit(levels - 1), tree.submit(levels - 1)]);
  return (a as number) + (b as number);
});
/** The process that ran it, and a sum. */
export const where = task(import.meta, "where", (rows: Float64Array, _other: Float64Array) => [
  process.pid,
  rows.reduce((a, b) => a + b, 0),
]);
export const patiently = task(
  import.meta,
  "patiently",
  async (ms: number) => {
    await Bun.sleep(ms);
    return ms;
  },
  { idempotent: true },
);
/** Returns its value when a file exists. It ignores its signal. */
export const gated = task(import.meta, "gated", async (file: string, value: string) => {
  while (!existsSync(file)) await Bun.sleep(10);
  return value;
});
/** Like `gated`, but first creates the file `FILE.started`. */
export const gatedOnceStarted = task(import.meta, "gatedOnceStarted", (file: string, value: string) => {
  appendFileSync(`${file}.started`, "");
  return gated.run(file, value);
});
export const gatedAgain = task(import.meta, "gatedAgain", (file: string, value: string) => gated.run(file, value), {
  idempotent: true,
});
/** When the file `gate` exists, appends to `log` and returns a megabyte. */
export const gatedBytes = task(
  import.meta,
  "gatedBytes",
  async (item: { index: number; gate: string; log: string }) => {
    appendFileSync(item.log, await gated.run(item.gate, "x"));
    return new Uint8Array(1_000_000).fill(item.index);
  },
);
/** Blocks its thread until a file exists, without using a processor. */
export const gatedSync = task(import.meta, "gatedSync", (file: string) => {
  while (!existsSync(file)) Bun.sleepSync(10);
});
/** Blocks its thread until the next task is done. */
export const blocking = task(import.meta, "blocking", (levels: number): number =>
  levels === 0 ? 0 : 1 + (Pool.current.store.getSync(blocking.submit(levels - 1), { timeout: 20_000 }) as number),
);
/** Never returns to the event loop, like an endless computation, but leaves the processor to other tests. */
export const spin = task(import.meta, "spin", () => {
  for (;;) Bun.sleepSync(10);
});
export const contextName = task(import.meta, "contextName", async function* () {
  yield taskContext()?.task;
});
/** Dies in its first run. */
export const dyingOnce = task(
  import.meta,
  "dyingOnce",
  async function* (file: string) {
    yield 1;
    if (existsSync(file)) return;
    appendFileSync(file, "x");
    await Bun.sleep(50);
    process.kill(process.pid, "SIGKILL");
  },
  { idempotent: true },
);
export const cancelFreed = task(import.meta, "cancelFreed", async () => {
  const pool = Pool.current;
  const done = add.submit(1, 2);
  await pool.get(done);
  pool.store.free(done);
  pool.cancel(done);
  return "ok";
});
export const Stillborn = actor(
  import.meta,
  "Stillborn",
  class {
    constructor() {
      process.kill(process.pid, "SIGKILL");
    }
  },
);
/** Appends a letter to a file. */
export const mark = task(import.meta, "mark", (file: string) => {
  appendFileSync(file, "x");
  return 1;
});
export const markAgain = task(import.meta, "markAgain", (file: string) => mark.run(file), { idempotent: true });
export const gatedParent = task(import.meta, "gatedParent", (file: string) =>
  Pool.current.store.get([gated.submit(file, "a"), gated.submit(file, "b")]),
);
/** Once the file `gate` exists, submits a subtask that outlives this one, and returns a list with its ref. */
export const leavesSubtask = task(import.meta, "leavesSubtask", async (gate: string) => {
  await gated.run(gate, "");
  return [sleep.submit(50)];
});
export const killsHost = task(
  import.meta,
  "killsHost",
  () => {
    process.kill(process.ppid, "SIGKILL");
    return stubborn.run();
  },
  { idempotent: true, retries: 1 },
);
export const say = task(import.meta, "say", (text: string) => console.log(text));
/** With "result", the warning comes from encoding the result. */
export const warn = task(import.meta, "warn", (from: "function" | "failure" | "result") => {
  const emit = () => process.emitWarning(`from its ${from}`, { code: "CAREFUL", detail: "in detail" });
  if (from === "result") return Object.defineProperty({}, "value", { enumerable: true, get: emit });
  emit();
  if (from === "failure") throw new Error("failed");
  return undefined;
});
/** Reads the values of another task. */
export const countTo = task(import.meta, "countTo", (length: number) => Array.from({ length }, (_, i) => i));

export const listOf = task(import.meta, "listOf", (...args: unknown[]) => args);

export const totalOf = task(import.meta, "totalOf", async (numbers: RefStream<number>) => {
  let total = 0;
  for await (const ref of numbers) total += await Pool.current.get(ref);
  return total;
});
/** Fails with the reason of its signal, as `fetch` does. */
export const aborted = task(import.meta, "aborted", () => {
  const { signal } = taskContext()!;
  return new Promise<never>((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
});
/** Never ends. Its first two values come in one turn of the event loop, so no cancellation gets between them. */
export const ticks = task(import.meta, "ticks", async function* () {
  for (let i = 0; ; i++) {
    yield i;
    if (i > 0) await Bun.sleep(5);
  }
});
export const failWith = task(import.meta, "failWith", (thrown: unknown): number => {
  throw thrown;
});
export const badRetryOn = task(import.meta, "badRetryOn", () => fail.run("first"), {
  retryOn: () => {
    throw new Error("cannot decide");
  },
});
/** Throws a value whose fields cannot be read. */
export const throwUnreadable = task(import.meta, "throwUnreadable", (field: string): number => {
  const get = () => {
    throw new Error("no field");
  };
  throw Object.defineProperty(new Error("odd"), field, { get, enumerable: true });
});
/** Throws more than the store of most tests can hold. */
export const throwLarge = task(import.meta, "throwLarge", (bytes: number): number => {
  throw Object.assign(new Error("large"), { data: new Uint8Array(bytes) });
});
export const returnFreed = task(import.meta, "returnFreed", () => {
  const { store } = Pool.current;
  const ref = store.put("short-lived");
  store.free(ref);
  return [ref];
});
/** Ends its block with the store of all tasks, and tells a process manager that it is ready. */
export const leaveStore = task(import.meta, "leaveStore", () => {
  using store = Pool.current.store;
  process.send?.("ready");
  return store.name;
});
/** Makes an actor that has another one. */
export const makeOwner = task(import.meta, "makeOwner", async () => {
  const counter = await Counter.create();
  const owner = await Owner.create({ args: [counter] });
  return { owner, pids: [await counter.pid(), await owner.pid()] };
});
export const Owner = actor(
  import.meta,
  "Owner",
  class {
    readonly #counter: { add(by: number): Promise<number> };
    constructor(counter: { add(by: number): Promise<number> }) {
      this.#counter = counter;
    }
    add(by: number): Promise<number> {
      return this.#counter.add(by);
    }
    async make(name: string): Promise<void> {
      await Counter.create({ name });
    }
    pid(): number {
      return process.pid;
    }
  },
);
export const Recorder = actor(
  import.meta,
  "Recorder",
  class {
    #first: number[] = [];
    add(bytes: Uint8Array): void {
      this.#first.push(bytes[0]!);
    }
    all(): number[] {
      return this.#first;
    }
    next(bytes: Uint8Array): Uint8Array {
      return next.run(bytes);
    }
  },
);
/** Calls an actor with more bytes than a small store has, in one array that changes between the calls. */
export const record = task(import.meta, "record", (recorder: ActorProxy<InstanceType<typeof Recorder.type>>) => {
  const large = new Uint8Array(3_000_000);
  for (let i = 0; i < 12; i++) recorder.call.add(i % 3 === 0 ? Uint8Array.of(i) : large.fill(i));
  return recorder.all();
});
export const noteWith = task(import.meta, "noteWith", (file: string, text: string, _given: unknown) =>
  appendFileSync(file, text),
);

export const makeNamed = task(import.meta, "makeNamed", async (name: string) => {
  await Counter.create({ name });
});

/** Returns its process, and ignores its parameter. */
export const pidWith = task(import.meta, "pidWith", (_given: unknown) => process.pid);
/** Notes its process in a file, and returns it when so many processes have done so. */
export const meet = task(import.meta, "meet", async ({ file, count }: { file: string; count: number }) => {
  appendFileSync(file, `${process.pid}\n`);
  const met = () => new Set(readFileSync(file, "utf8").trim().split("\n")).size;
  while (met() < count) await Bun.sleep(5);
  return process.pid;
});
export const gcModes = task(import.meta, "gcModes", () => [
  Pool.current.store.internals.gc.mode,
  process.env.PLASMID_GC,
]);
let channelMessages: number | undefined;
/** The number of IPC messages since the first call in this process. */
export const channelMessageCount = task(import.meta, "channelMessageCount", () => {
  if (channelMessages === undefined) process.on("message", () => channelMessages!++);
  channelMessages ??= 0;
  return channelMessages;
});

export const pollingModes = task(import.meta, "pollingModes", () => [
  Pool.current.store.internals.waits.usesPoller,
  process.env.PLASMID_POLLING,
]);
