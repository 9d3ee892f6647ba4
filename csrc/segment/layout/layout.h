/* layout.h - all data of a segment except the payload.
 *
 *   0                superblock: identity of the file, the lock, shared words, the heads of all derived structures
 *                    the queue of updaters (api/write/turns.c) follows it, in the rest of its last page
 *   clients_at       pm_client_record[max_clients]
 *   waits_at         one bit per client in each of PM_WAIT_ROWS buckets: by hash, for events, for requests
 *   lanes_at         pm_lane[min(max_clients, PM_LANES)]: state of writers without the lock; see
 *                    segment/lock/lane_lock.h
 *   names_at         u32[max_objects]: heads of the name chains            \
 *   entries_at       pm_entry[max_objects + 1]: the table; slot 0 unused   | reserved as they are used
 *   holder_bits_at   u64[max_objects + 1][2 * words]: leases, handles      |
 *   nodes_at         pm_extent[2 * max_objects + 8]: the heap's tags       /
 *   events_at        pm_event[PM_EVENT_CELLS]: the ring of events, which the first subscriber reserves
 *   promises_at      pm_promise[max_objects + 1]: rows of promised objects     \ reserved by the first promise; see
 *   promise_heads_at u32[]: heads of the index of promised objects by id       / object/lifecycle/promise.h
 *   sums_at          u64[max_objects + 1]: checksums of the payloads in memory, which the first process that asks for
 *                    them reserves; see object/table/payload_sum.h
 *   tombstones_at    pm_lane_tombstones, one per lane, which the lane's first free reserves; see object/table/tombstones.h
 *   spill_at         pm_spill, pm_spill_file[PM_SPILL_FILES], pm_disk_location[max_objects + 1]: only in stores that
 *                    spill; see object/table/spill_location.h. spill/directories/directory_identity.c uses the rest
 *                    of pm_spill's page
 *   heap_at          the payload, at a multiple of 64 KiB; it grows at the end of the file
 *
 * The plan has the offset of each table. A store that was converted from an older layout keeps its heap in place,
 * and its tables follow the heap: see process/migrate/migrate.h.
 *
 * PRIMARY AND DERIVED DATA
 *
 *   primary   of an entry: its word, id, extent (start, granules), parts (bytes, inband, buffers, references), name,
 *             pins, inline_handle, stamp, creator, linked; of a disk location: file_offset, sum, trailer, target, restorer;
 *             of a spill file: number, bytes, state, owner; of a promise: node, slot, check; the checksums of payloads; the
 *             holder bits; the client records; the marks of reserved and committed space; the tombstones; the events;
 *             the position of a committed batch, and the links between its drafts
 *   derived   everything else: chains, free lists, the order of recency, containment counts, heap nodes and bins,
 *             statistics
 *
 * pm_rebuild() computes the derived data from the primary data. Every operation commits with a single write to the
 * primary data. If a process dies partway through an operation's other writes, a rebuild corrects the derived data.
 *
 * The segment contains offsets, slots and node numbers, but no pointers, because each process maps it at another
 * address. */
#ifndef PM_SEGMENT_LAYOUT_H
#define PM_SEGMENT_LAYOUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/heap_records.h"
#include "plasmid.h"

#define PM_MAGIC 0x31644d534c50ull /* "PLSMd1" */
#define PM_LAYOUT_VERSION 7u
/* The *sharing number*: processes can share a store only if theirs are equal; see process/sharing.h. Increment it, and
 * the one in src/tasks/protocol.json, if a release changes what they expect of each other. */
#define PM_SHARING 3u
/* These replace plan.layout once the store has tables for spilling that its plan lacks: the first after it has adopted
 * spilling or has overflowed, and the second after it has done both. */
#define PM_VERSION_LATE_SPILL (PM_LAYOUT_VERSION | 0x100u)
#define PM_VERSION_SPILL_AFTER_OVERFLOW (PM_LAYOUT_VERSION | 0x200u)
/* Increment this when a field changes meaning but keeps its offset, because the layout fingerprint cannot detect
 * that. */
#define PM_LAYOUT_MEANING 1u
#define PM_PAGE 4096u
#define PM_HEAP_ALIGNMENT 65536u /* heap offset in the file: the largest page size of any supported system */
#define PM_ALIGNMENT 64u         /* bytes: the alignment of every buffer, in memory and in spill files */
#define PM_LARGE_BYTES 32768u    /* objects of at least this size own whole pages and are read in place */
#define PM_WAIT_BUCKETS 64u      /* hash buckets; a collision only causes a spurious wake-up */
#define PM_WAKE_GROUPS 32u       /* the bits of pm_client_record.woken_groups; two buckets share one */
#define PM_WAKE_COLUMNS 32u      /* the parts of a group that pm_client_record.woken_keys tells apart */
#define PM_EVENT_CELLS 16384u    /* size of the event ring; must be a power of two */
#define PM_TOMBSTONES 1024u      /* number of freed ids that are remembered after their slots are reused */
#define PM_MAX_CLIENTS 1024u
#define PM_FIRST_SLOTS 1024u /* initial number of object entries and heap nodes, unless the store's limit is lower */
#define PM_MIN_CAPACITY (1u << 20)
#define PM_MIN_OBJECTS 16u
/* The granule is the unit of the heap. Offsets and sizes in granules have 32 bits, which keeps the tables small and lets
 * one atomic write change an extent. A store that would have too many granules gets larger ones, up to a page. */
