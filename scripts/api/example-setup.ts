/**
 * The variables that docstring examples may use without declaring them. The reference shows them at the top of each page,
 * and the tests run each example with just those that it names.
 */

/** Statements, keyed by the variables that they declare. They may use the variables before them. */
type Variables = Readonly<Record<string, string>>;

const OPEN = 'using store = Store.open("features", { capacity: "64MiB" });';

const STORE: Variables = {
  rows: "const rows = new Float64Array(1000);",
  "store ref": `${OPEN}\nconst ref = store.put({ rows, made: new Date() }, { name: "features" });`,
  text: "const text = ref.export({ ttl: 60_000 });",
  bytes: "const bytes = encode({ rows });",
};

/** By the name of the entry point. The others use `STORE`. */
const VARIABLES: Readonly<Record<string, Variables>> = {
  cache: {
    cache: `using cache = Cache.open<string>("pages", { grace: "1m" });
cache.set("/users", "text", { tags: ["users"] });`,
    render: 'const render = async () => "text";',
  },
  keyv: { adapter: 'const adapter = new KeyvPlasmid({ name: "sessions" });' },
  snapshot: { store: OPEN },
  tensor: {
    store: OPEN,
    tensor: "const tensor = new Tensor(new Float32Array(32 * 32 * 3), [32, 32, 3]);",
    ref: "const ref = store.put(tensor);",
  },
  channel: {
    store: OPEN,
    jobs: `using jobs = Channel.open<{ id: number }>(store, "jobs");
jobs.trySend({ id: 0 });
setTimeout(() => jobs.closed || jobs.end(), 20); // so that receive loops finish`,
    work: "const work = async (job: { id: number }) => job.id;",
  },
  sync: {
    store: OPEN,
    gpu: 'const gpu = new Semaphore(store, "gpu", { permits: 2 });',
    hits: 'const hits = new Counter(store, "hits");',
    limiter: 'const limiter = new RateLimiter(store, "api", { limit: 100, window: "1m" });',
    lock: 'const lock = await Lock.acquire(store, "report");',
    user: 'const user = "ann";',
  },
  cluster: {
    rows: STORE.rows!,
    node: `using node = await connect("features");
await node.store.putAsync(rows, { name: "rows", replace: true, anywhere: true });`,
    ref: "const ref = node.store.put(rows);",
    refs: "const refs = [ref];",
  },
  tasks: {
    ref: "const ref = double.submit(1);",
    refs: "const refs = [double.submit(1), double.submit(2)];",
    stream: "const stream = count.submit(1);",
  },
};

/** Workers import the module, so tasks are defined at its top level. */
export const TASK_DEFINITIONS = `const double = task(import.meta, "double", (x: number) => x * 2);
const sum = task(import.meta, "sum", (a: number, b: number) => a + b);
const slow = task(import.meta, "slow", (ms: number) => new Promise<void>(resolve => setTimeout(resolve, ms)));
const count = task(import.meta, "count", function* (to: number) {
  for (let i = 0; i < to; i++) yield i;
});
const divide = task(import.meta, "divide", (a: number, b: number) => {
  if (b === 0) throw new RangeError("b is 0");
  return a / b;
});
const Counter = actor(import.meta, "Counter", class {
  #count = 0;
  add(by: number): number {
    return (this.#count += by);
  }
});`;

/** All examples of tasks share one pool, because processes take a while to start. */
export const TASK_POOL = `await using pool = await Pool.open("tasks", { workers: 1, lifetime: "last-close" });
await using named = await Counter.create({ name: "counter" });`;

/** Returns the statements that an example of this entry point needs before it. */
export function setupOf(entry: string, example: string): string[] {
  const setup: string[] = [];
  for (const [names, statements] of Object.entries(VARIABLES[entry] ?? STORE).reverse()) {
    const isNeeded = names.split(" ").some(name => [example, ...setup].some(code => uses(code, name)));
    if (isNeeded) setup.unshift(statements);
  }
  return setup;
}

function uses(example: string, name: string): boolean {
  const code = example.replace(/"[^"\n]*"|\/\/.*/g, "");
  const isDeclared = new RegExp(`(const|let|using) ${name}\\b`).test(code);
  return !isDeclared && new RegExp(`(?<!\\w|[^.]\\.)${name}\\b(?!:)`).test(code);
}
