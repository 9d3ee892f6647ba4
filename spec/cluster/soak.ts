import { DEFAULT_TIMEOUTS } from "../../src/base/timeouts.ts";
import { type Child, startProcess } from "../store/process.ts";
import { type Random, randomFrom } from "../support/random.ts";
import { TestCluster, type TestNode } from "./cluster.ts";
import { type Answer, type Made, type Order, program } from "./soak-program.ts";

const NODES = 4;
/** Orders that run at once. */
const WORKERS = 8;
/** More are not alive at once, so that all fit into the stores. */
const MOST_OBJECTS = 120;
/** Within this time, a killed server is back before the others take its node for dead. They do so 2 s after its end at the earliest. */
const RESTART_MS = 1500;
/** A busy machine that keeps this process waiting for longer may keep the servers waiting, too. */
const LATE_MS = 1000;
/** The pins of a killed server end after 30 s. */
const END_MS = 45_000;
/** A server waits 10 s for running requests. */
const EXIT_MS = 12_000;

interface Known extends Made {
  /** The programs that have a ref. */
  readonly holders: Set<Program>;
  isBusy: boolean;
}

/** A program of a node, which may be killed at any time. */
class Program {
  readonly node: TestNode;
  readonly #child: Child;
  readonly #waiting = new Map<number, (answer: Answer) => void>();
  #orders = 0;
  isDead = false;

  private constructor(node: TestNode) {
    this.node = node;
    this.#child = startProcess(program, node.folder.path);
  }

  static async start(node: TestNode): Promise<Program> {
    const started = new Program(node);
    await started.#child.line();
    void started.#listen();
    return started;
  }

  /** The answer; undefined if the program was killed meanwhile. */
  async ask(order: Record<string, unknown> & { do: Order["do"] }): Promise<Answer | undefined> {
    if (this.isDead) return undefined;
    const id = ++this.#orders;
    const { promise, resolve } = Promise.withResolvers<Answer>();
    this.#waiting.set(id, resolve);
    this.#child.send(JSON.stringify({ ...order, id }));
    const answer = await promise;
    return answer.code === "DEAD" ? undefined : answer;
  }

  async kill(): Promise<void> {
    this.isDead = true;
    await this.#child.kill();
  }

  /** Lets the program end by itself. */
  async end(): Promise<void> {
    this.#child.send(JSON.stringify({ id: 0, do: "end" }));
    await this.#child.exited;
    await this.kill();
  }

  async #listen(): Promise<void> {
    try {
      for (;;) {
        const answer = JSON.parse(await this.#child.line()) as Answer;
        this.#waiting.get(answer.id)?.(answer);
        this.#waiting.delete(answer.id);
      }
    } catch {
      // It was killed, or has ended by itself, which is a fault unless it was told so.
      const exit = await this.#child.exited;
      const answer = { id: 0, code: this.isDead ? "DEAD" : "ENDED", message: `exit status ${exit}` };
      for (const resolve of this.#waiting.values()) resolve(answer);
    }
  }
}

/** Random work on several nodes, whose servers and programs are killed. It knows which values must still be there. */
export class Soak implements AsyncDisposable {
  readonly #cluster: TestCluster;
  readonly #programs: Program[];
  readonly #seed: number;
  readonly #objects = new Map<number, Known>();
  /** The numbers of all objects that may be gone, also as parts of others. */
  readonly #freed = new Set<number>();
  /** When the restart of a killed server becomes too slow. */
  #restartDue = Number.POSITIVE_INFINITY;
  readonly faults: string[] = [];
  readonly #disturbances: string[] = [];
  reads = 0;
  #made = 0;
  #start = 0;

  private constructor(cluster: TestCluster, programs: Program[], seed: number) {
    this.#cluster = cluster;
    this.#programs = programs;
    this.#seed = seed;
  }

  static async start(seed: number): Promise<Soak> {
    // With a grace period, a stopped server would leave its entries for the next one.
    const options = ["--capacity", "128MiB", "--restart-grace", "0"];
    const cluster = await TestCluster.start(NODES, options, { timeouts: DEFAULT_TIMEOUTS });
    return new Soak(cluster, await Promise.all(cluster.nodes.map(node => Program.start(node))), seed);
  }

