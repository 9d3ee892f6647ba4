/** Reruns the public API's specs with in-process stores. */
import { updateMemoryCore } from "../build/memory-core.ts";
import { NEWEST_NODE } from "../node/install.ts";
import { nodeSpecs, runSpecsOnNode } from "../node/specs.ts";
import { quick } from "../test/environment.ts";
import { type ExceptedFiles, type ExceptedTests, patternsOf } from "../test/exceptions.ts";
import type { Outcome, Report } from "../test/report.ts";
import { ALL_CORES, machine } from "../test/slots.ts";
import { runSpecs, specsBelow } from "../test/specs.ts";

const TOO_LARGE = "WebAssembly addresses only 4 GiB";
const OTHERS = "it needs other processes or Workers with the same store";
const DISK = "in-process stores cannot spill to disk";
const FILE = "an in-process store has no file that a test could read, damage or move";
const FAULTS = "a write to a copy causes no page fault";
const MOVES = "views cannot move to private memory";
const COPIES = "the reads of an in-process store are copies";
const DRAFT_COPY = "the view is a copy, so an aborted draft's space is free at once";
const ONLY_FULL = "without the addon, only full collections release refs and views";

/** Spec files that do not apply to in-process stores, with the reason. */
const FILES: ExceptedFiles = {
  "spec/store/admin/checksum.spec.ts": FILE,
  "spec/store/combined/soak.spec.ts": "model.spec.ts runs the same commands",
  "spec/store/write/copy-threads.spec.ts": "an in-process store has no threads",
  "spec/store/read/huge-pages.spec.ts": "an in-process store has no file",
  "spec/store/admin/cut.spec.ts": FILE,
  "spec/store/death.spec.ts": OTHERS,
  "spec/store/admin/descriptors.spec.ts": "an in-process store has no file descriptors",
  "spec/store/admin/folders.spec.ts": FILE,
  "spec/store/space/gc-readers.spec.ts": OTHERS,
  "spec/store/read/guard.spec.ts": FAULTS,
  "spec/store/read/page-tables.spec.ts": COPIES,
  "spec/store/open/copied.spec.ts": FILE,
  "spec/store/refs/hand-over.spec.ts": OTHERS,
  "spec/store/space/idle-pages.spec.ts": "WebAssembly memory never shrinks",
  "spec/store/open/in-process.spec.ts": "it chooses the kind of store itself",
  "spec/store/follow/live-data-readers.spec.ts": OTHERS,
  "spec/store/model-deaths.spec.ts": OTHERS,
  "spec/store/read/private-views.spec.ts": MOVES,
  "spec/store/huge.spec.ts": TOO_LARGE,
  "spec/collections/huge.spec.ts": TOO_LARGE,
  "spec/store/processes.spec.ts": OTHERS,
  "spec/store/admin/resize.spec.ts": "an in-process store cannot grow",
  "spec/store/read/restore.spec.ts": DISK,
  "spec/store/space/spill.spec.ts": DISK,
  "spec/store/space/spill-large.spec.ts": DISK,
  "spec/store/admin/sweep.spec.ts": OTHERS,
  "spec/store/termination.spec.ts": OTHERS,
  "spec/store/space/reuse.spec.ts": "an in-process store has no pages to reuse",
  "spec/store/update/update-processes.spec.ts": OTHERS,
  "spec/store/workers.spec.ts": OTHERS,
  "spec/sync/list-locks.spec.ts": OTHERS,
  "spec/sync/model.spec.ts": OTHERS,
  "spec/sync/soak.spec.ts": OTHERS,
  "spec/cache/soak.spec.ts": OTHERS,
  "spec/collections/processes.spec.ts": OTHERS,
  "spec/collections/tools.spec.ts": OTHERS,
  "spec/collections/soak.spec.ts": OTHERS,
  "spec/channel/model-deaths.spec.ts": OTHERS,
  "spec/tasks/client/passed-refs.spec.ts": OTHERS,
  "spec/channel/waiting-senders.spec.ts": OTHERS,
  "spec/channel/poison.spec.ts": OTHERS,
  "spec/channel/soak.spec.ts": OTHERS,
  "spec/channel/threads.spec.ts": OTHERS,
  "spec/snapshot/objects.spec.ts": "snapshot.spec.ts runs the same code through save and load",
  "spec/snapshot/overflow.spec.ts": DISK,
  "spec/snapshot/processes.spec.ts": OTHERS,
  "spec/snapshot/boots.spec.ts": OTHERS,
  "spec/snapshot/growth.spec.ts": "an in-process store cannot be resized",
  "spec/unstorage/nitro.spec.ts": OTHERS,
};

