/* plasmid.h - the public interface of the core: shared-memory objects in one mapped file per store.
 *
 * Bindings need only this header. It uses fixed-width types only.
 *
 * RULES FOR ALL CALLS
 *   - On success a call returns 0, or the count, token or length given in its comment.
 *   - On failure it returns a negative code from PLASMID_ERRORS. Comments list these codes without their prefix.
 *   - plasmid_detail() describes the calling thread's most recent failure.
 *   - A call blocks for at most `lock_timeout_ms`, unless it has a `timeout_ms`, does disk I/O, or waits for a recovery
 *     that makes progress.
 *   - After a LOCK_TIMEOUT, the thread's next calls fail at once while the same owner keeps the lock, until it calls
 *     plasmid_detail or pauses for 300 ms. So a binding's function waits for one timeout, however many calls it makes.
 *   - A call marked as a *release* never fails with LOCK_TIMEOUT. If the lock is stuck, it returns PLASMID_POSTPONED
 *     and takes effect as soon as the lock is free, before any later call of this process.
 *   - Releases, and calls marked as *brief*, count the lock as stuck once its owner is stopped, or has held it for a
 *     tenth of `lock_timeout_ms` or for 500 ms.
 *   - Any thread may call, but a plasmid_store belongs to the thread that opened it and is closed when that thread
 *     exits.
 *   - A number at the start of a struct field's comment is the field's byte offset.
 *   - The arguments `slot, a, b, c, d` are an unpacked plasmid_ref: the slot and the four words of the id.
 *
 * CONVENTIONS FOR BINDINGS, so that all languages can find and read each other's objects
 *   - Stores live in $PLASMID_DIRECTORY, by default /dev/shm/plasmid-<effective user id>. If that directory is
 *     writable by other users and is sticky or a mount point, they live in its subdirectory plasmid-<user id>.
 *   - docs/internals/format.md describes the in-band encoding. Arrays of at least PLASMID_BUFFER_BYTES are stored
 *     after it as out-of-band buffers, which readers use in place.
 *   - A get first calls plasmid_peek, which copies small objects, and then plasmid_lease if that returns LARGE.
 *
 * GLOSSARY
 *   segment    the shared-memory file that holds one store
 *   client     a process attached to a segment; all its plasmid_stores on that segment share one client
 *   slot       an object's index in the segment's table: 1 .. max_objects; 0 means unknown
 *   id         128 random bits that identify an object; never reused
 *   ref        {slot, id}: the id is authoritative, the slot is only a hint
 *   lease      keeps an object's bytes in place while this process has views of them
 *   handle     keeps an object in the store while this process has a ref to it
 *   retained   protected from eviction by a lease, a handle, a pin or a containing object
 *   token      a number that identifies one lease, handle or draft of this process; released exactly once
 *   draft      an object in the CREATED state, visible only to its creator
 *   in-band    the encoded value; the object's buffers follow it, each aligned to 64 bytes
 *   payload    an object's in-band part and buffers; its contained refs and its name follow the payload
 *   promised   an object whose id is known before its bytes are in the store
 *   order      an asynchronous restore, send or receive, identified by a number
 *   node       a store that is part of a cluster; an object's home is the node that created it
 */
#ifndef PLASMID_H
#define PLASMID_H

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define PLASMID_API __attribute__((visibility("default")))

/* The version of the package: major * 1,000,000 + minor * 1,000 + patch. */
#define PLASMID_VERSION 11000

/* The result of a release that has to wait for the lock. */
#define PLASMID_POSTPONED 3

/* X(NAME, code, message) for each error. */
#define PLASMID_ERRORS(X)                                                                              \
	X(INVALID, -1, "an argument is invalid")                                                             \
	X(NOT_FOUND, -2, "no object is bound to this name")                                                  \
	X(TIMED_OUT, -3, "the call timed out")                                                               \
	X(ABORTED, -4, "the call was aborted by its signal")                                                 \
	X(NAME_TAKEN, -5, "the name is bound to another object")                                             \
	X(NOT_SEALED, -6, "the object is not sealed yet")                                                    \
	X(ALREADY_SEALED, -7, "the object is already sealed")                                                \
	X(DRAFT_BUSY, -8, "the draft's view is in use")                                                      \
	X(FREED, -9, "the object was freed")                                                                 \
	X(LOST, -10, "the object is not in the store: nothing held it, it was aborted, or it never existed") \
	X(STORE_FULL, -11, "the store is full")                                                              \
	X(TABLE_FULL, -12, "the store has reached its maximum number of objects")                            \
	X(CLIENTS_FULL, -13, "the store has reached its maximum number of clients")                          \
	X(LOCK_TIMEOUT, -14, "a live process held the lock of the store for too long")                       \
	X(BAD_SEGMENT, -15, "the file is not a valid store")                                                 \
	X(VERSION, -16, "the store was created by an incompatible version")                                  \
	X(DESTROYED, -17, "the store was destroyed")                                                         \
	X(CLOSED, -18, "the store is closed")                                                                \
	X(PLATFORM, -19, "this platform is not supported")                                                   \
	X(NO_SPACE, -20, "the file system of the store is full")                                             \
	X(SYSTEM, -21, "a system call failed")                                                               \
	X(CAPACITY, -22, "the store already exists with a different capacity")                               \
	X(NO_STORE, -23, "the store does not exist")                                                         \
	X(BAD_NAME, -24, "the name is not allowed")                                                          \
	X(FORKED, -25, "a forked child cannot use the store of its parent")                                  \
	X(CORRUPT, -26, "the tables of the store are damaged")                                               \
	X(NO_MEMORY, -27, "this process is out of memory")                                                   \
	X(NOT_PINNED, -28, "the object has no pin")                                                          \
	X(NOT_DRAFT, -29, "the token is not a draft of this store")                                          \
	X(LARGE, -30, "the object must be leased")                                                           \
	X(SPILLED, -31, "the object is on disk and must be restored")                                        \
	X(SPILL_LIMIT, -32, "the store has reached its limit on disk use")                                   \
	X(SPILL, -33, "an object could not be written to disk or read back")                                 \
	X(SPILL_OPTIONS, -34, "the store already exists with different spill settings")                      \
	X(SUBSCRIPTIONS_FULL, -35, "the store has reached its maximum number of subscriptions")              \
	X(NO_VIEW, -36, "this process cannot map another view")                                              \
	X(NODE_UNAVAILABLE, -37, "the object's node cannot be reached: see the server's log")                \
	X(DIRECTORY_UNAVAILABLE, -38, "the cluster directory cannot be reached")                             \
	X(TRANSFER, -39, "another node sent an error or a corrupt response")                                 \
	X(CONFLICT, -40, "the name has changed")

enum plasmid_error {
#define X(name, code, message) PLASMID_E_##name = code,
	PLASMID_ERRORS(X)
#undef X
};

typedef struct plasmid_store plasmid_store;

typedef struct plasmid_ref {
	uint32_t slot;
	uint32_t id[4];
} plasmid_ref;

/* Options for plasmid_open. Sizes are in bytes. 0 selects the default. */
typedef struct plasmid_options {
	uint64_t capacity;         /* heap size; default: that of the existing store */
	uint32_t max_objects;      /* default: capacity / 256, at least 4,096 */
	uint32_t max_clients;      /* default: 4 per processor, rounded up to a multiple of 64; at most 1,024 */
	uint32_t lock_timeout_ms;  /* default: 5,000 */
	uint32_t flags;            /* enum plasmid_open_flag */
	uint64_t quota;            /* heap bytes this process may use; 0: unlimited. Only its first open counts */
	uint64_t spill_folders;    /* address of the spill directories: absolute paths, each NUL-terminated */
	uint64_t spill_limit;      /* maximum total size of the spill files; 0: unlimited */
	uint64_t spill_file_bytes; /* size of a spill file that holds several objects; default: 64 MiB */
	uint32_t spill_count;      /* number of spill directories; 0: as in the existing store, or none */
	uint32_t reserved;
} plasmid_options;

enum plasmid_open_flag {
	PLASMID_OPEN_EXISTING = 1,   /* fail with NO_STORE instead of creating the store */
	PLASMID_OPEN_LAST_CLOSE = 2, /* the store is destroyed when its last client closes it */
	PLASMID_OPEN_TRAP = 4,       /* a write through a view kills the process; applies to all its threads */
	PLASMID_OPEN_AS_IS = 8,      /* fail with VERSION instead of taking over an earlier release's store */
	PLASMID_OPEN_LRU = 16,       /* the store uses exact LRU eviction; every access takes the lock */
	PLASMID_OPEN_CHECKSUM = 32,  /* enable payload checksums for all processes; may fail with NO_SPACE */
	PLASMID_OPEN_WARN = 64,      /* plasmid_open may return the warnings below instead of 0 */
	PLASMID_OPEN_EXPLICIT = 128, /* chooses the default lifetime, so that LAST_CLOSE cannot be adopted later */
	PLASMID_OPEN_SIEVE = 256,    /* likewise for the default eviction policy */
	/* This option is only a default: it is used to create the store, and a later open may set another value. */
	PLASMID_OPEN_DEFAULT_CAPACITY = 512,
	PLASMID_OPEN_DEFAULT_OBJECTS = 1024,
	PLASMID_OPEN_DEFAULT_CLIENTS = 2048,
	PLASMID_OPEN_CONFIRM_VIEWS = 4096, /* the caller calls plasmid_confirm_view for each view of this store */
	PLASMID_OPEN_NO_OVERFLOW = 8192,   /* turns plasmid_overflow off for all processes, for as long as the store exists */
	/* The caller's views can be written to, so each lease gets addresses that no other lease of the process has. Has no
	 * effect with PLASMID_OPEN_TRAP. */
	PLASMID_OPEN_SEPARATE_READS = 16384,
	/* If the file was copied while the store was in use, accept it for good instead of failing with BAD_SEGMENT. */
	PLASMID_OPEN_ACCEPT_COPY = 32768
};

/* A warning that plasmid_open returns instead of 0: the store's file is a copy that was taken while 0.9 or earlier had
 * it open, so objects may be corrupt. The store is open. Only the first open of the copy returns this. */
#define PLASMID_COPIED_IN_USE 1

/* Another warning, which may be combined with the first: some options do not apply. plasmid_detail lists them. */
#define PLASMID_OPTIONS_UNMET 2

/* ---- opening ------------------------------------------------------------------------------------ */

/* Returns the library's PLASMID_VERSION. A binding must check it before any other call. */
PLASMID_API int32_t plasmid_version(void);

/* Opens the store `name` in `directory`, creating the store and the directory (mode 0700) if needed. Creates nothing
 * if the capacity is 0 or PLASMID_OPEN_EXISTING is set. An existing store adopts the options that nobody has chosen yet.
 * Errors: BAD_NAME, BAD_SEGMENT, VERSION, CAPACITY, SPILL_OPTIONS, SPILL,
 * CLIENTS_FULL, NO_SPACE, NO_STORE, SYSTEM, LOCK_TIMEOUT, INVALID. */
PLASMID_API int32_t plasmid_open(const char *directory, const char *name, const plasmid_options *options,
                                 plasmid_store **store);

/* Grows the store to `capacity` bytes while it is in use. No-op if it already has that capacity. Errors: CAPACITY:
 * the size is below the current one or above the growth limit, or a process with a limited address space has the
 * store open; INVALID, NO_SPACE, SYSTEM, LOCK_TIMEOUT. */
PLASMID_API int32_t plasmid_resize(plasmid_store *store, uint64_t capacity);

/* Returns the capacity that was chosen, or else that the store was created with, whatever it has grown to since. */
PLASMID_API int64_t plasmid_first_capacity(plasmid_store *store);

/* Adds to this process's quota, if it has one. */
PLASMID_API int32_t plasmid_raise_quota(plasmid_store *store, uint64_t bytes);

/* Grows the store towards `capacity` if nobody has chosen one, without choosing it. Errors: as plasmid_resize. */
PLASMID_API int32_t plasmid_grow_default(plasmid_store *store, uint64_t capacity);

/* Returns the `lock_timeout_ms` that is in effect, which is that of the process's first open of the segment. */
PLASMID_API int32_t plasmid_lock_timeout(plasmid_store *store);

/* Returns a number that changes while the lock's owner works through a recovery or a check. `lock_timeout_ms` counts
 * from its last change. */
PLASMID_API int32_t plasmid_lock_progress(plasmid_store *store);

/* While `briefly` is not 0, all of this thread's calls are brief. That lets an event loop wait for a stuck lock without
 * blocking. Returns the previous setting. */
PLASMID_API int32_t plasmid_wait_briefly(uint32_t briefly);

/* Closes the store, aborting its drafts and releasing its handles; later calls fail. Leases last until their views
 * are released. On LOCK_TIMEOUT the store is still closed, and cleanup finishes once the lock is free. */
PLASMID_API int32_t plasmid_close(plasmid_store *store);

/* Closes all stores that this thread still has open, as its exit would. Call it before the process exits, which closes
 * none, and so leaves the next client a pass over all slots. */
PLASMID_API int32_t plasmid_close_remaining(void);

/* Lets a garbage collector close a store that the application has dropped. Use it as the deallocator of a buffer that
 * lives as long as the store, with the store as `context`. The store is closed and freed within seconds after its last
 * view is released. Lock-free. */
PLASMID_API void plasmid_drop(void *bytes, void *context);

/* Marks the store as destroyed, wakes all its waiters and removes the file. Errors: NO_STORE; LOCK_TIMEOUT: the
 * store is destroyed, but the file is left for the next process that opens this name to remove. */
PLASMID_API int32_t plasmid_destroy(const char *directory, const char *name);

