/* client.h - the state of one process as a client of a segment: its mappings, its record, and what its threads retain.
 *
 * A process has one pm_client per segment, whatever the number of its stores and Workers. All of this is private
 * memory, which ends with the process. Its record and its holder bits in the segment tell other processes what it
 * retained. */
#ifndef PM_SEGMENT_CLIENT_H
#define PM_SEGMENT_CLIENT_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "base/unwind.h"
#include "net/receiver.h"
#include "net/sender.h"
#include "segment/layout.h"
#include "platform/atomic.h"
#include "platform/file.h"
#include "platform/process.h"
#include "platform/thread.h"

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
	PM_TOKEN_SUBSCRIPTION
};

#define PM_TOKEN_WRITABLE 0x80u /* the draft's pages are writable in the mapping of its view */

/* The lease, handle or draft that a native-owned buffer represents. It ends once (`slot` becomes 0), and the token is
 * reused after the buffer's deallocator has run. */
typedef struct pm_token {
	uint32_t next; /* in the free list, or in the stack of released tokens */
	uint32_t slot; /* 0: ended; PM_TOKEN_SUBSCRIPTION: its number */
	union {
		uint32_t *group;                  /* PM_TOKEN_GROUP: the slots of `count` handles */
		struct pm_private_copy *copy;     /* PM_TOKEN_COPY: the memory of its view */
		struct plasmid_store *subscriber; /* PM_TOKEN_SUBSCRIPTION */
		uint64_t extent;                  /* PM_TOKEN_PREALLOCATION: the extent of its entry when it was reserved */
		uint64_t promised; /* PM_TOKEN_DRAFT: the word of a promised object's draft; 0: it was not promised */
	};
	uint32_t count;  /* PM_TOKEN_PREALLOCATION: version of the entry; _LEASE, _DRAFT: mapping of the view */
	uint32_t store;  /* index of the plasmid_store that created it */
	uint32_t viewed; /* PM_TOKEN_DRAFT: slot of the bytes under its view, until that view's deallocator has run */
	uint8_t kind;
	uint8_t flags;    /* PM_TOKEN_DRAFT: flags of its item, and PM_TOKEN_WRITABLE */
	uint8_t buffered; /* PM_TOKEN_DRAFT, _SUBSCRIPTION: a buffer represents it, whose deallocator recycles it */
	uint8_t shared;   /* enum pm_token_sharing */
} pm_token;

enum pm_token_sharing {
	PM_TOKEN_SINGLE = 0,
	PM_TOKEN_SHARED = 1,  /* a second buffer represents the token too, and neither has been released */
	PM_TOKEN_DETACHED = 2 /* the view was detached, and only the second buffer keeps its bytes */
};

enum pm_refusal {
	PM_REFUSED_FORKED = 1,
	PM_REFUSED_TRUNCATED, /* see recovery/truncation.h */
	PM_REFUSED_REAPED     /* its lock byte was lost, so other clients reaped it while it was alive */
};

#define PM_WRITE_FAULTS 16u

enum pm_wakeup_group {
	PM_WAKE_SUBSCRIBERS = 1,
	PM_WAKE_SERVER = 2,
	PM_WAKE_EVERYONE = 4
};

/* The clients to notify after the lock is released; see segment/waiters.h. */
typedef struct pm_pending_wakeups {
	uint64_t buckets; /* one bit per bucket */
	uint32_t groups;  /* bits of enum pm_wakeup_group */
} pm_pending_wakeups;
_Static_assert(PM_WAIT_BUCKETS <= 64, "a bit each");

/* An object to which this process wrote through a view; see segment/write_fault.h. */
typedef struct pm_write_fault {
	uint32_t number; /* from 1 on; stored last, after the other fields */
	uint32_t more;   /* not an object: the number of objects that have no record of their own */
	uint32_t id[4];
	uint32_t name_bytes;
	uint8_t name[PLASMID_NAME_BYTES];
} pm_write_fault;

#define PM_HELD_BLOCKS 4096u

