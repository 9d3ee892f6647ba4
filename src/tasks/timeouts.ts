// Timeouts and intervals of pools, workers and actors. Those that specs override are in base/timeouts.ts.

// Cancellation and shutdown

/** Grace period before a timed-out task is stopped by force. */
export const TIMEOUT_GRACE_MS = 1000;

/** Grace period before the worker of a task whose signal was aborted is killed. */
export const ABORT_GRACE_MS = 1000;

/** How long a cancelled task may block a thread that it shares with other tasks, before they die with it. */
export const STUCK_WORKER_MS = 10_000;

/** The same if one of the other tasks may be the one that blocks the thread. */
export const BUSY_WORKER_MS = 600_000;

/** The grace period for the pending calls of an actor that stops without being disposed of, as when its creator exits. */
export const ACTOR_STOP_GRACE_MS = 1000;

/** The grace period for the pending calls of an actor that moves off a draining node. */
export const ACTOR_MOVE_GRACE_MS = 30_000;

/** How long a host waits for another node to stop an actor, in addition to the time for its dispose method and hooks. */
export const REMOTE_ACTOR_STOP_MS = 3000;

/** How long a stopping worker may take to exit before it is killed, in addition to the time for its stop hooks. */
export const WORKER_STOP_GRACE_MS = 1000;

/** How long the calls that a stopping worker has aborted may take to clean up. */
export const ABORTED_CALL_GRACE_MS = 500;

/** How long an exiting process waits for its workers to die. */
export const WORKER_EXIT_TIMEOUT_MS = 1000;

/** How long a host waits for the end of an exited worker's stderr, which a detached subprocess may keep open. */
export const STDERR_DRAIN_TIMEOUT_MS = 100;

/** How long a server waits for the end of a line that a worker has begun, before it logs what it has. */
export const PARTIAL_LINE_MS = 1000;

// Starting the workers of a bundle

/** Beyond `timeouts.bundleStartMs`, a worker gets this many times as long to start as its host took. */
export const BUNDLE_START_FACTOR = 3;

export const MAX_BUNDLE_START_TIMEOUT_MS = 600_000;

/** How long after a worker's start an entry point that has not reached its pool may still define tasks. */
export const BUNDLE_SETTLE_MS = 5000;

// Waiting for space in a full store

/** How long the arguments of a call wait for space. */
export const ARGUMENT_SPACE_TIMEOUT_MS = 600_000;

/** How long a result waits for space. */
export const RESULT_SPACE_TIMEOUT_MS = 30_000;

/** How long a generator's next value waits for space, which a slow reader frees as it advances. */
export const STREAM_SPACE_TIMEOUT_MS = 600_000;

/** How long a task's error waits for space. After that, readers get a shortened error or an ObjectLostError. */
export const FAILURE_SPACE_TIMEOUT_MS = 2000;

/** Interval between two attempts to store a failure. */
export const FAILURE_RETRY_MS = 100;

// Reports from workers and hosts

/** How long a worker may hold back the report of a finished task, counted from the task's start, to batch reports. */
export const TASK_REPORT_DELAY_MS = 1;

/** The longest time for which a `get` of a lone task waits for its worker's report, instead of in the store. */
export const LONE_WAIT_MS = 20;

/** How long an actor delays a report to batch it with further calls. */
export const ACTOR_REPORT_DELAY_MS = 2;

/** A worker reports a wait for store space to the host only once it has lasted this long. */
export const SPACE_WAIT_REPORT_DELAY_MS = 20;

/** A worker reports a blocking read to the host only once it has lasted this long. */
export const BLOCKED_REPORT_DELAY_MS = 2;

/** The time window for the rate limit on console output that a worker forwards to its host. */
export const OUTPUT_WINDOW_MS = 1000;

/** How often clients are sent their count of running tasks. A message per start would slow short tasks. */
export const RUNNING_REPORT_INTERVAL_MS = 100;

/** How long a server may delay the counts for a client that makes one call at a time. */
export const COUNT_REPORT_DELAY_MS = 5;

// Scaling

/** The default for how long a worker beyond the pool's minimum may be idle. */
export const IDLE_WORKER_MS = 10_000;

/** Maximum idle time of an extra worker, beyond the pool's slots, that was started to replace a blocked one. */
export const STAND_IN_IDLE_MS = 60_000;

/** At `maxWorkers`, how long a job that has a slot but no worker waits for a running task, which may never end. */
export const WORKER_LIMIT_WAIT_MS = 10_000;

// Stalls

/** The pool warns if subtasks are queued for this long, while no task computes or finishes. */
export const SUBTASK_STALL_MS = 10_000;

/** The same if only top-level tasks are queued. */
export const STALL_MS = 30_000;

// Graphs whose results may not fit in the store

/** How often the planner checks on its plans. */
export const PLAN_POLL_MS = 25;

/** The longest time for which large tasks wait while their caller keeps submitting. */
export const MAX_PAUSE_MS = 5000;

