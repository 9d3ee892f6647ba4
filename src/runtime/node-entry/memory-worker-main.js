// The thread of a `MemoryLimit` on Node.js. It needs the addon to end the process.
import { loadEntry } from "./load.js";

loadEntry("src/native/symbols.ts").symbols();
loadEntry("src/server/memory/memory-worker-main.ts");