#define PM_WANTED_SLOT UINT32_MAX /* the last object got no slot */

typedef struct pm_client {
	/* the mappings */
	uint8_t *base;            /* the whole file, for reading and writing */
	const uint8_t *heap;      /* payload, read-only: the memory of views */
	const uint8_t *heap_peek; /* payload for reads without the lock: private pages never hide the file here */
	uint8_t *heap_writable;
	uint8_t *mapped_windows; /* parts of heap_writable that this process has mapped: see segment/map_for_write.h */
	pm_superblock *super;
	pm_plan plan; /* a copy from the time of the open */
	/* For these four see segment/capacity.h. */
	uint64_t capacity;      /* bytes of the heap, as far as this process knows */
	uint64_t capacity_word; /* the same, as in the superblock */
	uint32_t most_objects;  /* that this capacity allows */
	uint64_t heap_mapped;   /* bytes of `heap`, `heap_peek` and `heap_writable`, which may be longer than the heap */
	pm_client_record *records;
	uint64_t *waits;
	uint32_t *names;
	pm_entry *entries;
	uint64_t *holder_bits;
	pm_extent *nodes;
	pm_event *events;
	pm_promise *promises; /* only in use if superblock.promises is set; so are the heads */
	uint32_t *promise_heads;
	uint64_t *sums;          /* only in use if superblock.sums is set */
	pm_spill *spill;         /* NULL if the store does not spill; so are the next two */
	pm_spill spill_settings; /* a copy of the directories and limits from the time of the open; the rest is unused */
	pm_disk_location *locations;
	pm_spill_file *spill_files;
	uint32_t wanted; /* granules of the last object that did not fit into the heap or the quota; or PM_WANTED_SLOT */
	uint32_t reach; /* the granules that the heap could have for it: fewer than its capacity if the file system is full */
	uint64_t short_of;                          /* size of the last requested file on disk */
	void *spill_attached[PM_SPILL_DIRECTORIES]; /* see spill/orphan_directories.h */
	uint64_t device, inode;
	char *path;
	int file;        /* to grow the file; for these four see segment/descriptors.h */
	int lock_file;   /* has the lock on our byte; never used to check locks */
	int probe_file;  /* checks the locks of other clients */
	int wake_sender; /* sends to wake sockets */
	pm_file_id wake_sender_id;
	void *lock_page; /* a mapping of lock_file, which keeps the lock if the program closes the descriptor */

	/* this process */
	pm_process process;
	uint32_t slot, epoch, lock_word;
	uint64_t lock_timeout_ns;
	pm_thread lock_thread;              /* the thread of this process that has the lock, or 0 */
	pm_pending_wakeups pending_wakeups; /* under the store's lock */
	uint32_t quota;                     /* granules; 0: none */
	uint32_t index;                     /* in the registry of this process */
	bool enlisted;                      /* the record is ours until this client detaches */
	bool has_detached;                  /* some token has been PM_TOKEN_DETACHED */
	bool owns_pins;                     /* pins may exist that end with this process */
	bool copied_in_use;                 /* see process/attach.c; until plasmid_open has told it */
	uint32_t refused;                   /* enum pm_refusal: the reason why all calls fail, or 0 */
	/* Rebuilds the derived tables after a death or a fault under the lock. plasmid_open sets it, because segment/lock.c
	 * is below recovery/rebuild.c. */
	int32_t (*repair)(struct pm_client *client);

	/* leases and handles of this process, by slot; under the store's lock */
	uint32_t *lease_count, *handle_count;
	uint32_t *fixed_count;               /* number of leases whose bytes cannot move, because no mapping shows them */
	uint64_t count_bytes;                /* of each array */
	uint8_t held_blocks[PM_HELD_BLOCKS]; /* by slot >> held_shift: this process may have leases or handles there */
	uint32_t held_shift;

	/* writes through views; see segment/view_mapping.h and segment/write_fault.h */
	uint32_t *cow_states;   /* by slot */
	uint32_t cow_count;     /* number of times that an object became copy-on-write */
	uint32_t covers;        /* PRIVATE mappings in place of the heap; this and the next: under the store's lock */
	uint64_t private_bytes; /* of all PRIVATE mappings */
	uint32_t trap;          /* a write fault ends the process */
	uint32_t write_faults_noted, write_faults_reported, write_faults_unrecorded;
	pm_write_fault write_faults[PM_WRITE_FAULTS];

	/* truncation of the file; see recovery/truncation.h */
	const uint8_t *last_table_byte; /* the last byte of the tables */
	uint64_t truncated_at;          /* from here on, zeros are mapped in place of the file */
	uint32_t hole_seen;             /* `heap` may show zeros: nothing may read from it without the lock */
	uint32_t hole_faults;           /* threads that may be mapping those zeros */
	uint32_t truncation_faults;     /* faults that a repeated instruction should have resolved */

	uint32_t unchecked; /* debug builds: calls since the last check of all tables */

	/* tokens; under the store's lock, except `released` */
	pm_token *chunks[PM_TOKEN_CHUNKS];
	uint32_t token_high, token_free, tokens;
	uint32_t draining; /* taken from `released`, but not ended yet */
	uint32_t released; /* stack of tokens whose deallocator has run; any thread pushes without a lock */

	/* state of the generator of ids */
	uint64_t random[4];

	/* the stores of this process on this segment; under the registry's mutex */
	struct plasmid_store *stores;
	uint64_t only_socket; /* the wake socket of all these stores that have one; 0: none has, or there are several */
	uint32_t store_count;
	uint32_t store_indexes;

	uint32_t spin_ns; /* time for which a blocking thread spins first; see api/wait_calls.c */

	uint64_t reaped_ns; /* when a thread of this process last checked for dead clients; see pm_reap_when_due */
	struct {
		uint64_t until_ns;
		uint32_t servers;
	} server_seen;       /* see pm_server_fetches; under the lock */
	uint64_t claimed_ns; /* when a thread of this process last waited for a claim; see object/claims.h */

	/* the range that the notifier thread must map before a reader or writer needs it; see pm_prefault */
	uint64_t ahead_at, ahead_bytes;
	uint32_t ahead_mapping; /* enum pm_ahead */

	/* the notifier thread */
	pm_thread notifier;
	bool notifier_runs;
	bool (*detach_unused)(
			struct pm_client *client); /* detaches the client if it has no stores and tokens; plasmid_open sets it */
	void (*end_late)(
			struct pm_client *client);  /* finishes late closes, and closes dropped stores; plasmid_open sets it */
	uint32_t compaction_requested;  /* the notifier thread should check the spill files */
	struct pm_io_thread *io_thread; /* the thread that waits for the disk; NULL until it is needed */
	uint32_t stop;
	uint64_t wake_key; /* as in our record, which a truncation may remove */

	/* under the registry's mutex; see process/closed_stores.h */
	struct pm_client *next;
	uint32_t named;  /* number of plasmid_stores that refer to it */
	uint32_t hidden; /* searches of the registry skip it */

	/* These are last, because a late deallocator may still read or increment them after the struct is reused. That does
	 * no harm. */
	uint32_t late;           /* a store was dropped, or closed without the lock: the notifier thread must finish it */
	uint32_t closing;        /* no store is left, but leases are: the deallocator wakes the notifier thread */
	uint32_t notifier_wakes; /* futex of this process */
} pm_client;

