// Timeouts and intervals of the cluster. Those that specs override are in base/timeouts.ts.

import { timeouts } from "../base/timeouts.ts";

// The cluster directory

/** Timeout of a directory command. Bun's Redis client would wait forever. */
export const DIRECTORY_REPLY_TIMEOUT_MS = 2000;

/** Extra time to read a reply when its timeout fired at least this late, which means that this process was busy. */
export const DIRECTORY_REPLY_GRACE_MS = 100;

/** Interval between two attempts to reach the directory. */
export const DIRECTORY_RETRY_MS = 200;

/** How often the sentinels or DNS are asked whether the directory's primary has moved. */
export const PRIMARY_POLL_MS = 1000;

/** How long the other sentinels may take to answer after the first one has. */
export const SLOW_SENTINEL_WAIT_MS = 250;

/** How long an attempt to connect runs alone before the next address of the same name is tried as well. */
export const NEXT_ADDRESS_DELAY_MS = 250;

/** A working connection does not follow DNS back to an address that it left less than this long ago. */
export const ADDRESS_RETURN_MS = 60_000;

/** Timeout of the probes that find out why a connection to the directory failed. */
export const DIAGNOSIS_TIMEOUT_MS = 500;

/** How long the cause found by those probes explains further failures at the same address. */
export const DIAGNOSIS_REUSE_MS = 5000;

export const renewalIntervalMs = (nodeTimeoutMs: number): number => Math.min(timeouts.renewalMs, nodeTimeoutMs / 2);

/** Bounds of `--node-timeout`. */
export const NODE_TIMEOUT_MS = { min: 1000, max: 3_600_000 };

/**
 * How long an expired heartbeat can still be renewed. A pause may begin just before a renewal is due, and the
 * node may have to reconnect afterwards.
 */
export const SUSPECT_MS = timeouts.renewalMs + 2 * DIRECTORY_RETRY_MS;

/** How long keys outlive their heartbeats. After that, nothing is left of a cluster whose nodes have died. */
export const KEY_SPARE_MS = 30_000;

/** How often the TTLs of all keys are extended. Well below KEY_SPARE_MS. */
export const KEY_UPKEEP_MS = 20_000;

/** After this long without a reply from the directory, other nodes may have lost their connections to it. */
export const DIRECTORY_OUTAGE_MS = timeouts.renewalMs + DIRECTORY_REPLY_TIMEOUT_MS;

/** Time for nodes to rewrite their entries after the directory lost them. Publishes and lookup misses wait for it. */
export const DIRECTORY_SETTLE_MS = timeouts.renewalMs + 2 * DIRECTORY_RETRY_MS;

/** How far a connected node's view of the cluster clock can be behind. */
export const MAX_CLOCK_LAG_MS = 1000;

/** Delay before a command is retried while the nodes are still rewriting entries that the directory lost. */
export const SETTLING_RETRY_MS = 50;

/** How long such a command is retried. It fails as long as a node with lost entries is paused or restarting. */
export const SETTLING_TIMEOUT_MS = 8000;

/** How often a wait for a name polls the directory, because a notification can be lost. */
export const NAME_POLL_MS = 1000;

/** A subscription reconnects after this long without data, because its connection may have died unnoticed. */
export const SUBSCRIPTION_IDLE_TIMEOUT_MS = 30_000;

/** Minimum interval between two refreshes of the node list, however many callers ask for one. */
export const MIN_RENEWAL_INTERVAL_MS = 20;

/** Timeout for removing a closing node's entry. It is short because the entry expires anyway. */
export const LEAVE_TIMEOUT_MS = 500;

// Links between nodes

/** Default timeout of a request to another node. */
export const PEER_REQUEST_TIMEOUT_MS = 10_000;

/** Timeout of a request to stop an actor. Exceeds the sum of its grace period and its dispose and stop hook limits. */
export const END_ACTOR_TIMEOUT_MS = 14_000;