  /** The faults, and the disturbances before them. */
  get report(): string[] {
    return this.faults.length === 0 ? [] : [...this.faults, ...this.#disturbances];
  }

  /** Works for so long. In the last third nothing is killed. */
  async run(ms: number): Promise<void> {
    const start = performance.now();
    this.#start = start;
    const isOver = () => this.faults.length > 0 || performance.now() - start > ms;
    let last = start;
    const watch = setInterval(() => {
      if (performance.now() - last > LATE_MS) this.#forgive();
      last = performance.now();
    }, 100);
    const workers = Array.from({ length: WORKERS }, async (_, i) => {
      const random = randomFrom(this.#seed + i);
      while (!isOver()) await this.#step(random);
    });
    const random = randomFrom(this.#seed + WORKERS);
    while (!isOver() && performance.now() - start < (ms * 2) / 3) {
      await Bun.sleep(200 + random(1500));
      await this.#disturb(random);
    }
    await Promise.all(workers);
    clearInterval(watch);
  }

  /** Ends all programs, and then finds whatever is left. */
  async end(): Promise<void> {
    for (const each of this.#programs) await each.end();
    const start = performance.now();
    let left: string[];
    do {
      await Bun.sleep(200);
      left = await this.#leftovers();
    } while (left.length > 0 && performance.now() - start < END_MS);
    this.faults.push(...left);
    for (const { server } of this.#cluster.nodes) {
      server.child.kill("SIGTERM");
      const status = await Promise.race([server.child.exited, Bun.sleep(EXIT_MS)]);
      if (status !== 0) this.faults.push(`a server ends with ${status}`);
    }
    const keys = await this.#keys();
    this.faults.push(...keys.map(key => `the directory still has ${key}`));
  }

  /** The keys of the directory. A client of Bun sometimes waits for ever when it connects, so another one tries again. */
  async #keys(): Promise<string[]> {
    for (let attempt = 0; attempt < 5; attempt++) {
      const asked = this.#cluster.directory.command("KEYS", "*").catch(() => undefined);
      const keys = await Promise.race([asked, Bun.sleep(2000)]);
      if (Array.isArray(keys)) return keys as string[];
    }
    throw new Error("the directory does not answer");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const each of this.#programs) await each.kill();
    await this.#cluster[Symbol.asyncDispose]();
  }

  async #leftovers(): Promise<string[]> {
    const left: string[] = [];
    for (const { connection, store } of this.#cluster.nodes) {
      for (const { ref } of [...store.objects()]) {
        try {
          // Without a keeper, an object is only cache.
          store.internals.maintenance.evict(store.internals.refs.borrowAt(wordsOf(ref)));
        } catch {
          // The list below has the objects that are still there.
        }
      }
      const [self, ...others] = await connection.nodes();
      for (const info of store.objects()) left.push(`${self!.name} still has ${JSON.stringify(info)}`);
      for (const { name, references } of others as unknown as { name: string; references: number }[])
        if (references > 0) left.push(`${name} still needs ${references} objects of ${self!.name}`);
    }
    return left;
  }

  async #step(random: Random): Promise<void> {
    const one = this.#programs[random(NODES)]!;
    const free = [...this.#objects.values()].filter(({ isBusy, holders }) => !isBusy && holders.has(one));
    const known = free[random(free.length)];
    const chance = random(100);
    if (known === undefined || (chance < 25 && this.#objects.size < MOST_OBJECTS)) {
      await this.#put(one, free, random);
      return;
    }
    known.isBusy = true;
    try {
      if (chance < 60) await this.#get(one, known);
      else if (chance < 85) await this.#pass(one, this.#programs[random(NODES)]!, known, random);
      else if (chance < 97) await this.#drop(one, known);
      else await this.#free(one, known);
    } finally {
      known.isBusy = false;
      if (known.holders.size === 0) this.#objects.delete(known.number);
    }
  }

  async #put(one: Program, others: readonly Known[], random: Random): Promise<void> {
    const size = random(10);
    const bytes = size < 6 ? random(2000) : size < 9 ? random(200_000) : random(3_000_000);
    const parts = others.slice(0, random(3)).map(({ number }) => number);
    const made: Known = { number: ++this.#made, bytes, parts, holders: new Set(), isBusy: true };
    const answer = await one.ask({ do: "put", made: plain(made) });
    if (answer?.code === undefined && answer !== undefined) {
      made.holders.add(one);
      made.isBusy = false;
      this.#objects.set(made.number, made);
    } else if (answer !== undefined && !this.#isGone(parts)) {
      this.#judge(made, answer, "put");
    }
  }

  async #get(one: Program, known: Known): Promise<void> {
    const answer = await one.ask({ do: "get", made: plain(known) });
    if (answer === undefined) return;
    this.#judge(known, answer, "get");
    this.reads++;
    for (const [i, code] of (answer.parts ?? []).entries()) {
      if (code !== null && !isPassing(code) && !this.#isGone([known.parts[i]!]))
        this.faults.push(`part ${known.parts[i]} of ${known.number}: ${code}`);
    }
  }

  /** Gives another program a ref. Often, the first one drops its own at once. */
  async #pass(one: Program, other: Program, known: Known, random: Random): Promise<void> {
    const exported = await one.ask({ do: "export", made: plain(known) });
    if (exported === undefined || !this.#judge(known, exported, "export")) return;
    const parsed = await other.ask({ do: "parse", made: plain(known), text: exported.text });
    if (parsed === undefined || !this.#judge(known, parsed, "parse")) return;
    known.holders.add(other);
    if (one !== other && random(2) === 0) await this.#drop(one, known);
  }

  async #drop(one: Program, known: Known): Promise<void> {
    known.holders.delete(one);
    await one.ask({ do: "drop", made: plain(known) });
  }

  async #free(one: Program, known: Known): Promise<void> {
    this.#freed.add(known.number);
    await one.ask({ do: "free", made: plain(known) });
    known.holders.delete(one);
  }

  #isGone(numbers: readonly number[]): boolean {
    // Reads already fail while a slow restart is still in progress.
    if (performance.now() > this.#restartDue) this.#forgive();
    return numbers.some(number => this.#freed.has(number));
  }

  /** Notes a wrong answer. Returns whether the order was carried out. */
  #judge(known: Known, { code, message }: Answer, order: string): boolean {
    if (code === undefined) return true;
    const isGone = code === "ERR_PLASMID_FREED" || code === "ERR_PLASMID_LOST";
    if (!isPassing(code) && !(isGone && this.#isGone([known.number])))
      this.faults.push(`${order} of ${known.number} (${known.bytes} bytes): ${code} ${message}`);
    return false;
  }

  async #disturb(random: Random): Promise<void> {
    const start = performance.now();
    const at = random(NODES);
    const what = await this.#disturbNode(at, random);
    const [from, to] = [start, performance.now()].map(ms => ((ms - this.#start) / 1000).toFixed(2));
    this.#disturbances.push(`${from} to ${to} s: node ${at}, ${what}`);
  }

  async #disturbNode(at: number, random: Random): Promise<string> {
    const node = this.#cluster.nodes[at]!;
    const chance = random(10);
    if (chance < 5) {
      this.#restartDue = performance.now() + RESTART_MS;
      await node.kill();
      await node.start();
      const isLate = performance.now() > this.#restartDue;
      this.#restartDue = Number.POSITIVE_INFINITY;
      if (isLate) this.#forgive();
      return isLate ? "server killed for long" : "server killed";
    }
    if (chance < 8) {
      const old = this.#programs[at]!;
      await old.kill();
      for (const known of this.#objects.values()) {
        known.holders.delete(old);
        if (known.holders.size === 0 && !known.isBusy) this.#objects.delete(known.number);
      }
      this.#programs[at] = await Program.start(node);
      return "program killed";
    }
    if (chance < 9) {
      node.server.child.kill("SIGSTOP");
      await Bun.sleep(500);
      node.server.child.kill("SIGCONT");
      return "server stopped";
    }
    await this.#cluster.directory.kill();
    await this.#cluster.directory.start();
    return "directory killed";
  }

  /** The machine was too busy, so the others may have taken a node for dead. */
  #forgive(): void {
    // Some are still being put.
    for (let number = 1; number <= this.#made; number++) this.#freed.add(number);
  }
}

/** Errors while a server is away, or a store is full. */
function isPassing(code: string): boolean {
  return ["ERR_PLASMID_NODE_UNAVAILABLE", "ERR_PLASMID_STORE_FULL"].includes(code);
}

function plain({ number, bytes, parts }: Made): Made {
  return { number, bytes, parts };
}

function wordsOf(text: string): number[] {
  const [, id, slot] = /^plasmid:(\w{32})@(\d+)/.exec(text)!;
  return [Number(slot), ...id!.match(/.{8}/g)!.map(word => Number.parseInt(word, 16))];
}