/** Individual tests that do not apply to in-process stores, by file and reason. */
const TESTS: ExceptedTests = {
  "spec/channel/start-order.spec.ts": [[OTHERS, "in another process"]],
  "spec/store/open/start-order.spec.ts": [
    [OTHERS, "a process that opened the store first", "a process is refused", "two processes that race"],
    [DISK, "an open that fails chooses nothing"],
    ["an in-process store cannot grow", "a larger capacity", "and so does a resize", "a higher object limit"],
  ],
  "spec/store/wait/advanced-timers.spec.ts": [
    [OTHERS, "the later uses of other processes", "a pool works under fake timers"],
  ],
  "spec/store/wait/awaited.spec.ts": [[OTHERS, "is not kept for long", "no waiter in another process"]],
  "spec/store/refs/collected.spec.ts": [[OTHERS, "reloads by bun --hot", "opened only for other processes"]],
  "spec/store/errors.spec.ts": [
    [OTHERS, "ERR_PLASMID_CLIENTS_FULL", "ERR_PLASMID_LOCK_TIMEOUT"],
    [FILE, "ERR_PLASMID_BAD_SEGMENT", "ERR_PLASMID_VERSION", "ERR_PLASMID_SYSTEM", "ERR_PLASMID_CORRUPT"],
    [DISK, "ERR_PLASMID_SPILL"],
    ["a capacity above the limit of in-process stores is reduced", "ERR_PLASMID_NO_SPACE"],
  ],
  "spec/store/space/eviction.spec.ts": [[OTHERS, "neither takes the lock nor waits for it"]],
  "spec/store/refs/exports.spec.ts": [[OTHERS, "the pins of process-owned exports are released"]],
  "spec/store/wait/waiting-calls.spec.ts": [
    [DISK, "the ref of a spilled object", "get holds a list of refs"],
    [OTHERS, "while the lock is stuck"],
  ],
  "spec/store/wait/fake-timers.spec.ts": [[OTHERS, "a get notices the loss of its socket"]],
  "spec/store/follow/follow.spec.ts": [
    [OTHERS, "only newer versions from another process", "a program that follows a name exits"],
    [OTHERS, "replacements by another process"],
  ],
  "spec/store/follow/retire.spec.ts": [
    [OTHERS, "a process exits"],
    [DISK, "a spilled version"],
  ],
  "spec/store/space/full.spec.ts": [
    [OTHERS, "garbage of an idle process", "two synchronous loops", "never returns to its event loop", "each Worker"],
    [OTHERS, "notices dead processes", "the objects of a dead process", "space that another process frees"],
  ],
  "spec/store/admin/holders.spec.ts": [
    [OTHERS, "in this and in another process", "by process and kind", "a process that was killed"],
  ],
  "spec/store/refs/lifetimes.spec.ts": [[OTHERS, "returns when their process"]],
  "spec/store/refs/name-pins.spec.ts": [[DISK, "a replaced version on disk"]],
  "spec/store/open/open.spec.ts": [
    [OTHERS, "processes that open the same name concurrently", "maxClients is enforced", "last-close", "exit handlers"],
    [OTHERS, "the default number of clients"],
    [
      FILE,
      "all Stores of one name",
      "hostile files",
      "a small file system",
      "a store of 4 TiB",
      "a directory on a disk",
    ],
  ],
  "spec/store/write/promise.spec.ts": [
    [OTHERS, "the process that promised it"],
    [FILE, "after the lock got stuck"],
  ],
  "spec/store/space/quota.spec.ts": [
    [OTHERS, "evicts only its own objects", "objects of a dead process"],
    [DISK, "in a store that spills"],
  ],
  "spec/store/space/recency.spec.ts": [[OTHERS, "while another process has the lock"]],
  "spec/store/space/space.spec.ts": [
    [OTHERS, "in idle processes", "small puts of another process", "in order of arrival across processes"],
    [DISK, "beyond the limit on disk use"],
  ],
  "spec/store/open/store-names.spec.ts": [[FILE, "URI-encoded file names"]],
  "spec/store/follow/subscribe.spec.ts": [
    [OTHERS, "of another process arrive in order", "while two processes put", "the number of subscribers"],
    [OTHERS, "a killed writer", "does not keep a process alive"],
  ],
  "spec/store/write/drafts.spec.ts": [[DRAFT_COPY, "at the end of its `using` block is aborted"]],
  "spec/store/read/independence.spec.ts": [
    [COPIES, "further reads of a large array copy nothing"],
    [DISK, "an object larger than its store"],
    [MOVES, "moves them to private memory"],
  ],
  "spec/store/read/views.spec.ts": [
    [OTHERS, "a Worker's own views"],
    [
      "a copy that was transferred needs no object",
      "a transferred buffer keeps",
      "a buffer that was transferred to a Worker",
    ],
  ],
  "spec/store/wait/wait.spec.ts": [
    [OTHERS, "from another process", "until another process", "a Worker blocks", "the creator of an awaited draft"],
    [OTHERS, "the death of a producer", "a pending get keeps a process alive"],
  ],
  "spec/tasks/actors/actor-lifecycle.spec.ts": [
    [OTHERS, "a server", "a blocked process"],
    ["the actor shares the application's pool, which is already closed", "runs those of a dispose method"],
  ],
  "spec/tasks/actors/actors.spec.ts": [
    [
      OTHERS,
      "the death of an actor",
      "why its actor has ended",
      "stop when their last proxy is released",
      "space for many actors",
    ],
  ],
  "spec/tasks/pool.spec.ts": [[OTHERS, "run tasks in other processes", "fail their running task"]],
  "spec/tasks/client/results.spec.ts": [
    [OTHERS, "the death of a worker", "a trace contains the latest task", "tasks that free space run first"],
  ],
  "spec/collections/large-records.spec.ts": [
    [DISK, "goes to disk"],
    [OTHERS, "an updater that is killed"],
  ],
  "spec/collections/space.spec.ts": [["an in-process store cannot grow", "is merged whole once there is room"]],
  "spec/collections/writes.spec.ts": [
    [DISK, "read from disk"],
    [MOVES, "moved to private memory"],
  ],
  "spec/cache/cache.spec.ts": [[OTHERS, "of another process do not keep a full cache"]],
  "spec/cache/compute.spec.ts": [[OTHERS, "with other processes"]],
  "spec/cache/update.spec.ts": [[OTHERS, "with other processes"]],
  "spec/sync/counter.spec.ts": [[OTHERS, "several threads use one counter"]],
  "spec/sync/lock.spec.ts": [[OTHERS, "a killed owner", "Workers acquire a lock"]],
  "spec/sync/rate-limiter-eviction.spec.ts": [[DISK, "when it is spilled"]],
  "spec/sync/rate-limiter-growth.spec.ts": [
    [OTHERS, "processes that start together"],
    [DISK, "in a store that spills"],
  ],
  "spec/store/refs/weak-pins.spec.ts": [
    [OTHERS, "survives when its process ends"],
    [DISK, "a store that spills"],
  ],
  "spec/snapshot/channels.spec.ts": [[OTHERS, "a save during traffic", "a series of killed loaders"]],
  "spec/snapshot/space.spec.ts": [[DISK, "reads spilled objects", "found a pinned object lost"]],
  "spec/channel/deploys.spec.ts": [
    [DISK, "messages on disk"],
    [OTHERS, "that 0.8 has skipped", "several consumers", "killed consumers"],
  ],
  "spec/channel/handover.spec.ts": [[FAULTS, "with a large array are retried"]],
  "spec/channel/channel.spec.ts": [
    [
      DISK,
      "on disk are restored",
      "on disk is restored",
      "while a message is restored",
      "cannot see the spill directory",
    ],
  ],
};