/** A login expires after this long without a request. */
export const LOGIN_IDLE_TIMEOUT_MS = 3_600_000;

/** A new login expires if unused for this long. This is short because a replayed hello also creates a login. */
export const FIRST_REQUEST_TIMEOUT_MS = 10_000;

/** A client logs in again after this long without a request, well before its login expires. */
export const LOGIN_REUSE_MS = 1_800_000;

export const TUNNEL_CONNECT_TIMEOUT_MS = 5000;

/** Delay before another attempt to open a tunnel. A stopping node refuses them. */
export const TUNNEL_RETRY_MS = 1000;

/** A tunnel is closed when its oldest request has gone unanswered for this long. */
export const TUNNEL_REPLY_TIMEOUT_MS = 10_000;

/** How often a tunnel checks its requests for timeouts, and whether it is idle. */
export const TUNNEL_POLL_MS = 1000;

// Object transfers

/** Delay before an object that is not ready yet is requested again. */
export const FETCH_BACKOFF_MS = { initial: 20, max: 1000 };

/** Maximum delay before an object is requested again from a node that did not respond. */
export const SILENT_NODE_RETRY_MS = 100;

/** How much longer a silent node is waited for if outages of the directory keep postponing its death. */
export const MAX_SILENCE_EXTENSION_MS = 60_000;

/** An object that is requested again this soon after its arrival has probably been evicted unread. */
export const REFETCH_WINDOW_MS = 1000;

/** How long such an object cannot be evicted after its next arrival. The time doubles with each repetition. */
export const REFETCH_HOLD_MS = { initial: 20, max: 1000 };

/** How long a fetched object waits for space before it lets other transfers go first. */
export const FETCH_SPACE_SLICE_MS = 500;

/** The longest that a fetched object waits for running tasks to release space. */
export const FETCH_BEHIND_TASKS_MS = 600_000;

/** Timeout for looking up the nodes that have a copy of an object. */
export const HOLDER_LOOKUP_TIMEOUT_MS = 500;

/** Minimum interval between two searches for an object whose home does not respond. */
export const MIN_SEARCH_INTERVAL_MS = 500;

/** An upload is aborted when the receiver accepts no data for this long. */
export const UPLOAD_STALL_TIMEOUT_MS = 10_000;

/** A download is aborted when no data arrives for this long. */
export const DOWNLOAD_STALL_TIMEOUT_MS = 5000;

/** How long a reply to a peer may wait for objects to be read from disk. */
export const DESCRIBE_TIMEOUT_MS = 1000;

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

/** How often a node announces that a stopped process holds its store's lock, and how long such a notice is valid. */
export const LOCKED_NOTICE_INTERVAL_MS = 1000;
export const LOCKED_NOTICE_TTL_MS = 3000;

/** How long a new server keeps its predecessor's pins even if all listed nodes have reported, as more may register. */
export const MIN_INHERITED_PIN_MS = 5000;

/** How often to check that some node still has a copy of a published object that was evicted here. */
export const PUBLISHED_OBJECT_POLL_MS = 1000;

// Draining a node

/** Pause before a draining node checks again what it is waiting for. */
export const DRAIN_POLL_MS = 200;

/** How long a draining node scans its store before it yields to other work. */
export const DRAIN_SLICE_MS = 5;

/** How long a request to adopt objects waits for them to arrive, before it replies with those that have. */
export const ADOPTION_SLICE_MS = 2000;

/** How long a node retains objects that it is adopting if the draining node is silent. */
export const ADOPTION_HOLD_MS = 30_000;

// Tasks on other nodes

/** How often a server checks on its calls of remote actors, and on its connection to the directory. */
export const NODE_POLL_MS = 500;

/** Interval between two checks of a node's address, until a peer has reached it. */
export const SELF_CHECK_RETRY_MS = 1000;

/** How long a read of a stream blocks. An idle node sends two commands per stream in this time. */
export const STREAM_BLOCK_MS = 30_000;

