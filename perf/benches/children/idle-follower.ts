/** Follows a name that never changes, for the `pauses` benchmark. Argument: the store. */
import { openStore } from "../../run/bench.ts";
import { requests, respond } from "../../run/child.ts";

const store = openStore(process.argv[2]!);
const follower = store.follow("settings");
await follower.next();
const waiting = follower.next();
respond("ready");
await requests().next();
store.close();
await waiting;
