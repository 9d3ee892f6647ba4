// Timeouts and intervals of the cluster. Those that specs override are in base/timeouts.ts.

import { timeouts } from "../base/timeouts.ts";

// The cluster directory

/** Timeout of a directory command. Bun's Redis client would wait forever. */
export const DIRECTORY_REPLY_TIMEOUT_MS = 2000;

/** A reply timeout that fires this late shows that the process was busy, and is extended once by as much. */
export const DIRECTORY_REPLY_GRACE_MS = 100;

/** Interval between two attempts to reach the directory. */
export const DIRECTORY_RETRY_MS = 200;

/** After a longer outage, the entries of live nodes may have expired. */
export const DIRECTORY_OUTAGE_MS = timeouts.nodeLifeMs - 1.2 * timeouts.renewalMs;

/** After the directory lost entries, names cannot be published or reported missing until nodes have restored theirs. */
export const DIRECTORY_SETTLE_MS = timeouts.renewalMs + 2 * DIRECTORY_RETRY_MS;

/** Interval between two attempts of a command while the directory settles. */
export const SETTLING_RETRY_MS = 50;

/** How often a wait for a name polls the directory, because a notification can be lost. */
export const NAME_POLL_MS = 1000;

/** A subscription that is silent for this long reconnects, because a cut link looks like silence. */
export const SUBSCRIPTION_IDLE_TIMEOUT_MS = 30_000;

/** Minimum interval between two renewals, however many callers need a fresh node list. */
export const MIN_RENEWAL_INTERVAL_MS = 20;

/** Timeout for removing a closing node's entry. It is short because the entry expires anyway. */
export const LEAVE_TIMEOUT_MS = 500;

// Requests to the local server

/** Time allowed for a response on top of the requested wait. A stopped server process never responds. */
export const LOCAL_SERVER_TIMEOUT_MS = 10_000;

/** A wait for a name is split into requests of this length, because `fetch` and the server both limit a request. */
export const NAME_WAIT_ROUND_MS = 60_000;

// Links between nodes

/** Default timeout of a request to another node. */
export const PEER_REQUEST_TIMEOUT_MS = 10_000;

/** A session expires after this long without a request. */
export const SESSION_IDLE_TIMEOUT_MS = 3_600_000;

/** A new session expires this soon without a first request, because anyone can replay a hello. */
export const FIRST_REQUEST_TIMEOUT_MS = 10_000;

/** A client logs in again after this long without a request, well before its session expires. */
export const SESSION_REUSE_MS = 1_800_000;

/** Timeout for opening a channel to another node. */
export const CHANNEL_CONNECT_TIMEOUT_MS = 5000;

/** Delay before another attempt to open a channel. Nodes of earlier releases have none. */
export const CHANNEL_RETRY_MS = 1000;

/** A channel is closed when its oldest request has gone unanswered for this long. */
export const CHANNEL_REPLY_TIMEOUT_MS = 10_000;

/** How often a channel checks its requests for timeouts. */
export const CHANNEL_POLL_MS = 1000;

// Object transfers

/** Delay before an object that is not ready yet is requested again. */
export const FETCH_BACKOFF_MS = { initial: 20, max: 1000 };

/** Maximum delay before an object is requested again from a node that did not respond. */
export const SILENT_NODE_RETRY_MS = 100;

/** How long a fetched object waits for space before it lets other transfers go first. */
export const FETCH_SPACE_SLICE_MS = 500;

/** Timeout for looking up the nodes that have a copy of an object. */
export const HOLDER_LOOKUP_TIMEOUT_MS = 500;

/** An upload is aborted when the receiver accepts no data for this long. */
export const UPLOAD_STALL_TIMEOUT_MS = 10_000;

/** A download is aborted when no data arrives for this long. */
export const DOWNLOAD_STALL_TIMEOUT_MS = 5000;

/** How long a response may wait for spilled objects. */
export const SPILLED_DESCRIBE_TIMEOUT_MS = 1000;

/** How long the verification of a spill file stays valid. */
export const SPILL_VERIFICATION_TTL_MS = 10_000;

/** How long a node watches a pending object for another node, which then asks again. */
export const READY_WATCH_TIMEOUT_MS = 30_000;

/** Timeout for notifying a node that objects are ready. */
export const READY_NOTICE_TIMEOUT_MS = 2500;

// References between nodes

/** How often other nodes are notified of acquired and dropped refs, and of freed objects. */
export const REFERENCE_UPDATE_INTERVAL_MS = 200;

/** How often a node with a full store asks the others to collect garbage. */
export const COLLECTION_REQUEST_INTERVAL_MS = 500;

/** Timeout of a reference update. A node that misses it is sent the whole list later. */
export const REFERENCE_UPDATE_TIMEOUT_MS = 3000;

/** Delay before a failed reference update is retried. */
export const REFERENCE_BACKOFF_MS = { initial: 100, max: 1000 };

/** Timeout for notifying a node that objects were freed. */
export const FREED_NOTICE_TIMEOUT_MS = 5000;

/** Lifetime of an exported object's pin: enough for a killed server's successor to learn what other nodes need. */
export const EXPORT_PIN_TTL_MS = 30_000;

/** Age at which such a pin is renewed. */
export const EXPORT_PIN_RENEWAL_MS = 10_000;

/** How often pins are checked even if no object was freed. */
export const EXPORT_PIN_POLL_MS = 5000;

/** Delay before a published object that only other nodes have is looked up again. */
export const PUBLISHED_OBJECT_POLL_MS = 1000;

// Tasks on other nodes

/** How often task placement checks which nodes are alive, and retries messages. */
export const NODE_POLL_MS = 500;

/** Jobs that have waited this long may move to another node whose workers have been idle as long. */
export const OFFER_DELAY_MS = 10;

/** Delay before another node is asked again. */
export const PEER_RETRY_MS = 50;

/** After this long without a free worker, jobs join their node's queue and take turns with its own jobs. */
export const FREE_WORKER_TIMEOUT_MS = 200;

/** How long a node that refused a module is not asked again. By then it may have the module, or other options. */
export const MODULE_REFUSAL_TTL_MS = 10_000;

/** How long a bundle waits for space in the store; the same as for a result. */
export const BUNDLE_SPACE_TIMEOUT_MS = 30_000;

/** How long a worker is reserved for a call whose arguments have not arrived; their producers may need it first. */
export const ARGUMENT_ARRIVAL_MS = 1000;

/** How long results are held after the calling node has learned of them, so that it can register its refs. */
export const RESULT_HOLD_MS = 3000;

/** How often the executing node checks whether those refs are registered. */
export const RESULT_HOLD_POLL_MS = 200;

/** A node requests an awaited result within this time after learning of it. */
export const RESULT_FETCH_WINDOW_MS = 500;

/** How long a finished call is remembered, in case its message is delivered again. */
export const CALL_DEDUPLICATION_MS = 30_000;
