/** The specs of stores and what is built on them that do not apply to Node.js, with the reasons. */
import type { ExceptedFiles, ExceptedTests } from "../../test/exceptions.ts";

export const DIRECTORIES: readonly string[] = [
  "cache",
  "channel",
  "keyv",
  "object",
  "snapshot",
  "store",
  "sync",
  "transfer",
  "unstorage",
];

export const FILES: ExceptedFiles = {};

const DEADLOCK = "V8 does not show which code holds a lock, so a lock that is taken twice waits";

export const TESTS: ExceptedTests = {
  "spec/store/blobs.spec.ts": [["it needs Bun.file, a Blob of a file that may not exist", "an unreadable blob"]],
  "spec/store/collected.spec.ts": [
    ["only Bun has --hot", "reloads by bun --hot"],
    ["V8 doubles its young generation at some point, which looks like a leak", "repeated open, put, get and close"],
  ],
  "spec/store/drafts.spec.ts": [
    ["Node.js seals it and ignores later writes: see io-in-flight.spec.ts", "cannot be sealed while a file is read"],
  ],
  "spec/store/fake-timers.spec.ts": [
    ["libuv aborts if a descriptor that it watches is closed and reused", "a get notices the loss of its socket"],
  ],
  "spec/store/folders.spec.ts": [["its replacement of statfsSync does not reach imports on Node.js", "refuses statfs"]],
  "spec/store/guard.spec.ts": [
    ["libuv then removes the core's handler too, until the core's next check", "has stopped listening to SIGSEGV"],
  ],
  "spec/sync/lock.spec.ts": [[DEADLOCK, "code that waits for its own lock", "an owner may request its lock again"]],
  "spec/sync/semaphore.spec.ts": [[DEADLOCK, "code that would wait for its own permits"]],
};
