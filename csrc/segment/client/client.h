/* client.h - a process's state as a client of one segment: its mappings, its record, and what its threads retain.
 *
 * A process has one pm_client per segment, shared by all its stores and Workers. This is private memory and
 * disappears with the process; other processes learn what it retained from its record and holder bits in the
 * segment. */
#ifndef PM_SEGMENT_CLIENT_H
#define PM_SEGMENT_CLIENT_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "base/unwind.h"
#include "net/receiver.h"
#include "net/sender.h"
#include "segment/layout/layout.h"
#include "segment/layout/overflow_settings.h"
#include "platform/cpu/atomic.h"
#include "platform/files/file.h"
#include "platform/process/process.h"
#include "platform/threads/thread.h"

#define PM_TOKEN_CHUNK 65536u
#define PM_TOKEN_CHUNKS 1024u

enum pm_token_kind {
	PM_TOKEN_FREE = 0,
	PM_TOKEN_LEASE,
	PM_TOKEN_HANDLE,
	PM_TOKEN_GROUP,
	PM_TOKEN_DRAFT,
	PM_TOKEN_PREALLOCATION,
	PM_TOKEN_COPY,
	PM_TOKEN_SUBSCRIPTION,
	PM_TOKEN_UNDO /* the handle of a draft whose batch is not committed yet; ending it aborts the draft */
};

#define PM_TOKEN_WRITABLE 0x80u /* token flag: the draft's view is currently mapped writable */

/* A token represents the lease, handle or draft behind a JavaScript buffer that points to native memory. Ending the
 * token drops that lease, handle or draft and sets `slot` to 0; this happens exactly once. The token is reused only
 * after the buffer's deallocator has run. */
typedef struct pm_token {
	union {
		uint32_t next;   /* next token in the free list, or in the stack of released tokens */
		uint32_t shares; /* until it is released: the number of buffers that represent it, minus one */
	};
	uint32_t slot; /* the object's slot, or a subscription's number; 0 once the token has ended */
	union {
		uint32_t *group;                  /* PM_TOKEN_GROUP: the slots of `count` handles */
		struct pm_private_copy *copy;     /* PM_TOKEN_COPY: the private copy that the view points to */
		struct plasmid_store *subscriber; /* PM_TOKEN_SUBSCRIPTION */
		uint64_t extent;                  /* PM_TOKEN_PREALLOCATION: the extent of its entry when it was reserved */
		uint64_t promised;                /* PM_TOKEN_DRAFT: the entry's word if the draft fulfils a promise, else 0 */
	};
	uint32_t count;  /* group: number of handles; preallocation: entry version; lease or draft: mapping index */
	uint32_t store;  /* index of the plasmid_store that created it */
	uint32_t viewed; /* for a draft, the slot that its view points into, until the view's deallocator has run */
	uint8_t kind;
	uint8_t flags;     /* PM_TOKEN_DRAFT: the draft's plasmid_item flags, plus PM_TOKEN_WRITABLE */
	uint8_t buffered;  /* enum pm_token_buffering */
	uint8_t ended_use; /* see plasmid_end_use */
} pm_token;

enum pm_token_buffering {
	PM_TOKEN_UNBUFFERED = 0,
	PM_TOKEN_BUFFERED = 1, /* for a draft or subscription: its buffer's deallocator will recycle this token */
	PM_TOKEN_CONFIRMED = 2 /* for a view: all of its buffers were created; see plasmid_confirm_view */
};

enum pm_refusal {
	PM_REFUSED_FORKED = 1,
	PM_REFUSED_TRUNCATED, /* the store's file was truncated; see recovery/truncation.h */
	PM_REFUSED_REAPED     /* this client lost the file lock that shows it is alive, so others cleaned it up as dead */
};

/* Whether this process competes with others for the lock, and so uses its lane; see object/lanes/lane.h. */
enum pm_contention {
	PM_UNCONTENDED = 0,
	PM_CONTENDED,
	PM_CONTENDED_BEFORE /* no contention and no use of the lane since the notifier thread last checked */
};

enum pm_wakeup_group {
	PM_WAKE_SUBSCRIBERS = 1,
	PM_WAKE_SERVER = 2,
	PM_WAKE_EVERYONE = 4,
	PM_WAKE_CHOSEN = 8 /* the clients in pm_client.chosen_clients */
};

