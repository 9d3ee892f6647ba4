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
  "unstorage",
];

export const FILES: ExceptedFiles = {};

const DEADLOCK = "V8 does not show which code holds a lock, so a lock that is taken twice waits";

const NOT_DETACHED = "Node.js detaches no array that the application has seen: see released-views.spec.ts";

export const TESTS: ExceptedTests = {
  "spec/store/write/blobs.spec.ts": [["it needs Bun.file, a Blob of a file that may not exist", "an unreadable blob"]],
  "spec/store/refs/collected.spec.ts": [
    ["only Bun has --hot", "reloads by bun --hot"],
    ["V8 doubles its young generation at some point, which looks like a leak", "repeated open, put, get and close"],
  ],
  "spec/store/write/drafts.spec.ts": [
    ["Node.js seals it and ignores later writes: see io-in-flight.spec.ts", "cannot be sealed while a file is read"],
  ],
  "spec/store/wait/fake-timers.spec.ts": [
    ["libuv aborts if a descriptor that it watches is closed and reused", "a get notices the loss of its socket"],
  ],
  "spec/store/admin/folders.spec.ts": [
    ["its replacement of statfsSync does not reach imports on Node.js", "refuses statfs"],
  ],
  "spec/store/read/guard.spec.ts": [
    ["libuv then removes the core's handler too, until the core's next check", "has stopped listening to SIGSEGV"],
  ],
  "spec/store/read/io-in-flight.spec.ts": [[NOT_DETACHED, "retired during unrelated I/O is detached"]],
  "spec/store/follow/retire.spec.ts": [
    [
      NOT_DETACHED,
      "a version is detached and freed",
      "other reads of the same object keep",
      "versions are freed although nobody reads",
      "a follower retires a version while",
      "only the versions that were replaced before retire",
      "closing the store leaves the value",
      "a version retires although its Current",
      "refs in a retired version",
      "a spilled version is restored",
      "a retired Tensor throws",
      "advancing the fake timers of",
    ],
  ],
  "spec/sync/lock.spec.ts": [[DEADLOCK, "code that waits for its own lock", "an owner may request its lock again"]],
  "spec/sync/semaphore.spec.ts": [[DEADLOCK, "code that would wait for its own permits"]],
};