/* Cleans up after dead processes. Removes the store if it was created with PLASMID_OPEN_LAST_CLOSE and all its clients
 * are dead. Otherwise removes the directories that deleted stores have left where this store spills. Returns 1 if the
 * store was removed, plus 2 for each directory removed. plasmid_open also does part of this work. */
PLASMID_API int32_t plasmid_sweep(const char *directory, const char *name);

/* Removes the spill directories in `folder` that no longer belong to a store. Returns the number removed. */
PLASMID_API int32_t plasmid_sweep_spill(const char *folder);

/* Returns the name of an error code, such as "STORE_FULL", or "" for an unknown code. */
PLASMID_API const char *plasmid_error_name(int32_t code);
/* Returns the message of an error code, or "" for an unknown code. */
PLASMID_API const char *plasmid_error_message(int32_t code);
/* Returns the cause of the last failure in this thread. */
PLASMID_API const char *plasmid_detail(void);
/* Returns the errno behind that failure, or 0. After NAME_TAKEN, it is PLASMID_CAUSE_DRAFT if a draft has the name. */
PLASMID_API int32_t plasmid_cause(void);
#define PLASMID_CAUSE_DRAFT (-1)

/* ---- the exchange: memory for arguments and results that do not fit in registers ---------------- */

#define PLASMID_DATA_BYTES 65536u       /* plasmid_peek copies objects of up to this size */
#define PLASMID_NAME_BYTES 512u         /* maximum length of a name in UTF-8 */
#define PLASMID_MAPPED_BYTES (1u << 20) /* below this size, a copy is cheaper than another mapping */
#define PLASMID_BUFFER_BYTES 32768u     /* arrays of at least this size are stored out of band */

/* Each comment gives the field's byte offset, its direction (in or out), and in parentheses the calls that use it. */
typedef struct plasmid_exchange {
	plasmid_ref ref;         /* 0: out: the object that the last call created or found */
	uint32_t inband;         /* 20: out (peek, lease): size of the in-band part in bytes */
	uint32_t buffers;        /* 24: out (peek, lease): number of buffers */
	uint32_t references;     /* 28: out (lease): number of contained refs */
	uint32_t inband_token;   /* 32: out (lease): token of the lease that keeps `inband_at` valid, or 0 */
	uint32_t must_copy;      /* 36: out (lease): if 1, copy the buffers and release them; see plasmid_lease */
	uint64_t inband_at;      /* 40: out (lease): address of the in-band bytes if too large for `data`, else 0 */
	uint64_t rows;           /* 48: out (lease): address of plasmid_buffer_row[buffers]; valid until the next call */
	uint64_t reference_rows; /* 56: out (lease): like `rows`, for plasmid_reference_row[references] */
	uint8_t name[PLASMID_NAME_BYTES]; /* 64: in: the name of an object */
	uint8_t data[PLASMID_DATA_BYTES]; /* 576: the object's bytes: input of put_small, output of peek */
} plasmid_exchange;

typedef struct plasmid_buffer_row {
	uint64_t address; /* address of the buffer; a write to it changes only a copy private to this process */
	uint64_t bytes;   /* size of the buffer; may be 0 */
	uint64_t context; /* pass to plasmid_release to release this view; 0 if `bytes` is 0 */
} plasmid_buffer_row;

typedef struct plasmid_reference_row {
	plasmid_ref ref;
	uint32_t group;   /* rows with the same group number share one handle */
	uint64_t context; /* releases the group's handle via plasmid_release; set in only one row per group */
} plasmid_reference_row;

/* Returns the store's exchange. Its address is stable until the store is closed. */
PLASMID_API plasmid_exchange *plasmid_exchange_of(plasmid_store *store);

/* Transfers ownership of the exchange to the caller. Without this call, the exchange is reused by another store once
 * this store is closed. */
PLASMID_API int32_t plasmid_keep_exchange(plasmid_store *store);

/* ---- creating objects --------------------------------------------------------------------------- */

typedef struct plasmid_span {
	uint64_t address; /* if 0, the bytes are only reserved, to be filled through the draft's view */
	uint64_t bytes;
} plasmid_span;

enum plasmid_item_flag {
	PLASMID_ITEM_REPLACE = 1,    /* atomically rebind the name when the object is sealed */
	PLASMID_ITEM_PIN = 2,        /* seal the object with one pin */
	PLASMID_ITEM_ZERO = 4,       /* fill the reserved buffers (those with address 0) with zeros */
	PLASMID_ITEM_PIN_NAME = 8,   /* pin the object for as long as its name is bound to it */
	PLASMID_ITEM_REMOTE = 16,    /* plasmid_create only: fulfils the promised object `ref`; takes no name */
	PLASMID_ITEM_RAW = 32,       /* plasmid_create only: the caller writes the payload itself */
	PLASMID_ITEM_TRANSIENT = 64, /* remove the unnamed object once nothing retains it, instead of making it evictable */
	/* use a dedicated file, whatever the size, if the store spills or plasmid_overflow has prepared it */
	PLASMID_ITEM_ON_DISK = 128,
	/* each buffer's address is that of a list of plasmid_span, whose sizes add up to the buffer's: its pieces, in order */
	PLASMID_ITEM_GATHER = 256
};

/* Set in the slot of one of an item's references: if that object has been freed, or lost in this store, the new object
 * keeps the ref without retaining anything, and the put succeeds. Slot 0 with this bit is a ref that was dead already. */
#define PLASMID_SLOT_MAY_BE_DEAD 0x80000000u

/* An id whose last two words both have this value counts as freed in every store. Copies of dead refs get such ids. */
#define PLASMID_DEAD_ID_WORD 0xdeaddeadu

/* Describes an object to create. Addresses are in this process. */
typedef struct plasmid_item {
	uint64_t inband;          /* 0: address of the encoded value */
	uint64_t buffers;         /* 8: address of plasmid_span[buffer_count] */
	uint64_t references;      /* 16: address of plasmid_ref[reference_count]: the contained objects */
	uint64_t name;            /* 24: address of the name */
	uint32_t inband_bytes;    /* 32: size of the encoded value */
	uint32_t buffer_count;    /* 36: number of elements in `buffers` */
	uint32_t reference_count; /* 40: number of elements in `references` */
	uint32_t name_bytes;      /* 44: length of the name, or 0 for an unnamed object */
	uint32_t flags;           /* 48: enum plasmid_item_flag */
	uint32_t token;           /* 52: out: token of the handle (put) or draft (create) */
	plasmid_ref ref;          /* 56: out: the new object; an input if PLASMID_ITEM_REMOTE is set */
	int32_t status;           /* 76: out: 0 or an error */
	uint64_t room;            /* 80: set by plasmid_create to the address of the first buffer to fill, or 0 */
	uint64_t context;         /* 88: set by plasmid_create; pass it to plasmid_release to release the draft's view */
} plasmid_item;

/* Creating an object larger than the heap fails with STORE_FULL, unless the store spills. It then writes the object
 * to a dedicated file, which readers map. Additional errors in that case: SPILL_LIMIT, SPILL. */

/* Creates a transient object with no buffers or refs from the first `bytes` bytes of exchange.data. Returns a handle's
 * token and sets exchange.ref. Errors: STORE_FULL, TABLE_FULL; a garbage collection may free space (see
 * plasmid_request_collection). */
PLASMID_API int32_t plasmid_put_small(plasmid_store *store, uint32_t bytes);

/* Creates and seals `count` objects, all or none, even if the process dies. If they are small, the lock is taken only
 * once. A batch of over 1,024 lets other threads in regularly, except while it seals objects that replace names. */
PLASMID_API int32_t plasmid_put_many(plasmid_store *store, plasmid_item *items, uint32_t count);

enum plasmid_if_flag {
	PLASMID_IF_BOUND = 1,
	/* The object is the name's next version. It inherits the name's pins, if there are any, in place of those in its
	 * flags. If its flags ask for no pin, it inherits only the counted ones. plasmid_put_many then never evicts the
	 * previous version, and gives an object without buffers or refs no handle: its token is 0. */
	PLASMID_IF_UPDATE = 2
};

/* Makes this store's next plasmid_put_many or plasmid_seal conditional. That call must be for a single named object,
 * and fails with CONFLICT if:
 *
 * - the name is bound to an object other than the given ref, or it is unbound and `flags` has PLASMID_IF_BOUND; or
 * - `structure` is not 0, and the 64-bit word at index `word` of that shared structure is greater than `most`.
 *
 * Both are checked in the critical section that binds the name, so a value computed from stale inputs never replaces
 * a newer one. */
PLASMID_API int32_t plasmid_put_if(plasmid_store *store, uint32_t structure, uint32_t word, uint64_t most,
                                   uint32_t flags, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);

/* Followed by its name and its encoded value. The next one starts at a multiple of 4 bytes. */
typedef struct plasmid_packed_item {
	uint32_t ttl_ms; /* as for plasmid_expire, or UINT32_MAX for none */
	uint32_t inband_bytes;
	uint16_t name_bytes;
	uint16_t is_stored; /* in: 0; out: 1 if the object was created */
} plasmid_packed_item;

/* Puts evictable named objects one by one, each under the condition of the preceding plasmid_put_if, which must have
 * PLASMID_IF_UPDATE. Skips those for which it fails, and stops at any other error, which it returns. */
PLASMID_API int32_t plasmid_put_each(plasmid_store *store, uint8_t *items, uint32_t bytes);

/* Turns keep a slow updater from losing to fast ones forever. Each updater calls plasmid_turn_wait until it returns 1
 * before it reads the name, and once more before it puts. One that has lost too often takes a ticket. Updaters with
 * tickets go in order, and before all others. Plain puts ignore turns. These functions are lock-free. */

/* Returns a new ticket, which is positive. */
PLASMID_API int32_t plasmid_turn_ticket(plasmid_store *store);

#define PLASMID_TURN_ASYNC (-1)
#define PLASMID_TURN_WATCH (-2)

/* Returns 1 if no other updater of exchange.name is ahead of `ticket` (0: none), else 0. A turn lasts for `hold_ms` from
 * the last such call, or until its process dies or is stopped. Before it returns 0, sleeps for up to `block_ms` until
 * some turn ends. An asynchronous caller passes PLASMID_TURN_ASYNC; only then does it wait for turns of its own thread.
 * With PLASMID_TURN_WATCH and a ticket, its event loop is also woken when the turn before it ends. A waiter keeps its
 * place by calling at least every 100 ms, or every 5 ms if it is asynchronous. A later call regains that place. */
PLASMID_API int32_t plasmid_turn_wait(plasmid_store *store, uint32_t name_bytes, uint32_t ticket, uint32_t hold_ms,
                                      int32_t block_ms);

/* Ends the ticket's turn, or its wait for one, and wakes the next updater. */
PLASMID_API int32_t plasmid_turn_end(plasmid_store *store, uint32_t ticket);

/* Creates a draft, copying its in-band bytes and every buffer that has an address. Returns the draft's token. An
 * object larger than the heap can also fail with NO_VIEW (see plasmid_lease). Errors for a promised object:
 * ALREADY_SEALED; NOT_SEALED: it already has a draft, or an earlier draft's view still exists; FREED, LOST.
 *
 * With PLASMID_ITEM_RAW only the refs and the buffer table are written, and item.room is the address of the object's
 * first byte. The caller writes the in-band bytes there, and each buffer at the offset given in the table. */
PLASMID_API int32_t plasmid_create(plasmid_store *store, plasmid_item *item);

/* Declares that the caller will create a buffer for the draft's token, so that releasing that buffer aborts the draft.
 * Needed only for a draft that has no view of its own (plasmid_item.room is 0). Lock-free. Errors: NOT_DRAFT. */
PLASMID_API int32_t plasmid_attach_buffer(plasmid_store *store, uint32_t draft);

/* Returns 1 if sealing makes the draft's view read-only, and 0 if it shares its pages with other objects. Lock-free. */
PLASMID_API int32_t plasmid_is_protected_at_seal(plasmid_store *store, uint32_t draft);

/* Seals a draft. Returns a handle's token and sets exchange.ref. Errors: NOT_DRAFT, ALREADY_SEALED, NAME_TAKEN;
 * FREED, LOST: the promised object no longer exists, and the caller should abort the draft. */
PLASMID_API int32_t plasmid_seal(plasmid_store *store, uint32_t draft);
/* Discards a draft. A promised object returns to PROMISED. A release. Errors: NOT_DRAFT, ALREADY_SEALED. */
PLASMID_API int32_t plasmid_abort(plasmid_store *store, uint32_t draft);

/* ---- reading objects ---------------------------------------------------------------------------- */

/* The location of one buffer within an object that plasmid_peek has copied. */
typedef struct plasmid_copied_buffer {
	uint64_t offset; /* in bytes from the start of the object */
	uint64_t bytes;
} plasmid_copied_buffer;

/* Copies an object to exchange.data, sets exchange.inband and .buffers, and returns the length. The data consists of
 * the in-band bytes, one plasmid_copied_buffer per buffer (8-byte aligned), and the buffers. Usually lock-free.
 * Errors: NOT_SEALED, FREED, LOST; SPILLED: call plasmid_restore; LARGE: call plasmid_lease with exchange.ref. An
 * object is LARGE if it contains refs, exceeds PLASMID_DATA_BYTES, or has buffers and a size of at least
 * PLASMID_BUFFER_BYTES. */
PLASMID_API int32_t plasmid_peek(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);

/* Copies the in-band bytes of any object in memory, and returns their number. That does not count as a use for
 * eviction. With a NULL `to`, it copies them to exchange.data if they fit. Errors: as plasmid_peek. */
PLASMID_API int32_t plasmid_copy_inband(plasmid_store *store, const plasmid_ref *ref, uint8_t *to, uint32_t capacity);