/* The clients to notify after the lock is released; see segment/wait/waiters.h. */
typedef struct pm_pending_wakeups {
	uint64_t buckets; /* one bit per bucket */
	uint32_t groups;  /* bits of enum pm_wakeup_group */
	uint32_t columns; /* the columns of the hashes in `buckets` */
} pm_pending_wakeups;
_Static_assert(PM_WAIT_BUCKETS <= 64, "a bit each");

#define PM_HELD_BLOCKS 4096u

#define PM_WANTED_SLOT UINT32_MAX /* value of shortage.wanted when the last allocation failed for lack of a slot */

struct pm_client;

/* The heap's current size, as last seen by this process; see segment/settings/capacity.h. */
typedef struct pm_client_size {
	uint64_t capacity;      /* in bytes */
	uint64_t capacity_word; /* the same, encoded as in the superblock */
	uint32_t max_objects;   /* object limit at this capacity */
	uint64_t heap_mapped;   /* length of the `heap`, `heap_peek` and `heap_writable` mappings; may exceed the heap */
} pm_client_size;

/* A copy of the store's record of settings; see segment/settings/settings.h. All zero if it has none. */
typedef struct pm_settings {
	uint32_t flags;
	uint32_t first_objects; /* the object limit and the capacity in bytes that the store was created with */
	uint64_t first_capacity;
	uint64_t capacity; /* this and the following are the chosen values, or 0 */
	uint32_t objects, clients;
	uint32_t spill_directories, spill_sum; /* only if spilling was adopted; otherwise the plan has them */
} pm_settings;

/* Several objects that are needed at the same time. */
typedef struct pm_demand {
	uint64_t granules; /* in all */
	uint32_t count, smallest;
	uint32_t largest, largest_count, largest_align;
} pm_demand;

/* The last allocation that failed. It determines which objects are spilled or moved to make room. */
typedef struct pm_client_shortage {
	uint32_t wanted; /* requested size in granules, or PM_WANTED_SLOT if the object table was full */
	uint32_t align;
	bool is_refused;             /* the file system was full */
	bool awaits_spill;           /* no spill pass has run for it yet */
	uint64_t file_bytes;         /* size of the last spill file requested */
	uint32_t hole_from, hole_to; /* the granules that it would have taken, if some had not been in a hole */
	pm_demand batch;             /* all objects of its batch; `count` is 0 if it had none */
} pm_client_shortage;

/* The segment's file and this client's descriptors; see segment/client/descriptors.h. */
typedef struct pm_client_file {
	uint64_t device, inode;
	uint32_t birth; /* hash of the time at which the file was created; 0: unknown */
	char *path;
	int fd;          /* used to grow and map the file */
	int lock_fd;     /* holds the one-byte file lock that shows this client is alive; never used for probing */
	int probe_fd;    /* tests other clients' file locks, to see whether they are alive */
	int wake_sender; /* socket for sending wake-ups to event loops */
	pm_file_id wake_sender_id;
	void *lock_page; /* a mapping of lock_fd, which keeps the lock alive if the application closes the descriptor */
} pm_client_file;

/* This process's lease and handle counts, indexed by slot; see object/holders/holder_bits.h. Under the store's lock. */
typedef struct pm_client_held {
	uint32_t *leases, *handles;
	/* leases in the core's writable mapping; these keep an object from moving to private memory */
	uint32_t *fixed_leases;
	uint64_t array_bytes;           /* size of each array */
	uint8_t blocks[PM_HELD_BLOCKS]; /* one flag per block of 2^block_shift slots: this process may hold objects there */
	uint32_t block_shift;
	uint32_t leased, handled;       /* how many slots have a positive count; see pm_inline_handles_added */
	uint32_t closed_inline_handles; /* the sum of `inline_handles` of the closed stores */
	uint64_t *large;                /* see object/holders/large_objects.h */
	uint32_t large_sweep;           /* the slot at which the search for the large objects of other processes continues */
} pm_client_held;

/* Tracks this process's views that point to private pages instead of shared memory; see
 * segment/views/view_mapping.h. */
