// Worker threads share a store with their own process and with other processes.
// Run: node examples/worker.ts
import { isMainThread, threadId, Worker, workerData } from "node:worker_threads";
import { Store } from "plasmid-store";

const count = 4_000_000;
const parts = 4;

/** Runs in a Worker, which opens the store by name and sees the same memory. */
function sumPart(name: string, part: number): void {
  using store = Store.open(name);
  const terms = store.getSync<Float64Array>("terms"); // blocks, which suits scripts and Workers
  const [from, to] = [(count / parts) * part, (count / parts) * (part + 1)];
  let sum = 0;
  for (let i = to - 1; i >= from; i--) sum += terms[i]!; // smallest terms first, for accuracy
  console.log(`thread ${threadId} summed terms ${from + 1} to ${to}`);
  store.put(sum, { name: `sum/${part}` });
}

if (isMainThread) {
  using store = Store.open("worker", { capacity: "64MiB", lifetime: "last-close" });
  store.put(
    Float64Array.from({ length: count }, (_, i) => 1 / (i + 1)),
    { name: "terms" },
  );
  for (let part = 0; part < parts; part++) {
    if (store.shared) new Worker(import.meta.filename, { workerData: [store.name, part] });
    else sumPart(store.name, part); // on macOS and Windows, Workers do not see the store
  }
  // Each Worker puts its sum under a name. A get of several names waits for all of them.
  const sums = await store.get<number>(Array.from({ length: parts }, (_, part) => `sum/${part}`));
  const harmonic = sums.reduce((a, b) => a + b, 0);
  console.log(`1 + 1/2 + 1/3 + … + 1/${count} = ${harmonic.toFixed(9)}`);
  console.log(`ln ${count} + Euler's constant = ${(Math.log(count) + 0.5772156649015329).toFixed(9)}`);
} else {
  sumPart(...(workerData as [name: string, part: number]));
}
