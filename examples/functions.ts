// Functions and classes are serialized as source code, with their captured variables. Both sides must opt in.
// Run: node examples/functions.ts
import { capture, inspectSerializability, Store } from "plasmid-store";
import { isPart, startPart } from "./support/start-part.ts";

/** Runs in another process, which does not define the function or its class. */
export async function work(name: string): Promise<void> {
  using store = Store.open(name, { code: true });
  const { summarise } = await store.get<{ summarise(width: number): unknown }>("job");
  store.put(summarise(0.5), { name: "answer" });
}

if (!isPart) {
  class Histogram {
    counts = new Map<number, number>();
    width: number;
    constructor(width: number) {
      this.width = width;
    }
    add(value: number): this {
      const bucket = Math.floor(value / this.width) * this.width;
      this.counts.set(bucket, (this.counts.get(bucket) ?? 0) + 1);
      return this;
    }
  }

  using store = Store.open("functions", { capacity: "16MiB", lifetime: "last-close", code: true });
  const samples = Float64Array.from({ length: 100_000 }, () => Math.random() + Math.random());
  // capture() declares the variables that the function closes over. The samples are stored as one shared buffer.
  const summarise = capture(
    (width: number) => samples.reduce((histogram, value) => histogram.add(value), new Histogram(width)),
    () => ({ samples, Histogram }),
  );
  store.put({ summarise }, { name: "job" });
  await startPart(store, import.meta, work);

  const answer = await store.get<Histogram>("answer", { timeout: 5_000 });
  console.log(answer instanceof Histogram, [...answer.counts].sort());

  // Find unserializable values up front, instead of failing later.
  const { failures } = inspectSerializability({ summarise, cache: new WeakMap() }, { stream: null });
  console.log(String(failures[0]));
}