/* Like plasmid_peek, for the object bound to exchange.name. Sets exchange.ref. Additional error: NOT_FOUND. */
PLASMID_API int32_t plasmid_peek_name(plasmid_store *store, uint32_t name_bytes);

/* Copies several objects to exchange.data, each aligned to 8 bytes. lengths[i] is what plasmid_peek would return,
 * shapes[2i] is the in-band size and shapes[2i + 1] the buffer count. Returns the number of refs processed: at least
 * one, and fewer than `count` if exchange.data fills up. */
PLASMID_API int32_t plasmid_peek_many(plasmid_store *store, const plasmid_ref *refs, uint32_t count, int32_t *lengths,
                                      uint32_t *shapes);

/* Acquires one lease per buffer and one handle per contained ref in a single critical section, for an object of any
 * size. The in-band bytes are copied to exchange.data. If they do not fit, they are readable at exchange.inband_at
 * until the caller passes exchange.inband_token to plasmid_forget. Errors: NOT_SEALED, FREED, LOST, SPILLED,
 * NO_VIEW. LOST can also mean that the file of an object larger than the heap is missing or modified, which each
 * process checks on its first view. NO_VIEW: the process has too many private mappings. A garbage collection
 * followed by plasmid_drain may release some; otherwise call plasmid_lease_private.
 *
 * With PLASMID_OPEN_SEPARATE_READS, a lease gets a mapping of its own while another one uses the object's ordinary
 * addresses. For an object below PLASMID_MAPPED_BYTES, it gets exchange.must_copy instead: its addresses are then those
 * of the shared bytes themselves, which the caller must not write to or expose. */
PLASMID_API int32_t plasmid_lease(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);

/* Like plasmid_lease, but fails with SPILLED instead of reading a whole file to verify it. The caller should then
 * use plasmid_restore_begin. */
PLASMID_API int32_t plasmid_lease_nonblocking(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                              uint32_t d);

/* Like plasmid_lease, but where that would fail with SPILLED or NO_VIEW, copies the object to private memory that
 * lives as long as its views. Use it when plasmid_restore has no space. Additional errors: SPILL, NO_MEMORY. */
PLASMID_API int32_t plasmid_lease_private(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                          uint32_t d);

/* Limits the threads that share a large copy in this process, including the calling one. Errors: INVALID. */
PLASMID_API int32_t plasmid_set_copy_threads(uint32_t threads);

/* Frees heap space for the last allocation that failed. Objects that are retained only by this process's views are
 * moved to private memory, and the views keep their addresses. Returns the number of objects moved; 0 if moving would
 * not help. Errors: NO_MEMORY: the copies would exceed `limit` bytes or cannot be allocated. */
PLASMID_API int32_t plasmid_privatize(plasmid_store *store, uint64_t limit);

/* Returns the address of a counter that is incremented when a write through a view makes an object copy-on-write in
 * this process. A new lease shows the sealed bytes again. Any thread may read the counter at any time. */
PLASMID_API const uint32_t *plasmid_write_fault_count(plasmid_store *store);

/* Copies leased bytes, for a caller that would have to wrap them in a buffer to read them. */
PLASMID_API void plasmid_copy(void *to, const void *from, double bytes);

/* Leases `bytes` bytes that the view `context` shows at `at`, at addresses that no other lease has, unless writes are
 * trapped. Nothing may have written to that view. Returns 1, and the new address and context in view[0..1]; or 0 if the
 * caller must copy the bytes. Works after the store is closed. `context` is as for plasmid_share. */
PLASMID_API int32_t plasmid_lease_range(double context, const void *at, double bytes, double *view);

/* Returns 0 if the object is sealed, in memory or on disk. Lock-free. Errors: NOT_SEALED, FREED, LOST. */
PLASMID_API int32_t plasmid_state(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);

/* Writes the plasmid_state results of `count` refs to `states`. Returns the number that are not NOT_SEALED. */
PLASMID_API int32_t plasmid_states(plasmid_store *store, const plasmid_ref *refs, uint32_t count, int32_t *states);

/* Finds the object that is bound to exchange.name, and sets exchange.ref. Errors: NOT_FOUND. */
PLASMID_API int32_t plasmid_find(plasmid_store *store, uint32_t name_bytes);

/* ---- handles, leases and pins ------------------------------------------------------------------- */

/* Acquires a handle on a CREATED, PROMISED or SEALED object. Returns its token and sets exchange.ref, including the
 * slot. Errors: FREED, LOST. */
PLASMID_API int32_t plasmid_retain(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);

/* Deallocator for a buffer that represents a view or a handle. Lock-free; may run on any thread at any time. */
PLASMID_API void plasmid_release(void *bytes, void *context);

/* Lets one more buffer represent a token, which then lasts until all of them are released. One of the others must still
 * be alive, in this thread. Call plasmid_confirm_view again once the new buffer exists. Lock-free. In this and the next
 * two functions, `context` is a double, because a pointer of WebAssembly cannot hold it. */
PLASMID_API void plasmid_share(double context);

/* Declares that the application has ended its use of a view. The lease lasts until its buffers are released, but
 * plasmid_stats no longer counts it. Lock-free. */
PLASMID_API void plasmid_end_use(double context);

/* Confirms that a buffer now exists whose deallocator releases this lease or draft. Call it before anything else can see
 * the buffer. It is for threads that can be terminated between two calls: with PLASMID_OPEN_CONFIRM_VIEWS, the leases
 * that are unconfirmed when the thread exits end with it. Lock-free. */
PLASMID_API void plasmid_confirm_view(double context);

/* Returns the `context` to pass to plasmid_release for a token: a number from 1 to 2^53 - 1. */
PLASMID_API uint64_t plasmid_context(plasmid_store *store, uint32_t token);

/* Releases a token for which the caller has not created a buffer, so that plasmid_release will never be called for
 * it. A release. */
PLASMID_API int32_t plasmid_forget(plasmid_store *store, uint32_t token);

/* Adds a pin, which retains the object until plasmid_unpin or plasmid_free, even after this process exits. Errors:
 * NOT_SEALED, FREED, LOST. */
PLASMID_API int32_t plasmid_pin(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);
/* Like plasmid_pin, for an object that the caller was given by name. An update moves this pin to the next version. */
PLASMID_API int32_t plasmid_pin_named(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                      uint32_t d);
/* Removes one pin. Errors: NOT_PINNED, NOT_SEALED, FREED, LOST. */
PLASMID_API int32_t plasmid_unpin(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);

enum plasmid_export_flag {
	PLASMID_EXPORT_OWNED = 1, /* the pin is released when this process exits or closes its last store on the segment */
	PLASMID_EXPORT_SHARED = 2 /* one pin per process and object; after the process exits, it can be reclaimed */
};

/* Pins the object for a ref that is serialized and sent out of the process. The pin expires after `ttl_ms`; 0 means
 * never, and requires an owned pin. Sets exchange.ref to the pin, which occupies a table slot. Errors: TABLE_FULL,
 * NOT_SEALED, FREED, LOST. */
PLASMID_API int32_t plasmid_export(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                   uint32_t flags, uint32_t ttl_ms);

enum plasmid_shortage {
	PLASMID_SHORT_OF_MEMORY = 0,
	PLASMID_SHORT_OF_DISK = 1,
	PLASMID_SHORT_OF_SLOTS = 2
};

/* Frees space by releasing the oldest weak pins, which are shared export pins whose process has exited. `shortage` is
 * an enum plasmid_shortage. One call frees up to about a sixteenth of the heap or the table. Call it as a last resort
 * when nothing can be evicted or spilled, then retry. Returns the number of pins released. */
PLASMID_API int32_t plasmid_end_weak_pins(plasmid_store *store, uint32_t shortage);

/* Atomically replaces a pin with a handle of this process, and returns the handle's token. `pin` is the pin's slot, and
 * `first` and `second` are the first two words of its id. If `pin` is 0, it replaces a pin from plasmid_pin or a shared
 * export pin. Errors: NOT_PINNED: the pin no longer exists; NOT_SEALED, FREED, LOST. */
PLASMID_API int32_t plasmid_adopt(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                  uint32_t pin, uint32_t first, uint32_t second);

/* Returns the milliseconds until the object's last pin with a deadline expires, or 0 if it has none. Returns INT32_MAX
 * for a longer time, and for an exported pin with neither deadline nor owner. Errors: FREED, LOST. */
PLASMID_API int32_t plasmid_export_time(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                        uint32_t d);

/* Marks the object as most recently used without reading or retaining it. A retained object becomes most recently
 * used when its last holder releases it. Errors: NOT_SEALED, FREED, LOST. */
PLASMID_API int32_t plasmid_touch(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);
/* Sets the object to expire in `ttl_ms`. Expired objects are evicted first, unless they are retained. A release.
 * Errors: NOT_SEALED, FREED, LOST. */
PLASMID_API int32_t plasmid_expire(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                   uint32_t ttl_ms);
/* Returns 1 if the object is sealed and its name is still bound to it, else 0. Also marks the object as recently used.
 * Lock-free, except during a rebuild or while a batch replaces the object. */
PLASMID_API int32_t plasmid_is_bound(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                     uint32_t d);
/* Returns the time in milliseconds on a monotonic clock shared by all processes on the machine, in every time namespace. */
PLASMID_API double plasmid_clock_ms(void);
/* Returns the milliseconds since the machine booted, including any time for which it was suspended. */
PLASMID_API double plasmid_uptime_ms(void);

/* Deletes an object for all processes. Its bytes remain until the last lease is released. An object of another
 * node keeps its slot until the server has told that node. Errors: NOT_SEALED, FREED, LOST. */
PLASMID_API int32_t plasmid_free(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);

/* Frees an object unless it is pinned or contained in another. First ends the pin `pin, first, second`, as given to
 * plasmid_adopt, if that is not 0. A release. Errors: NOT_SEALED, FREED, LOST. */
PLASMID_API int32_t plasmid_discard(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                    uint32_t pin, uint32_t first, uint32_t second);

/* Finishes releasing the leases, handles and drafts that plasmid_release has queued. Returns a positive number if it
 * did any work, else 0. Other calls also do a bounded amount of this work. */
PLASMID_API int32_t plasmid_drain(plasmid_store *store);

/* Like plasmid_drain, for a caller that has just disposed of a buffer and needs no space itself. If the lock is stuck,
 * returns PLASMID_POSTPONED, and the work is done as soon as the lock is free. */
PLASMID_API int32_t plasmid_finish_releases(plasmid_store *store);

/* ---- spilling ----------------------------------------------------------------------------------- */

/* Moves one object out of memory. An unretained object is removed from the store. A retained copy of another node's
 * object returns to PROMISED, and any other retained object is spilled to disk. Errors: NOT_SEALED, FREED, LOST;
 * INVALID: the object must stay in memory; NO_MEMORY, SPILL, SPILL_LIMIT. */
PLASMID_API int32_t plasmid_evict(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);

/* Spills retained objects that have no leases, least recently used first, until about `bytes` of the heap are free.
 * The first call after a failed put chooses objects that make room for that put, and none if it cannot fit.
 * Blocks while writing. Returns the number of objects spilled; 0 if there are no candidates or the store does not
 * spill. Errors: SPILL_LIMIT, SPILL; neither loses an object. */
PLASMID_API int32_t plasmid_spill(plasmid_store *store, uint64_t bytes);

/* Reads a spilled object back into memory. An object larger than the heap stays in its file, ready to be leased.
 * Errors: TIMED_OUT: another thread was still restoring it after `timeout_ms`. STORE_FULL: all other objects are
 * leased, so none can be spilled to make room. SPILL_LIMIT: the disk is full or at its limit; call
 * plasmid_lease_private. LOST: the file is missing or corrupt. SPILL: I/O error; the call may be retried. FREED,
 * NOT_SEALED. */
PLASMID_API int32_t plasmid_restore(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                    uint32_t timeout_ms);

/* Starts a non-blocking restore on the I/O thread. Returns a number (1 or more) that identifies this request, called an
 * order, or 0 if too many orders are open. In both cases, the store's event loop is woken once when some order may have
 * completed. Errors: NO_MEMORY, SYSTEM. */
PLASMID_API int32_t plasmid_restore_begin(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                          uint32_t d);

/* Polls a restore. Returns 1 if it is pending; the event loop is then woken once when it may have completed. Returns 0
 * if the object is readable; a lease keeps the object in place until plasmid_restore_end. Errors: as for
 * plasmid_restore. */
PLASMID_API int32_t plasmid_restore_poll(plasmid_store *store, uint32_t order);

/* Cancels a restore, or releases a completed one. Call it exactly once for each order from plasmid_restore_begin. */
PLASMID_API int32_t plasmid_restore_end(plasmid_store *store, uint32_t order);

/* The location of a spilled object's payload. The file may be gone by the time the caller opens it. */
typedef struct plasmid_disk_place {
	uint64_t offset;       /* 0: offset of the payload in the file */
	uint64_t bytes;        /* 8: size of the payload */
	uint64_t sum;          /* 16: checksum of the payload */
	uint32_t inband;       /* 24: size of the in-band part */
	uint32_t buffers;      /* 28: number of buffers */
	uint32_t references;   /* 32: number of contained refs */
	uint32_t reserved;     /* 36: unused */
	uint64_t progress[17]; /* 40: state of plasmid_disk_verify */
	char path[576];        /* 176: path of the spill file, NUL-terminated */
} plasmid_disk_place;

/* Fills *place, writes the object's contained refs to `refs`, and returns 1. Returns 0 if the object is not stored
 * exclusively on disk, or contains more than `limit` refs. */
