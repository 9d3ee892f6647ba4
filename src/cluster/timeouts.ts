// Timeouts and intervals of the cluster. Those that specs override are in base/timeouts.ts.

import { timeouts } from "../base/timeouts.ts";

// The cluster directory

/** Timeout of a directory command. Bun's Redis client would wait forever. */
export const DIRECTORY_REPLY_TIMEOUT_MS = 2000;

/** Extra time to read a reply when its timeout fired at least this late, which means that this process was busy. */
export const DIRECTORY_REPLY_GRACE_MS = 100;

/** Interval between two attempts to reach the directory. */
export const DIRECTORY_RETRY_MS = 200;

/** A directory outage longer than this may have let the entries of live nodes expire. */
export const DIRECTORY_OUTAGE_MS = timeouts.nodeLifeMs - 1.2 * timeouts.renewalMs;

/** Time for nodes to rewrite their entries after the directory lost them. Publishes and lookup misses wait for it. */
export const DIRECTORY_SETTLE_MS = timeouts.renewalMs + 2 * DIRECTORY_RETRY_MS;

/** Delay before a command is retried while the nodes are still rewriting entries that the directory lost. */
export const SETTLING_RETRY_MS = 50;

/** How often a wait for a name polls the directory, because a notification can be lost. */
export const NAME_POLL_MS = 1000;

/** A subscription reconnects after this long without data, because its connection may have died unnoticed. */
export const SUBSCRIPTION_IDLE_TIMEOUT_MS = 30_000;

/** Minimum interval between two refreshes of the node list, however many callers ask for one. */
export const MIN_RENEWAL_INTERVAL_MS = 20;

/** Timeout for removing a closing node's entry. It is short because the entry expires anyway. */
export const LEAVE_TIMEOUT_MS = 500;

// Requests to the local server

/** Timeout of a request, added to any wait that it asks for. Without it, a suspended server would hang the caller. */
export const LOCAL_SERVER_TIMEOUT_MS = 10_000;

/** A wait for a name is split into requests of this duration, because `fetch` and the server time out longer ones. */
export const NAME_WAIT_ROUND_MS = 60_000;

// Links between nodes

/** Default timeout of a request to another node. */
export const PEER_REQUEST_TIMEOUT_MS = 10_000;

/** A session expires after this long without a request. */
export const SESSION_IDLE_TIMEOUT_MS = 3_600_000;

/** A new session expires if unused for this long. This is short because a replayed login also creates a session. */
export const FIRST_REQUEST_TIMEOUT_MS = 10_000;

/** A client logs in again after this long without a request, well before its session expires. */
export const SESSION_REUSE_MS = 1_800_000;

/** Timeout for opening a channel to another node. */
export const CHANNEL_CONNECT_TIMEOUT_MS = 5000;

/** Delay before another attempt to open a channel. Nodes of earlier releases don't support channels. */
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

/** How long a reply to a peer may wait for spilled objects to be read from disk. */
export const SPILLED_DESCRIBE_TIMEOUT_MS = 1000;

/** How long the verification of a spill file stays valid. */
export const SPILL_VERIFICATION_TTL_MS = 10_000;

/** How long a node waits for a requested object to become ready, in order to notify the peer that asked for it. */
export const READY_WATCH_TIMEOUT_MS = 30_000;

/** Timeout for notifying a node that objects are ready. */
export const READY_NOTICE_TIMEOUT_MS = 2500;

// References between nodes

/** How often other nodes are notified of acquired and dropped refs, and of freed objects. */
export const REFERENCE_UPDATE_INTERVAL_MS = 200;

/** How often a node with a full store asks the others to collect garbage. */
export const COLLECTION_REQUEST_INTERVAL_MS = 500;

/** Timeout for sending ref changes to a node. After a timeout, that node is sent the full list of refs instead. */
export const REFERENCE_UPDATE_TIMEOUT_MS = 3000;

/** Delay before a failed reference update is retried. */
export const REFERENCE_BACKOFF_MS = { initial: 100, max: 1000 };

/** Timeout for notifying a node that objects were freed. */
export const FREED_NOTICE_TIMEOUT_MS = 5000;

/** Lifetime of a pin held for other nodes. After a crash, it must last until a new server has learned their refs. */
export const EXPORT_PIN_TTL_MS = 30_000;

/** Age at which a pin held for other nodes is renewed. */
export const EXPORT_PIN_RENEWAL_MS = 10_000;

/** How often the pins held for other nodes are checked, even if no object was freed. */
export const EXPORT_PIN_POLL_MS = 5000;

/** How often to check that some node still has a copy of a published object that was evicted here. */
export const PUBLISHED_OBJECT_POLL_MS = 1000;

// Tasks on other nodes

/** How often a server that runs tasks checks which nodes are alive, and resends undelivered messages. */
export const NODE_POLL_MS = 500;

/** A job may move to another node once it has waited this long, and a worker there has been idle this long. */
export const OFFER_DELAY_MS = 10;

/** Delay before a request to another node is repeated. */
export const PEER_RETRY_MS = 50;

/** Jobs wait this long for a free worker on the node that holds their arguments, then join that node's queue. */
export const FREE_WORKER_TIMEOUT_MS = 200;

/** How long a module is not offered to a node that refused it. The node's files or options may change meanwhile. */
export const MODULE_REFUSAL_TTL_MS = 10_000;

/** How long a module bundle waits for space in the store. Task results wait equally long. */
export const BUNDLE_SPACE_TIMEOUT_MS = 30_000;

/** How long a worker is kept free for a call awaiting its arguments. Limited, as it may be needed to compute them. */
export const ARGUMENT_ARRIVAL_MS = 1000;

/** How long a node keeps results alive after reporting them, to give the calling node time to register its refs. */
export const RESULT_HOLD_MS = 3000;

/** How often a node that holds results checks whether the calling node has registered its refs to them. */
export const RESULT_HOLD_POLL_MS = 200;

/** Time allowed for the calling node to request a result after learning that it is ready. */
export const RESULT_FETCH_WINDOW_MS = 500;

/** How long a finished call is remembered, in case its message is delivered again. */
export const CALL_DEDUPLICATION_MS = 30_000;