#define PM_PREALLOCATION_SIZES 8u  /* objects of 1 to so many granules */
#define PM_PREALLOCATION_SLOTS 32u /* entries that one critical section reserves */

/* Reserved entries of one size for later puts; see object/reservation.h. */
typedef struct pm_preallocation {
	uint32_t count, puts;
	uint32_t summed; /* in place of `count` in a store with checksums, so that a put in another store checks nothing */
	uint32_t tokens[PM_PREALLOCATION_SLOTS];
} pm_preallocation;

#define PM_DEFERRED_TOUCHES 1024u /* reads that a store remembers until it has the lock */

/* An object that was read while another thread had the lock. */
typedef struct pm_use {
	uint32_t slot, version;
} pm_use;

/* A subscription to events; see api/subscribe.c. */
typedef struct pm_subscription {
	bool open;
	uint32_t token; /* counts as a token of the client, which therefore does not detach before the subscription ends */
	uint32_t kinds; /* bits of enum plasmid_event_kind */
	uint32_t walk;  /* the next slot to check for existing objects; 0: done */
	uint64_t cell;  /* position of the next record; it was overwritten if its number is not `number` */
	uint64_t number;
} pm_subscription;

/* See plasmid_put_if. */
typedef struct pm_put_condition {
	bool given;
	uint32_t structure; /* its token; 0: only the name counts */
	uint32_t word;
	uint64_t most;
	bool bound;
	plasmid_ref owner;
} pm_put_condition;

