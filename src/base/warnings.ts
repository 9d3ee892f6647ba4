/**
 * Every warning's code, with what has happened and why the result is still right. A call whose result may be wrong
 * throws instead. `docs/reference/errors.md` is generated from this table, which is in alphabetical order.
 */
export const WARNINGS = {
  PLASMID_BACKGROUND_FAILURE:
    "Work that no call was waiting for has failed, such as clean-up. No call has reported it as done.",
  PLASMID_BEYOND_MEMORY: "The capacity that you chose for a store exceeds this process's memory limit.",
  PLASMID_CLASS_COPY:
    "With `code`, the reader's own class has other static fields or captured values than the sender's, so it got a copy of the class with the sender's.",
  PLASMID_COPIED_IN_USE:
    "The store's file is a copy, taken while release 0.9 or earlier had it open or after such a process was killed. Its tables have been verified and repaired, but an object that was written during the copy may be torn. Copy a store that is being written with `plasmid save`.",
  PLASMID_DEAD_LETTER_POSTPONED:
    "A dead-letter channel is full, has ended or cannot be opened. Failed messages stay in their own channel, and move once it has room.",
  PLASMID_ENTRIES_NOT_SHOWN:
    "`plasmid inspect` cannot decode a message, so it shows its collections only as bytes. The tree is complete.",
  PLASMID_ERROR_LOST:
    "A full store had no space for the error of a call, whose caller gets `ObjectLostError` instead. The warning has the text.",
  PLASMID_HELD_BY_ACTOR: "A call has waited long for resources that actors hold. It runs once they are released.",
  PLASMID_IMPORTS_NOT_SCANNED:
    "The process that resolves the imports of a task's module has failed. The module counts as changed whenever it is scanned again, so no outdated code runs, but workers are replaced more often, and other nodes need `--allow-code` for it.",
  PLASMID_JOB_FAILED:
    "The function of a channel's `each` threw, and there is no `onError`. The message is delivered again until it has used up the `maxAttempts` that you set, and then moves to `deadLetter`, or without one is dropped.",
  PLASMID_LATE_RELEASE:
    "On this version of Node.js, dropped refs and views are released only when the event loop turns.",
  PLASMID_LIMITER_CROWDED:
    "A rate limiter has no room to count each key, so `remaining` is a lower bound. No key exceeds its limit, and only a limiter with `keys` rejects one early.",
  PLASMID_LOCK_RELOADED:
    "Under `bun --hot`, replaced code still held a lock that the new code wants. The lock was released, and its `held` is false.",
  PLASMID_MERGE_POSTPONED:
    "The store has no room to merge the changes of a collection. Reads are right, but slower until a later update merges them.",
  PLASMID_NOT_ADOPTED:
    "The store already existed, and keeps a limit, eviction policy or spill setting other than the one you passed. A call that exceeds the limit throws.",
  PLASMID_NOT_FOLLOWED:
    "`current` or `follow` cannot reach the cluster. It has the last version that arrived, and keeps trying.",
  PLASMID_NOT_SHARED: "This system has no shared memory for stores, so each thread has its own.",
  PLASMID_NO_AUTOMATIC_NAMES:
    "This process cannot list its ES modules, so their classes count as not exported: instances are refused unless registered.",
  PLASMID_ON_DISK: "The stores' directory is on a disk, which is slower than memory.",
  PLASMID_OPTION_NOT_APPLIED:
    "A served store already exists with less capacity, or without spilling. It keeps its objects, and a put that does not fit fails.",
  PLASMID_OUTDATED_ACTOR:
    "A named actor was started from an earlier version of its module. It keeps its state and that code until it is disposed of.",
  PLASMID_OVERFLOW: "The arguments or results of calls go to files, because the store is full. That is slower.",
  PLASMID_REFRESH_FAILED:
    "The refresh of a cached value has failed. Callers get the old value, as its `grace` period allows.",
  PLASMID_RESOURCES_IGNORED:
    "A pool without workers runs a task whose `resources` it lacks, so that tests need not declare them.",
  PLASMID_RESTART_FAILED:
    "An actor's restart has failed, and will be tried again. Its calls wait, and fail if no restart is left.",
  PLASMID_SECOND_COPY:
    "The process has loaded a class twice, in a bundle and outside or in two builds of a package. The value has all its data and methods, and is an instance of only one of the two.",
  PLASMID_SEPARATE_ACTORS:
    "Two pools on one store each have an actor with the same name. Names belong to a pool, so each reaches its own.",
  PLASMID_SLOW_CLOSE:
    "A call or a wait has failed, and a closing pool or a disposed actor is still waiting for other calls. They go on, and an error that has ended the block appears afterwards.",
  PLASMID_SNAPSHOT_CONFLICT:
    "`load` found other values under saved names. The store's values stay, the result lists the `conflicts`, and the next save keeps the file.",
  PLASMID_SNAPSHOT_GREW: "A store or quota had to grow to load the store's own snapshot. Everything was loaded.",
  PLASMID_SNAPSHOT_INCOMPLETE:
    "A saved value has a ref to a pending, remote, lost or unsaved object. The result lists it in `incomplete`, and reading that ref after a load throws.",
  PLASMID_SNAPSHOT_KEPT:
    "`save` kept the previous file under another name, because it may have data that the store lacks.",
  PLASMID_SNAPSHOT_MISSING:
    "A name or message had lost its data, or holds a handle such as a `Counter`. The result lists it in `missing`, and all else was saved. After a loss, the previous file is kept.",
  PLASMID_SNAPSHOT_OLD_CACHE:
    "Release 0.2 saved this cache, without its deletions by tag or namespace. All entries that it saved were loaded, as in that release.",
  PLASMID_SNAPSHOT_OVERFLOW:
    "A channel had no room for all of its saved messages. The rest are dead letters in `NAME-overflow-ID`, in order, until you requeue them.",
  PLASMID_SNAPSHOT_REPLACED:
    "`load` with `once` found another file than the one that the store started from. It loads nothing twice, and the next save keeps that file.",
  PLASMID_SNAPSHOT_SKIPPED:
    "`load` left out cache entries or evictable objects, which the store may drop at any time. The result counts them in `skipped`.",
  PLASMID_STALE_VALUE:
    "`plasmid get` has returned a cache's value that is past its `ttl`, but that the cache still serves while it is refreshed.",
  PLASMID_STALLED:
    "Queued tasks cannot start, because the running ones wait for something that the pool cannot see. Or an actor's calls may be waiting for each other, for a stream's reader, or for a call that ignores its timeout. They stay queued.",
  PLASMID_STORE_RECREATED:
    "A pool's server has recreated its store. `pool.store` is the new one, and calls with refs of the old one fail.",
  PLASMID_UNDECODABLE: "This process cannot decode a cached value, so its reads are misses. `update` throws instead.",
  PLASMID_UNREAD_FAILURE: "A call has failed, and nothing has read its result. A read would have thrown the error.",
  PLASMID_UNSTABLE_NAME:
    "A bundler or a deploy has chosen part of a class's automatic name. This build reads the value. One that lacks the name throws `DecodeError`.",
} as const;

export type WarningCode = keyof typeof WARNINGS;

/** Bounds `warned`, because some subjects contain a name that the program chose. */
const MAX_SUBJECTS = 4096;

const warned = new Set<string>();

/** Reports a result that is right, but slow or unusual. */
export function warn(code: WarningCode, text: string): void {
  process.emitWarning(text, "PlasmidWarning", code);
}

/** Like `warn`, but only once for each code and `subject`, which is also the default text. */
export function warnOnce(code: WarningCode, subject: string, text = (): string => subject): void {
  const key = `${code} ${subject}`;
  if (warned.has(key) || warned.size >= MAX_SUBJECTS) return;
  warned.add(key);
  warn(code, text());
}