/** If none of a plan's tasks has succeeded for this long and none computes, more are admitted. */
export const PLAN_STALL_MS = 80 * PLAN_POLL_MS;

/** The same limit while some of its tasks seem to be computing. */
export const BUSY_PLAN_STALL_MS = 15 * PLAN_STALL_MS;

/** How often the size of a task's results is requested from other nodes. */
export const REMOTE_SIZE_INTERVAL_MS = 100;

// Polling and retries

/** How long an idle worker blocks its thread until the next call, before it returns to its event loop. */
export const NAP_MICROSECONDS = 500;

/** How often the host checks on a worker with queued or timed tasks. Tasks that take longer are sent one at a time. */
export const WORKER_POLL_MS = 10;

/** Replaces `WORKER_POLL_MS` while a slot is free or too many are taken. Short tasks are reported more often. */
export const IMBALANCE_POLL_MS = 2;

/** How often the host checks for idle workers and stalls. */
export const POOL_POLL_MS = 1000;

/** The default delay before a task's first retry. */
export const RETRY_DELAY_MS = 100;

/** The delay between retries stops doubling here. */
export const MAX_RETRY_DELAY_MS = 10_000;

/** How soon a worker notices that its running tasks are waiting for the store, so that another can start. */
export const IDLE_TASK_POLL_MS = 1;

/** How often a map that yields refs checks its calls in a cluster. Any map checks its limits at the longest interval. */
export const MAP_POLL_MS = { initial: 1, max: 50 };

/** How long `mapIterable` waits for its source to fill a chunk. */
export const MAP_CHUNK_FILL_MS = 10;

/** How long a map that stops waits for a source that is busy with its next item. */
export const MAP_SOURCE_CLOSE_MS = 100;

/** How often a draining pool checks whether its work has finished. */
export const DRAIN_POLL_MS = 10;

/** How long a client whose time to close is over waits for its server to count the unfinished calls. */
export const CALL_COUNT_TIMEOUT_MS = 1000;

/** How often a busy pool with `keepAlive: false` checks whether it may let its process exit. */
export const KEEP_ALIVE_POLL_MS = 100;

/** How often a worker measures its memory. */
export const MEMORY_SAMPLE_INTERVAL_MS = 100;

/** How often a busy actor checks for messages between calls, because a message may cancel the next call. */
export const ACTOR_MESSAGE_POLL_MS = 2;

/** How often a client that defers calls checks whether other callers have left it more room. */
export const DEFERRED_CALL_POLL_MS = 100;

/** The window of calls sent ahead to a remote actor grows while replies arrive within this time, and halves if not. */
export const ACTOR_WINDOW_MS = 50;

/** How often a group checks the calls that it has sent in advance. If an actor is free, it takes them back after twice that. */
export const GROUP_AHEAD_MS = 5;

/** While no actor of a group is free, a call may wait this long behind another. An actor with shorter calls gets one in advance. */
export const GROUP_BUSY_WAIT_MS = 50;

/** Delay before `getOrCreate` retries the lookup of an actor that another caller is creating. */
export const ACTOR_LOOKUP_BACKOFF_MS = { initial: 2, max: 100 };

/** How long `getOrCreate` retries a name that is taken although no actor is found. Longer than stopping an actor. */
export const ACTOR_NAME_TIMEOUT_MS = 45_000;

/** How often a generator checks that its stream can still be read, and a thread whether it may have dropped one. */
export const UNREAD_STREAM_POLL_MS = 500;

/** How often the host checks for actors that can no longer be called. */
export const UNREACHABLE_ACTOR_POLL_MS = 500;

/** How often a host checks for actors that make no progress. */
export const DEADLOCK_POLL_MS = 250;

/** Delay between requests for garbage collections while calls wait for what idle actors hold. */
export const ACTOR_COLLECTION_BACKOFF_MS = { initial: 500, max: 30_000 };

/** Delay before replacing a worker that failed to start, provided that other workers are running. */
export const WORKER_START_RETRY_MS = 1000;

/** Timeout for connecting to a server's pool. */
export const SERVER_CONNECT_TIMEOUT_MS = 5000;

/** Delays between a client's attempts to reconnect to its server. */
export const RECONNECT_BACKOFF_MS = { initial: 25, max: 1000 };

/** The default of `ConnectOptions.reconnectTimeout`. */
export const RECONNECT_TIMEOUT_MS = 30_000;

/** How long workers wait for the store's lock. It is long, so that a stopped process does not fail tasks. */
export const WORKER_LOCK_TIMEOUT_MS = 3_600_000;

/** How long the process that resolves a module's imports may take. */
export const MODULE_SCAN_TIMEOUT_MS = 30_000;

/** Interval between checks of unread results for failures: a base time, plus a time per watched result. */
export const UNREAD_POLL_MS = 100;
export const UNREAD_POLL_MS_PER_RESULT = 0.02;