#define PM_MIN_GRANULE_SHIFT 6u
#define PM_MAX_GRANULE_SHIFT 12u
#define PM_MIN_GRANULE (1u << PM_MIN_GRANULE_SHIFT)
#define PM_MAX_GRANULES (1u << 31)
#define PM_MAX_CAPACITY ((uint64_t)PM_MAX_GRANULES << PM_MAX_GRANULE_SHIFT)
#define PM_NO_OLDEST UINT32_MAX  /* value of pm_client_record.oldest if the client has no evictable objects */
#define PM_DESTROYED 0x64616564u /* marks a destroyed store; no single flipped bit produces this value */
#define PM_SPILL_DIRECTORIES 8u
#define PM_OVERFLOW_DIRECTORY PM_SPILL_DIRECTORIES /* its index among the spill directories */
#define PM_SPILL_PATH 256u                         /* bytes of a directory's path, including the terminator */
#define PM_SPILL_FILES 4096u                       /* maximum number of spill files at a time */
/* File offsets of two ranges of PM_MAX_CLIENTS bytes. Every client of every release locks some of the first, the gate
 * (process/sharing.h). In the second, client `i` locks byte `i` to show that it is alive. */
#define PM_GATE_AT (1ull << 40)
#define PM_LOCK_BYTES_AT (PM_GATE_AT + PM_MAX_CLIENTS)
#define PM_ALL_LOCK_BYTES (2 * PM_MAX_CLIENTS)
/* the hash buckets, plus one row for event subscribers and one for the server */
#define PM_WAIT_ROWS (PM_WAIT_BUCKETS + 2u)
#define PM_PROMISE_HEADS (1u << 18) /* maximum number of hash buckets in the index of promised objects */

/* Values of on/off fields in the superblock. They are multi-bit patterns, so that one flipped bit cannot turn a field
 * on and a rebuild can repair a few wrong bits. */
#define PM_PROMISES 0x6d6f7270u /* the promise tables are allocated */
#define PM_NODE 0x65646f6eu     /* the store is a node of a cluster */
#define PM_SUMS 0x736d7573u     /* payloads are checksummed, and the checksum table is allocated */

/* ---- a client's record (192 bytes) --------------------------------------------------------------
 * A slot's epoch is incremented each time a process takes the slot, so {slot, epoch} is not reused while anything
 * could still refer to its previous owner. */
typedef struct pm_client_record {
	uint32_t epoch;
	uint32_t state; /* enum pm_client_state */
	uint32_t pid;   /* for diagnostics; liveness is determined by the OFD lock */
	uint32_t file;  /* low bits of the inode that the client opened; a mismatch shows that the file was copied */
	uint64_t opened_ms;
	uint64_t charge;        /* derived: epoch << 32 | granules counted against the quota; see object/space/quota.h */
	uint32_t quota;         /* heap granules that the client's objects may use; 0: no limit */
	uint32_t oldest;        /* derived: slot at which to start searching for the client's oldest evictable object */
	uint32_t subscriptions; /* number of the client's event subscriptions; superblock.subscribers sums all clients */
	uint32_t waiting;       /* threads waiting for an object or a name, including those currently rechecking */
	union {
		uint8_t pad[16];
		struct {
			uint64_t held_sections; /* where a lingering client may still hold objects; see pm_reap_prepare */
			uint64_t held_check;    /* checksum of that and the client's identity */
		};
		/* While the client is active; see segment/wait/waiters.h. Any values are safe. */
		struct {
			uint64_t woken_keys;     /* the groups (low half) and columns of the hashes that have changed */
			uint32_t crowded_groups; /* the groups in which the client wants to be told the columns */
		};
	};
	uint32_t wake;         /* at byte 64: futex for blocked threads; incremented to make them recheck */
	uint32_t blocked;      /* number of blocked threads; the futex wake is skipped if 0 */
	uint32_t notifier_seq; /* futex for the notifier thread; incremented when an event loop should recheck */
	uint32_t loop_waiting; /* 0 if no event loop is waiting, so that none is woken; see segment/wait/waiters.h */
	uint32_t collect;      /* last garbage collection request (superblock.collect) that this client handled */
	uint32_t preallocated; /* entries reserved by this client; already counted in superblock.objects and sealed_total */
	uint64_t wake_socket;  /* socket to wake directly if only one event loop waits; 0: wake the notifier thread instead */
	uint64_t wake_key;     /* key that must accompany a wake-up sent to any of this client's sockets */
	uint32_t wake_seq;     /* incremented to ask the notifier thread to wake this client's event loops */
	uint32_t notifying;    /* the client has released the lock but not yet notified the waiters */
	uint64_t started;      /* process start time in clock ticks; identifies the process if it loses its file lock */
	uint32_t pid_namespace;
	uint32_t awaited_ms;     /* monotonic time at which eviction protection for awaited_groups was started or renewed */
	uint64_t awaited_groups; /* hash groups of names that the client was woken for but has not looked up yet */
	uint32_t awaited_since;  /* superblock.clock when awaited_groups last became non-empty */
	uint32_t serves;         /* enum pm_serves; see api/cluster/server.c */
	uint32_t woken_groups;   /* bit mask of the name and id hash groups that changed since the process last took it */
	uint32_t mapped;         /* heap granules that the client has mapped; see segment/settings/capacity.h */
	union {
		uint8_t tail[40]; /* what the fields below leave of it is zeroed, and reserved for future fields */
		/* Statistics of the garbage collections that the client has forced: young ones, then full ones. */
		struct {
			uint64_t gc_us[2];
			uint32_t gc_count[2];
			uint32_t release;   /* the client's PLASMID_VERSION, for the errors of other releases */
			uint32_t reserving; /* threads that are reserving pages; see object/space/stray_pages.h */
			/* While this equals `wake_socket`, its thread polls `wake`, and needs no datagram. Socket names are random, so
			 * what an earlier client has left here never matches. */
			uint64_t polled_socket;
		};
	};
} pm_client_record;