typedef struct pm_client_views {
	uint32_t *cow_states;   /* each slot's copy-on-write state (enum pm_cow_state) */
	uint32_t cow_count;     /* number of times that an object became copy-on-write */
	uint32_t covers;        /* number of private copies mapped over the heap; guarded by the store's lock */
	uint64_t private_bytes; /* total size of all private copies; guarded by the store's lock */
	uint64_t idle_check_ms; /* when to expire idle mappings, on the monotonic clock; 0: there are none */
	uint32_t trap;          /* if set, a write to a read-only view kills the process */
	/* number of objects whose part of the heap mapping is private */
	uint32_t private_in_heap;
} pm_client_views;

/* State for surviving a truncation of the file; see recovery/truncation.h. */
typedef struct pm_client_truncation {
	const uint8_t *last_table_byte;
	uint64_t at;          /* file offset from which zero pages have replaced the truncated file */
	uint32_t hole_seen;   /* a fault handler may have mapped zeros into `heap`, so lock-free reads must not use it */
	uint32_t hole_faults; /* number of threads that may be mapping zero pages into `heap` or the tables */
	uint32_t table_holes; /* the tables may have such pages; see segment/settings/capacity.h */
	uint32_t faults;      /* number of faults treated as transient and retried; bounds the retries */
} pm_client_truncation;

/* See object/space/stray_pages.h. Under the store's lock. */
typedef struct pm_client_strays {
	uint64_t remainder; /* bytes that the last pass could not return, such as the file system's own overhead */
} pm_client_strays;

/* The token table; see object/holders/token.h. The store's lock guards all fields except `released`. */
typedef struct pm_client_tokens {
	pm_token *chunks[PM_TOKEN_CHUNKS];
	uint32_t high;         /* the lowest token number that has never been allocated */
	uint32_t free;         /* head of the free list */
	uint32_t free_tail;    /* valid only while the free list is not empty */
	uint32_t live;         /* number of tokens that still hold a lease, handle or draft */
	uint32_t draining;     /* head of the list of tokens taken from `released` that still need processing */
	uint32_t released;     /* stack of tokens whose deallocator has run; any thread pushes without a lock */
	uint32_t lane_batches; /* how often the lane has emptied `draining` and refilled it from `released` */
} pm_client_tokens;

/* This process's open stores on the segment. Guarded by pm_registry_mutex. */
typedef struct pm_client_stores {
	struct plasmid_store *first;
	uint64_t only_socket; /* name of the wake-up socket if exactly one of these stores has one; otherwise 0 */
	uint32_t count;
	uint32_t last_index;
} pm_client_stores;

/* The range that the notifier thread should prefault; see pm_prefault. */
typedef struct pm_client_prefault {
	uint64_t at, bytes;
} pm_client_prefault;

/* State of the notifier thread, which wakes this process's event loops. plasmid_open sets the callbacks. */
typedef struct pm_client_notifier {
	pm_thread thread;
	bool running;
	bool (*detach_unused)(struct pm_client *client); /* detaches the client if it has no stores or tokens */
	/* finishes deferred closes, and closes stores the application abandoned */
	void (*end_late)(struct pm_client *client);
	uint32_t compaction_requested; /* the thread should check whether spill files need compacting */
	uint32_t stop;
	uint32_t collectable_changes; /* the value of superblock.collectable_changes that the event loops were last told of */
	uint64_t idle_check_ms;       /* monotonic time of the next check whether the lane is idle */
	uint32_t lane_batches;        /* the value of tokens.lane_batches that the thread last saw */
	uint64_t last_scan;           /* the last scan for dead clients that the thread has acted on */
	uint64_t next_drain_ns;       /* monotonic time until which released tokens are left to the lane */
	uint64_t first_sweep_ms;      /* monotonic time before which the thread does no housekeeping */
	uint64_t clear_ms;            /* when to empty the destroyed store; 0: not destroyed yet, UINT64_MAX: done */
	uint64_t wake_key; /* key sent with wake-ups; a local copy, because truncating the file destroys the shared one */
} pm_client_notifier;

/* The client's entry in this process's registry; see process/closed_stores.h. Guarded by pm_registry_mutex. */
typedef struct pm_client_registration {
	struct pm_client *next;
	uint32_t refs;   /* number of plasmid_stores, open or closed, that refer to the client */
	uint32_t hidden; /* if set, registry lookups skip this client */
} pm_client_registration;