PLASMID_API int32_t plasmid_disk_place_of(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                          uint32_t d, plasmid_disk_place *place, plasmid_ref *refs, uint32_t limit);

/* Feeds the next piece of the payload to the checksum. All pieces but the last must be a multiple of 32 bytes.
 * Returns 1 if the pieces so far form the complete, intact payload, else 0. */
PLASMID_API int32_t plasmid_disk_verify(plasmid_disk_place *place, const void *bytes, uint64_t count);

/* Removes unused spill files, and compacts those in which live objects take up less than half of the space. Returns the
 * number of files removed. The core also does this automatically. */
PLASMID_API int32_t plasmid_compact(plasmid_store *store);

/* Returns 1 if the store spills, which it may start to do while it is open, or else 0. Lock-free. */
PLASMID_API int32_t plasmid_spills(plasmid_store *store);

enum plasmid_overflow_state {
	PLASMID_OVERFLOW_OFF = 0,
	PLASMID_OVERFLOW_UNPREPARED = 1,
	PLASMID_OVERFLOW_READY = 2, /* the store has overflowed before */
	PLASMID_OVERFLOW_SPILLS = 3 /* it uses its spill directories instead */
};

typedef struct plasmid_overflow_place {
	uint64_t bytes;      /* 0: size of the files in the directory */
	uint64_t lost_bytes; /* 8: size of those in a directory that this process does not find, or that has been replaced */
	uint32_t is_found;   /* 16: this process finds the store's subdirectory */
	uint32_t is_fixed;   /* 20: the path cannot change now */
	uint32_t promised;   /* 24: with PLASMID_OVERFLOW_UNPREPARED, the number of promised objects that have no bytes yet */
	uint32_t unused;
	char directory[256]; /* 32: empty unless the state is PLASMID_OVERFLOW_READY */
} plasmid_overflow_place;

/* Removes the overflow files that nobody needs, and describes the rest. Returns an enum plasmid_overflow_state.
 * Errors: LOCK_TIMEOUT. */
PLASMID_API int32_t plasmid_overflow_describe(plasmid_store *store, plasmid_overflow_place *place);

/* Prepares a store that does not spill for items with PLASMID_ITEM_ON_DISK. Their files go to a private subdirectory of
 * `directory`, unless the store's is fixed. This process begins none that takes the total, lost ones included, beyond `limit`
 * bytes. plasmid_spill moves nothing there, and the store can still adopt spilling.
 *
 * `is_shared` asserts that all clients see the same at the store's path as the caller. A subdirectory that it does not find is
 * then replaced even if it had objects. Returns the former enum plasmid_overflow_state. Errors: SPILL, INVALID, NO_SPACE,
 * LOCK_TIMEOUT. */
PLASMID_API int32_t plasmid_overflow(plasmid_store *store, const char *directory, uint64_t limit, uint32_t is_shared);

/* Like plasmid_spill for a store that only overflows. Moves sealed objects that were promised, many to one file. */
PLASMID_API int32_t plasmid_overflow_results(plasmid_store *store, uint64_t bytes);

/* Returns the milliseconds since any process began a file, or INT32_MAX. Lock-free. */
PLASMID_API int32_t plasmid_overflow_age(plasmid_store *store);

/* Writes the spill directories to exchange.data, each with its NUL, and returns their total length. Sets sizes[0] to the
 * limit, and sizes[1] to the size of a file. */
PLASMID_API int32_t plasmid_spill_options(plasmid_store *store, uint64_t *sizes);

/* ---- receiving from other nodes ----------------------------------------------------------------- */

#define PLASMID_CHUNK_BYTES 1048576u /* payloads are sent in chunks of this size, each with a checksum */
#define PLASMID_LENT_BYTES 16777216u /* from this size on, a transfer is zero-copy and its connection is not reused */
#define PLASMID_BODY_BYTES 512u      /* maximum size of the error body that plasmid_receive_poll returns */

/* Describes a payload to receive. Addresses are in this process. */
typedef struct plasmid_receive {
	uint64_t host;              /* 0: address of a NUL-terminated IPv4 address, IPv6 address or host name */
	uint64_t request;           /* 8: address of the HTTP/1.1 request: request line, headers and blank line */
	uint64_t destinations;      /* 16: address of plasmid_span[destination_count], filled in order */
	uint64_t offset;            /* 24: payload offset at which the response starts: a multiple of PLASMID_CHUNK_BYTES */
	uint32_t request_bytes;     /* 32: length of `request` */
	uint32_t destination_count; /* 36: number of elements in `destinations` */
	uint32_t port;              /* 40: the peer's TCP port */
	uint32_t connect_ms;        /* 44: connect timeout; pass 0 for the default of 3,000 */
	uint32_t idle_ms;           /* 48: timeout while no data arrives; pass 0 for the default of 5,000 */
	uint32_t flags;             /* 52: unused; pass 0 */
} plasmid_receive;

typedef struct plasmid_received {
	uint64_t bytes;                   /* 0: payload bytes received and verified; a retry can resume at this offset */
	uint32_t status;                  /* 8: HTTP status, or 0 before the response arrives */
	uint32_t body_bytes;              /* 12: number of bytes used in `body` */
	uint8_t body[PLASMID_BODY_BYTES]; /* 16: the start of an error response's body */
} plasmid_received;

/* Starts receiving a payload on a background thread. The response must have status 200 or 206. Its body is the
 * payload in chunks of PLASMID_CHUNK_BYTES (the last may be shorter), each followed by its 8-byte little-endian
 * plasmid_checksum. The core copies *order, and keeps connections alive for reuse. Returns an order number (1 or
 * more), or 0 if this process has too many orders. Either way, the store's event loop is woken when an order may
 * have completed. Errors: INVALID, NO_MEMORY, SYSTEM. */
PLASMID_API int32_t plasmid_receive_begin(plasmid_store *store, const plasmid_receive *order);

/* Polls a receive and fills *state. Returns 1 if it is pending; the event loop is woken when that may have changed.
 * Returns 0 if the whole payload has arrived. Errors: NODE_UNAVAILABLE: the connection failed or closed early;
 * TIMED_OUT: nothing arrived for `idle_ms`; TRANSFER: unexpected status, malformed response or checksum mismatch;
 * SYSTEM. After any error, another order can resume at state->bytes. */
PLASMID_API int32_t plasmid_receive_poll(plasmid_store *store, uint32_t order, plasmid_received *state);

/* Cancels a receive, or releases a completed one. Call it exactly once per order, before freeing the destination
 * memory, because a thread may write there until then. plasmid_close does this for all of the store's orders. */
PLASMID_API int32_t plasmid_receive_end(plasmid_store *store, uint32_t order);

/* ---- sending to other nodes --------------------------------------------------------------------- */

/* Describes a payload to send on a connection that the caller owns. Addresses are in this process. */
typedef struct plasmid_send {
	uint64_t host;       /* 0: address of the peer's NUL-terminated IPv4 or IPv6 address */
	uint64_t parts;      /* 8: address of plasmid_span[part_count]: the payload */
	uint64_t sums;       /* 16: address of one uint64_t checksum per chunk; the core computes those that are 0 */
	uint64_t offset;     /* 24: payload offset to start at: a multiple of PLASMID_CHUNK_BYTES */
	uint32_t part_count; /* 32: number of elements in `parts` */
	uint32_t port;       /* 36: the peer's port */
	uint32_t own_port;   /* 40: the local port */
	uint32_t idle_ms;    /* 44: timeout while the peer accepts no data; pass 0 for the default of 10,000 */
} plasmid_send;

/* Starts sending a payload on a background thread, in the format described at plasmid_receive_begin but without the
 * last chunk's checksum. The caller must already have sent the response head, and must send nothing else until the
 * order completes. The caller then sends the last checksum itself. That way the peer never has a complete response
 * while the caller is still waiting for the thread. The store's event loop is woken on completion.
 *
 * The core fills in `sums`. Both `sums` and the payload must stay valid until plasmid_send_end. A payload of
 * PLASMID_LENT_BYTES or more is sent zero-copy, so it must stay valid until the connection closes.
 *
 * Returns an order number (1 or more), or 0 if the caller must send the payload itself because there are too many
 * orders or the connection was not found. Errors: INVALID, NO_MEMORY, SYSTEM. */
PLASMID_API int32_t plasmid_send_begin(plasmid_store *store, const plasmid_send *order);

/* Polls a send and sets *sent to the offset reached. Returns 1 if it is pending, or 0 if everything was sent.
 * Errors: NODE_UNAVAILABLE: the connection closed; TIMED_OUT: the peer accepted no data for `idle_ms`; SYSTEM. */
PLASMID_API int32_t plasmid_send_poll(plasmid_store *store, uint32_t order, uint64_t *sent);

/* Releases a send; if it is still pending, also shuts down the connection. Call it exactly once per order, before
 * releasing the payload, because a thread may read it until then. plasmid_close does this for all of the store's
 * orders. */
PLASMID_API int32_t plasmid_send_end(plasmid_store *store, uint32_t order);

/* Computes the checksum of one chunk for a response. */
PLASMID_API int32_t plasmid_checksum(const void *bytes, uint64_t count, uint64_t *sum);

/* ---- waiting ------------------------------------------------------------------------------------ */

/* Returns 0 if the object is sealed, freed or lost. Otherwise returns 1, and the store's event loop is woken once
 * when that may have changed. Call it again after each wake-up. */
PLASMID_API int32_t plasmid_watch(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);
/* Writes the plasmid_watch results of `count` refs to `codes`. Returns the number that are not 1. */
PLASMID_API int32_t plasmid_watch_many(plasmid_store *store, const plasmid_ref *refs, uint32_t count, int32_t *codes);
/* Like plasmid_watch, but waits for exchange.name to be bound to a sealed object. */
PLASMID_API int32_t plasmid_watch_name(plasmid_store *store, uint32_t name_bytes);

/* Like plasmid_watch_name, but waits for a sealed object other than the one with this id. Returns 0 and sets
 * exchange.ref if there is one, 1 if the name is still bound to the given object, or 2 if it is unbound. */
PLASMID_API int32_t plasmid_watch_rebound(plasmid_store *store, uint32_t name_bytes, uint32_t a, uint32_t b, uint32_t c,
                                          uint32_t d);

/* Cancels all of this store's plasmid_watch requests. That also stops the core's background thread from checking for
 * dead clients 10 times a second on their behalf. */
PLASMID_API int32_t plasmid_unwatch(plasmid_store *store);

/* Call this after reading the objects that plasmid_events or plasmid_block announced. Until this call, an object whose
 * name this thread waited for is protected from eviction, within the limits described in
 * segment/wait/awaited_names.h. */
PLASMID_API int32_t plasmid_lookup_done(plasmid_store *store);

/* Blocks until plasmid_watch would return 0, or fails with TIMED_OUT after `timeout_ms`. Returns 1 if a garbage
 * collection was requested (see plasmid_collection_asked); the caller should collect and then block again. */
PLASMID_API int32_t plasmid_block(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                  uint32_t timeout_ms);
/* Like plasmid_block, but waits for exchange.name to be bound to a sealed object. */
PLASMID_API int32_t plasmid_block_name(plasmid_store *store, uint32_t name_bytes, uint32_t timeout_ms);

/* Kills this process when the thread that spawned it exits, or immediately if `parent` is no longer its parent.
 * If this process leads a process group, the whole group is killed.
 * Meant for workers, which cannot otherwise notice the parent's exit while they are busy computing. */
PLASMID_API int32_t plasmid_end_with(uint32_t parent);

/* Creates the sockets for a worker's output: ends[0] is for reading without blocking, and ends[1] for the worker. The
 * caller closes both. */
PLASMID_API int32_t plasmid_output_pair(int32_t *ends);

/* Creates an empty file in memory, which takes no space in any file system, and returns its descriptor. `name` appears
 * only in /proc. */
PLASMID_API int32_t plasmid_memory_file(const char *name);

/* Returns the descriptor that wakes this thread's event loop. When a datagram arrives, call plasmid_events for each
 * store that uses the descriptor; a thread's stores on one segment share it. The thread owns the descriptor, and
 * must call plasmid_wake_fd_close before closing it. */
PLASMID_API int32_t plasmid_wake_fd(plasmid_store *store);
/* Notifies the core that the thread is about to close its wake descriptor. */
PLASMID_API int32_t plasmid_wake_fd_close(int32_t fd);

enum plasmid_event {
	PLASMID_EVENT_WAKE = 1,    /* an awaited object or event may be available */
	PLASMID_EVENT_COLLECT = 2, /* another process needs space: call plasmid_collection_asked */
	PLASMID_EVENT_DESTROYED = 4,
	PLASMID_EVENT_COLLECTABLE = 16 /* plasmid_collectable_changes has changed */
};

/* Returns the events since the last call, as bits of enum plasmid_event. */
PLASMID_API int32_t plasmid_events(plasmid_store *store);

/* Starts a poll of one of the event loop's waiters, or of a new one if `waiter` is 0, and returns its number. Whatever
 * requests a wake-up until plasmid_waiter_end, such as plasmid_watch or plasmid_channel_receive, replaces what that waiter
 * was waiting for. Polls may be nested. Returns 0 if there is no memory, or if the store is closed. */
PLASMID_API int32_t plasmid_waiter_begin(plasmid_store *store, uint32_t waiter);

/* Ends a waiter's poll, if it has one. With `is_done`, removes the waiter. Otherwise returns 1 if it must be polled after
 * every wake-up, as for space and transfers, and 0 if plasmid_waiters_check reports it. */
PLASMID_API int32_t plasmid_waiter_end(plasmid_store *store, uint32_t waiter, uint32_t is_done);