enum pm_serves {
	PM_SERVES = 1,     /* the client is the store's server */
	PM_SERVES_NODE = 2 /* the server also fetches objects from other nodes */
};

/* LINGERING: the client has closed all its stores, but views still hold leases. */
enum pm_client_state {
	PM_CLIENT_FREE = 0,
	PM_CLIENT_ACTIVE = 1,
	PM_CLIENT_LINGERING = 2
};

/* ---- a lane (1 KiB) -------------------------------------------------------------------------------
 * What one process has changed without the lock since the lock was last taken; see object/lanes/lane.h. Client `i` uses
 * lane `i % PM_LANES`. All of it is derived data, and zeros are the settled state. */
#define PM_LANES 64u
#define PM_LANE_DEFERRED 244u

typedef struct pm_lane {
	uint32_t lock;      /* 0, or the lock word of the client that is in the lane */
	uint32_t names;     /* to add to superblock.names, modulo 2^32 */
	uint32_t free_slot; /* head of the list of slots that were freed in this lane, linked by free_next */
	uint32_t free_count;
	uint64_t sealed, freed; /* to add to superblock.sealed_total and freed_total */
	uint64_t order;         /* the greatest pm_entry.name_order assigned in this lane */
	uint32_t reserved;
	uint32_t deferred_count;
	uint32_t deferred[PM_LANE_DEFERRED]; /* slots whose place in the eviction list and retention are out of date */
} pm_lane;

/* ---- the tombstones of a lane (16 KiB) ------------------------------------------------------------
 * The buckets have room for twice PM_TOMBSTONES ids, so the last PM_TOMBSTONES are all there, except once in
 * 100,000 times. */
#define PM_TOMBSTONE_BUCKETS 32u
#define PM_TOMBSTONE_DIGESTS 63u
#define PM_LANE_TOMBSTONES 0x74u /* marks a lane's table as allocated; the lane's next free restores a damaged mark */

typedef struct pm_tombstone_bucket {
	uint64_t added;                         /* number of ids added so far */
	uint64_t digests[PM_TOMBSTONE_DIGESTS]; /* a ring */
} pm_tombstone_bucket;

typedef struct pm_lane_tombstones {
	pm_tombstone_bucket buckets[PM_TOMBSTONE_BUCKETS];
} pm_lane_tombstones;

/* ---- an object's entry (128 bytes) ---------------------------------------------------------------
 *
 *   word   [ version:32 | creator slot + 1 : 16 | reservation : 8 | state : 8 ]   one atomic write changes the state
 *
 *   (absent) --create--> CREATED --seal--> SEALED --free--> FREED --last lease and handle--> (absent)
 *                           |                 \--nothing refers to it: evicted, or transient--> (absent)
 *                           \--abort, or its creator died--> GONE (while a handle exists) --last handle--> (absent)
 *
 *   SEALED <--spill, restore--> SPILLED --free, or nothing keeps it--> as from SEALED
 *   CREATED --seal, larger than the heap--> SPILLED, permanently; see spill/write/oversize.h
 *
 *   (absent) --promise--> PROMISED --create--> CREATED --seal--> SEALED
 *                            ^-- abort, or its creator died --/    /
 *                            ^-- its space is needed -------------/     see object/lifecycle/promise.h
 *
 * A CREATED entry may be reserved: its creator preallocated it for a put, which will seal it without the lock; see
 * object/space/reservation.h.
 *
 *   slot in use       <=>  the state is not ABSENT
 *   a lease or handle  =>  slot in use
 *   extent in use     <=>  CREATED or SEALED; or FREED, GONE or PROMISED, with a lease bit and granules != 0
 *                          SPILLED: only the extent of its trailer, if it has one
 *                          oversize: only the extent of its trailer, if CREATED or SPILLED; `start` is PM_ON_DISK
 *
 * The version is incremented whenever the slot is reused. So a lock-free reader that sees the same word before and
 * after copying knows that the object did not change in between. */
