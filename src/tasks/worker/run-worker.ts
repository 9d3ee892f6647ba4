/** The life of a worker or actor process: it opens the pool's store and runs the calls sent by the host. */

import { closeSync, writeSync } from "node:fs";
import { race } from "../../base/async/race.ts";
import { attempt } from "../../base/attempt.ts";
import { PACKAGE_ROOT } from "../../base/package-root.ts";
import { timeouts } from "../../base/timeouts.ts";
import { symbols } from "../../native/symbols.ts";
import { dispatcher, ignore } from "../../rpc/dispatch.ts";
import { findEmptyContext, inEmptyContext } from "../../runtime/context/empty-context.ts";
import { mapFile } from "../../runtime/core/ffi.ts";
import { resolveFrom, runtimeFlags } from "../../runtime/process/process.ts";
import { parentChannel } from "../../runtime/process/subprocess.ts";
import { attachmentOf } from "../../store/access.ts";
import { Store } from "../../store/store.ts";
import { watchBlocking } from "../../store/wait/thread-waits.ts";
import { importClasses } from "../client/class-imports.ts";
import { abortedCalls, currentJob } from "../client/context.ts";
import { SERVER_IN_WORKER } from "../process/bundle.ts";
import "../client/names.ts";
import { defaultMode } from "../../gc/thread.ts";
import { enterPool } from "../client/current.ts";
import { hasStopHooks, runStopHooks, whenStopHookExists } from "../client/stop-hooks.ts";
import { LinkedPool } from "../link/linked-pool.ts";
import { thisNode } from "../protocol/failure.ts";
import { LINK_BYTES, MessageLink } from "../protocol/message-link.ts";
import type { FromWorker, Inherited, OpenMessage, ToClient, ToWorker, WorkerCommands } from "../protocol/messages.ts";
import { OWN_RELEASE } from "../protocol/release.ts";
import { WorkerState } from "../protocol/worker-state.ts";
import { BLOCKED_REPORT_DELAY_MS, WORKER_LOCK_TIMEOUT_MS } from "../timeouts.ts";
import { ActorRunner } from "./actor-runner.ts";
import { forwardLines, type LineListener, prefixConsole, writeSynchronously } from "./console.ts";
import type { HostLink } from "./host-link.ts";
import { discardBufferedErrors } from "./replay.ts";
import { Runner } from "./runner.ts";

/** The inherited descriptors of the memory that this process shares with its host, and of the host's `Doorbell`. */
const SHARED_FILE = 3;
const DOORBELL = 4;

const ONE_BYTE = new Uint8Array(1);

let sendToParent: ((message: object) => unknown) | undefined;

const link = new MessageLink({
  sendByIpc: message => void sendToParent?.(message),
  // This throws if the host has exited.
  ringDoorbell: () => void attempt(() => writeSync(DOORBELL, ONE_BYTE)),
  mayNap: () => !isStopping && (runner ?? actor)?.isIdle === true,
  // The link's turns run in the context of whichever task has started them.
  onMessage: message => inEmptyContext(() => receive(message as ToWorker)),
  onDamage() {
    console.error("The memory that this process shares with its pool is damaged.");
    process.exit(1);
  },
});

const send = (message: FromWorker) => link.send(message);

// The host must learn of the calls that a function has made before it learns of its end, or a pool could close too early.
const host: HostLink = {
  send(message) {
    pool.flush();
    link.send(message);
  },
  reply: (call, value) => !pool.hasUnacknowledged && link.reply(call, value),
  wake: () => link.wake(),
  onIdle() {
    if (attachmentOf(store).waits.usesPoller) link.expectMessage();
    link.stayAwake();
  },
};

let settings: OpenMessage;
let state: WorkerState;
let store: Store;
let runner: Runner | undefined;
let pool: LinkedPool;
let actor: ActorRunner;
/** Resolves when the actor's dispose method has returned, or its time is over. */
let disposal: Promise<unknown> | undefined;
let forward: LineListener | undefined;
let isStopping = false;

/** Queues the messages that arrive while the preloads or the code of a bundle run. */
let early: ToWorker[] | undefined;

/** Resolves once the top-level code of a bundle has run. */
let replayed: Promise<void> | undefined;

/** Turns this process into a worker of its parent. In a bundle, it takes no calls until `replay` has resolved. */
export function runWorker(replay?: () => Promise<void>): void {
  sendToParent = parentChannel();
  // Disable `process.send`, so that a module's "ready" message for a process manager does not reach the host.
  process.send = () => true;
  process.on("message", link.receive);
  // Exit with the host, since nothing can use this worker's results without it.
  process.on("disconnect", () => {
    link.poll(Infinity);
    void stop();
  });
  ignoreSignals();
  writeSynchronously();
  prefixConsole((lines, isError) => forward?.(lines, isError));
  // The application may have installed its shutdown handlers meanwhile.
  replayed = replay?.().then(ignoreSignals);
}

async function stop(): Promise<void> {
  if (isStopping) return;
  isStopping = true;
  discardBufferedErrors();
  // The code 1 makes the host kill the subprocesses of unfinished tasks.
  const code = runner?.hasRunningTasks ? 1 : 0;
  abortedCalls.areAbandoned = true;
  (runner ?? actor)?.end();
  if (actor !== undefined) await (disposal ?? race(actor.runDisposer(), { timeoutMs: timeouts.actorDisposeMs }));
  if (!hasStopHooks() && abortedCalls.unfinished.count === 0) process.exit(code);
  void runStopHooks().finally(() => process.exit(code));
}