/* Finds the waiters whose names, objects, channels, claims or events have changed, and returns the first, or 0. Get all others from
 * plasmid_waiters_next before the next poll. Call it after plasmid_events. While a waiter waits for a channel or a claim,
 * also call it ten times a second with `is_periodic`. It then adds a few hundred of those that may depend on a
 * stopped process, in turns. Lock-free. */
PLASMID_API int32_t plasmid_waiters_check(plasmid_store *store, uint32_t is_periodic);
PLASMID_API int32_t plasmid_waiters_next(plasmid_store *store);

/* While `polled` is set, other processes may skip the datagram to this store's wake socket. The thread must then call
 * plasmid_wake_count repeatedly, and once more after clearing it, and treat each change as a datagram. */
PLASMID_API int32_t plasmid_set_polled(plasmid_store *store, uint32_t polled);

/* Returns the number of times that this process was woken, modulo 2^31. */
PLASMID_API int32_t plasmid_wake_count(plasmid_store *store);

/* Lets another thread run on this core, if one is ready. Returns 0. */
PLASMID_API int32_t plasmid_yield(void);

/* Sleeps while a word in shared memory is `seen`, for at most `timeout_us`. It may return early. Returns 0. */
PLASMID_API int32_t plasmid_futex_wait(uint32_t *word, uint32_t seen, uint32_t timeout_us);

/* Wakes a thread that sleeps in plasmid_futex_wait on this word. Returns 0. */
PLASMID_API int32_t plasmid_futex_wake(uint32_t *word);

/* Asks all processes, and all threads of this one, for a garbage collection, which may free space. */
PLASMID_API int32_t plasmid_request_collection(plasmid_store *store);

/* Like plasmid_request_collection, for a store that is filling up while no writer waits. */
PLASMID_API int32_t plasmid_hint_collection(plasmid_store *store);

/* Returns 1 if the caller should call plasmid_request_collection, or 0 if the last request is too recent. The
 * interval between requests is shared by all processes, and doubles from 20 ms up to 10 s while requests free
 * nothing. */
PLASMID_API int32_t plasmid_collection_due(plasmid_store *store);

/* Reports that a requested collection released tokens, which shortens the interval before the next request. */
PLASMID_API int32_t plasmid_collection_helped(plasmid_store *store);

/* Returns the number of leases, handles, drafts and subscriptions that this process holds. If it is 0, a garbage
 * collection cannot free any space. */
PLASMID_API int32_t plasmid_tokens(plasmid_store *store);

/* Returns the number of other processes and threads that have the store open or are compacting its files. If it is
 * 0, no space can be freed while this thread blocks. */
PLASMID_API int32_t plasmid_others(plasmid_store *store);

/* Polls for a garbage collection request, for threads that do not return to their event loop. Returns 1, once per
 * request, if this thread should collect garbage and then call plasmid_drain; else 0. Lock-free. */
PLASMID_API int32_t plasmid_collection_asked(plasmid_store *store);

/* Returns 1 if plasmid_collection_asked last returned 1 only because of plasmid_hint_collection; else 0. */
PLASMID_API int32_t plasmid_collection_hinted(plasmid_store *store);

/* Adds a garbage collection that this process has forced to its statistics. Lock-free. */
PLASMID_API int32_t plasmid_count_collection(plasmid_store *store, uint32_t is_full, uint32_t microseconds);

typedef struct plasmid_gc_row {
	uint64_t full_us, young_us; /* total duration of each kind of collection */
	uint32_t full, young;
	uint32_t pid, pid_namespace;
} plasmid_gc_row;

/* Writes a row with the forced garbage collections of each process that counts them. Returns the number of rows. */
PLASMID_API int32_t plasmid_forced_collections(plasmid_store *store, plasmid_gc_row *rows, uint32_t limit);

enum plasmid_held_by {
	PLASMID_HELD_ELSEWHERE = 0, /* by other processes */
	PLASMID_HELD_HERE = 1,      /* by this process */
	PLASMID_HELD_RUNNING = 2,   /* by other processes or threads, and not by a process that a signal has stopped */
	PLASMID_HELD_EXACTLY = 4    /* flag: scan the whole object table */
};

/* Returns the size in KiB of the collectable objects that are held as `held_by`, an enum plasmid_held_by, says.
 * An object of at least 4 KiB is collectable if only leases and handles keep its bytes, and it is removed, replaced
 * under its name, or otherwise transient. Lock-free.
 *
 * It visits the large objects that this process holds, has replaced or has freed, and a small section of the
 * table. So without EXACTLY, it may take several calls to find what only other processes have touched. */
PLASMID_API int32_t plasmid_collectable(plasmid_store *store, uint32_t held_by);

/* Returns the capacity in whole MiB, as this process last saw it. Lock-free. */
PLASMID_API int32_t plasmid_capacity_mib(plasmid_store *store);

/* Returns a counter that changes whenever an object may have become collectable. Lock-free. */
PLASMID_API int32_t plasmid_collectable_changes(plasmid_store *store);

/* Returns 1 if `bytes` fit into free space that already has memory. Otherwise has pending PLASMID_EVENT_COLLECTABLE
 * events sent to the other processes now, blocks until space may have been freed or `timeout_ms` is over, and returns
 * 0. Brief. */
PLASMID_API int32_t plasmid_await_resident(plasmid_store *store, uint64_t bytes, uint32_t timeout_ms);

/* Blocks until space may have been freed since the last call to this function or to plasmid_request_collection.
 * Fails with TIMED_OUT after `timeout_ms`, by which time dead clients have been reaped. */
PLASMID_API int32_t plasmid_wait_space(plasmid_store *store, uint32_t timeout_ms);

/* Adds a waiter to the queue for free space, which all processes share in FIFO order. Allocations by others then
 * succeed only if they cannot delay the first waiter. Returns the waiter's ticket (1 or more). */
PLASMID_API int32_t plasmid_queue(plasmid_store *store);

/* Makes this thread's next puts allocate on behalf of the waiter `ticket`, which should be the thread's oldest. With
 * ticket 0, they allocate like puts that are not queued. A waiting thread must call this at least once a second, or the
 * next waiter takes its place at the head of the queue. With ticket 0, a release. Errors: LOCK_TIMEOUT. */
PLASMID_API int32_t plasmid_queue_try(plasmid_store *store, uint32_t ticket);

/* Returns a counter of the waiters that got their space at the head of the queue. With `is_served`, first counts this
 * thread's waiter, if it is the head. Only then does it need the lock. */
PLASMID_API int32_t plasmid_queue_served(plasmid_store *store, uint32_t is_served);

/* Removes all waiters of this thread from the queue. A release. */
PLASMID_API int32_t plasmid_queue_leave(plasmid_store *store);

/* Requests one PLASMID_EVENT_WAKE when space is freed. */
PLASMID_API int32_t plasmid_watch_space(plasmid_store *store);

/* ---- subscriptions ------------------------------------------------------------------------------ */

enum plasmid_event_kind {
	PLASMID_KIND_GAP = 0,      /* the reader fell behind and missed events; reported to every subscription */
	PLASMID_KIND_EXISTING = 1, /* the object was sealed before the subscription began */
	PLASMID_KIND_SEAL = 2,
	PLASMID_KIND_EVICT = 3,
	PLASMID_KIND_SPILL = 4,
	PLASMID_KIND_RESTORE = 5,
	PLASMID_KIND_FREE = 6,
	PLASMID_KIND_LOST = 7, /* the object was found to be corrupt, and can no longer be read */
	PLASMID_KIND_DEATH = 8 /* a client died, and its leases, handles and drafts were released */
};

/* Identifies a process to the caller. The `pid_namespace` of the rows below has the same meaning. */
typedef struct plasmid_process {
	uint32_t pid;           /* as the process itself sees it; 0: no process */
	uint32_t pid_namespace; /* inode number of its pid namespace, or 0 if that is the caller's */
} plasmid_process;

typedef struct plasmid_event_row {
	uint64_t number; /* sequence number within the store; 0 for existing objects and gaps */
	uint64_t at_ms;  /* 8: Unix time in ms; for an existing object, its creation time */
	uint64_t bytes;  /* 16: payload size; for a gap, the number of missed events of any kind */
	plasmid_ref ref; /* 24: the object that the event is about */
	uint32_t pid;    /* 44: the process that caused the event or died; for an existing object, its creator or 0 */
	uint32_t kind;   /* 48: enum plasmid_event_kind */
	uint32_t name_bytes;
	uint8_t name[PLASMID_NAME_BYTES]; /* 56: the object's name, if it has one */
	uint32_t pid_namespace;
} plasmid_event_row;

/* Subscribes to the events whose bits (1 << kind) are set in `kinds`. If `existing` is not 0, all sealed objects are
 * reported first. Returns the subscription's number. While a store has subscribers, small puts take the lock. Errors:
 * LOCK_TIMEOUT, also if a process stalls in a put for `lock_timeout_ms`; NO_SPACE: the event ring cannot be allocated;
 * SUBSCRIPTIONS_FULL. */
PLASMID_API int32_t plasmid_subscribe(plasmid_store *store, uint32_t kinds, uint32_t existing);

/* Reads up to `limit` events and returns the count. If it returns 0, the next event triggers a PLASMID_EVENT_WAKE. */
PLASMID_API int32_t plasmid_next_events(plasmid_store *store, uint32_t subscription, plasmid_event_row *rows,
                                        uint32_t limit);

/* Returns a token for the subscription. Releasing the token's buffer cancels the subscription, unless
 * plasmid_unsubscribe already has. Call this once per subscription and always create the buffer, because only its
 * release recycles the token. */
PLASMID_API int32_t plasmid_subscription_token(plasmid_store *store, uint32_t subscription);

/* Cancels a subscription. plasmid_close cancels all of the store's subscriptions. A release. */
PLASMID_API int32_t plasmid_unsubscribe(plasmid_store *store, uint32_t subscription);

/* ---- inspection --------------------------------------------------------------------------------- */

typedef struct plasmid_stats {
	uint64_t capacity;     /* bytes of the heap */
	uint64_t committed;    /* bytes of the heap that are reserved in the file, and pages that belong to nothing */
	uint64_t used;         /* heap bytes in use, including padding and other processes' preallocations */
	uint64_t largest;      /* size of the largest object that fits without eviction */
	uint64_t metadata;     /* bytes reserved for tables */
	uint64_t file;         /* length of the file */
	uint64_t sealed_total; /* the *_total fields count from the store's creation */
	uint64_t evicted_total;
	uint64_t freed_total;
	uint64_t recovered_total; /* times the tables were rebuilt because a process died holding the lock */
	uint64_t reaped_total;    /* clients that died without closing */
	uint64_t quarantined_total;
	uint64_t quota;          /* this process's quota; 0: none */
	uint64_t charged;        /* bytes charged against that quota */
	uint64_t spilled_total;  /* objects moved to disk, including those that already had a disk copy */
	uint64_t restored_total; /* objects read back from disk */
	uint64_t spilled_bytes;  /* payload bytes of the objects that are only on disk */
	uint64_t disk_bytes;     /* total size of the spill files */
	/* The garbage collections that this process has forced since it opened the store. The first two are for full ones. */
	uint64_t forced_collections;
	uint64_t forced_collection_ms;
	uint64_t forced_young_collections;
	uint64_t forced_young_collection_ms;
	uint32_t objects; /* slots in use, including freed objects that are still retained */
	uint32_t evictable;
	uint32_t max_objects;
	uint32_t max_clients;
	uint32_t clients;
	uint32_t leases;  /* objects that this process leases */
	uint32_t handles; /* objects that this process has handles on */
	uint32_t tokens;  /* live leases, handles, drafts and subscriptions of this process */
	uint32_t subscribers;
	uint32_t spilled; /* objects that are on disk only */
	uint32_t spill_files;
	uint32_t spill_directories; /* number of spill directories; 0 if the store does not spill */
	uint32_t checksums;         /* 1 if in-memory payloads are checksummed: PLASMID_OPEN_CHECKSUM */
} plasmid_stats;

/* Returns the used share of the heap or of the object table, whichever is greater, in units of 2^-30. Sets
 * exchange.buffers to the number of objects. Lock-free, so both are estimates. */
PLASMID_API int32_t plasmid_fill(plasmid_store *store);

/* Writes the store's statistics to `stats`. */
PLASMID_API int32_t plasmid_stats_of(plasmid_store *store, plasmid_stats *stats);

enum plasmid_object_state {
	PLASMID_ABSENT = 0,
	PLASMID_CREATED = 1,
	PLASMID_SEALED = 2,
	PLASMID_FREED = 3,   /* deleted; keeps its bytes while leased, and its slot while it has handles */
	PLASMID_GONE = 4,    /* aborted or corrupt; the slot remains because a process has a handle on it */
	PLASMID_SPILLED = 5, /* sealed, and on disk; plasmid_restore reads it back, unless it is larger than the heap */
	PLASMID_PROMISED = 6 /* the bytes are not in this store; plasmid_watch asks the server to fetch them */
};

typedef struct plasmid_object_row {
	plasmid_ref ref;
	uint32_t state;
	uint64_t bytes;   /* 24: payload size */
	uint64_t extent;  /* 32: bytes used in the heap */
	uint64_t made_ms; /* 40: creation time, in Unix milliseconds */
	uint32_t pins;
	uint32_t contained;  /* number of sealed objects that contain it */
	uint32_t references; /* number of refs that it contains */
	uint32_t leases;     /* number of processes with leases */
	uint32_t handles;    /* number of processes with handles */
	uint32_t creator;    /* pid of the process that created it */
	uint32_t name_bytes;
	uint32_t mine;                    /* bits of enum plasmid_mine */
	uint8_t name[PLASMID_NAME_BYTES]; /* 80: the object's name, if it has one */
	uint32_t creator_namespace;       /* 592: the pid namespace of `creator` */
	uint32_t name_order;              /* 596: rises with each named put under the lock, and wraps; 0 without a name */
} plasmid_object_row;