/* Records that a thread found the lock stuck, so that it need not wait again; see segment/lock/lock.h. */
typedef struct pm_stuck_lock {
	uint32_t owner;              /* lock word of the owner that was last found stuck */
	uint64_t since_ns, until_ns; /* when the wait for that owner began, and how long the finding stays valid */
} pm_stuck_lock;

/* The releases that wait for the lock; see segment/lock/release_queue.h. */
typedef struct pm_client_postponed {
	struct pm_postponed *pushed;  /* newest first; any thread pushes without a lock */
	struct pm_postponed *ordered; /* taken from `pushed`, oldest first; under the store's lock */
} pm_client_postponed;

typedef struct pm_client {
	/* the mappings */
	uint8_t *base;            /* the whole file, for reading and writing */
	const uint8_t *heap;      /* read-only mapping of the heap, which views point into */
	const uint8_t *heap_peek; /* second read-only mapping, for lock-free reads; always shows the shared pages */
	uint8_t *heap_writable;
	uint8_t *mapped_windows; /* marks the prefaulted 64 KiB windows of heap_writable; see segment/pages/map_for_write.h */
	pm_superblock *super;
	pm_plan plan; /* the store's layout, copied from the file at open, plus the flags and tables that it adopted */
	pm_client_size size;
	uint64_t settings_word; /* superblock.settings when `settings` was copied */
	uint64_t lane_settings; /* the same, or another value if those settings rule out lanes */

	/* the tables, at their offsets from `base` */
	pm_client_record *records;
	uint64_t *waits;
	pm_lane *lanes;
	pm_lane_tombstones *lane_tombstones; /* each is valid only if marked in superblock.lane_tombstones */
	uint32_t *names;
	pm_entry *entries;
	uint64_t *holder_bits;
	pm_extent *nodes;
	pm_event *events;
	pm_promise *promises; /* this and promise_heads are valid only if superblock.promises is set */
	uint32_t *promise_heads;
	uint64_t *sums;                /* valid only if superblock.sums is set */
	pm_spill *spill;               /* NULL until the store spills or overflows, as are `locations` and `spill_files` */
	pm_spill spill_settings;       /* directories and limits copied at open; the other fields are unused */
	pm_overflow_settings overflow; /* a copy, with this process's own limit; zeros until the store overflows */
	/* Its directory, for threads that do not hold the lock. A new one takes the next row, so that they can finish. */
	char overflow_roots[PM_OVERFLOW_ROOTS][PM_SPILL_PATH];
	uint32_t overflow_root;
	bool is_exiting; /* the process is in its exit handler; guarded by the registry's mutex */
	pm_disk_location *locations;
	pm_spill_file *spill_files;

	pm_client_shortage shortage;
	/* marks each spill directory as in use; see spill/directories/orphan_directories.h */
	void *spill_attached[PM_SPILL_DIRECTORIES + 1];
	/* the open spill directories; see spill/directories/directory_identity.h */
	uint64_t spill_held[PM_SPILL_DIRECTORIES + 1];
	pm_client_file file;

	/* this process's identity and state as a client */
	pm_process process;
	uint32_t slot, epoch, lock_word;
	uint64_t lock_timeout_ns;
	pm_thread server_loop;    /* the thread that runs the server's event loop, or 0 */
	pm_stuck_lock stuck_lock; /* used only by that thread */
	pm_client_postponed postponed;
	pm_thread lock_thread;              /* the thread of this process that holds the lock or is in the lane, or 0 */
	pm_lane *lane;                      /* the lane, while `lock_thread` is in it; otherwise NULL */
	uint32_t contention;                /* enum pm_contention */
	pm_pending_wakeups pending_wakeups; /* wake-ups to deliver on unlock; guarded by the store's lock */
	uint64_t chosen_clients[PM_MAX_CLIENTS / 64]; /* one bit per client that pm_notify_topic has yet to wake */
	uint32_t wake_round;                          /* the source of the values of `loop_waiting` */
	uint32_t quota;                               /* heap granules that this client's objects may use; 0: no limit */
	uint32_t index;                               /* position in this process's registry of clients */
	bool enlisted;                                /* this client's record is published; true from attach to detach */
	uint64_t unused_tokens[64];                   /* a filter of the tokens with `ended_use`; see pm_unused_objects */
	bool owns_pins;                               /* there may be pins to release when this process exits */
	/* the file is a copy of a store that was in use; cleared once plasmid_open reports it */
	bool copied_in_use;
	uint32_t refused; /* enum pm_refusal: the reason why all calls fail, or 0 */
	/* Rebuilds the derived tables after a crash or a fault under the lock. A function pointer, set by plasmid_open,
	 * because segment/lock/lock.c is in a lower layer than recovery/rebuild.c. */
	int32_t (*repair)(struct pm_client *client);
	void (*settle)(struct pm_client *client, uint64_t lanes); /* pm_lanes_settle, for the same reason */
	int32_t (*refresh_settings)(struct pm_client *client);    /* pm_segment_refresh_settings, likewise */
	pm_settings settings;

	pm_client_held held;
	pm_client_views views;
	pm_client_truncation truncation;
	pm_client_tokens tokens;
	uint64_t random[4]; /* state of the id generator */
	pm_client_stores stores;

	uint32_t spin_ns;   /* how long a blocking thread spins before sleeping; see api/wait/wait_calls.c */
	uint32_t unchecked; /* debug builds: calls since the last check of all tables */

	uint64_t polled_ns; /* when a waiting thread last asked whether a scan is due */
	uint64_t own_scan;  /* this process's last scan for dead clients, complete or not; see recovery/scan.c */
	struct {
		uint64_t until_ns;
		uint32_t servers;
	} server_seen;       /* caches a positive result of pm_server_fetches; guarded by the lock */
	uint64_t claimed_ns; /* when this process last waited for a lock or semaphore; see object/structures/claims.h */

	pm_client_strays strays;
	pm_client_prefault prefault;
	pm_client_notifier notifier;
	struct pm_io_thread *io_thread; /* performs blocking disk I/O; NULL until needed */
	pm_client_registration registration;

	/* The remaining fields come last because a buffer's deallocator may still read or increment them after this struct
	 * has been reused for another client. Such an access is harmless. */
	/* the notifier thread must finish closing a store that was abandoned or closed without the lock */
	uint32_t late;
	uint32_t closing;        /* all stores are closed but views remain, so releasing a view wakes the notifier thread */
	uint32_t notifier_wakes; /* process-private futex */
} pm_client;