/** A stream expires when no node has read it or posted to it for this long. */
export const STREAM_TTL_MS = 3 * STREAM_BLOCK_MS;

/** How often a node checks whether the commands that it lacks have been added to the ACL. */
export const ACL_RETRY_MS = 2000;

/** An offer without a bid is posted again after this long, because Redis or its reader may have lost it. */
export const OFFER_TTL_MS = 2000;

/** How often waiting jobs and open offers are checked while no event concerns them. */
export const OFFER_POLL_MS = 10;

/** A node that is busy with its own clients' tasks still bids on an offer that has been open for this long. */
export const BUSY_NODE_TURN_MS = 50;

/** A prefetched task goes back to its owner at the latest if it has not started after this long. */
export const PREFETCH_HOLD_MS = 200;

/** Interval between two pings of a node that has tasks of this one, or whose tasks are here. */
export const PING_INTERVAL_MS = 500;

/** Delay before a batch of messages about tasks is sent again. */
export const DIALOG_BACKOFF_MS = { initial: 20, max: 1000 };

/** A listed node loses its tasks after not answering for this long, or for twice the node timeout if that is longer. */
export const MIN_DIALOG_LOSS_MS = 30_000;

/** How long a drain waits for the actors that have left to run elsewhere. It then lists those that have no node. */
export const ACTOR_PLACEMENT_MS = 5000;

/** How long a task waits for the directory, or for a node that alone can run it, to come back. */
export const PARKED_TASK_TIMEOUT_MS = 600_000;

/** How long a stopping node tries to deliver its last reports about tasks. */
export const LAST_REPORTS_TIMEOUT_MS = 2000;

/** Delay before a request to another node is repeated. */
export const PEER_RETRY_MS = 50;

/** Delay before an actor is looked up again because its node did not answer. */
export const ACTOR_NODE_BACKOFF_MS = { initial: 50, max: 500 };

/** How long a retry waits for a node where its task has not failed, if enough retries remain to try those later. */
export const SPARE_RETRY_WAIT_MS = 10_000;

/** How long a module is not offered to a node that refused it. The node's files or options may change meanwhile. */
export const MODULE_REFUSAL_TTL_MS = 10_000;

/** How long a worker is kept free for a call awaiting its arguments. Limited, as it may be needed to compute them. */
export const ARGUMENT_ARRIVAL_MS = 1000;

/** How long a node keeps results alive after reporting them, to give the calling node time to register its refs. */
export const RESULT_HOLD_MS = 3000;

/** The same for the results of a task whose owner stopped while it ran. */
export const DETACHED_RESULT_HOLD_MS = 600_000;

/** How often a node that holds results checks whether the calling node has registered its refs to them. */
export const RESULT_HOLD_POLL_MS = 200;

/** Time allowed for the calling node to request a result after learning that it is ready. */
export const RESULT_FETCH_WINDOW_MS = 500;

/** How long a finished actor call is remembered, in case its message is delivered again. */
export const CALL_DEDUPLICATION_MS = 30_000;

// Lineage

/** How often a node checks which of its tasks' results are still referenced. */
export const LINEAGE_SWEEP_MS = 500;

/** Delay before a node asks, or asks again, whether lost objects have been recomputed. */
export const RECOVERY_BACKOFF_MS = { initial: 5, max: 100 };

/** How long a recomputed result is kept for other nodes and other recomputations, until they refer to it. */
export const RECOMPUTED_HOLD_MS = 3000;

/** How long the error for a result that cannot be recomputed is cached. Later reads ask its node again. */
export const REFUSAL_TTL_MS = 1000;

/** While objects are being recomputed, how often a node checks which of its jobs wait for them. */
export const LOST_INPUT_POLL_MS = 100;

/** How long compacting the lineage file may block the event loop at a time. */
export const JOURNAL_SLICE_MS = 5;