struct plasmid_store {
	pm_client *client;
	struct plasmid_store *next;
	pm_thread owner;
	uint32_t index;
	uint32_t closed;
	bool late;    /* closed, but its tokens have not ended, because the lock was taken */
	bool kept;    /* its exchange must outlive it */
	bool claimed; /* a thread is about to close it; this and the next four: under the registry's mutex */
	bool dropped; /* the program has no reference to it any more; see process/closed_stores.h */
	bool over;    /* closed, and nothing is left to do */
	struct plasmid_store *previous, *next_dropped;
	int wake_socket; /* the socket that wakes the thread's event loop, which owns it; -1: none */
	uint64_t wake_socket_name;
	uint32_t armed;                /* the event loop waits for something */
	uint32_t waits, seen, looking; /* this thread waits; generations that it has seen: see segment/awaited_names.h */
	uint32_t wake_sent;            /* a wake-up is on its way */
	uint32_t events;
	uint32_t destroyed_reported; /* the event loop was told that the store was destroyed */
	uint32_t space_seen;         /* the client's wake word before the last search for space */
	uint32_t collected;          /* the last value of superblock.collect that this store's thread has answered */
	plasmid_exchange *exchange;
	void *rows;
	uint64_t rows_bytes;
	void *reference_rows;
	uint64_t reference_rows_bytes;
	pm_preallocation preallocations[PM_PREALLOCATION_SIZES];
	pm_subscription *subscriptions; /* under the lock */
	uint32_t subscription_count;
	uint32_t deferred_touch_count;
	pm_use deferred_touches[PM_DEFERRED_TOUCHES]; /* in the order of use */
	uint32_t session; /* slot of the draft that represents this store in its claims; 0: none yet */
	uint64_t session_word;
	uint64_t turn_ns; /* when the turn of this store began at the claims of turn_key in the structure turn_slot */
	uint64_t turn_key;
	uint32_t turn_slot;
	pm_receive_user receives;
	pm_send_user sends;
	pm_put_condition condition; /* of the next plasmid_put_many or plasmid_seal */
};

static inline pm_entry *pm_entry_at(const pm_client *client, uint32_t slot) {
	return &client->entries[slot];
}
/* Returns the state of an entry. A put from a reservation publishes without the lock (object/reservation.h), so every
 * read of the word is atomic. The acquire pairs with the release of the thread that stored the word: all fields that it
 * wrote before are then visible. */