/* How this process relates to an object, and how the object is pinned. */
enum plasmid_mine {
	PLASMID_MINE_LEASED = 1,
	PLASMID_MINE_HANDLED = 2,
	PLASMID_MINE_MADE = 4,
	PLASMID_PINNED = 8,         /* some process has pinned it with plasmid_pin or PLASMID_ITEM_PIN */
	PLASMID_PINNED_BY_NAME = 16 /* pinned for as long as its name is bound to it (PLASMID_ITEM_PIN_NAME) */
};

enum plasmid_scan_flag {
	/* Visit only named objects, in the order of their names' hashes instead of by slot. A name that stays bound is then
	 * reported exactly once, even if its object is replaced. Needs a `limit` of at least PLASMID_SCAN_ROWS. */
	PLASMID_SCAN_BY_NAME = 1,
	PLASMID_SCAN_ANYWHERE = 2 /* a pattern may match anywhere in a name, not only at its start */
};

#define PLASMID_SCAN_ROWS 32

/* Takes the lock once, visits a few hundred objects, and writes rows for up to `limit` of them. Returns the row count,
 * which may be 0 before the end. *cursor is 0 for the first call, and is set to 0 at the end. `patterns` is a sequence
 * of a length byte and that many bytes. Unless it is empty, only objects whose names match one of them are reported. */
PLASMID_API int32_t plasmid_scan(plasmid_store *store, uint32_t flags, const uint8_t *patterns, uint32_t pattern_bytes,
                                 uint32_t *cursor, plasmid_object_row *rows, uint32_t limit);

/* Returns a number that changes whenever an object is sealed or the store is recovered. If it is the same before and
 * after a scan by slot, no name has moved to another slot meanwhile. */
PLASMID_API int32_t plasmid_scan_stamp(plasmid_store *store);

/* One of several equal-sized parts of the heap, in address order. */
typedef struct plasmid_heap_part {
	uint64_t kept;  /* bytes of retained objects */
	uint64_t cache; /* bytes of evictable objects */
} plasmid_heap_part;

/* Divides the heap into `count` parts and adds a batch of objects to them, starting at slot `cursor` (1 for the
 * first call). Sets *next to the next cursor, or to 0 when the map is complete. Zero the parts before the first
 * call. Objects that change between calls may be missed or counted twice. Errors: INVALID: a part would be smaller
 * than 64 bytes. */
PLASMID_API int32_t plasmid_heap_map(plasmid_store *store, uint32_t cursor, plasmid_heap_part *parts, uint32_t count,
                                     uint32_t *next);

/* Totals for a set of objects. */
typedef struct plasmid_hold_sum {
	uint64_t bytes;    /* heap bytes that the objects occupy */
	uint32_t count;    /* number of objects */
	uint32_t oldest_s; /* creation time of the oldest object, in Unix seconds; 0 if there are none */
} plasmid_hold_sum;

typedef struct plasmid_holder_row {
	uint32_t pid;             /* 0: process id; 0 in row 0, which covers pinned, contained and evictable objects */
	uint32_t epoch;           /* 4: tells apart the processes that have used this row in turn */
	plasmid_hold_sum leased;  /* 8: leased objects; in row 0: pinned objects */
	plasmid_hold_sum handled; /* 24: objects with handles; in row 0: contained objects */
	plasmid_hold_sum draft;   /* 40: drafts; in row 0: evictable objects */
	uint32_t pid_namespace;
} plasmid_holder_row;

/* Reports how much each process retains, in one row per live client. These follow row 0, which has the totals of
 * pinned, contained and evictable objects. Returns the row count. */
PLASMID_API int32_t plasmid_holders(plasmid_store *store, plasmid_holder_row *rows, uint32_t limit);

/* Incremental form of plasmid_holders. Adds the objects in the next 512 slots to the totals in `rows`, starting at slot
 * `cursor` (1 for the first call). Sets *next to the next cursor, or to 0 at the end. `rows` must have 1,025 elements,
 * zeroed before the first call. Row 0 is as in plasmid_holders; ignore any other row whose pid is 0. */
PLASMID_API int32_t plasmid_holders_part(plasmid_store *store, uint32_t cursor, plasmid_holder_row *rows,
                                         uint32_t *next);

/* Like plasmid_holders_part, but sums over all processes, and counts an object once however many of them hold it.
 * `rows` has two elements, zeroed before the first call: row 0 as in plasmid_holders, and the row of all processes. */
PLASMID_API int32_t plasmid_held_part(plasmid_store *store, uint32_t cursor, plasmid_holder_row *rows, uint32_t *next);

enum plasmid_hold_kind {
	PLASMID_HOLD_DRAFT = 0,
	PLASMID_HOLD_LEASE = 1,
	PLASMID_HOLD_HANDLE = 2,
	PLASMID_HOLD_PIN = 3,        /* `pid` is the process that owns the pin, or 0 if none does */
	PLASMID_HOLD_CONTAINMENT = 4 /* other objects contain this one; `pid` is 0 */
};

typedef struct plasmid_hold_row {
	uint32_t pid;
	uint32_t kind;  /* enum plasmid_hold_kind */
	uint32_t count; /* number of holds of this kind; always 1 for another process's leases or handles */
	uint32_t pid_namespace;
} plasmid_hold_row;

/* Writes up to `limit` rows for the processes, pins and containers that retain an object in any state. Returns the
 * row count. Errors: FREED, LOST. */
PLASMID_API int32_t plasmid_holders_of(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                       uint32_t d, plasmid_hold_row *rows, uint32_t limit);

/* Writes up to `limit` refs of objects that contain the object with this id, and returns the count. `cursor` is two
 * words, initially 0; call again while cursor[0] is not 0. */
PLASMID_API int32_t plasmid_containers_of(plasmid_store *store, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                          uint32_t *cursor, plasmid_ref *containers, uint32_t limit);

enum plasmid_wait_kind {
	PLASMID_WAITS_OBJECT = 1, /* for an object or a name */
	PLASMID_WAITS_SPACE = 2,
	PLASMID_WAITS_EVENT = 4 /* the process has subscriptions */
};

typedef struct plasmid_wait_row {
	uint32_t pid;
	uint32_t waits; /* bits of enum plasmid_wait_kind */
	uint32_t pid_namespace;
} plasmid_wait_row;

/* Writes a row for each process that waits. Returns the number of rows. */
PLASMID_API int32_t plasmid_waits(plasmid_store *store, plasmid_wait_row *rows, uint32_t limit);

enum plasmid_server_change {
	PLASMID_SERVER_KEEP = 0,
	PLASMID_SERVER_CLAIM = 1, /* become the server if there is none, until this process resigns or exits */
	PLASMID_SERVER_RESIGN = 2,
	PLASMID_SERVER_JOIN = 3, /* become the server, and make the store a cluster node */
	PLASMID_SERVER_LEAVE = 4 /* stop serving and leave the cluster; no-op if another process is the server */
};

/* Applies an enum plasmid_server_change. Returns the pid of the previous server, or 0. CLAIM also writes that server to the start of the exchange, as a plasmid_process. */
PLASMID_API int32_t plasmid_server(plasmid_store *store, uint32_t change);

/* Resigns as a node's server, and announces a successor: for `grace_ms`, rounded up to a second, calls that need a
 * remote object wait for it instead of failing with NODE_UNAVAILABLE. Returns 1, or 0 without a change if this process has not joined or the store is about to end with it (PLASMID_OPEN_LAST_CLOSE). */
PLASMID_API int32_t plasmid_server_restart(plasmid_store *store, uint32_t grace_ms);

/* ---- promised objects ---------------------------------------------------------------------------
 * A PROMISED object has an id but no bytes in this store yet. Either it lives on another node (its home), from which
 * this store's server can fetch it, or a local process has yet to create it. Refs, pins and containers can retain
 * it, a get waits for it, and plasmid_create with PLASMID_ITEM_REMOTE creates the draft that fulfils it. A local
 * copy of another node's object returns to PROMISED when its space is needed. */

typedef struct plasmid_home {
	uint64_t node; /* id of the node that created the object, or 0 for this store */
	uint32_t slot; /* the object's slot on that node */
	uint32_t reserved;
} plasmid_home;

typedef struct plasmid_remote {
	plasmid_ref ref;   /* 0: in: the object's id; out: its id and its slot in this store */
	uint32_t state;    /* 20: out: enum plasmid_object_state */
	plasmid_home home; /* 24: in (plasmid_promise): the node that has the object */
	uint32_t token;    /* 40: out (plasmid_promise): token of the acquired handle; 0 on error */
	int32_t status;    /* 44: out (plasmid_promise): 0 or an error */
	uint32_t priority; /* 48: out: fetch priority; 2 = awaited, 1 = prefetch, 0 = not requested */
	uint32_t kept;     /* 52: out: bits of enum plasmid_kept */
} plasmid_remote;

enum plasmid_kept {
	PLASMID_KEPT_LOCALLY = 1,  /* a local handle, lease, pin or container retains it */
	PLASMID_KEPT_FOR_PEERS = 2 /* only from plasmid_changes: it has a peer pin; see plasmid_track */
};

/* Returns 1 if the store is a cluster node, else 0. Always sets *node to its node number. Lock-free. */
PLASMID_API int32_t plasmid_node(plasmid_store *store, uint64_t *node);

/* Acquires a handle on each row's object, first adding a PROMISED entry if the object is not in the store. Each row
 * gets its own status, and a token on success. If home.node is 0, this process is responsible for creating the object,
 * and it is lost if the process exits first. Another process can take over by promising it again. Returns 0 or the
 * first row's error: FREED, LOST, TABLE_FULL, NO_SPACE, LOCK_TIMEOUT; NODE_UNAVAILABLE: the object is on another node,
 * and this store has no server that can fetch it. */
PLASMID_API int32_t plasmid_promise(plasmid_store *store, plasmid_remote *rows, uint32_t count);

/* Promises a new object that a local process will create. Like PLASMID_ITEM_TRANSIENT, it is never evictable. Returns a handle's token and sets exchange.ref. Errors: as
 * for plasmid_promise. */
PLASMID_API int32_t plasmid_promise_new(plasmid_store *store);

/* Fulfils a promised object with the first `bytes` bytes of exchange.data (at most 4,096, containing no refs).
 * Errors: ALREADY_SEALED, FREED, LOST, and those of plasmid_create. */
PLASMID_API int32_t plasmid_fulfil(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                   uint32_t bytes);

/* Like plasmid_fulfil for several objects, waking their waiters only once. Their bytes are concatenated in
 * `payload`; a negative length skips that ref. `codes` receives each result, or NOT_SEALED if it was not attempted.
 * The call itself fails only if the lock cannot be acquired. */
PLASMID_API int32_t plasmid_fulfil_many(plasmid_store *store, const plasmid_ref *refs, const int32_t *lengths,
                                        const uint8_t *payload, uint32_t count, int32_t *codes);

/* Writes to *home the node and slot where an object was created, whatever its state. For a local object home.node is 0,
 * and home.slot is also 0 if the process responsible for creating it has exited. Errors: FREED, LOST. */
PLASMID_API int32_t plasmid_home_of(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                    plasmid_home *home);

/* Asks the server to fetch an object, with priority 1 or 2 as in plasmid_remote. Returns 0 if the object is already
 * local, else 1. Errors: FREED, LOST; NODE_UNAVAILABLE: this store has no server that can fetch it; any code passed
 * to plasmid_fail in the last 250 ms. plasmid_watch and plasmid_block issue the same request with priority 2, and
 * have the same errors. */
PLASMID_API int32_t plasmid_request(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                    uint32_t priority);

/* For the server: dequeues up to `limit` requests, priority 2 first, and returns the count. An object is returned
 * again if its priority rises, or if it is requested again after a failure, an abort or a change of server. */
PLASMID_API int32_t plasmid_requests(plasmid_store *store, plasmid_remote *rows, uint32_t limit);

/* For the server: returns 0 if requests are pending. Otherwise returns 1, and the event loop is woken once when a
 * request arrives. */
PLASMID_API int32_t plasmid_watch_requests(plasmid_store *store);

/* Reports that a promised object cannot be delivered. For the next 250 ms, waits for it fail with `code`; later ones
 * request it again. The codes FREED and LOST are permanent instead, except that LOST is temporary for another node's
 * object that a local object contains. Errors: INVALID: the object was not promised; FREED, LOST. */
PLASMID_API int32_t plasmid_fail(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                 int32_t code);

/* Like plasmid_fail with LOST, but always temporary: the object's refs work again if its node comes back. */
PLASMID_API int32_t plasmid_missing(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                    uint32_t d);

/* Points an unfulfilled promise at `home`, the node that created the object on the caller's behalf. If home->node is 0,
 * the caller becomes responsible for creating it. Errors: INVALID: the object was not promised; ALREADY_SEALED: it is
 * already local or being received; FREED, LOST. */
PLASMID_API int32_t plasmid_redirect(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                     uint32_t d, const plasmid_home *home);

/* Records that a remote object has moved to `home`, whether or not this store has a copy. If home->node is 0, the copy
 * becomes an object of this store, which can be spilled. If it is retained, it becomes transient. Errors: INVALID: the
 * object is not remote; NOT_SEALED: home->node is 0, and there is no copy; FREED, LOST. */
PLASMID_API int32_t plasmid_rehome(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                   const plasmid_home *home);