#define PM_PREALLOCATION_SIZES 8u     /* objects of up to this many granules are preallocated */
#define PM_PREALLOCATION_MAX_SIZE 63u /* the same, while processes compete for the lock */
#define PM_PREALLOCATION_SLOTS 32u    /* number of entries preallocated per batch */

/* Reserved entries of one size for later puts; see object/space/reservation.h. */
typedef struct pm_preallocation {
	uint32_t count, puts;
	uint32_t tokens[PM_PREALLOCATION_SLOTS];
} pm_preallocation;

#define PM_DEFERRED_TOUCHES 1024u /* maximum number of reads whose LRU update can wait for the lock */

/* A read whose recency update was deferred because another thread held the lock. */
typedef struct pm_use {
	uint32_t slot, version;
} pm_use;

/* A subscription to events; see api/wait/subscribe.c. */
typedef struct pm_subscription {
	bool open;
	uint32_t token; /* keeps the client attached to the store while the subscription is open */
	uint32_t kinds; /* bits of enum plasmid_event_kind */
	uint32_t walk;  /* next slot in the initial scan that reports existing objects; 0: scan finished */
	uint64_t cell;  /* ring position of the next event; if that cell's number is not `number`, it was overwritten */
	uint64_t number;
} pm_subscription;

/* The condition of a conditional put; see plasmid_put_if. */
typedef struct pm_put_condition {
	bool given;
	uint32_t structure; /* token of the shared structure to check; if 0, only the name is checked */
	uint32_t word;
	uint64_t max;
	bool bound;
	bool updates; /* PLASMID_IF_UPDATE */
	plasmid_ref owner;
	uint32_t owner_token; /* a handle that keeps the put from evicting `owner`, or 0 */
} pm_put_condition;

/* What an event loop was woken for; see pm_client_record. */
typedef struct pm_woken {
	uint64_t keys;
	uint32_t groups;
} pm_woken;

