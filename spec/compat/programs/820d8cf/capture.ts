// Functions that say by themselves what they close over: the preload of the first released version.
import { Store } from "plasmid";

using store = Store.open(`capture-${process.pid}`, { capacity: "1MiB", lifetime: "last-close", code: true });
const greeting = "hello";
const greet = (name: string) => `${greeting}, ${name}`;
const ref = store.put({ greet });
console.log((await store.get(ref)).greet("you"));
