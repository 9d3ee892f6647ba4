// Requests and connections

/** How long a stopping server waits for running tasks and requests. */
export const SHUTDOWN_TIMEOUT_MS = 10_000;

/** How long a request may run before it yields to other requests. */
export const TIME_SLICE_MS = 1;

/** How often connections are checked for the idle timeout. */
export const IDLE_POLL_MS = 1000;

/** How often transfers are checked for stalls. */
export const STALL_POLL_MS = 1000;

/** How long a client may keep sending the body of a rejected request. */
export const BODY_DISCARD_TIMEOUT_MS = 30_000;

/** How long a large request body waits for its share of the memory budget. */
export const BODY_BUDGET_TIMEOUT_MS = 30_000;

/** How long a GET waits for an object from another node, unless the request sets `?wait`. */
export const REMOTE_OBJECT_TIMEOUT_MS = 30_000;

/** Maximum time that a request waits for a name to be published. */
export const MAX_NAME_WAIT_MS = 3_600_000;

// Event streams

/** Interval of the heartbeats that keep proxies from closing a quiet event stream. */
export const EVENT_HEARTBEAT_MS = 15_000;

/** How long an event feed keeps recording after its last reader has left. */
export const FEED_LINGER_MS = 30_000;

// Housekeeping

/** Interval of the housekeeping timer. A store that is spilling to disk runs one spill pass per tick. */
export const HOUSEKEEPING_POLL_MS = 50;

/** Maximum interval between two measurements of a store's evictable bytes. */
export const MAX_CACHE_SUM_PAUSE_MS = 10_000;

/** Delay before another attempt to start the housekeeping of a store. */
export const HOUSEKEEPING_RETRY_MS = 5000;

/** How often the directory is swept for abandoned stores. */
export const STORE_SWEEP_INTERVAL_MS = 60_000;