/* What the waiters of a store's event loop are waiting for; see api/wait/watches.h. */
typedef struct pm_watches {
	struct pm_watch *rows;
	struct pm_watch_lists *lists;
	uint32_t capacity, used, free;
	uint32_t waiters;
	uint32_t current;        /* the waiter that is being polled, or 0 */
	uint32_t due;            /* the first waiter that plasmid_waiters_next has yet to return */
	uint32_t reaped;         /* superblock.reaped at the last check */
	uint32_t session_key;    /* the hash under which a structure wakes this thread if it cannot name a topic */
	uint32_t crowded_groups; /* the bits that this store has set in the client's record */
	uint64_t event_head;     /* if the head of the events has this value, all their watches are unchanged or due */
	uint32_t next_list;      /* where the next periodic check starts */
} pm_watches;

struct plasmid_store {
	pm_client *client;
	struct plasmid_store *next;
	pm_thread owner;
	uint32_t index;
	uint32_t closed;
	bool late;         /* closed, but its tokens are not ended yet because the lock was busy */
	bool kept;         /* if set, closing the store does not recycle its `exchange` buffer */
	bool confirms;     /* PLASMID_OPEN_CONFIRM_VIEWS */
	bool separates;    /* PLASMID_OPEN_SEPARATE_READS */
	bool being_closed; /* a thread is about to close it; pm_registry_mutex guards this and the next four fields */
	bool dropped;      /* the application no longer references it; see process/closed_stores.h */
	bool finished;     /* closed and fully cleaned up */
	struct plasmid_store *previous, *next_dropped;
	int wake_socket; /* socket that wakes this thread's event loop; the loop owns it; -1: none */
	uint64_t wake_socket_name;
	uint32_t armed; /* the event loop has asked to be woken when something changes */
	/* Whether this thread is waiting, and the notification counts at which its last finished and its current round of
	 * name lookups began; see segment/wait/awaited_names.h. */
	uint32_t waits, seen, lookup_generation;
	uint32_t wake_sent;      /* a wake-up is pending */
	bool wake_failed;        /* its datagram must be sent again; guarded by the registry's mutex */
	pm_woken woken;          /* its share of the wake-ups in the client's record, if the process has several stores */
	uint32_t inline_handles; /* how many handles its lock-free puts have added; see pm_inline_handles_added */
	pm_watches watches;
	uint32_t events;
	uint32_t destroyed_reported; /* the event loop has been notified of the store's destruction */
	uint32_t space_seen;         /* value of the client's `wake` counter before this store last tried to allocate */
	uint32_t collected;          /* last garbage collection request (superblock.collect) that this thread handled */
	uint32_t collect_hints;      /* superblock.collect_hints at that time */
	bool was_hinted;             /* all the requests that it handled at that time were hints */
	plasmid_exchange *exchange;
	void *rows;
	uint64_t rows_bytes;
	void *reference_rows;
	uint64_t reference_rows_bytes;
	pm_preallocation preallocations[PM_PREALLOCATION_MAX_SIZE];
	uint32_t lane_debt, lane_pause; /* see pm_lane_wanted */
	pm_subscription *subscriptions; /* under the lock */
	uint32_t subscription_count;
	uint32_t deferred_touch_count;
	pm_use deferred_touches[PM_DEFERRED_TOUCHES]; /* in the order of use */
	uint32_t session; /* slot of the empty draft that identifies this thread in locks and channels; 0: none yet */
	uint64_t session_word;
	/* start of the period in which this thread may retake lock `turn_key` in `turn_slot` ahead of waiters */
	uint64_t turn_ns;
	uint64_t turn_key;
	uint32_t turn_slot;
	pm_receive_user receives;
	pm_send_user sends;
	pm_put_condition condition; /* applies to the next plasmid_put_many or plasmid_seal */
};

static inline bool pm_contended(const pm_client *client) {
	return __builtin_expect(pm_load_relaxed(&client->contention) != PM_UNCONTENDED, 0);
}
static inline pm_entry *pm_entry_at(const pm_client *client, uint32_t slot) {
	return &client->entries[slot];
}
/* Returns an entry's state. Puts into reserved entries publish without the lock (object/space/reservation.h), so the
 * word is always read atomically. The acquire load pairs with the writer's release store, making its earlier writes
 * visible. */
