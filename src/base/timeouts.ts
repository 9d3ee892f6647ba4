/** Timeouts and intervals that specs can override. The others are in each subsystem's `timeouts.ts`. */
export const DEFAULT_TIMEOUTS = {
  /** The default of `--node-timeout`: the longest pause of a node that does not count as its death. */
  nodeLifeMs: 10_000,
  /** Interval between two renewals of a node's registration in the cluster directory (Redis). */
  renewalMs: 1000,
  /** How long a node may be missing from the cluster directory before others give up its objects and release its refs. */
  nodeGoneMs: 1000,
  /** How long objects stay pinned for other nodes without a server, in addition to the restart grace period. */
  peerPinMs: 30_000,
  /** How long other nodes keep asking for an object while a stopped process holds the lock of its store. */
  lockedStoreMs: 30_000,
  /** A connection between nodes is closed after this long without a request. */
  idleLinkMs: 5000,
  /** Timeout for logging in to another node. */
  loginMs: 5000,
  /** Timeout for one object request to another node. */
  fetchAnswerMs: 2500,
  /** How long a listed node may leave requests unanswered. A fetch adds the node's timeout, as it may only be paused. */
  fetchSilenceMs: 5000,
  /** Limit of that sum, for specs whose nodes have a long timeout. */
  maxFetchSilenceMs: Number.MAX_SAFE_INTEGER,
  /** How long a fetched object waits for space in the store. */
  fetchSpaceMs: 10_000,
  /**
   * How long a task may hold up later tasks to preserve their order. Without a limit they could wait forever, because
   * the task's reply or arguments may depend on those later tasks, or never arrive.
   */
  taskOrderMs: 1000,
  /** How long a server caches the version of a task module before it checks the files again. */
  moduleVersionMs: 1000,
  /** If a result cannot overflow and no writer gets space for this long, arguments kept for a retry are released. */
  keptArgumentsMs: 5000,
  /** How long an object that exceeds the store waits at the limit of overflow, while no other gets a file. */
  overflowLimitMs: 10_000,
  /** If all of a caller's sent calls have started and none finishes for this long, it sends more of its deferred ones. */
  stalledCallsMs: 1000,
  /** Tasks that were paused because their results would fill the store resume once the caller is idle this long. */
  quietCallerMs: 300,
  /** The minimum time that the worker of a bundle gets to start. */
  bundleStartMs: 30_000,
  /** Time limit for importing the module of a task that has a `timeout`. A longer `timeout` raises the limit. */
  importMs: 30_000,
  /** How long a closing pool or a disposed actor waits for its calls by default. */
  closeMs: 30_000,
  /** After a failure, a closing pool or a disposed actor warns once it has waited this long. */
  slowCloseMs: 2000,
  /** A closing pool stops waiting for the reader of a stream that has not asked for a value for this long. */
  idleReaderMs: 3000,
  /** How long an actor's dispose method may take before the actor is stopped by force. */
  actorDisposeMs: 5000,
  /** A caller is warned once its call has waited this long for what actors hold. */
  actorWarningMs: 10_000,
  /** How long the hooks of `onWorkerStop` may take before their process exits anyway. */
  stopHookMs: 5000,
  /** Under `bun --hot`, how long old code that may still be running keeps a lock that the new code needs. */
  reloadGraceMs: 3000,
  /** How long a thread polls for one message before it sleeps. */
  pollMs: 0.25,
  /** Polling stops once the machine has been saturated for this long. Compiler threads cause shorter peaks. */
  saturationMs: 100,
};

export type Timeouts = typeof DEFAULT_TIMEOUTS;

/**
 * The effective values. Specs override some with a JSON object in PLASMID_TEST_TIMEOUTS, which also reaches the
 * workers of a server. It is not a setting for users: all nodes of a cluster must agree on these values.
 */
export const timeouts: Readonly<Timeouts> = {
  ...DEFAULT_TIMEOUTS,
  ...JSON.parse(process.env.PLASMID_TEST_TIMEOUTS || "{}"),
};