/** More tests that do not apply on Node.js. */
const TESTS_ON_NODE: ExceptedTests = {
  "spec/store/write/drafts.spec.ts": [[DRAFT_COPY, "while zlib reads it"]],
  "spec/store/space/full.spec.ts": [[ONLY_FULL, "needs a full collection only occasionally"]],
  "spec/store/read/released-views.spec.ts": [
    [ONLY_FULL, "need no full collection", "gets that had to wait", "garbage views of many objects are collected"],
    [OTHERS, "another process gets the memory"],
    [COPIES, "reuse a few mappings"],
  ],
  "spec/store/wait/wait.spec.ts": [["its fake core needs the addon to watch a socket", "without a working socket"]],
};

/** The task specs that also run without worker processes. */
const TASKS = [
  "spec/tasks/actors/actor-lifecycle.spec.ts",
  "spec/tasks/actors/actors.spec.ts",
  "spec/tasks/pool.spec.ts",
  "spec/tasks/client/results.spec.ts",
];

/** The specs that run on both kinds of stores. */
function inProcessSpecs(): string[] {
  const directories = ["store", "cache", "channel", "sync", "snapshot", "keyv", "unstorage", "tensor", "collections"];
  const specs = directories.flatMap(directory => specsBelow(`spec/${directory}`));
  return [...specs.filter(spec => FILES[spec] === undefined), ...TASKS];
}

const ENV = { ...quick, PLASMID_BACKEND: "memory" };

let updated: Promise<void> | undefined;

async function runInProcess(runtime: "Bun" | "Node.js"): Promise<Outcome> {
  updated ??= machine.run(ALL_CORES, updateMemoryCore);
  await updated;
  const specs = inProcessSpecs();
  if (runtime === "Bun") return runSpecs(specs, { env: ENV, only: patternsOf(TESTS) });
  const onNode = new Set(nodeSpecs());
  return runSpecsOnNode(
    NEWEST_NODE,
    specs.filter(spec => onNode.has(spec)),
    { env: ENV, tests: [TESTS, TESTS_ON_NODE] },
  );
}

export async function inProcessSteps(report: Report): Promise<void> {
  await report.step("in-process: Bun", () => runInProcess("Bun"));
  await report.step("in-process: Node.js", () => runInProcess("Node.js"));
}