static inline uint32_t pm_state_of(const pm_entry *entry) {
	return pm_word_state(pm_load(&entry->word));
}
/* Returns the entry for a slot number read from a list link, verifying that it is in range. Requires the lock. */
static inline pm_entry *pm_entry_linked(const pm_client *client, uint32_t slot) {
	PM_VERIFY(slot != 0 && slot <= client->plan.max_objects);
	return pm_entry_at(client, slot);
}
/* Returns the number of slots that were ever used. */
static inline uint32_t pm_slots_used(const pm_client *client) {
	uint32_t used = client->super->entries_used;
	PM_VERIFY(used <= client->super->entries_reserved && used <= client->plan.max_objects);
	return used;
}
/* Returns the client record of an object's creator, given the `word` field of the object's entry. */
static inline pm_client_record *pm_creator_of(const pm_client *client, uint64_t word) {
	PM_VERIFY(pm_word_creator(word) - 1 < client->plan.max_clients);
	return &client->records[pm_word_creator(word) - 1];
}
/* Converts a pid namespace to the form in which it is reported: 0 for this process's own. */
static inline uint32_t pm_reported_namespace(const pm_client *client, uint32_t space) {
	return space == client->process.space ? 0 : space;
}
/* Identifies the process of a client record. NULL gives pid 0. */
static inline plasmid_process pm_process_of(const pm_client *client, const pm_client_record *record) {
	if (record == NULL)
		return (plasmid_process){0};
	return (plasmid_process){pm_load_relaxed(&record->pid),
	                         pm_reported_namespace(client, pm_load_relaxed(&record->pid_namespace))};
}
/* Returns a value that changes whenever a client registers in the record. The epoch changes earlier, without the lock. */
static inline uint64_t pm_record_identity(const pm_client_record *record) {
	return record->opened_ms << 22 ^ pm_load_relaxed(&record->pid);
}
/* Returns what follows the process's pid in a message. */
static inline const char *pm_pid_suffix(plasmid_process process) {
	return process.pid_namespace == 0 ? "" : " in another pid namespace";
}
static inline uint64_t *pm_leases_at(const pm_client *client, uint32_t slot) {
	return client->holder_bits + (uint64_t)slot * 2 * client->plan.holder_words;
}
static inline uint64_t *pm_handles_at(const pm_client *client, uint32_t slot) {
	return pm_leases_at(client, slot) + client->plan.holder_words;
}
static inline pm_token *pm_token_at(const pm_client *client, uint32_t token) {
	return &client->tokens.chunks[token / PM_TOKEN_CHUNK][token % PM_TOKEN_CHUNK];
}
static inline uint64_t pm_capacity(const pm_client *client) {
	return pm_load_relaxed(&client->size.capacity);
}
/* Conversions between bytes and the store's granules. pm_to_granules rounds down, and pm_granules_for rounds up. */
static inline uint64_t pm_to_bytes(const pm_client *client, uint64_t granules) {
	return granules << client->plan.granule_shift;
}
static inline uint32_t pm_to_granules(const pm_client *client, uint64_t bytes) {
	return (uint32_t)(bytes >> client->plan.granule_shift);
}
static inline uint32_t pm_granules_for(const pm_client *client, uint64_t bytes) {
	return pm_to_granules(client, bytes + pm_to_bytes(client, 1) - 1);
}
static inline uint32_t pm_page_granules(const pm_client *client) {
	return pm_to_granules(client, client->plan.page);
}
/* Returns the distance from the start of the granule that contains heap or object offset `at`. */
static inline uint64_t pm_within_granule(const pm_client *client, uint64_t at) {
	return at & (pm_to_bytes(client, 1) - 1);
}
static inline uint32_t pm_heap_granules(const pm_client *client) {
	return pm_to_granules(client, pm_capacity(client));
}
static inline uint32_t pm_max_objects(const pm_client *client) {
	return pm_load_relaxed(&client->size.max_objects);
}
/* Returns true if the store moves objects to disk to make room. A store that only overflows does not. */
static inline bool pm_spills(const pm_client *client) {
	return pm_load(&client->plan.spill_directories) != 0;
}
/* Returns true if the object was created larger than the whole heap, or with PLASMID_ITEM_ON_DISK. Its payload is then
 * always in a dedicated file; see spill/write/oversize.h. */