/* Writes rows for up to `limit` objects in any state whose home is another node, starting at slot `cursor` (1 for
 * the first call). Returns the row count and sets *next to the next cursor, or to 0 at the end. */
PLASMID_API int32_t plasmid_remotes(plasmid_store *store, uint32_t cursor, plasmid_remote *rows, uint32_t limit,
                                    uint32_t *next);

/* Returns a counter that changes when an object with a remote home is promised, removed or freed, or starts or stops
 * being retained, and when a tracked object is removed. Lock-free. */
PLASMID_API int32_t plasmid_remote_changes(plasmid_store *store);

/* For the server: writes rows for the slots that had one of those changes since they were last reported, and for some
 * of their neighbors. After PLASMID_SERVER_JOIN or a recovery, it reports every slot. A row has only ref.slot, unless
 * its slot holds an object with a remote home or a peer pin. `cursor` has two words. Start with zeros, and call again until it
 * is all zeros. Returns the row count, at most `limit`, which must be 16 or more. */
PLASMID_API int32_t plasmid_changes(plasmid_store *store, uint32_t *cursor, plasmid_remote *rows, uint32_t limit);

enum plasmid_peer_pin {
	PLASMID_PEER_PIN_UNCHANGED = 0,
	PLASMID_PEER_PIN_SET = 1,
	PLASMID_PEER_PIN_CLEAR = 2,
	PLASMID_PEER_PIN_FREE_DELIVERED = 3 /* the home of a freed object has been told; see plasmid_free */
};

/* For the server: makes plasmid_changes report the removal of an object, and sets or clears its peer pin, which retains
 * it for other nodes. A peer pin needs no space, and plasmid_unpin does not remove it. Returns the object's slot.
 * Errors: FREED, LOST. */
PLASMID_API int32_t plasmid_track(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                  uint32_t pin);

/* For the server: peer pins last while the store has a server that has joined, and at least `ttl_ms` from now. Call it
 * before the first pin, and then regularly. Lock-free. */
PLASMID_API int32_t plasmid_renew_peer_pins(plasmid_store *store, uint32_t ttl_ms);

/* ---- shared structures --------------------------------------------------------------------------
 * A structure is an object that all processes modify in place, such as the state of a lock, channel or cache. Its
 * name starts with the byte 0xff, which is invalid in UTF-8, so it cannot collide with the name of a value. */

typedef struct plasmid_structure {
	uint64_t bytes;      /* 0: in: size if it must be created, or 0 to only open it; out: actual size */
	uint64_t at;         /* 8: out: address of its first byte, valid until `context` is released */
	uint64_t context;    /* 16: out: pass to plasmid_release when the structure's buffer is released */
	uint32_t references; /* 24: in: number of objects it can contain; out: actual number */
	uint32_t first;      /* 28: in: a new structure starts with this many bytes of exchange.data, then zeros */
	uint32_t flags;  /* 32: in: PLASMID_ITEM_PIN_NAME to keep it while nobody has it open; PLASMID_STRUCTURE_PASSIVE */
	uint32_t made;   /* 36: out: 1 if this call created it */
	plasmid_ref ref; /* 40: out: the object that holds the structure */
	uint32_t reserved;
} plasmid_structure;

#define PLASMID_STRUCTURE_BYTES (16u << 20) /* maximum size of a structure */

/* The caller will neither claim anything nor join a channel. Opening an existing structure then needs no space. */
#define PLASMID_STRUCTURE_PASSIVE (1u << 30)

/* Opens or creates the structure named exchange.name. Returns the token that identifies it in other calls. Errors:
 * NOT_FOUND: it does not exist and `bytes` is 0; INVALID: the name does not start with 0xff; SPILLED: restore
 * structure->ref first; STORE_FULL, TABLE_FULL, NO_MEMORY. */
PLASMID_API int32_t plasmid_structure_open(plasmid_store *store, uint32_t name_bytes, plasmid_structure *structure);

/* ---- claims: locks, semaphores, and the right to compute a value --------------------------------
 * A claims structure has a 64-byte header, which the caller may use, followed by rows of PLASMID_CLAIM_BYTES. Each
 * key maps to one group of PLASMID_CLAIM_GROUP rows, so a structure for many keys needs several groups.
 *
 * A claim belongs to the thread that opened the store, and is released when that thread exits. Permits are granted
 * in FIFO order per key. As an exception, a thread that just held permits may reacquire them for
 * PLASMID_CLAIM_TURN_MS, because handing a lock to another process on every release is slow. */

#define PLASMID_CLAIM_BYTES 48u
#define PLASMID_CLAIM_GROUP 64u
#define PLASMID_CLAIM_TURN_MS 1u

typedef struct plasmid_claimed {
	uint64_t token; /* 0: the owner's fencing token, greater than that of every earlier owner */
	uint32_t row;   /* 8: the claim's row; 0: none */
	uint32_t pid;   /* 12: the process that holds the key's permits, or else its longest waiter */
	uint32_t pid_namespace;
} plasmid_claimed;

enum plasmid_claim_flag {
	PLASMID_CLAIM_WAIT = 1, /* if no permit is free, queue the claim; the event loop is woken to try again */
	PLASMID_CLAIM_ALL = 2,  /* on release, wake all of the key's claims instead of only the next */
	PLASMID_CLAIM_JOIN = 4  /* add the permits to this thread's granted claim on the key, if any */
};

/* Claims `permits` of a key's `limit` permits. `row` identifies a waiting claim, or is 0 for a new one. Returns 1 if
 * granted, else 0, and writes a plasmid_claimed to the start of the exchange. Call it again after each wake-up.
 * Errors: TABLE_FULL: the key has too many claims; INVALID; FREED: the structure was deleted. */
PLASMID_API int32_t plasmid_claim(plasmid_store *store, uint32_t structure, uint32_t row, uint32_t key_low,
                                  uint32_t key_high, uint32_t permits, uint32_t limit, uint32_t flags);

/* Releases `permits` of a claim's permits, and removes the claim when none are left. Passing 0 removes the claim
 * unconditionally, even if it is still waiting. Returns 1, or 0 if the claim no longer existed. A release. */
PLASMID_API int32_t plasmid_claim_end(plasmid_store *store, uint32_t structure, uint32_t row, uint32_t permits,
                                      uint32_t flags);

/* Returns 1 if this thread still holds the claim's permits, else 0. Brief. */
PLASMID_API int32_t plasmid_claim_holds(plasmid_store *store, uint32_t structure, uint32_t row);

/* Returns 1 if another claim is waiting for the same key, else 0. Brief. */
PLASMID_API int32_t plasmid_claim_awaited(plasmid_store *store, uint32_t structure, uint32_t row);

typedef struct plasmid_claim_row {
	uint64_t token;   /* 0: an owner's fencing token, or a waiter's arrival sequence number */
	uint64_t key;     /* 8: the key that is claimed */
	uint32_t pid;     /* 16: the process that made the claim */
	uint32_t permits; /* 20: number of permits held or requested */
	uint32_t owns;    /* 24: 1: holds the permits; 0: waiting */
	uint32_t ms;      /* 28: time spent holding or waiting */
	uint32_t pid_namespace;
} plasmid_claim_row;

/* Writes rows for up to `limit` of a structure's claims. Returns the row count. */
PLASMID_API int32_t plasmid_claims(plasmid_store *store, uint32_t structure, plasmid_claim_row *rows, uint32_t limit);

/* ---- rate limits --------------------------------------------------------------------------------
 * A rate limiter's structure is a fixed-size table, divided into groups of PLASMID_LIMIT_GROUP_BYTES. It can grow
 * with a second structure, which is a plasmid_limit_overflow and has two references for each group. A call that finds or
 * records uses of its key pins both structures for one window. */

#define PLASMID_LIMIT_GROUP_BYTES 4096u
#define PLASMID_LIMIT_GROUP_KEYS 31u

typedef struct plasmid_limited {
	uint32_t remaining; /* uses left in the current window */
	uint32_t retry_ms;  /* 0, or the delay after which a retry may succeed */
	/* 1 if the use evicted a key, started from the counts of evicted keys, or may be rejected for them */
	uint32_t crowded;
	uint32_t bytes;  /* with STORE_FULL: the space that is needed */
	plasmid_ref ref; /* with SPILLED: the object to restore */
} plasmid_limited;

typedef struct plasmid_limit_overflow {
	uint32_t version;
	uint32_t groups, stated; /* for the caller; see docs/internals/format.md */
	uint32_t checked_ms;     /* time of the last search for expired shards */
	uint32_t refused_ms;     /* time at which the store last had no room */
	uint32_t reserved;
	uint64_t crowded; /* number of uses with plasmid_limited.crowded */
	uint64_t bytes;   /* size of the objects that it contains */
} plasmid_limit_overflow;

enum plasmid_limit_action {
	PLASMID_LIMIT_TAKE = 0,
	PLASMID_LIMIT_PEEK = 1,
	PLASMID_LIMIT_RESET = 2
};
#define PLASMID_LIMIT_FINAL 4u /* flag in an action: never fail with SPILLED or STORE_FULL, but evict keys instead */

/* The limiter's clock is plasmid_clock_ms plus the 32-bit offset stored at this byte of the structure. */
#define PLASMID_LIMIT_LEAD_AT 4u

/* Records `uses` for the key exchange.name, unless that would exceed `limit` within the last `window_ms`. Returns 1
 * if they were recorded, else 0, and writes a plasmid_limited to the start of the exchange. Errors: INVALID; FREED:
 * the structure was deleted.
 *
 * That is the `action` TAKE. PEEK records nothing, so `remaining` does not deduct `uses`, and RESET forgets the
 * key's uses. With the structure `overflow`, the limiter grows to hold `keys` keys, or with 0 while the store has room.
 * Unless it is 0, `now_ms` replaces the limiter's clock, for tests. Further errors, only in a store that spills: SPILLED,
 * STORE_FULL: restore or spill what plasmid_limited says, and call again. */
PLASMID_API int32_t plasmid_limit_use(plasmid_store *store, uint32_t table, uint32_t overflow, uint32_t action,
                                      uint32_t key_bytes, uint32_t uses, uint32_t limit, uint32_t window_ms,
                                      uint32_t keys, double now_ms);

/* ---- channels -----------------------------------------------------------------------------------
 * A channel is a structure of PLASMID_CHANNEL_BYTES(capacity) bytes with `capacity` references, starting with a
 * plasmid_channel. Each message is an object that the channel contains.
 *
 * Messages are passed consecutively in exchange.data, each 8-byte aligned and preceded by a plasmid_message. */

#define PLASMID_CHANNEL_FIXED 20224u
#define PLASMID_CHANNEL_ROW_BYTES 40u
#define PLASMID_CHANNEL_BYTES(capacity) (PLASMID_CHANNEL_FIXED + (capacity)*PLASMID_CHANNEL_ROW_BYTES)
#define PLASMID_CHANNEL_PARTIES 64u /* maximum number of receivers, and of waiting senders */
/* Offset of a 32-bit word that tests with a fake clock raise to advance the channel's delays and leases, in ms. */
#define PLASMID_CHANNEL_LEAD_AT 19584u

enum plasmid_channel_mode {
	PLASMID_CHANNEL_QUEUE = 0, /* each message goes to one receiver */
	PLASMID_CHANNEL_FANOUT = 1 /* each message goes to all current receivers */
};

/* What a send does when the channel is full. */
enum plasmid_channel_overflow {
	PLASMID_CHANNEL_WAIT = 0,
	PLASMID_CHANNEL_DROP = 1, /* drop the oldest messages */
	PLASMID_CHANNEL_ERROR = 2
};

/* Byte offsets in a channel; see plasmid_channel_adopt. */
#define PLASMID_CHANNEL_UNCHOSEN_AT 104u
#define PLASMID_CHANNEL_SUCCESSOR_AT 108u

typedef struct plasmid_channel {
	uint32_t capacity;        /* 0: maximum number of queued messages; see plasmid_channel_adopt, also for the next two */
	uint32_t mode;            /* 4: enum plasmid_channel_mode */
	uint32_t overflow;        /* 8: enum plasmid_channel_overflow */
	uint32_t changing;        /* 12: 1 until the channel is initialized, and while a process is modifying it */
	uint32_t ended;           /* 16: set once the channel accepts no more messages */
	uint32_t waiting_senders; /* 20: number of senders waiting for room; plasmid_channel_settle wakes them */
	uint32_t ready;           /* 24: messages not yet delivered to a receiver */
	uint32_t version;         /* 28: the format version minus 1; do not use the channel unless this is 0 */
} plasmid_channel;

/* The header of a message. If a receive sets `bytes` to LARGE, read the object `ref` in place; for SPILLED, restore it
 * first. In both cases `inband` is the message's length and `buffers` its offset in that object, which may hold several
 * messages. A length of 0 means the whole object. */
typedef struct plasmid_message {
	int32_t bytes;     /* 0: length of the message after this header; on receive, may be LARGE or SPILLED */
	uint32_t inband;   /* 4: out: size of the in-band part */
	uint32_t buffers;  /* 8: out: number of buffers */
	uint32_t row;      /* 12: out: the row to pass to plasmid_channel_settle */
	uint32_t attempts; /* 16: out: number of deliveries */
	uint32_t state_at; /* 20: out: offset of the message's state word in the channel; 0 in a fan-out channel */
	uint32_t state;    /* 24: out: current value of the state word */
	plasmid_ref ref;   /* 28: out: the object that holds the message */
} plasmid_message;

/* A receiver marks each message just before handing it to the application, so that a crash loses only the message
 * being processed. It does so by compare-and-swapping the message's state word from `state` to one of these values. If
 * the swap fails, another receiver has the message. */