typedef struct pm_entry {
	uint64_t word;
	uint32_t id[4];
	uint64_t bytes; /* payload size: in-band bytes, buffer table and buffers */
	union {
		struct {
			uint32_t start;    /* extent: first granule */
			uint32_t granules; /* extent: length */
		};
		uint64_t extent; /* start and granules as one word, for atomic access */
	};
	union {
		struct {
			uint32_t inband;  /* size of the in-band data, in bytes */
			uint32_t buffers; /* number of buffers; their {offset, bytes} table follows the in-band data, 8-aligned */
		};
		uint64_t parts;
	};
	uint32_t references; /* number of contained refs; their pm_reference array follows the payload, 8-aligned */
	uint32_t linked;     /* how many of its references have been added to their targets' `contained` counts */
	uint32_t check;      /* checksums of the immutable fields, written before SEALED: see segment/layout/entry.h */
	uint32_t creator_epoch;
	uint64_t name_order;    /* if two SEALED objects have the same name, the greater value wins */
	uint64_t stamp;         /* recency: superblock.clock at the last use; a rebuild orders the evictable objects by it */
	uint32_t pins;          /* a count, and the bit PM_PEER_PIN */
	uint16_t name_bytes;    /* length of the name, which is stored after the refs; 0: no name, or name removed */
	uint16_t name_capacity; /* length of the name at creation; never changes */
	uint32_t made_s;        /* creation time, in Unix seconds; in a pin record, its kind */
	/* After a crash, a rebuild recomputes the remaining fields, except any marked "primary". */
	uint32_t contained; /* number of container objects that hold a ref to this one */
	uint32_t node;      /* heap node of the extent, 0: none */
	union {
		uint32_t free_next;   /* in an unused (ABSENT) slot: the next slot in the free list */
		uint32_t pin_records; /* in a used slot: the object's first pin record; see object/holders/pin.h */
	};
	uint32_t name_next;
	uint32_t list_prev,
			list_next;     /* eviction list links; list_next also queues removed containers whose refs await release */
	uint8_t evictable; /* enum pm_evictable_state */
	union {
		uint8_t in_drop;
		uint8_t latch; /* PM_LATCHED and PM_DEFERRED, which only lanes set and code under the lock never sees */
	};
	uint8_t named : 1, charged : 1, marked : 1; /* marked: some client's `oldest` hint may point to this entry */
	uint8_t name_pins : 1;                      /* primary: the object is pinned for as long as it has its name */
	uint8_t promised : 1;                       /* it has a row in the table of promises */
	uint8_t expires : 1;                        /* primary: the object expires at `expires_at` */
	uint8_t watched : 1;   /* primary: report its removal to the server; see object/lifecycle/changes.h */
	uint8_t transient : 1; /* primary: see pm_entry_transient */
	uint8_t inline_handle; /* primary: 1 + the creator while it has its handle; see object/holders/holder_bits.h */
	uint32_t name_hash;
	union {
		uint32_t cold;         /* while CREATED: number of granules at the extent's end that had never been written */
		uint32_t expires_at;   /* once SEALED: monotonic expiry time; see object/eviction/expiry.h */
		uint32_t version_pins; /* once SEALED, unless it expires; see object/holders/inherited_pins.h */
	};
} pm_entry;

#define PM_PEER_PIN 0x80000000u /* in pm_entry.pins; see object/holders/peer_pins.h */

/* A contained ref, stored after the payload. */
typedef struct pm_reference {
	uint32_t id[4];
	uint32_t slot;
	uint32_t reserved;
} pm_reference;

/* A row in an object's table of buffers. Offsets count from the object's first byte. */
typedef struct pm_buffer {
	uint64_t offset;
	uint64_t bytes;
} pm_buffer;

/* A record in the ring of events (64 bytes); see object/lifecycle/event_log.h. */
typedef struct pm_event {
	uint64_t number;
	uint64_t at_ms; /* Unix time */
	uint64_t bytes; /* payload size; for a DEATH event, the client's opened_ms */
	uint32_t id[4];
	uint32_t slot;          /* slot of the object or, for a DEATH event, of the dead client */
	uint32_t pid;           /* the process that caused the event, or that died */
	uint16_t kind;          /* enum plasmid_event_kind */
	uint16_t name_bytes;    /* length of the object's name, which is stored in the ring cells after this record */
	uint32_t pid_namespace; /* of `pid` */
	uint8_t pad[8];
} pm_event;

/* ---- a promised object (40 bytes per slot) --------------------------------------------------------
 * `check` is a checksum of the object's id and home node, so a match also proves that the entry in this slot is a
 * promised object. */
typedef struct pm_promise {
	uint64_t node;  /* the node that owns the object (its home); 0 if a local process will create it */
	uint32_t slot;  /* the object's slot on that node; if `node` is 0, 1 + the slot of the client that must create it */
	uint32_t check; /* checksum; 0: the row is free */
	/* After a crash, a rebuild recomputes the remaining fields. */
	uint32_t next; /* next slot in the same hash chain of the id index */
	uint32_t list_next, list_prev;
	uint32_t server; /* superblock.servers when the object was requested, to detect a change of server */
	/* monotonic time of `failure`; in a freed row, the old `check`, so that `node` can still be verified */
	uint32_t failed_ms;
	int16_t failure;  /* error code of the last request, or 0 */
	uint8_t priority; /* priority of the pending request; 0: none */
	uint8_t list;     /* enum pm_promise_list */
} pm_promise;

enum pm_promise_list {
	PM_PROMISE_UNLISTED = 0,
	PM_PROMISE_AWAITED = 1,    /* requested, and a thread is waiting for it */
	PM_PROMISE_PREFETCHED = 2, /* requested, with no waiter yet */
	PM_PROMISE_COPIES = 3      /* a sealed local copy of an object that another node owns */
};
#define PM_PROMISE_LISTS 3u

