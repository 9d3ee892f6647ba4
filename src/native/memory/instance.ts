import { readFileSync } from "node:fs";
import { PlatformError } from "../../base/errors.ts";
import { sleepSync, unixMs, uptimeMs } from "../../runtime/process/process.ts";
import { inNextTurn, MAX_TIMER_MS } from "../../runtime/time/clock.ts";
import { unstoppable } from "../../runtime/time/real-clock.ts";
import { fillRandom } from "../../runtime/values/random.ts";

/** The exports of csrc/platform/wasm, and the functions of plasmid.h. */
interface Exports {
  readonly memory: WebAssembly.Memory;
  readonly __stack_pointer: WebAssembly.Global;
  _initialize(): void;
  host_give_pages(from: number, bytes: number): void;
  host_memory_take(bytes: number): number;
  host_memory_give(at: number): void;
  host_thread_run(index: number): number;
  host_file_path(index: number): number;
  host_socket_close(fd: number): void;
  host_release(context: number): void;
  plasmid_drop(bytes: number, store: number): void;
  readonly [name: string]: unknown;
}

const PAGE = 65536;
const MAX_PAGES = 65535;
/** Minimum number of pages to grow by. */
const STEP_PAGES = 256;

/** Thrown to unwind an emulated thread of the core when it goes to sleep. */
const SUSPENDED = new Error("a core thread was suspended");

/** The WebAssembly core. Its linear memory is declared as shared, because only then does it grow in place. */
export class Instance {
  readonly exports: Exports;
  /** A view of the linear memory. Earlier views stay valid when the memory grows. */
  bytes: Uint8Array;
  /** The listeners of the wake sockets, by descriptor. */
  readonly listeners = new Map<number, () => void>();
  readonly #woken = new Set<number>();
  #isScheduled = false;

  /** @throws PlatformError if the engine has no WebAssembly, or too little memory. */
  constructor(file: string) {
    try {
      const module = new WebAssembly.Module(readFileSync(file));
      this.exports = new WebAssembly.Instance(module, { host: this.#imports() }).exports as unknown as Exports;
    } catch (cause) {
      const advice = "Do not disable WebAssembly, as --jitless does, and raise any limit of `ulimit -v`.";
      throw new PlatformError(`the core for in-process stores cannot be loaded: ${cause}`, { cause }, advice);
    }
    this.bytes = new Uint8Array(this.exports.memory.buffer);
    this.exports._initialize();
  }

  /** Returns a view of the memory up to at least `end`. Renews `bytes` if the core's malloc has grown the memory. */
  upTo(end: number): Uint8Array {
    if (end > this.bytes.length) this.bytes = new Uint8Array(this.exports.memory.buffer);
    return this.bytes;
  }

  /** Grows the memory on demand. Growing up front would make the GC, which counts this memory, run less often. */
  #grow(bytes: number): number {
    const { memory } = this.exports;
    const needed = Math.ceil((bytes >>> 0) / PAGE);
    const pages = Math.min(Math.max(STEP_PAGES, needed), MAX_PAGES - pagesOf(memory));
    if (pages < needed) return 0;
    try {
      const from = memory.grow(pages);
      this.bytes = new Uint8Array(memory.buffer);
      this.exports.host_give_pages(from * PAGE, pages * PAGE);
      return 1;
    } catch {
      return 0; // Out of memory.
    }
  }

  #imports(): Record<string, (...args: never[]) => unknown> {
    return {
      host_monotonic_ms: unstoppable(uptimeMs),
      host_unix_ms: unixMs,
      host_random: (at: number, count: number) => this.bytesAt(at, count).set(fillRandom(new Uint8Array(count))),
      host_pid: () => process.pid,
      host_grow: (bytes: number) => this.#grow(bytes),
      host_say: (at: number, count: number) => void process.stderr.write(this.bytesAt(at, count).slice()),
      host_sleep: (ms: number) => sleepSync(Math.min(ms, MAX_TIMER_MS)),
      host_run_threads: () => this.runThreads(),
      host_suspend: () => {
        throw SUSPENDED;
      },
      host_wake: (socket: number) => {
        this.#woken.add(socket);
        this.runThreads();
      },
    };
  }

  bytesAt(at: number, count: number): Uint8Array {
    const [from, to] = [at >>> 0, (at >>> 0) + count];
    return this.upTo(to).subarray(from, to);
  }

  /** Schedules the core's emulated threads for the next event loop iteration. */
  runThreads(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    inNextTurn(() => this.#runScheduled());
  }

  /** Runs the core's emulated threads now. Must not be called while a core function is running. */
  runThreadsNow(): void {
    for (let i = 0; this.#runThread(i); i++);
  }

  #runScheduled(): void {
    this.#isScheduled = false;
    this.runThreadsNow();
    const woken = [...this.#woken];
    this.#woken.clear();
    for (const socket of woken) this.listeners.get(socket)?.();
  }

  #runThread(index: number): boolean {
    const { __stack_pointer: stack, host_thread_run } = this.exports;
    const before = stack.value;
    try {
      return host_thread_run(index) !== 0;
    } catch (error) {
      if (error !== SUSPENDED) throw error;
      stack.value = before;
      return true;
    }
  }

  /** Reads a NUL-terminated string. */
  text(at: number): string {
    const from = at >>> 0;
    const bytes = this.upTo(from + PAGE);
    return Buffer.from(bytes.buffer, from, bytes.indexOf(0, from) - from).toString();
  }

  /** Returns the paths of all stores in the core's emulated file system. */
  paths(): string[] {
    const paths: string[] = [];
    for (;;) {
      const at = this.exports.host_file_path(paths.length);
      if (at === 0) return paths;
      paths.push(this.text(at));
    }
  }
}

const pagesOf = (memory: WebAssembly.Memory) => memory.buffer.byteLength / PAGE;