static inline bool pm_oversize(const pm_client *client, const pm_entry *entry) {
	return __builtin_expect(client->locations != NULL, 0) && pm_load_relaxed(&entry->start) == PM_ON_DISK;
}
/* Returns an object's payload, for reading under the lock. This mapping always shows the shared bytes, even if a view
 * of the object has become copy-on-write (segment/views/view_mapping.h). */
static inline const uint8_t *pm_payload(const pm_client *client, const pm_entry *entry) {
	return client->heap_writable + pm_to_bytes(client, entry->start);
}
static inline uint8_t *pm_payload_writable(const pm_client *client, const pm_entry *entry) {
	return client->heap_writable + pm_to_bytes(client, entry->start);
}

/* Returns true if the heap node belongs to the object in `slot`. */
static inline bool pm_owns_node(const pm_client *client, uint32_t slot, const pm_extent *node) {
	return __builtin_expect(PM_EXTENT_OWNER(*node) == slot, 1) ||
	       (PM_EXTENT_OWNER(*node) == PM_OWNER_UNKNOWN && node->start == pm_entry_at(client, slot)->start);
}

/* Verifies that a heap node belongs to the object in `slot`, and returns it. Requires the lock. */
static inline uint32_t pm_own_node(const pm_client *client, uint32_t slot, uint32_t node) {
	PM_VERIFY(node > 1 && node < pm_max_nodes(client->plan.max_objects) &&
	          pm_owns_node(client, slot, &client->nodes[node]));
	return node;
}

/* Returns the heap offset of an object's references and name. They follow the payload, or have their own extent if
 * the object is on disk. The entry may be corrupt, so the caller must check bounds. */
static inline uint64_t pm_trailer_at(const pm_client *client, const pm_entry *entry) {
	uint64_t at = pm_references_at(pm_load_relaxed(&entry->bytes));
	uint64_t trailer =
			client->locations == NULL ? 0 : pm_load_relaxed(&client->locations[entry - client->entries].trailer);
	if (__builtin_expect(trailer != 0, 0))
		return pm_to_bytes(client, pm_packed_extent_start(trailer)) + pm_within_granule(client, at);
	return pm_to_bytes(client, pm_load_relaxed(&entry->start)) + at;
}

/* Returns the references and the name of an object, and verifies that they are inside the heap. Requires the lock. */
static inline uint8_t *pm_trailer(const pm_client *client, const pm_entry *entry) {
	uint64_t at = pm_trailer_at(client, entry), bytes = entry->references * sizeof(pm_reference) + entry->name_capacity;
	PM_VERIFY(at <= pm_capacity(client) && bytes <= pm_capacity(client) - at);
	return client->heap_writable + at;
}

/* Returns an object's name without taking the lock; async-signal-safe. Returns NULL and sets *bytes to 0 if the
 * object has no name or the entry is corrupt. */
static inline const uint8_t *pm_name_unlocked(const pm_client *client, const pm_entry *entry, uint32_t *bytes) {
	uint64_t at = pm_trailer_at(client, entry) + pm_load_relaxed(&entry->references) * sizeof(pm_reference);
	uint64_t capacity = pm_capacity(client);
	*bytes = pm_load_relaxed(&entry->name_bytes);
	if (*bytes != 0 && *bytes <= PLASMID_NAME_BYTES && at <= capacity && *bytes <= capacity - at)
		return client->heap_writable + at;
	*bytes = 0;
	return NULL;
}

/* Returns the slot of the object that a contained ref points to, or 0 if that object no longer exists. A ref has no
 * checksum, so its slot is checked against `used`, the result of pm_slots_used. Requires the lock. */
static inline uint32_t pm_reference_slot_within(const pm_client *client, const pm_reference *reference, uint32_t used) {
	uint32_t slot = reference->slot;
	if (slot == 0 || slot > used)
		return 0;
	return memcmp(client->entries[slot].id, reference->id, sizeof reference->id) == 0 ? slot : 0;
}
static inline uint32_t pm_reference_slot(const pm_client *client, const pm_reference *reference) {
	return pm_reference_slot_within(client, reference, pm_slots_used(client));
}

#endif