/* First and last slot of a list of promised objects. */
typedef struct pm_promise_ends {
	uint32_t first, last;
} pm_promise_ends;

/* ---- the location of an object on disk (64 bytes per slot, in stores that spill) -------------------
 *
 *   file_offset != 0  <=>  a file has the payload: the object is SPILLED, or SEALED and was restored;
 *                          or it is oversize, and CREATED or still leased
 *
 * An extent is packed as start | granules << 32, so that it can be changed atomically. A SPILLED object keeps its
 * references and its name in memory, in an extent of their own: the trailer. During a restore it has a second extent,
 * the target, into which the whole object is read. */
typedef struct pm_disk_location {
	uint64_t file_offset; /* file << 48 | offset of the payload */
	uint64_t sum;         /* checksum of the payload */
	uint64_t trailer;
	uint64_t target;   /* extent being restored into; valid while the `restorer` client is alive */
	uint32_t restorer; /* identifies (by lock word) the client that is reading the object back into memory, or 0 */
	uint32_t check;    /* checksum of `sum` and the entry's immutable fields */
	/* The remaining fields are only hints, or are recomputed by a rebuild after a crash. */
	uint32_t target_node;
	uint32_t used_version; /* the version of the object to which `used` belongs */
	/* superblock.clock at a recent use; updated at most once per spill pass; see spill/write/victims.h */
	uint64_t used;
	uint64_t reserved;
} pm_disk_location;

/* WRITING: the owner is appending objects. COMPLETE: no longer written; removed once it has no owner and no live
 * objects. DYING: being removed. */
enum pm_spill_file_state {
	PM_FILE_FREE = 0,
	PM_FILE_WRITING = 1,
	PM_FILE_COMPLETE = 2,
	PM_FILE_DYING = 3
};

typedef struct pm_spill_file {
	uint64_t number; /* the file's name; never reused */
	uint64_t bytes;
	uint32_t state;
	uint32_t owner; /* identifies (by lock word) the client that is working on the file, or 0 */
	uint32_t check; /* checksum of `number` and `bytes`; see pm_file_check */
	uint32_t live;  /* derived: number of objects stored in the file */
	uint64_t live_bytes;
} pm_spill_file;

/* The state of spilling in a store. */
typedef struct pm_spill {
	/* Immutable. The plan's spill_sum is a checksum of these paths, `limit` and `file_bytes`. */
	char directories[PM_SPILL_DIRECTORIES][PM_SPILL_PATH];
	uint64_t limit;            /* maximum total size of all spill files, in bytes; immutable */
	uint64_t file_bytes;       /* target size of a file that holds several objects; immutable */
	uint64_t numbers;          /* the most recently assigned spill file number */
	uint32_t busy;             /* identifies (by lock word) the client that is spilling, or 0 */
	uint32_t needs_compaction; /* set when live objects fill less than half of some spill file */
	uint64_t mark;             /* superblock.clock when the last spill pass began */
	uint64_t spilled_total, restored_total;
	/* totals that a rebuild recomputes */
	uint64_t disk_bytes;
	uint64_t spilled_bytes;
	uint32_t spilled;
	uint32_t path_hash; /* hash of the path at which the store was created; immutable */
} pm_spill;

/* ---- the plan: fixed when the store is created ----------------------------------------------------
 * `seal` is the checksum of all preceding fields. Each client works from its own copy, so later corruption in the
 * file has no effect. */
typedef struct pm_plan {
	uint64_t magic;
	/* `magic` and `version` have the same offset in every layout. The seal takes the version to be PM_LAYOUT_VERSION. */
	union {
		uint32_t version;
		struct {
			uint16_t layout;
			uint16_t sharing; /* see PM_SHARING */
		};
	};
	uint32_t page;        /* page size in bytes, at least the system's; large objects occupy whole pages */
	uint64_t fingerprint; /* hash of all struct sizes and offsets; an incompatible build rejects the file */
	uint64_t capacity;    /* the least bytes that the heap can have; see segment/settings/capacity.h */
	uint32_t max_objects; /* number of slots in the object table */
	uint32_t max_clients;
	uint32_t holder_words; /* 64-bit words in a bitmap that has one bit per client */
	uint32_t flags;        /* PLASMID_OPEN_* flags that are fixed at creation, such as LAST_CLOSE and LRU */
	uint64_t clients_at, waits_at, names_at, entries_at, holder_bits_at, nodes_at, events_at, heap_at, file_bytes;
	uint64_t spill_at, locations_at, files_at; /* 0: the store does not spill */
	uint32_t spill_directories;
	uint32_t spill_sum;
	uint64_t generation; /* random; distinguishes this store from an earlier one with the same name */
	uint64_t tables_at;  /* offset of the first table; it follows the heap in a store migrated from an older layout */
	uint64_t promises_at, promise_heads_at;
	uint64_t capacity_limit; /* maximum size that the heap can grow to, in bytes */
	uint32_t first_objects;  /* slots that may be used at `capacity`; segment/settings/settings.h may set a lower limit */
	uint32_t granule_shift;  /* log2 of the granule's size in bytes */
	uint64_t sums_at;
	uint64_t lanes_at;
	uint64_t tombstones_at;
	uint64_t spare[5]; /* zeroed; reserved for the offsets of future tables */
	uint64_t seal;
} pm_plan;

