// Put a value in one process, get it in another.
// Run: node examples/hello.ts
import { Store } from "plasmid-store";
import { isPart, startPart } from "./support/start-part.ts";

interface Message {
  from: number;
  squares: Float64Array;
}

/** Runs in another process, which opens the store by its name. */
export async function read(name: string): Promise<void> {
  using store = Store.open(name);
  // The 8 MB of `squares` are not copied: this array is the shared memory itself.
  const { from, squares } = await store.get<Message>("hello");
  console.log(`process ${process.pid} read a value from process ${from}: 999² is ${squares[999]}`);
}

if (!isPart) {
  // The first process to open the store creates it. "last-close" destroys it when the last process closes it.
  using store = Store.open("hello", { capacity: "64MiB", lifetime: "last-close" });
  const squares = Float64Array.from({ length: 1_000_000 }, (_, i) => i * i);
  store.put<Message>({ from: process.pid, squares }, { name: "hello" });
  await startPart(store, import.meta, read);
}