#define PLASMID_MESSAGE_TAKEN(state) ((state) + 1)  /* consumed; a later channel call frees its space */
#define PLASMID_MESSAGE_LEASED(state) ((state) + 2) /* redelivered unless plasmid_channel_settle acknowledges it */

/* The result of a send or receive that cannot proceed because plasmid_channel_end has closed the channel. */
#define PLASMID_CHANNEL_ENDED INT32_MAX

enum plasmid_channel_role {
	PLASMID_CHANNEL_RECEIVER = 0,
	PLASMID_CHANNEL_SENDER = 1, /* a sender that waits for room */
	/* A receiver that limits attempts. If its process fails while holding several messages of a queue, that attempt
	 * does not count, and such receivers then get each of these messages alone. */
	PLASMID_CHANNEL_ISOLATING_RECEIVER = 2
};

/* Registers this thread in an enum plasmid_channel_role. Returns its row. Errors: TABLE_FULL: all
 * PLASMID_CHANNEL_PARTIES rows are in use. */
PLASMID_API int32_t plasmid_channel_join(plasmid_store *store, uint32_t structure, uint32_t role);

/* Undoes plasmid_channel_join. Messages that a receiver has not taken go to other receivers. A release. */
PLASMID_API int32_t plasmid_channel_leave(plasmid_store *store, uint32_t structure, uint32_t row, uint32_t sends);

/* Sends `count` messages, starting at offset `at` in exchange.data. Returns the number accepted, or ENDED. If
 * `sender` is a waiting sender's row rather than 0, the event loop is woken when there is room for more. Errors,
 * only if nothing was sent: as for plasmid_put_small.
 * Receivers get the messages only after `delay_ms`. In a fan-out channel, a delay is INVALID. */
PLASMID_API int32_t plasmid_channel_send_after(plasmid_store *store, uint32_t structure, uint32_t sender, uint32_t at,
                                               uint32_t count, double delay_ms);

/* Sends an existing object. Returns 1 if it was queued, 0 if the channel is full, 2 if no receiver will get it, or
 * ENDED. The rest is as for plasmid_channel_send_after. Errors: NOT_SEALED, FREED, LOST. */
PLASMID_API int32_t plasmid_channel_send_object_after(plasmid_store *store, uint32_t structure, uint32_t sender,
                                                      uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                                      double delay_ms);

/* Receives up to `limit` messages. Returns the count, or ENDED if no more will arrive. Untaken messages from the
 * receiver's previous batch are redelivered. If there are no messages and `waits` is set, the event loop is woken
 * when one may be available. It is not woken when a delay or lease expires: if the count is 0, exchange.data starts
 * with a uint32_t of the milliseconds until then, which is 0 if nothing can expire. */
PLASMID_API int32_t plasmid_channel_receive(plasmid_store *store, uint32_t structure, uint32_t receiver, uint32_t limit,
                                            uint32_t waits);

/* Acknowledges the received message in `row`, or requeues it if `again` is set. Returns 1, or 0 if the receiver does
 * not hold that message. With `row` 0, acknowledges all messages that the receiver has marked as taken, which makes
 * room for waiting senders. A release, as are the next four functions. */
PLASMID_API int32_t plasmid_channel_settle(plasmid_store *store, uint32_t structure, uint32_t receiver, uint32_t row,
                                           uint32_t again);

/* Like plasmid_channel_settle with `again`, but receivers get the message only after `delay_ms`. */
PLASMID_API int32_t plasmid_channel_retry_after(plasmid_store *store, uint32_t structure, uint32_t receiver,
                                                uint32_t row, double delay_ms);

/* Limits the lease of the received message in `row` of a queue to `ms` from now. After that, the receiver no longer
 * holds the message, and it is redelivered. Returns 1, or 0 if the receiver does not hold the message. */
PLASMID_API int32_t plasmid_channel_limit_lease(plasmid_store *store, uint32_t structure, uint32_t receiver,
                                                uint32_t row, double ms);

/* The result of plasmid_channel_fail if the target has no room. */
#define PLASMID_CHANNEL_FULL 2

/* The rows that the first section of a channel's failure table covers: see object/structures/channel_failures.h. */
#define PLASMID_CHANNEL_FAILURE_ROWS 1024u

enum plasmid_fail_flag {
	PLASMID_FAIL_FALLBACK = 1, /* a failure that the message already has takes precedence */
	/* The target never drops a message, and is FULL rather than take over a quarter of the store's bytes or objects. A
	 * message that stays is unchanged. */
	PLASMID_FAIL_WITHIN_SHARE = 2
};

/* Moves the received message in `row` of a queue to the queue `target`, or drops it if `target` is 0. The move is
 * atomic, even if the process dies. Returns 1, or 0 if the receiver does not hold the message. With FULL or ENDED, which
 * describe the target, the receiver still holds it. Errors: INVALID: the target is not another queue.
 * Attaches the object `failure` (slot 0: none) to the message, wherever it ends up.
 * `flags` are of enum plasmid_fail_flag. */
PLASMID_API int32_t plasmid_channel_fail(plasmid_store *store, uint32_t structure, uint32_t receiver, uint32_t row,
                                         uint32_t target, const plasmid_ref *failure, uint32_t flags);

/* Sets the options that nobody has chosen yet. Bits 0 to 2 of `stated` say which of the three the caller has chosen; those
 * of the word at PLASMID_CHANNEL_UNCHOSEN_AT are the ones that can still be set. Changes nothing if one of them conflicts
 * with a chosen value, or cannot be set now. A larger capacity moves the channel to another structure, whose plasmid_ref
 * is then at PLASMID_CHANNEL_SUCCESSOR_AT in the old one. Calls with the old token still work, but `state_at` refers to
 * the new structure, so open the name again. */
PLASMID_API int32_t plasmid_channel_adopt(plasmid_store *store, uint32_t structure, uint32_t capacity, uint32_t mode,
                                          uint32_t overflow, uint32_t stated);

/* Ends the channel, so that no more messages can be sent. */
PLASMID_API int32_t plasmid_channel_end(plasmid_store *store, uint32_t structure);

typedef struct plasmid_channel_state {
	uint64_t dropped;      /* 0: messages dropped because the channel was full, or rejected without a target */
	uint32_t length;       /* 8: messages not yet taken or acknowledged */
	uint32_t receivers;    /* 12: number of registered receivers */
	uint32_t delayed;      /* 16: messages whose delay has not expired; `length` includes them */
	uint32_t running;      /* 20: messages that are leased */
	uint32_t first_sent_s; /* 24: when the message at the front was sent, in Unix seconds; 0: there is none */
	uint32_t unused;
} plasmid_channel_state;

/* Writes a plasmid_channel_state to exchange.data. */
PLASMID_API int32_t plasmid_channel_look(plasmid_store *store, uint32_t structure);

enum plasmid_queued_flag {
	PLASMID_QUEUED_RUNNING = 1, /* it is leased */
	PLASMID_QUEUED_LIMITED = 2, /* it is leased by a PLASMID_CHANNEL_ISOLATING_RECEIVER */
	PLASMID_QUEUED_SUSPECT = 4, /* it is delivered alone, because its last receiver failed */
	PLASMID_QUEUED_PART = 8     /* it shares its object with other messages */
};

/* A message in a channel. */
typedef struct plasmid_queued {
	uint64_t order;      /* 0: its sequence number, which changes when it is delayed and when it is due */
	uint64_t due_ms;     /* 8: when its delay expires, on the channel's clock; 0: it is not delayed */
	uint64_t bytes;      /* 16: its size */
	uint32_t offset;     /* 24: where a part starts in the object */
	uint32_t row;        /* 28: it keeps this row for as long as it is in the channel */
	uint32_t flags;      /* 32: enum plasmid_queued_flag */
	uint32_t attempts;   /* 36: number of deliveries */
	uint32_t sent_s;     /* 40: when it was sent, in Unix seconds */
	plasmid_ref ref;     /* 44: the object that holds it */
	plasmid_ref failure; /* 64: see plasmid_channel_fail; slot 0: none */
	uint32_t unused;
} plasmid_queued;

typedef struct plasmid_channel_query {
	uint64_t after;     /* 0: in: select the messages with a greater `order` */
	uint64_t order;     /* 8: out: messages that arrive from now on get a greater `order` than this */
	uint64_t now_ms;    /* 16: out: the channel's clock */
	uint32_t structure; /* 24: in: the channel's token */
	uint32_t start;     /* 28: in: select the rows after this one... */
	uint32_t end;       /* 32: in: ...up to and including this one */
	uint32_t rows;      /* 36: out: number of rows */
	uint32_t count;     /* 40: out: number of selected messages */
	int32_t status;     /* 44: out: 0, or an error such as FREED */
} plasmid_channel_query;

/* Answers `count` queries atomically. Returns the number of selected messages, and writes the first `limit` of them to
 * `messages`, ordered by query and row. */
PLASMID_API int32_t plasmid_channel_list(plasmid_store *store, plasmid_channel_query *queries, uint32_t count,
                                         plasmid_queued *messages, uint32_t limit);

/* Moves a listed message to the end of the queue `target`, without its attempts and failure. The move is atomic, and
 * never drops a message. Returns 1, 0 if the message is gone, running or delayed, or FULL or ENDED for the target.
 * Errors: INVALID: the target is not another queue. */
PLASMID_API int32_t plasmid_channel_move(plasmid_store *store, uint32_t structure, const plasmid_queued *message,
                                         uint32_t target);

/* Removes all messages that are not running, and returns their number. */
PLASMID_API int32_t plasmid_channel_purge(plasmid_store *store, uint32_t structure);

typedef struct plasmid_channel_load {
	uint64_t snapshot; /* 0: in: identifies the snapshot; not 0 */
	uint64_t dropped;  /* 8: in: the channel's count of dropped messages is raised to this */
	uint32_t restored; /* 16: out: the number of the snapshot's last message that the channel has ever got */
	uint32_t unused;
} plasmid_channel_load;

/* Appends saved messages to a queue while it has room. Their `order` is their number in the snapshot, ascending from 1.
 * Those that were added before are skipped, even if the caller died meanwhile. Errors: FREED, LOST. */
PLASMID_API int32_t plasmid_channel_restore(plasmid_store *store, uint32_t structure, plasmid_channel_load *load,
                                            const plasmid_queued *messages, uint32_t count);

/* Sends a state such as "READY=1" to systemd's NOTIFY_SOCKET. For "RELOADING=1", appends the timestamp that systemd
 * requires. Errors: SYSTEM. */
PLASMID_API int32_t plasmid_tell_supervisor(const char *socket, const char *text);

/* Verifies the whole segment under the lock, recomputing all derived data. Errors: CORRUPT: the detail describes the
 * first inconsistency, and the next call rebuilds the derived tables.
 *
 * In a store of over 16,384 slots, the check gives way to threads that wait for the lock. If it is interrupted several
 * times, it checks the slots and their links in short sections, and skips the totals, which change in between. */
PLASMID_API int32_t plasmid_check(plasmid_store *store);

/* Like plasmid_check, but always checks everything, in one critical section. */
PLASMID_API int32_t plasmid_check_at_once(plasmid_store *store);

/* Like plasmid_check_at_once, but does not trigger a rebuild. */
PLASMID_API int32_t plasmid_verify(plasmid_store *store);

/* Progress of plasmid_check_payloads. Zero it before the first call. */
typedef struct plasmid_payload_check {
	uint64_t bytes;     /* 0: total size of the verified payloads */
	uint32_t verified;  /* 8: objects whose checksum matched */
	uint32_t unchecked; /* 12: objects with no checksum: shared structures, or sealed before checksums were enabled */
	uint32_t cursor;    /* 16: the next slot; 0: all objects were checked */
	uint32_t reserved;
} plasmid_payload_check;

/* Verifies a batch of in-memory payloads without holding the lock, and updates `check`. Writes a row for each
 * corrupt object and returns the row count. With `repairs`, corrupt objects are quarantined; if a spill file or
 * another node has a copy, the next read fetches it. The row's state shows which case applies. Errors: INVALID: the
 * store has no checksums. */
PLASMID_API int32_t plasmid_check_payloads(plasmid_store *store, uint32_t repairs, plasmid_payload_check *check,
                                           plasmid_object_row *rows, uint32_t limit);

/* Reaps dead clients, and returns the free pages of the heap and the tables to the operating system now, as happens
 * automatically once they have been unused for 5 to 10 seconds. Returns the number of bytes. */
PLASMID_API int64_t plasmid_trim_bytes(plasmid_store *store);

/* Finds dead clients and releases their leases, handles and drafts. Returns the number of clients reaped. The core
 * does this automatically while a process waits for an object or for space, and plasmid_open does it for the client
 * slot that it reuses. */
PLASMID_API int32_t plasmid_reap(plasmid_store *store);

/* Returns a positive number that identifies this process among the store's clients, in every pid namespace. */
PLASMID_API int32_t plasmid_client_id(plasmid_store *store);

/* Writes the process that has this plasmid_client_id, or pid 0 if it has closed the store or died. */
PLASMID_API int32_t plasmid_client_process(plasmid_store *store, uint32_t id, plasmid_process *process);

/* ---- for tests ---------------------------------------------------------------------------------- */

/* Holds the store's lock for `ms` milliseconds, to simulate a slow or stopped owner. */
PLASMID_API int32_t plasmid_test_hold_lock(plasmid_store *store, uint32_t ms);

/* Kills this process (SIGKILL) when it reaches the named failpoint for the `nth` time. The prefix "stop:" stops it
 * instead (SIGSTOP). Errors: PLATFORM in release builds. */
PLASMID_API int32_t plasmid_test_crash_at(const char *point, uint32_t nth);

#ifdef __cplusplus
}
#endif

#endif