/* A thread that waits for space; see object/space/space_queue.h. */
typedef struct pm_waiter {
	uint32_t ticket; /* queue position of the thread's oldest waiting put; 0: the row is free */
	uint32_t owner;  /* identifies (by lock word) the thread's client */
	uint64_t thread;
	uint32_t granules, align; /* size and alignment that it needs; 0 if not known yet, or if it needs only a slot */
	uint32_t seen_ms;         /* monotonic time of its last attempt */
	uint32_t trying;          /* set while the thread is retrying the allocation that this row waits for */
	uint32_t needs_slot;
	uint32_t used_since; /* hint: superblock.clock | 1 from which it evicts what is used in its zone; 0: nothing */
} pm_waiter;

#define PM_QUEUE_ROWS 32u

typedef struct pm_queue {
	uint32_t tickets;   /* the last ticket issued */
	uint32_t ticket;    /* ticket of the waiter for which the range below is set aside */
	uint32_t from, to;  /* the zone: a range of heap granules set aside for that waiter */
	uint32_t chosen_ms; /* monotonic time when the zone was chosen */
	uint32_t placed;    /* hint: heap node of the last large object that a region was cleared for */
	pm_waiter waiters[PM_QUEUE_ROWS];
} pm_queue;

#define PM_LOCK_CELLS 256u

/* The threads that sleep on the lock; see segment/lock/lock_queue.h. */
typedef struct pm_lock_queue {
	uint32_t head, tail; /* the oldest ticket that may have a sleeper, and the next one to be issued */
	uint32_t starving;   /* the oldest waiter asks the next release to reserve the lock for it */
	uint32_t cells[PM_LOCK_CELLS];
} pm_lock_queue;

#define PM_CHANGE_GROUPS 32768u /* see object/lifecycle/changes.h */
#define PM_CHUNKS 3072u

/* The idle and returned parts of the heap; see segment/pages/chunk_map.h. A wrong bit never damages an object. */
typedef struct pm_chunk_map {
	uint32_t has_marks; /* 0 if no chunk is idle or a hole, so that allocations need not check */
	uint32_t swept_ms;  /* monotonic time of the last sweep; see process/housekeeping.h */
	uint64_t idle[PM_CHUNKS / 64], holes[PM_CHUNKS / 64];
} pm_chunk_map;

/* ---- the superblock ------------------------------------------------------------------------------
 * entries_used <= entries_reserved <= pm_max_slots() <= max_objects; heap.limit == committed granules */