/**
 * A service manager may signal every process of the service, but the host decides when its workers stop. This installs
 * handlers, because subprocesses would inherit ignored signals.
 */
function ignoreSignals(): void {
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    const others = process.listeners(signal);
    process.on(signal, ignore);
    for (const listener of others) process.off(signal, listener);
  }
}

async function start(open: OpenMessage, inherited: Inherited): Promise<void> {
  settings = open;
  thisNode.name = open.node;
  early = [];
  // Have the kernel kill this process and its subprocesses when its parent exits. A busy worker would not notice.
  symbols().plasmid_end_with(settings.parent);
  const memory = mapFile(SHARED_FILE);
  closeSync(SHARED_FILE);
  link.attach(memory, "worker");
  state = new WorkerState(memory, LINK_BYTES);
  whenStopHookExists(() => state.delayExit(timeouts.stopHookMs));
  // Set environment variables, so that the pool's options also apply to the stores and caches that tasks open.
  if (open.polling === false) process.env.PLASMID_POLLING = "0";
  if (open.gc !== defaultMode()) process.env.PLASMID_GC = open.gc;
  await findEmptyContext();
  await replayed;
  await inherit(inherited);
  store = openStore(settings);
  const { modules } = settings;
  importClasses(store, modules === true ? undefined : file => checkServed(file, modules));
  // The store is shared by all tasks in this process, so a task's `using` block must not close it.
  attachmentOf(store).staysOpen = true;
  if (settings.forwardsLines) forward = forwardLines(send);
  pool = new LinkedPool(store, settings, send);
  enterPool(pool);
  // While `getSync` blocks this thread, on any store, the host starts another worker: the awaited object may come from a
  // task that is still queued.
  watchBlocking({ delayMs: BLOCKED_REPORT_DELAY_MS, onChange: onBlocking });
  send({ ready: true });
  const waiting = early;
  early = undefined;
  if (!isStopping) for (const message of waiting) receive(message);
}

function checkServed(file: string, paths: readonly string[]): void {
  const { ModuleRules } = require("../code/module-rules.ts") as typeof import("../code/module-rules.ts");
  new ModuleRules(paths, false).admit(file);
}

function onBlocking(isBlocked: boolean): void {
  if (isBlocked) {
    pool.flush();
    runner?.flush();
  }
  send({ isBlocked });
}

const dispatch = dispatcher<WorkerCommands, [], ToClient>({
  open: ({ open, inherited }) => void start(open, inherited),
  run: message => {
    if (runner === undefined) {
      runner = new Runner(store, settings, state, host);
      catchStrayErrors(runner);
    }
    runner.add(message);
  },
  actor: message => {
    actor = new ActorRunner(store, message.actor, host, () => process.exit(1));
  },
  call: message => actor.add(message),
  cancel: ({ cancel }) => (runner ?? actor)?.cancel(cancel),
  dispose: () => (disposal = race(actor.dispose(), { timeoutMs: timeouts.actorDisposeMs })),
  probe: () => send({ answered: true, ...OWN_RELEASE }),
  stop: () => void stop(),
  taken: message => pool.onTaken(message),
});

function receive(message: ToWorker): void {
  if (early === undefined || "stop" in message) dispatch(message);
  else early.push(message);
}

// Opens the pool's store. On failure, prints only the error's message, because the stack has no user code.
function openStore({ store: name, directory, code, polling }: OpenMessage): Store {
  try {
    const store = Store.open(name, {
      directory,
      mustExist: true,
      code,
      polling,
      lockTimeout: WORKER_LOCK_TIMEOUT_MS,
    });
    attachmentOf(store).spilled.copyWhenFull();
    return store;
  } catch (error) {
    console.error((error as Error).message);
    process.exit(1);
  }
}

/** Replays the host's startup: runs its preloads, then changes to its working directory. */
async function inherit(inherited: Inherited): Promise<void> {
  const { preloads, cwd, bunOptions, sharesPackage } = inherited;
  if (bunOptions !== undefined) process.env.BUN_OPTIONS = bunOptions;
  if (sharesPackage)
    (
      require("../../runtime/modules/share-package.ts") as typeof import("../../runtime/modules/share-package.ts")
    ).sharePackage(PACKAGE_ROOT);
  const start = process.cwd();
  for (const preload of preloads) {
    try {
      // bun-ignore TS100064: the workers of a compiled program get no preloads here.
      await import(resolveFrom(preload, start));
    } catch (error) {
      // Tasks must not run with half of the application's set-up.
      const advice = "Skip what only the application needs if process.env.PLASMID_TASK_WORKER is set.";
      console.error(`The preload ${preload} failed in a worker: ${error}\n${advice}`);
      process.exit(1);
    }
  }
  if (cwd !== undefined) process.chdir(cwd);
}

/**
 * Keeps an uncaught exception or unhandled rejection from failing other tasks than the one that caused it. That task
 * may have finished long ago. The application's own handlers and flags take precedence.
 */
function catchStrayErrors(runner: Runner): void {
  process.on("uncaughtException", error => {
    if (process.listenerCount("uncaughtException") > 1) return;
    console.error(error);
    if (Object(error).code === "EADDRINUSE") console.error(SERVER_IN_WORKER);
    // Before 1.5, Bun does not restore the context of a rejection, so its task is unknown.
    if (!runner.survives(error, currentJob())) process.exit(1);
  });
  if (/--unhandled-rejections[= ](warn|none)/.test(runtimeFlags())) return;
  process.on("unhandledRejection", error => {
    if (process.listenerCount("unhandledRejection") === 1) process.emit("uncaughtException", error as Error);
  });
}
