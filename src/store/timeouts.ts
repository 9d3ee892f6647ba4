// Reads and writes

/** Default time for which `putAsync` and drafts wait for space. */
export const PUT_ASYNC_TIMEOUT_MS = 10_000;

/** How long an update without a timeout retries if plain puts or its own function change the name even during its turn. */
export const UPDATE_RETRY_MS = 3000;

/** A write without a timeout gives up behind an update whose function has been running for this long. */
export const SLOW_UPDATE_MS = 30_000;

/** The timing of an update's turn; see `update/turn.ts`. */
export const TURN_MS = {
  /** Shorter attempts race, because repeating one costs less than a wake-up. Longer ones queue as soon as they collide. */
  cheap: 0.025,
  /** A cheap update queues for a turn once its failed attempts have taken this long. */
  wasted: 1,
  /** It also queues after waiting this long. If it queued at once, a busy name's queue would never drain. */
  patience: 50,
  /** A turn lasts this much longer than three times the name's usual attempt, up to `slack`. */
  brief: 5,
  /** After a failed attempt, it lasts this much longer than twice the update's longest one. */
  slack: 50,
  /** Updates of one Store that follow each other closely share a turn for this long. */
  slice: 10,
  /**
   * A slice lasts half as long as the wait for it, up to this limit. Several busy updaters would otherwise lose a fifth
   * of their time to handovers.
   */
  maxSlice: 30,
  /** About what it costs to hand a turn to another process. */
  handover: 0.05,
  /**
   * The minimum length of a turn after each step of a merge. It is long for a blocking merge, whose steps may wait for
   * other processes to release old versions. It is short for an asynchronous merge, which stalls if its thread blocks,
   * possibly on a turn held by a process that is itself waiting for this merge.
   */
  merge: { blocking: 5000, async: 500 },
  /**
   * The pause between two polls, which notice a turn that has expired or whose process is dead. The core skips an
   * asynchronous waiter after 5 ms without one.
   */
  poll: { blocking: 10, async: 2 },
} as const;

/** Default timeout of `getSync`. */
export const GET_SYNC_TIMEOUT_MS = 60_000;

/** How long a read waits for another process that is restoring the same spilled object. */
export const OBJECT_RESTORE_TIMEOUT_MS = 60_000;

/** How long a read without a timeout of its own waits for a part of its object from another node. */
export const PART_FETCH_TIMEOUT_MS = 60_000;

/** Timeout for restoring a spilled shared structure. */
export const STRUCTURE_RESTORE_TIMEOUT_MS = 10_000;

/** Default time that a synchronous put blocks for space: normally, and while other processes collect garbage. */
export const FULL_TIMEOUT_MS = { usual: 100, collecting: 3000 } as const;

/** Maximum time for which a put waits for other processes to release old versions, while they make no progress. */
export const MAX_REUSE_WAIT_MS = 100;

/** Maximum duration of one blocking core call, because a Worker cannot be terminated while in native code. */
export const MAX_BLOCKING_CALL_MS = 25;

// Polling and background work

/** How often the waiters of shared structures are checked, in case the process that should wake them is stopped. */
export const STRUCTURE_POLL_MS = 100;

/** How often a writer polls for space that can appear without a wake-up, such as free space in the file system. */
export const SPACE_POLL_MS = 100;

/** How often a waiting thread checks that its wake-up socket is intact. */
export const WAKE_SOCKET_POLL_MS = 1000;

/** How often stores that the application dropped without closing are checked. */
export const DROPPED_STORE_POLL_MS = 2000;

/** How often an upload reports its progress. */
export const UPLOAD_PROGRESS_INTERVAL_MS = 200;

/** Timeout of a request to the local server, added to any wait that it asks for. Without it, a suspended server would hang the caller. */
export const LOCAL_SERVER_TIMEOUT_MS = 10_000;

/** A wait for a name is split into requests of this duration, because `fetch` and the server time out longer ones. */
export const NAME_WAIT_ROUND_MS = 60_000;

/** Delay before the lookup of a followed cluster-wide name is retried. */
export const NAME_RETRY_BACKOFF_MS = { initial: 50, max: 1000 };

/** How long a call's arguments or result wait for space before they get a file: without progress, or if the store spills. */
export const OVERFLOW_DELAY_MS = { stalled: 1000, spilling: 200 };

/** How often `LockGate` retries a lock that a stopped process holds. */
export const STUCK_LOCK_POLL_MS = 20;