static inline uint32_t pm_state_of(const pm_entry *entry) {
	return pm_word_state(pm_load(&entry->word));
}
/* Returns the entry to which a link refers. Under the lock. */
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
/* Returns the record of the client that created the object with this word. */
static inline pm_client_record *pm_creator_of(const pm_client *client, uint64_t word) {
	PM_VERIFY(pm_word_creator(word) - 1 < client->plan.max_clients);
	return &client->records[pm_word_creator(word) - 1];
}
static inline uint64_t *pm_leases_at(const pm_client *client, uint32_t slot) {
	return client->holder_bits + (uint64_t)slot * 2 * client->plan.holder_words;
}
static inline uint64_t *pm_handles_at(const pm_client *client, uint32_t slot) {
	return pm_leases_at(client, slot) + client->plan.holder_words;
}
static inline pm_token *pm_token_at(const pm_client *client, uint32_t token) {
	return &client->chunks[token / PM_TOKEN_CHUNK][token % PM_TOKEN_CHUNK];
}
static inline uint64_t pm_capacity(const pm_client *client) {
	return pm_load_relaxed(&client->capacity);
}
static inline uint32_t pm_heap_granules(const pm_client *client) {
	return (uint32_t)(pm_capacity(client) / PM_GRANULE);
}
static inline uint32_t pm_most_objects(const pm_client *client) {
	return pm_load_relaxed(&client->most_objects);
}
/* Was the object larger than the whole heap when it was created? Its payload is then in a file of its own in every
 * state: see spill/oversize.h. */
static inline bool pm_oversize(const pm_client *client, const pm_entry *entry) {
	return __builtin_expect(client->locations != NULL, 0) && pm_load_relaxed(&entry->start) == PM_ON_DISK;
}
/* Returns the payload for reads under the lock. Private pages (segment/view_mapping.h) never hide it. */
static inline const uint8_t *pm_payload(const pm_client *client, const pm_entry *entry) {
	return client->heap_writable + (uint64_t)entry->start * PM_GRANULE;
}
static inline uint8_t *pm_payload_writable(const pm_client *client, const pm_entry *entry) {
	return client->heap_writable + (uint64_t)entry->start * PM_GRANULE;
}

/* Verifies that a heap node belongs to the object in `slot`, and returns it. Under the lock. */
static inline uint32_t pm_own_node(const pm_client *client, uint32_t slot, uint32_t node) {
	PM_VERIFY(node > 1 && node < pm_most_nodes(client->plan.max_objects) && PM_EXTENT_OWNER(client->nodes[node]) == slot);
	return node;
}

/* Returns the offset in the heap of an object's references and name. They follow the payload, or have an extent of
 * their own if the object is on disk. The entry may be damaged, so the caller checks the bounds. */
static inline uint64_t pm_trailer_at(const pm_client *client, const pm_entry *entry) {
	uint64_t at = pm_references_at(pm_load_relaxed(&entry->bytes));
	uint64_t trailer =
			client->locations == NULL ? 0 : pm_load_relaxed(&client->locations[entry - client->entries].trailer);
	if (__builtin_expect(trailer != 0, 0))
		return (uint64_t)pm_packed_extent_start(trailer) * PM_GRANULE + at % PM_GRANULE;
	return (uint64_t)pm_load_relaxed(&entry->start) * PM_GRANULE + at;
}

/* Returns the references and the name of an object, and verifies that they are inside the heap. Under the lock. */
static inline uint8_t *pm_trailer(const pm_client *client, const pm_entry *entry) {
	uint64_t at = pm_trailer_at(client, entry), bytes = entry->references * sizeof(pm_reference) + entry->name_capacity;
	PM_VERIFY(at <= pm_capacity(client) && bytes <= pm_capacity(client) - at);
	return client->heap_writable + at;
}

/* Returns the name of an object without the lock; signal handlers may call it. Returns NULL and 0 bytes if the object
 * has no name, or the entry is damaged. */
static inline const uint8_t *pm_name_seen(const pm_client *client, const pm_entry *entry, uint32_t *bytes) {
	uint64_t at = pm_trailer_at(client, entry) + pm_load_relaxed(&entry->references) * sizeof(pm_reference);
	uint64_t capacity = pm_capacity(client);
	*bytes = pm_load_relaxed(&entry->name_bytes);
	if (*bytes != 0 && *bytes <= PLASMID_NAME_BYTES && at <= capacity && *bytes <= capacity - at)
		return client->heap_writable + at;
	*bytes = 0;
	return NULL;
}

/* Returns the slot of the object to which a contained ref refers, or 0 if it no longer exists. A ref has no checksum,
 * so its slot may have any value. `used` is pm_slots_used. Under the lock. */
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