typedef struct pm_superblock {
	pm_plan plan;     /* immutable after creation, except for its version */
	uint32_t release; /* PLASMID_VERSION of the last client that attached; 0 before 0.9 */
	uint32_t birth;   /* pm_client_file.birth of that client; 0 before 0.11; see process/copied_store.h */

	/* The lock (segment/lock/lock.c). These words have a cache line to themselves, because every writer changes
	 * `lock`. */
	uint32_t lock __attribute__((aligned(64)));
	uint32_t waking; /* set from when an unlock wakes a thread until that thread tries to take the lock */
	uint64_t lanes;  /* one bit per lane that may be in use or unsettled; see segment/lock/lane_lock.h */
	/* The slot at which the sealing of a committed batch continues, or 0; see object/lifecycle/batch.h. */
	union {
		struct {
			uint32_t batch_sealing; /* of the lock's holder */
			uint32_t batch_paused;  /* of a thread that has released the lock; may include PM_BATCH_ABANDONED */
		};
		uint64_t batches;
	};
	uint32_t progress;            /* changes while the lock's owner works through a long repair; see base/progress.h */
	uint32_t checked_by;          /* identifies (by lock word) the last first client, which found the tables sound */
	uint64_t clean_sum, clean_ns; /* see process/clean_mark.h */

	uint32_t destroyed __attribute__((aligned(64))); /* PM_DESTROYED, set once, before the file is unlinked */
	/* total subscriptions of all clients; shares a cache line with `destroyed`, which every call reads */
	uint32_t subscribers;
	uint32_t damaged;   /* a thread died or aborted in mid-update, so the tables need a rebuild; see base/unwind.h */
	uint32_t recovered; /* this and the next two counters are statistics that survive a rebuild */
	uint32_t reaped, quarantined;
	uint32_t pin_records;        /* number of pin records; derived, like the next two fields; see object/holders/pin.h */
	uint32_t timed_pins;         /* head of the list of pins with a deadline, which every locked call checks */
	uint64_t pins_due_ms;        /* monotonic clock: no pin expires earlier */
	uint32_t awaited_groups_any; /* union of all clients' awaited_groups; see segment/wait/awaited_names.h */
	uint32_t sums;               /* PM_SUMS if payloads are checksummed, else 0 */
	uint64_t capacity;           /* heap size in granules, with its complement in the high half as a check */
	uint64_t settings;           /* which settings were chosen; see segment/settings/settings.h */

	uint32_t collect __attribute__((aligned(64))); /* incremented by each request for a garbage collection */
	uint32_t space_watchers; /* some client waits for space: a process that frees space wakes all clients */
	uint32_t tombstone_cursor;
	uint32_t collect_ms;       /* monotonic time of the last garbage collection request; see plasmid_collection_due */
	uint32_t collect_pause_ms; /* delay before the next garbage collection request */
	uint32_t collect_hints;    /* how many of the requests were hints; see plasmid_hint_collection */
	/* The values that belong to `settings`. Capacities are in units of PM_PAGE. */
	uint32_t first_pages, first_objects, chosen_pages, chosen_objects, chosen_spill_sum;

	/* How much of the file is allocated. A rebuild trusts these values; they shrink only in a trim. */
	uint32_t entries_reserved __attribute__((aligned(64)));
	uint32_t nodes_reserved;
	uint32_t committed; /* heap granules that are backed by memory */
	uint32_t touched;   /* hint: granules below this have been written before, so their pages are resident */
	/* incremented when pages are returned to the system, so that a concurrent growth restarts */
	uint32_t trims;
	uint32_t queued; /* some thread waits for space: see object/space/space_queue.h */
	/* Derived: the number of name buckets in use; see object/table/name_index.c. Every lookup by name reads it, so it
	 * is kept off the cache line that every put writes. */
	uint32_t name_buckets;
	/* The highest version and number of the slots whose rows were returned; see object/space/table_pages.h. */
	uint32_t returned_version, returned_slot;
	uint32_t has_events;   /* hint: the ring of events is allocated */
	uint32_t queue_served; /* hint: counts the waiters that got their space at the head of the queue */
	uint32_t file_ms;      /* hint: monotonic time | 1 at which the last spill or overflow file was begun */

	/* The following fields change under the lock, and a rebuild recomputes them. They are ordered so that a put into a
	 * full store writes only the first cache line. */
	uint32_t free_slot __attribute__((aligned(64))); /* head of the list of free slots, linked by free_next */
	uint32_t objects;                                /* slots in use */
	uint32_t names;                                  /* number of names in use */
	uint32_t newest, oldest, evictable;              /* the list of evictable objects; see object/eviction/policy.h */
	uint32_t hand, behind_hand; /* position of the SIEVE eviction hand, and the number of objects older than it */
	uint64_t clock;             /* logical clock for recency; incremented by each use */
	uint64_t order;             /* the most recently assigned pm_entry.name_order */
	uint64_t sealed_total, evicted_total;

	uint32_t entries_used; /* high-water mark of slots */
	/* set if any object may have an expiry time; see object/eviction/expiry.h */
	uint32_t expiring;
	uint32_t expiry_cursor;        /* next slot in the scan for expired objects; 0: no scan in progress */
	uint32_t expiry_next;          /* lower bound on the next expiry time */
	uint32_t drop_head, drop_tail; /* queue of removed containers; each call releases a few of their refs */
	uint64_t hand_returned;        /* evicted_total when `hand` last returned to the oldest object */
	/* event ring bounds and next event number; see object/lifecycle/event_log.h */
	uint64_t event_head, event_tail, event_next;
	uint64_t freed_total;
	pm_heap heap;

	/* promised objects; see object/lifecycle/promise.h */
	uint32_t promises __attribute__((aligned(64))); /* PM_PROMISES once the promise tables are allocated, else 0 */
	uint32_t node;                                  /* PM_NODE if the store is part of a cluster, else 0 */
	uint32_t servers;         /* changes with the server, to invalidate earlier requests; see segment/wait/restart.h */
	uint32_t promise_changes; /* counts the changes in `changed`; see plasmid_remote_changes */
	uint32_t promised;        /* number of promised objects; a rebuild recomputes this and promise_lists */
	pm_promise_ends promise_lists[PM_PROMISE_LISTS];
	uint32_t has_remote_frees; /* hint; see object/lifecycle/remote_frees.h */

	uint8_t lane_tombstones[PM_LANES] __attribute__((aligned(64))); /* PM_LANE_TOMBSTONES or 0 */
	uint32_t tombstones[PM_TOMBSTONES][4];
	pm_queue queue;
	pm_lock_queue lock_queue __attribute__((aligned(64)));
	uint64_t last_scan; /* hint: the last complete scan for dead clients; see recovery/scan.c */
	pm_chunk_map chunks __attribute__((aligned(64)));
	uint32_t collectable_changes; /* see object/holders/collectable.h */
	uint64_t peer_renewal;        /* duration in ms << 32 | monotonic time of renewal; see object/holders/peer_pins.h */
	uint64_t changed[PM_CHANGE_GROUPS / 64]; /* see object/lifecycle/changes.h */
} pm_superblock;

_Static_assert(sizeof(pm_plan) == 272, "plan");
_Static_assert(offsetof(pm_superblock, entries_used) - offsetof(pm_superblock, free_slot) == 64, "one cache line");
_Static_assert(offsetof(pm_superblock, lane_tombstones) - offsetof(pm_superblock, promises) == 64, "one cache line");
_Static_assert(sizeof(pm_client_record) == 192, "client record");
_Static_assert(sizeof(pm_lane) == 1024, "lane");
_Static_assert(sizeof(pm_lane_tombstones) % PM_PAGE == 0, "tombstones");
_Static_assert(sizeof(pm_entry) == 128, "entry");
_Static_assert(sizeof(pm_reference) == 24, "reference");
_Static_assert(sizeof(pm_event) == 64, "event");
_Static_assert(sizeof(pm_extent) == 32, "extent");
_Static_assert(sizeof(pm_promise) == 40, "promise");
_Static_assert(sizeof(pm_disk_location) == 64, "place");
_Static_assert(sizeof(pm_spill_file) == 40, "spill file");

