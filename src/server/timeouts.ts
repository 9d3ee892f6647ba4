// Requests and connections

/** How often connections are checked for the idle timeout. */
export const IDLE_POLL_MS = 1000;

/** How often transfers are checked for stalls. */
export const STALL_POLL_MS = 1000;

/** How long a client may keep sending the body of a rejected request. */
export const BODY_DISCARD_TIMEOUT_MS = 30_000;

/** How long a large request body waits for its share of the memory for request bodies. */
export const BODY_MEMORY_TIMEOUT_MS = 30_000;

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

/** How often an idle server checks whether a stopped process holds the lock of a store. */
export const LOCK_PROBE_INTERVAL_MS = 1000;

/** Interval of the housekeeping timer. A store that is spilling to disk runs one spill pass per tick. */
export const HOUSEKEEPING_POLL_MS = 50;

/** Maximum interval between two measurements of a store's evictable bytes. */
export const MAX_CACHE_SUM_PAUSE_MS = 10_000;

/** Delay before another attempt to start the housekeeping of a store. */
export const HOUSEKEEPING_RETRY_MS = 5000;

/** How often the directory is swept for abandoned stores. */
export const STORE_SWEEP_INTERVAL_MS = 60_000;

// Monitoring

/** How often the metrics of each store are sampled, and for how long the samples are retained. */
export const HISTORY_INTERVAL_MS = 5000;
export const HISTORY_SPAN_MS = 3_600_000;

/** Summing the held bytes scans all objects, so the history reuses the sums for this long per object. */
export const HISTORY_SCAN_PAUSE_MS_PER_OBJECT = 0.04;

/** How long the list of caches waits for the lock of each. Housekeeping pauses meanwhile. */
export const CACHE_LIST_LOCK_TIMEOUT_MS = 250;

/** How long /metrics waits for channel and cache metrics before it omits them. Prometheus times out after 10 s. */
export const ACTIVITY_TIMEOUT_MS = 5000;

/** How long a cancel request waits for the task to end. Long enough to stop the task by force. */
export const CANCEL_WAIT_MS = 5000;

/** How long a request to stop an actor waits for the node that has its name. */
export const ACTOR_SEARCH_TIMEOUT_MS = 5000;

// Converters

/** How long an idle converter process waits for another job before it exits. */
export const CONVERTER_IDLE_MS = 10_000;

/** Far longer than any job that fits in memory. It frees the slot of a converter that is stopped or stuck. */
export const CONVERTER_JOB_TIMEOUT_MS = 1_800_000;

/** How long an idle converter waits before it collects its garbage. */
export const CONVERTER_COLLECT_MS = 50;

/** How often a process with a memory limit is measured. It can allocate about 10 MB in this time. */
export const MEMORY_POLL_MS = 5;

/** How long a server that has stopped waits for the reader of its log. */
export const LOG_DRAIN_TIMEOUT_MS = 5000;