/* Entry state for a slot that holds a pin record (object/holders/pin.h) instead of an object. The value differs from
 * every object state in several bits, so that one flipped bit cannot confuse them. */
#define PM_PIN 0x78u

/* The value of pm_entry.start for an object that was larger than the heap when it was created. Such an object stays on
 * disk even if the heap grows. */
#define PM_ON_DISK UINT32_MAX

/* The PM_EXTENT_OWNER of an extent that a lane has moved to another slot. Two heap nodes share a cache line, so a lane
 * writes this once instead of each new slot. No single flipped bit turns it into a slot. */
#define PM_OWNER_UNKNOWN 0xe0000000u

#define PM_LOCK_WAITERS 0x80000000u /* flag in the word of the lock or a lane: a thread sleeps on it */

/* Flags in pm_entry.latch. */
#define PM_LATCHED 2u  /* a thread in a lane is changing the object */
#define PM_DEFERRED 4u /* the slot is in the `deferred` list of a lane */

/* Flags in the word of a CREATED entry. */
#define PM_WORD_PREALLOCATED 0x100u  /* set aside for a future put; any thread that holds the lock may revoke it */
#define PM_WORD_TAKEN 0x200u         /* a put has taken the preallocated entry and is about to seal it */
#define PM_WORD_RESERVES_NAME 0x400u /* the draft reserves its name until it is sealed */
#define PM_WORD_BATCHED 0x800u       /* the draft is complete, and linked to the next one of its batch */

#define PM_BATCH_ABANDONED 0x80000000u /* flag in superblock.batch_paused: its thread will not continue */

static inline uint32_t pm_word_state(uint64_t word) {
	return (uint32_t)(word & 0xff);
}
static inline uint32_t pm_word_version(uint64_t word) {
	return (uint32_t)(word >> 32);
}
static inline uint32_t pm_word_creator(uint64_t word) {
	return (uint32_t)(word >> 16 & 0xffff);
}
static inline bool pm_word_preallocated(uint64_t word) {
	return (word & (PM_WORD_PREALLOCATED | PM_WORD_TAKEN)) != 0;
}
static inline bool pm_word_reserves_name(uint64_t word) {
	return pm_word_state(word) == PLASMID_CREATED && (word & PM_WORD_RESERVES_NAME) != 0;
}
static inline bool pm_word_batched(uint64_t word) {
	return pm_word_state(word) == PLASMID_CREATED && (word & PM_WORD_BATCHED) != 0 && !pm_word_preallocated(word);
}
static inline uint64_t pm_word(uint32_t version, uint32_t creator, uint32_t state) {
	return (uint64_t)version << 32 | (uint64_t)creator << 16 | state;
}

static inline uint64_t pm_align(uint64_t n, uint64_t to) {
	return (n + to - 1) & ~(to - 1);
}

/* These return the offsets of an object's buffer table, refs and name, measured from its first byte. */
static inline uint64_t pm_table_at(uint64_t inband) {
	return pm_align(inband, 8);
}
static inline uint64_t pm_references_at(uint64_t bytes) {
	return pm_align(bytes, 8);
}
static inline uint64_t pm_name_at(uint64_t bytes, uint64_t references) {
	return pm_references_at(bytes) + references * sizeof(pm_reference);
}

/* Returns the maximum number of allocator nodes (used and free extents) in a heap that holds `max_objects` objects. */
static inline uint32_t pm_max_nodes(uint32_t max_objects) {
	return 2 * max_objects + 8;
}

/* Returns the number of hash buckets in the index of promised objects, a power of two. */
static inline uint32_t pm_promise_heads(uint32_t max_objects) {
	uint32_t heads = 64;
	while (heads < max_objects && heads < PM_PROMISE_HEADS)
		heads *= 2;
	return heads;
}

static inline uint32_t pm_lane_count(const pm_plan *plan) {
	return plan->max_clients < PM_LANES ? plan->max_clients : PM_LANES;
}

/* Returns the bits of superblock.lanes whose lanes exist. */
static inline uint64_t pm_lanes_mask(const pm_plan *plan) {
	return UINT64_MAX >> (PM_LANES - pm_lane_count(plan));
}

/* Packs an extent's start and length into one word. */
static inline uint64_t pm_packed_extent(uint32_t start, uint32_t granules) {
	return (uint64_t)granules << 32 | start;
}
static inline uint32_t pm_packed_extent_start(uint64_t span) {
	return (uint32_t)span;
}
static inline uint32_t pm_packed_extent_granules(uint64_t span) {
	return (uint32_t)(span >> 32);
}

static inline bool pm_version_has_late_spill(uint32_t layout) {
	return layout == PM_VERSION_LATE_SPILL || layout == PM_VERSION_SPILL_AFTER_OVERFLOW;
}

/* Returns true if an object in this state is readable, from memory or disk. */
static inline bool pm_state_sealed(uint32_t state) {
	return state == PLASMID_SEALED || state == PLASMID_SPILLED;
}

#endif
