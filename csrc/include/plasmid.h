/* plasmid.h - the public interface of the core: shared-memory objects in one mapped file per store.
 *
 * Bindings include this header alone. It uses fixed-width types only.
 *
 * THE CONTRACT OF EVERY CALL
 *   - A call returns 0 on success, or the count, token or length that its comment names.
 *   - On failure it returns a negative code of PLASMID_ERRORS. Comments list these codes without their prefix.
 *   - After a failure, plasmid_detail() describes the cause, until the next failing call of the same thread.
 *   - A call blocks for at most `lock_timeout_ms`, unless it has a `timeout_ms` or uses the disk.
 *   - Any thread may call, but a plasmid_store belongs to the thread that opened it, and is closed when that thread ends.
 *   - The arguments `slot, a, b, c, d` are a plasmid_ref: the slot and the four words of the id.
 *
 * CONVENTIONS THAT ALL LANGUAGES SHARE, so that they find and read each other's objects
 *   - Stores are in the directory $PLASMID_DIRECTORY, or else /dev/shm/plasmid-<effective user id>. If other users can
 *     write to that directory, and it is sticky or a mount point, they are in its subdirectory plasmid-<user id>.
 *   - docs/format.md describes the in-band part. An array of at least PLASMID_BUFFER_BYTES is a buffer behind it, which
 *     readers use in place.
 *   - A get calls plasmid_peek first, which copies small objects, and plasmid_lease if that returns LARGE.
 *
 * GLOSSARY
 *   segment    the file in shared memory that holds one store
 *   client     a process attached to a segment, however many stores it opened on it
 *   slot       the index of an object in the segment's table: 1 .. max_objects; 0 means "not known"
 *   id         128 random bits that name one object for ever
 *   ref        {slot, id}: the slot is a hint, the id is the truth
 *   lease      keeps the bytes of an object in place while this process has views of them
 *   handle     keeps an object in the store while this process has a ref to it
 *   token      a number for one lease, handle or draft of this process; it ends exactly once
 *   draft      an object in the state CREATED, which only its creator sees
 *   in-band    the encoded value; the object's buffers follow it, each aligned to 64 bytes
 *   payload    the in-band part and the buffers of an object; its contained refs and its name follow it
 *   promised   of an object: known by its id before its bytes are in the store
 *   node       a store that takes part in a cluster; the home of an object is the node that made it
 */
#ifndef PLASMID_H
#define PLASMID_H

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define PLASMID_API __attribute__((visibility("default")))

/* X(NAME, code, message): the error codes, with a name and a message for each. */
#define PLASMID_ERRORS(X)                                                                        \
	X(INVALID, -1, "an argument is invalid")                                                       \
	X(NOT_FOUND, -2, "no object is bound to this name")                                            \
	X(TIMED_OUT, -3, "the call took longer than its timeout")                                      \
	X(ABORTED, -4, "the call was aborted by its signal")                                           \
	X(NAME_TAKEN, -5, "the name is bound to another object")                                       \
	X(NOT_SEALED, -6, "the object is not sealed yet")                                              \
	X(ALREADY_SEALED, -7, "the object is sealed already")                                          \
	X(DRAFT_BUSY, -8, "the draft's view is in use")                                                \
	X(FREED, -9, "the object was freed")                                                           \
	X(LOST, -10, "the object is not in the store: it was evicted or aborted, or it never existed") \
	X(STORE_FULL, -11, "the store is full")                                                        \
	X(TABLE_FULL, -12, "the store has its maximum number of objects")                              \
	X(CLIENTS_FULL, -13, "the store has its maximum number of clients")                            \
	X(LOCK_TIMEOUT, -14, "a live process held the lock of the store for too long")                 \
	X(BAD_SEGMENT, -15, "the file is not a valid store")                                           \
	X(VERSION, -16, "an incompatible version made the store")                                      \
	X(DESTROYED, -17, "the store was destroyed")                                                   \
	X(CLOSED, -18, "the store is closed")                                                          \
	X(PLATFORM, -19, "this platform is not supported")                                             \
	X(NO_SPACE, -20, "the file system of the store is full")                                       \
	X(SYSTEM, -21, "a system call failed")                                                         \
	X(CAPACITY, -22, "the store exists with another capacity")                                     \
	X(NO_STORE, -23, "the store does not exist")                                                   \
	X(BAD_NAME, -24, "the name is not allowed")                                                    \
	X(FORKED, -25, "a forked child cannot use the store of its parent")                            \
	X(CORRUPT, -26, "the tables of the store are damaged")                                         \
	X(NO_MEMORY, -27, "this process is out of memory")                                             \
	X(NOT_PINNED, -28, "the object has no pin")                                                    \
	X(NOT_DRAFT, -29, "the token is not a draft of this store")                                    \
	X(LARGE, -30, "the object must be leased")                                                     \
	X(SPILLED, -31, "the object is on disk and must be restored")                                  \
	X(SPILL_LIMIT, -32, "the store has reached its limit on disk use")                             \
	X(SPILL, -33, "an object could not be written to disk or read back")                           \
	X(SPILL_OPTIONS, -34, "the store exists with other spill settings")                            \
	X(SUBSCRIPTIONS_FULL, -35, "the store has its maximum number of subscriptions")                \
	X(NO_VIEW, -36, "this process cannot map another view")                                        \
	X(NODE_UNAVAILABLE, -37, "the object's node cannot be reached: the server's log says why")     \
	X(DIRECTORY_UNAVAILABLE, -38, "the directory of the cluster cannot be reached")                \
	X(TRANSFER, -39, "the answer of another node is an error, or is damaged")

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

/* Options of plasmid_open. Sizes are in bytes. 0 selects the default, which each comment gives. */
typedef struct plasmid_options {
	uint64_t capacity;         /* of the heap; 0: that of the existing store */
	uint32_t max_objects;      /* capacity / 256, at least 4,096 */
	uint32_t max_clients;      /* 64; at most 1,024 */
	uint32_t lock_timeout_ms;  /* 5,000 */
	uint32_t flags;            /* enum plasmid_open_flag */
	uint64_t quota;            /* heap bytes for objects of this process; 0: unlimited. Its first store decides */
	uint64_t spill_folders;    /* address of absolute paths, each followed by a 0 byte */
	uint64_t spill_limit;      /* greatest total of the spill files; 0: no limit */
	uint64_t spill_file_bytes; /* size of a spill file that holds several objects; 64 MiB */
	uint32_t spill_count;      /* spill folders; 0: those of an existing store, none in a new one */
	uint32_t reserved;
} plasmid_options;

enum plasmid_open_flag {
	PLASMID_OPEN_EXISTING = 1,   /* never create a store: NO_STORE if it is missing */
	PLASMID_OPEN_LAST_CLOSE = 2, /* a new store is destroyed when its last client closes it */
	PLASMID_OPEN_TRAP = 4,       /* a write through a view ends the process, for all its stores on the segment */
	PLASMID_OPEN_AS_IS = 8,      /* do not convert a store of an older layout: VERSION */
	PLASMID_OPEN_LRU = 16,       /* a new store evicts exactly the least recently used object; each use takes the lock */
	PLASMID_OPEN_CHECKSUM = 32,  /* from now on, every process computes a checksum of each payload: NO_SPACE */
	PLASMID_OPEN_WARN = 64       /* plasmid_open may return PLASMID_COPIED_IN_USE instead of 0 */
};

/* The result for the first store on a copy of a file that was in use. The store is open, but objects can have wrong bytes. */
#define PLASMID_COPIED_IN_USE 1

/* ---- opening ---------------------------------------------------------------------------------- */

/* Opens the store `name` in `directory`, and creates either if it is missing (the directory with mode 0700). Without a
 * capacity, or with PLASMID_OPEN_EXISTING, it creates nothing. Errors: BAD_NAME, BAD_SEGMENT, VERSION, CAPACITY,
 * SPILL_OPTIONS, CLIENTS_FULL, NO_SPACE, NO_STORE, SYSTEM, LOCK_TIMEOUT, INVALID. */
PLASMID_API int32_t plasmid_open(const char *directory, const char *name, const plasmid_options *options,
                                 plasmid_store **store);

/* Raises the capacity of the store to that many bytes, while all processes go on using it. Returns 0 also if it has that
 * capacity. CAPACITY: the store cannot shrink, or cannot grow so far, or a process with a limited address space has it
 * open. INVALID, NO_SPACE, SYSTEM, LOCK_TIMEOUT. */
PLASMID_API int32_t plasmid_resize(plasmid_store *store, uint64_t capacity);

/* Closes the store: further calls fail, its drafts are aborted and its handles end. Its leases end with their views.
 * After LOCK_TIMEOUT the store is closed as well, and the rest is released as soon as the lock is free. */
PLASMID_API int32_t plasmid_close(plasmid_store *store);

/* Deallocator for a buffer that represents the store (`context`); the collector calls it once the program has no
 * reference to the store. An open store is then closed within seconds, after the last view of an object that was
 * read through it has ended, and its memory is freed. Takes no lock. */
PLASMID_API void plasmid_drop(void *bytes, void *context);

/* Marks the store as destroyed, wakes all its waiters and removes the file. Errors: NO_STORE; LOCK_TIMEOUT: the
 * store is destroyed, and the next process that opens the name removes the file. */
PLASMID_API int32_t plasmid_destroy(const char *directory, const char *name);

/* Removes a LAST_CLOSE store if all its clients are dead. If the store lives, removes abandoned spill folders from
 * the folders to which it spills. Returns 1 if the store was removed, plus 2 for each removed spill folder. Every
 * plasmid_open does part of this work. */
PLASMID_API int32_t plasmid_sweep(const char *directory, const char *name);

/* Removes the spill folders in `folder` that belong to no store any longer. Returns their number. */
PLASMID_API int32_t plasmid_sweep_spill(const char *folder);

/* Returns the name of an error code, such as "STORE_FULL"; "" if there is no such code. */
PLASMID_API const char *plasmid_error_name(int32_t code);
/* Returns the message of an error code; "" if there is no such code. */
PLASMID_API const char *plasmid_error_message(int32_t code);
/* Returns the cause of the last failure in this thread. */
PLASMID_API const char *plasmid_detail(void);

/* ---- the exchange: memory for arguments and results that do not fit in registers --------------- */

#define PLASMID_DATA_BYTES 65536u   /* plasmid_peek copies objects of up to this size */
#define PLASMID_NAME_BYTES 512u     /* greatest length of a name in UTF-8 */
#define PLASMID_BUFFER_BYTES 32768u /* arrays of at least this size are buffers behind the value */

/* Each comment gives the offset, the direction, and the calls that use the field. */
typedef struct plasmid_exchange {
	plasmid_ref ref;       /*   0: out: the object that the last call made or found */
	uint32_t inband;       /*  20: out: peek, lease: bytes of the in-band part */
	uint32_t buffers;      /*  24: out: peek, lease: number of buffers */
	uint32_t references;   /*  28: out: peek, lease: number of contained refs */
	uint32_t inband_token; /*  32: out: lease: token of the lease that keeps `inband_at` readable; 0: none */
	uint32_t turned;       /*  36: out: lease: *plasmid_write_fault_count; views show the sealed bytes until it changes */
	uint64_t inband_at;    /*  40: out: lease: address of in-band bytes that do not fit into `data`; else 0 */
	uint64_t rows;         /*  48: out: lease: address of plasmid_buffer_row[buffers], until the next call */
	uint64_t reference_rows;          /*  56: out: lease: address of plasmid_reference_row[references], likewise */
	uint8_t name[PLASMID_NAME_BYTES]; /*  64: in: the name of an object */
	uint8_t data[PLASMID_DATA_BYTES]; /* 576: in: put_small: the object; out: peek: the object */
} plasmid_exchange;

typedef struct plasmid_buffer_row {
	uint64_t address; /* read-only: a write changes a copy that only this process sees */
	uint64_t bytes;   /* may be 0 */
	uint64_t context; /* argument of plasmid_release for the view; 0 if `bytes` is 0 */
} plasmid_buffer_row;

typedef struct plasmid_reference_row {
	plasmid_ref ref;
	uint32_t group;   /* rows with the same number share one handle; the first of them has its context */
	uint64_t context; /* argument of plasmid_release; 0: the group's first row has it, or the object is gone */
} plasmid_reference_row;

/* Returns the exchange of a store; it stays at the same address until the store is closed. */
PLASMID_API plasmid_exchange *plasmid_exchange_of(plasmid_store *store);

/* Gives the exchange to the caller for good. Otherwise another store reuses it after the close. */
PLASMID_API int32_t plasmid_keep_exchange(plasmid_store *store);

/* ---- making objects --------------------------------------------------------------------------- */

typedef struct plasmid_span {
	uint64_t address; /* 0: reserve the bytes without copying any, for the view of a draft */
	uint64_t bytes;
} plasmid_span;

enum plasmid_item_flag {
	PLASMID_ITEM_REPLACE = 1,  /* rebind the name in one step when the object is sealed */
	PLASMID_ITEM_PIN = 2,      /* seal the object with one pin */
	PLASMID_ITEM_ZERO = 4,     /* fill buffers without an address with zeros */
	PLASMID_ITEM_PIN_NAME = 8, /* keep the object while its name is bound to it */
	PLASMID_ITEM_REMOTE = 16,  /* create: the draft is for the promised object `ref`, which has no name */
	PLASMID_ITEM_RAW = 32      /* create: the caller writes the payload, see plasmid_create */
};

/* One object to make. Addresses are those of this process. */
typedef struct plasmid_item {
	uint64_t inband;          /*  0: address of the encoded value */
	uint64_t buffers;         /*  8: address of plasmid_span[buffer_count] */
	uint64_t references;      /* 16: address of plasmid_ref[reference_count]: the contained objects */
	uint64_t name;            /* 24: address of the name */
	uint32_t inband_bytes;    /* 32 */
	uint32_t buffer_count;    /* 36 */
	uint32_t reference_count; /* 40 */
	uint32_t name_bytes;      /* 44: 0: the object has no name */
	uint32_t flags;           /* 48: enum plasmid_item_flag */
	uint32_t token;           /* 52: out: token of the handle (put) or draft (create) */
	plasmid_ref ref;          /* 56: out: the object; in: with PLASMID_ITEM_REMOTE */
	int32_t status;           /* 76: out: 0 or an error */
	uint64_t room;            /* 80: out: create: address of the first buffer to fill, or 0 */
	uint64_t context;         /* 88: out: create: argument of plasmid_release for its view */
} plasmid_item;

/* An object that is larger than the whole heap fails with STORE_FULL. A store that spills writes it to a file of its
 * own instead, which readers map. Errors then: SPILL_LIMIT, SPILL. */

/* Makes an object of the first `bytes` bytes of exchange.data, without a name, buffers or refs. Returns the token of
 * a handle; exchange.ref is the object. Errors: STORE_FULL, TABLE_FULL; a garbage collection may then free space
 * (plasmid_request_collection). */
PLASMID_API int32_t plasmid_put_small(plasmid_store *store, uint32_t bytes);

/* Makes and seals `count` objects, all or none. Small ones share one critical section. */
PLASMID_API int32_t plasmid_put_many(plasmid_store *store, plasmid_item *items, uint32_t count);

/* Gives the next plasmid_put_many or plasmid_seal of this store a condition. That call must be for one object with a
 * name. It fails with NAME_TAKEN in these cases:
 *
 * - The name is bound to another object than this one. With `bound`, it may not be unbound either.
 * - The 64-bit word with index `word` in a shared structure is greater than `most`, unless `structure` is 0.
 *
 * The critical section that binds the name checks both, so a value that was computed from older ones never replaces a
 * newer one. */
PLASMID_API int32_t plasmid_put_if(plasmid_store *store, uint32_t structure, uint32_t word, uint64_t most,
                                   uint32_t bound, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);

/* Makes a draft, and copies its in-band bytes and all buffers with an address. Returns the draft's token. An object
 * that is larger than the heap can also fail with NO_VIEW (see plasmid_lease). Errors for a promised object:
 * ALREADY_SEALED; NOT_SEALED: another draft is for it, or an earlier one still has its view; FREED, LOST.
 *
 * With PLASMID_ITEM_RAW it copies only the refs, and writes the table of the buffers. item.room is then the address of
 * the object's first byte. The caller writes the in-band bytes there, and each buffer at its offset in the table. */
PLASMID_API int32_t plasmid_create(plasmid_store *store, plasmid_item *item);

/* Ties a draft without a writable buffer (plasmid_item.room is 0) to a buffer that the caller is about to make: the
 * draft ends with that buffer. Takes no lock. Errors: NOT_DRAFT. */
PLASMID_API int32_t plasmid_attach_buffer(plasmid_store *store, uint32_t draft);

/* Seals a draft. Returns the token of a handle; exchange.ref is the object. Errors: NOT_DRAFT, ALREADY_SEALED,
 * NAME_TAKEN; FREED, LOST: the promised object has ended, and the caller aborts the draft. */
PLASMID_API int32_t plasmid_seal(plasmid_store *store, uint32_t draft);
/* Ends a draft without sealing it. A promised object is then PROMISED again. Errors: NOT_DRAFT, ALREADY_SEALED. */
PLASMID_API int32_t plasmid_abort(plasmid_store *store, uint32_t draft);

/* ---- reading objects -------------------------------------------------------------------------- */

/* A buffer of an object that plasmid_peek has copied. */
typedef struct plasmid_copied_buffer {
	uint64_t offset; /* from the first byte of the object */
	uint64_t bytes;
} plasmid_copied_buffer;

/* Copies an object to exchange.data. Returns its length, and sets exchange.inband and .buffers. The data are the in-band
 * bytes, then at the next multiple of 8 one plasmid_copied_buffer per buffer, then the buffers. Usually takes no lock.
 * Errors: NOT_SEALED, FREED, LOST; SPILLED: call plasmid_restore next; LARGE: call plasmid_lease next, with
 * exchange.ref, because the object contains refs, has more than PLASMID_DATA_BYTES, or has buffers and at least
 * PLASMID_BUFFER_BYTES. */
PLASMID_API int32_t plasmid_peek(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);

/* Like plasmid_peek, for the object that is bound to exchange.name. Sets exchange.ref. Errors also: NOT_FOUND. */
PLASMID_API int32_t plasmid_peek_name(plasmid_store *store, uint32_t name_bytes);

/* Copies several objects to exchange.data, each aligned to 8 bytes. lengths[i] is the result that plasmid_peek would
 * return. shapes[2i] is the number of in-band bytes, shapes[2i + 1] that of buffers. Returns how many refs were
 * processed: at least one, and fewer than `count` if the data is full. */
PLASMID_API int32_t plasmid_peek_many(plasmid_store *store, const plasmid_ref *refs, uint32_t count, int32_t *lengths,
                                      uint32_t *shapes);

/* Takes one lease per buffer and one handle per contained ref, for an object of any size, in one critical section.
 * In-band bytes go to exchange.data. If they do not fit, they stay in place at exchange.inband_at, until the caller
 * ends exchange.inband_token with plasmid_forget. Errors: NOT_SEALED, FREED, LOST, SPILLED, NO_VIEW. LOST can also mean
 * that the file of an object larger than the heap is missing or changed; the first view of a process checks it.
 * NO_VIEW: the process has too many private windows. A garbage collection and plasmid_drain may end some; otherwise
 * call plasmid_lease_private. */
PLASMID_API int32_t plasmid_lease(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);

/* Like plasmid_lease, but does not read a whole file to check it: it fails with SPILLED instead. Call
 * plasmid_restore_begin then. */
PLASMID_API int32_t plasmid_lease_nonblocking(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                              uint32_t d);

/* Like plasmid_lease, but copies a spilled object, or one with NO_VIEW, to private memory that lives as long as its
 * views. It serves objects that plasmid_restore has no space for. Writes to such a copy are not detected, so a
 * caller must not share its views between reads. Errors also: SPILL, NO_MEMORY. */
PLASMID_API int32_t plasmid_lease_private(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                          uint32_t d);

/* Frees space for the last object that did not fit: moves objects that only views of this process keep to private
 * memory, while the views stay at their addresses. Returns how many objects were moved; 0: moving objects does not
 * help. Errors: NO_MEMORY: the copies would exceed `limit` bytes, or the system has no memory for them. */
PLASMID_API int32_t plasmid_privatize(plasmid_store *store, uint64_t limit);

/* Returns the address of a counter, which grows when a write through a view gives this process a private copy of an
 * object's pages. A new lease shows the sealed bytes again. Any thread may read the counter at any time. */
PLASMID_API const uint32_t *plasmid_write_fault_count(plasmid_store *store);

typedef struct plasmid_write_fault {
	uint32_t id[4];
	uint32_t more; /* 16: 0, or the row has no object but a number of further objects */
	uint32_t name_bytes;
	uint8_t name[PLASMID_NAME_BYTES]; /* 24 */
} plasmid_write_fault;

/* Returns 1 and the next object that was written to through a view, each object once; 0: there are no more. The core
 * remembers a limited number of them, and then only counts. */
PLASMID_API int32_t plasmid_next_write_fault(plasmid_store *store, plasmid_write_fault *row);

/* Returns 0 if the object is sealed, in memory or on disk. Takes no lock. Errors: NOT_SEALED, FREED, LOST. */
PLASMID_API int32_t plasmid_state(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);

/* Writes the results of plasmid_state for `count` refs to `states`. Returns how many of them are not NOT_SEALED. */
PLASMID_API int32_t plasmid_states(plasmid_store *store, const plasmid_ref *refs, uint32_t count, int32_t *states);

/* Finds the object that is bound to exchange.name, and sets exchange.ref. Errors: NOT_FOUND. */
PLASMID_API int32_t plasmid_find(plasmid_store *store, uint32_t name_bytes);

/* Returns 1 if a draft of this process has reserved exchange.name until its seal, otherwise 0. A put that is under way is
 * no draft. */
PLASMID_API int32_t plasmid_is_reserved(plasmid_store *store, uint32_t name_bytes);

/* ---- handles, leases and pins ------------------------------------------------------------------ */

/* Takes a handle on a CREATED, PROMISED or SEALED object. Returns its token; exchange.ref is the ref with its slot. Errors:
 * FREED, LOST. */
PLASMID_API int32_t plasmid_retain(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);

/* Deallocator of the buffer that represents a view or a handle. It may run on any thread at any time, and takes no
 * lock. */
PLASMID_API void plasmid_release(void *bytes, void *context);

/* Lets a second buffer represent the same token, which then ends when both buffers have been released. The caller
 * has the first buffer, and calls this at most once per token. Takes no lock. */
PLASMID_API void plasmid_share(void *context);

/* Returns the argument of plasmid_release for a token: a number from 1 to 2^53 - 1. */
PLASMID_API uint64_t plasmid_context(plasmid_store *store, uint32_t token);

/* Ends a lease or handle before its buffer is collected. Further calls have no effect. The buffer's plasmid_release
 * must still follow. `context` is that of the row. */
PLASMID_API int32_t plasmid_end(plasmid_store *store, uint64_t context);

/* Ends a token that no buffer represents, so that its number can be reused. */
PLASMID_API int32_t plasmid_forget(plasmid_store *store, uint32_t token);

/* Adds a pin, which keeps the object until plasmid_unpin or plasmid_free, beyond the end of this process. Errors:
 * NOT_SEALED, FREED, LOST. */
PLASMID_API int32_t plasmid_pin(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);
/* Removes one pin. Errors: NOT_PINNED, NOT_SEALED, FREED, LOST. */
PLASMID_API int32_t plasmid_unpin(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);

enum plasmid_export_flag {
	PLASMID_EXPORT_OWNED = 1, /* the pin ends when this process ends, or closes its last store on the segment */
	PLASMID_EXPORT_SHARED = 2 /* all such exports of an object by one process share a pin, which then becomes weak */
};

/* Pins the object for a ref that leaves the process as text. The pin ends after `ttl_ms` milliseconds; 0: no time
 * limit, and the pin must have an owner. exchange.ref names the pin, which takes a slot of the table. Errors:
 * TABLE_FULL, NOT_SEALED, FREED, LOST. */
PLASMID_API int32_t plasmid_export(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                   uint32_t flags, uint32_t ttl_ms);

enum plasmid_shortage {
	PLASMID_SHORT_OF_MEMORY = 0,
	PLASMID_SHORT_OF_DISK = 1,
	PLASMID_SHORT_OF_SLOTS = 2
};

/* Ends the oldest weak pins whose end helps with the shortage: about a sixteenth of the heap or the table. A caller does
 * this when nothing else can be evicted or spilled, and then tries again. Returns the number of pins. */
PLASMID_API int32_t plasmid_end_weak_pins(plasmid_store *store, uint32_t shortage);

/* Replaces a pin by a handle of this process, in one step. Returns the handle's token. `pin` is the pin's slot,
 * `first` and `second` are the first two words of its id; slot 0 selects a pin of plasmid_pin, or a shared one.
 * Errors: NOT_PINNED: the pin has ended; NOT_SEALED, FREED, LOST. */
PLASMID_API int32_t plasmid_adopt(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                  uint32_t pin, uint32_t first, uint32_t second);

/* Makes the object the most recently used one, as a read does, without reading or keeping it. An object that is kept
 * becomes that when nothing keeps it any longer. Errors: NOT_SEALED, FREED, LOST. */
PLASMID_API int32_t plasmid_touch(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);
/* Makes an object useless in `ttl_ms` milliseconds: it then goes before all others when space is needed, unless it is kept. Errors:
 * NOT_SEALED, FREED, LOST. */
PLASMID_API int32_t plasmid_expire(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                   uint32_t ttl_ms);
/* Returns 1 if the object is sealed and its name is still bound to it, else 0. Counts as a use. Takes no lock. */
PLASMID_API int32_t plasmid_is_bound(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                     uint32_t d);
/* Returns the milliseconds of a clock that all processes of the machine share, and that nobody can set. */
PLASMID_API double plasmid_clock_ms(void);

/* Ends an object for all processes. Its bytes stay until the last lease ends. Errors: NOT_SEALED, FREED, LOST. */
PLASMID_API int32_t plasmid_free(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);

/* Ends all tokens whose buffers were released. Returns the number of steps; 0: there was nothing to do. Every other
 * call does a limited part of this work. */
PLASMID_API int32_t plasmid_drain(plasmid_store *store);

/* ---- spilling --------------------------------------------------------------------------------- */

/* Moves one object out of memory. If somebody keeps it, it goes to disk, or stays there, or becomes PROMISED again;
 * otherwise it leaves the store.
 * Errors: NOT_SEALED, FREED, LOST; INVALID: it must stay in memory; NO_MEMORY, SPILL, SPILL_LIMIT. */
PLASMID_API int32_t plasmid_evict(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);

/* Moves kept objects without leases to disk, the least recently used first, until about `bytes` bytes of the heap
 * are free. Blocks while it writes. Returns how many objects it moved; 0: there are none, or the store does not
 * spill. Errors: SPILL_LIMIT, SPILL; no object is lost. */
PLASMID_API int32_t plasmid_spill(plasmid_store *store, uint64_t bytes);

/* Reads a spilled object back into memory; one that is larger than the heap stays in its file, ready to be leased.
 * If another thread is reading it, the call waits for at most `timeout_ms`: TIMED_OUT. STORE_FULL: all other objects
 * are leased, so none can be spilled to free space. SPILL_LIMIT: the disk or its limit is full; call
 * plasmid_lease_private. LOST: the file is missing or damaged, and the object is lost. SPILL: the disk failed; the
 * call may be repeated. Errors also: FREED, NOT_SEALED. */
PLASMID_API int32_t plasmid_restore(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                    uint32_t timeout_ms);

/* Starts a restore on the I/O thread, for a caller that must not block. Returns the number of the order, from 1 on;
 * 0: too many orders are open. In both cases the store's loop is woken once, when an order may have ended. Errors:
 * NO_MEMORY, SYSTEM. */
PLASMID_API int32_t plasmid_restore_begin(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                          uint32_t d);

/* Returns the state of an order. 1: it has not ended; the store's loop is woken once when that may have changed. 0:
 * the object can be read. A lease keeps it in place until plasmid_restore_end. Errors: those of plasmid_restore. */
PLASMID_API int32_t plasmid_restore_poll(plasmid_store *store, uint32_t order);

/* Closes an order, whether it has ended or not. Each order must be closed once. */
PLASMID_API int32_t plasmid_restore_end(plasmid_store *store, uint32_t order);

/* Where the payload of a spilled object is. The file may be gone by the time that the caller opens it. */
typedef struct plasmid_disk_place {
	uint64_t offset;       /*   0: of the payload in the file */
	uint64_t bytes;        /*   8 */
	uint64_t sum;          /*  16 */
	uint32_t inband;       /*  24 */
	uint32_t buffers;      /*  28 */
	uint32_t references;   /*  32 */
	uint32_t reserved;     /*  36 */
	uint64_t progress[17]; /*  40: of plasmid_disk_verify */
	char path[576];        /* 176 */
} plasmid_disk_place;

/* Sets *place and the refs that the object contains, and returns 1. Returns 0 if the object is not on disk only, or
 * contains more than `limit` refs. */
PLASMID_API int32_t plasmid_disk_place_of(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                          uint32_t d, plasmid_disk_place *place, plasmid_ref *refs, uint32_t limit);

/* Takes the next piece of the payload, a multiple of 32 bytes unless it is the last one. Returns 1 if the pieces so far
 * are the whole payload as it was written, otherwise 0. */
PLASMID_API int32_t plasmid_disk_verify(plasmid_disk_place *place, const void *bytes, uint64_t count);

/* Removes unused spill files, and compacts files of which less than half is in use. Returns how many files were
 * removed. The core also does this by itself. */
PLASMID_API int32_t plasmid_compact(plasmid_store *store);

/* ---- receiving from other nodes ---------------------------------------------------------------- */

#define PLASMID_CHUNK_BYTES 1048576u /* of a payload; each chunk has a checksum */
#define PLASMID_LENT_BYTES 16777216u /* a transfer of so many is sent without a copy, and ends its connection */
#define PLASMID_BODY_BYTES 512u      /* of an error's body that plasmid_receive_poll returns */

enum plasmid_receive_flag {
	PLASMID_RECEIVE_PROGRESS = 1 /* wake the store's loop after each chunk, and not only at the end */
};

/* One payload to receive. Addresses are those of this process. */
typedef struct plasmid_receive {
	uint64_t host;              /*  0: address of an IPv4 or IPv6 address, or of a host's name, with a 0 byte behind it */
	uint64_t request;           /*  8: address of the HTTP/1.1 request: its first line, its headers and a blank line */
	uint64_t destinations;      /* 16: address of plasmid_span[destination_count], which the payload fills in turn */
	uint64_t offset;            /* 24: where in the payload the response begins: a multiple of PLASMID_CHUNK_BYTES */
	uint32_t request_bytes;     /* 32 */
	uint32_t destination_count; /* 36 */
	uint32_t port;              /* 40 */
	uint32_t connect_ms;        /* 44: greatest time for a connection; 0: 3,000 */
	uint32_t idle_ms;           /* 48: greatest time without a byte; 0: 5,000 */
	uint32_t flags;             /* 52: enum plasmid_receive_flag */
} plasmid_receive;

typedef struct plasmid_received {
	uint64_t bytes;                   /*  0: the payload is right up to here; another order can begin at this offset */
	uint32_t status;                  /*  8: of the HTTP response; 0: there is none yet */
	uint32_t body_bytes;              /* 12: bytes of `body` */
	uint8_t body[PLASMID_BODY_BYTES]; /* 16: the first bytes of a response with an error */
} plasmid_received;

/* Starts to receive a payload on a thread of the core. The response has the status 200 or 206. Its body is the payload in
 * chunks of PLASMID_CHUNK_BYTES, the last one shorter, each followed by the 8 bytes of its plasmid_checksum, the lowest
 * first. The core copies the order, and keeps connections open for the next one. Returns the number of the order, from 1
 * on; 0: this process has too many orders. In both cases the store's loop is woken when an order may have ended. Errors:
 * INVALID, NO_MEMORY, SYSTEM. */
PLASMID_API int32_t plasmid_receive_begin(plasmid_store *store, const plasmid_receive *order);

/* Sets *state. Returns 1 if the order has not ended; the store's loop is woken when that may have changed. 0: the whole
 * payload has arrived. Errors: NODE_UNAVAILABLE: no connection, or it ended early; TIMED_OUT: nothing arrived for
 * `idle_ms`; TRANSFER: the status is another one, the response is malformed, or a checksum is wrong; SYSTEM. After each
 * error, another order can continue at state->bytes. */
PLASMID_API int32_t plasmid_receive_poll(plasmid_store *store, uint32_t order, plasmid_received *state);

/* Closes an order, whether it has ended or not. Each order must be closed once, before its destinations are freed: only then
 * no thread writes to them any more. plasmid_close does so for all orders of the store. */
PLASMID_API int32_t plasmid_receive_end(plasmid_store *store, uint32_t order);

/* ---- sending to other nodes -------------------------------------------------------------------- */

/* One payload to send on a connection that belongs to the caller. Addresses are those of this process. */
typedef struct plasmid_send {
	uint64_t host;       /*  0: address of the other side's IPv4 or IPv6 address, with a 0 byte behind it */
	uint64_t parts;      /*  8: address of plasmid_span[part_count]: the payload */
	uint64_t sums;       /* 16: address of one uint64_t for each chunk of the payload: its checksum, or 0 */
	uint64_t offset;     /* 24: where in the payload to begin: a multiple of PLASMID_CHUNK_BYTES */
	uint32_t part_count; /* 32 */
	uint32_t port;       /* 36: that of the other side */
	uint32_t own_port;   /* 40: that of this side */
	uint32_t idle_ms;    /* 44: greatest time in which the other side takes nothing; 0: 10,000 */
} plasmid_send;

/* Starts to send a payload on a thread of the core, in the form that plasmid_receive_begin describes, but without the checksum
 * of the last chunk. The caller has sent the head of the response. It sends nothing else until the order has ended, and then
 * that checksum. So the other side never has a whole response while the caller still waits for the thread. The core sets
 * `sums`, which must stay valid like the payload until plasmid_send_end. The store's loop is woken when the order has ended.
 * From PLASMID_LENT_BYTES on, the system reads the payload as late as the other side does, so it must stay until the connection has ended.
 * Returns the number of the order, from 1 on; 0: the caller must send the payload, because there are too many orders, or the
 * connection is not known. Errors: INVALID, NO_MEMORY, SYSTEM. */
PLASMID_API int32_t plasmid_send_begin(plasmid_store *store, const plasmid_send *order);

/* Sets *sent to the end of the sent bytes. Returns 1 if the order has not ended, and 0 when everything was sent. Errors:
 * NODE_UNAVAILABLE: the connection has ended; TIMED_OUT: the other side took nothing for `idle_ms`; ABORTED: the payload's
 * memory is gone; SYSTEM. */
PLASMID_API int32_t plasmid_send_poll(plasmid_store *store, uint32_t order, uint64_t *sent);

/* Closes an order, whether it has ended or not. If not, this ends the connection. Each order must be closed once, before its
 * payload ends: only then no thread reads it any more. plasmid_close does so for all orders of the store. */
PLASMID_API int32_t plasmid_send_end(plasmid_store *store, uint32_t order);

/* Computes the checksum of one chunk for a response. */
PLASMID_API int32_t plasmid_checksum(const void *bytes, uint64_t count, uint64_t *sum);

/* ---- waiting ---------------------------------------------------------------------------------- */

/* Returns 0 if a waiter should look at the object: it is sealed, freed or lost. Returns 1 if not; the store's loop
 * is then woken once, when that may have changed. Watch again after each wake-up. */
PLASMID_API int32_t plasmid_watch(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);
/* Writes the results of plasmid_watch for `count` refs to `codes`. Returns how many of them are not 1. */
PLASMID_API int32_t plasmid_watch_many(plasmid_store *store, const plasmid_ref *refs, uint32_t count, int32_t *codes);
/* Like plasmid_watch, until exchange.name is bound to a sealed object. */
PLASMID_API int32_t plasmid_watch_name(plasmid_store *store, uint32_t name_bytes);

/* Like plasmid_watch_name, until exchange.name is bound to another sealed object than the one with this id. Returns 0, and
 * exchange.ref is that object; 1: the name is bound to the object with the id; 2: it is bound to none. */
PLASMID_API int32_t plasmid_watch_rebound(plasmid_store *store, uint32_t name_bytes, uint32_t a, uint32_t b, uint32_t c,
                                          uint32_t d);

/* Ends all watches of this store. While there are any, the notifier thread looks for dead clients 10 times a second. */
PLASMID_API int32_t plasmid_unwatch(plasmid_store *store);

/* Reports that this thread has read all awaited objects that plasmid_events or plasmid_block announced. Until then,
 * objects with an awaited name are protected from eviction, within the limits that segment/awaited_names.h describes. */
PLASMID_API int32_t plasmid_lookup_done(plasmid_store *store);

/* Blocks this thread until plasmid_watch would return 0, for at most `timeout_ms`: TIMED_OUT. Returns 1 if
 * plasmid_collection_asked would return 1: collect garbage, then block again. */
PLASMID_API int32_t plasmid_block(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                  uint32_t timeout_ms);
/* Like plasmid_block, until exchange.name is bound to a sealed object. */
PLASMID_API int32_t plasmid_block_name(plasmid_store *store, uint32_t name_bytes, uint32_t timeout_ms);

/* Ends this process at once when the thread that started it ends, or now if `parent` is not its parent any more. For workers:
 * one that computes does not notice the end of its program in another way. */
PLASMID_API int32_t plasmid_end_with(uint32_t parent);

/* Returns the descriptor that wakes the event loop of this thread. After a datagram, call plasmid_events for each
 * store with this descriptor. All stores that a thread has open on one segment share it. The thread owns it, and
 * must call plasmid_wake_fd_close before it closes it. */
PLASMID_API int32_t plasmid_wake_fd(plasmid_store *store);
/* Tells the core that the thread is about to close its descriptor. */
PLASMID_API int32_t plasmid_wake_fd_close(int32_t fd);

enum plasmid_event {
	PLASMID_EVENT_WAKE = 1,    /* an awaited object or event may be there */
	PLASMID_EVENT_COLLECT = 2, /* another process needs space: call plasmid_collection_asked */
	PLASMID_EVENT_DESTROYED = 4,
	PLASMID_EVENT_STRAY = 8 /* a view was written to: plasmid_next_write_fault returns the object */
};

/* Returns the events since the last call, as bits of enum plasmid_event. */
PLASMID_API int32_t plasmid_events(plasmid_store *store);

/* Returns the groups of names and ids whose waiters may find something new since the last call, as bits. All bits are set if that is not
 * known. Call it after plasmid_events. */
PLASMID_API int32_t plasmid_woken(plasmid_store *store);

/* Returns the bit of the group of exchange.name. That of an id is 1 << id[0] % 32. */
PLASMID_API int32_t plasmid_group_of(plasmid_store *store, uint32_t name_bytes);

/* Asks all processes, and all threads of this one, for a garbage collection, which may free space. */
PLASMID_API int32_t plasmid_request_collection(plasmid_store *store);

/* Returns 1 if the caller should call plasmid_request_collection; 0: the last request is too recent. The pause
 * between two requests is common to all processes; it doubles from 20 ms to 10 s while requests free nothing. */
PLASMID_API int32_t plasmid_collection_due(plasmid_store *store);

/* Reports that a requested collection ended some tokens, which shortens the pause before the next request. */
PLASMID_API int32_t plasmid_collection_helped(plasmid_store *store);

/* Returns how many leases, handles, drafts and subscriptions this process has. If it has none, a collection frees
 * nothing. */
PLASMID_API int32_t plasmid_tokens(plasmid_store *store);

/* Returns how many other processes, and other threads of this one, have the store open or compact its files. If there
 * are none, nobody can free space while this thread blocks. */
PLASMID_API int32_t plasmid_others(plasmid_store *store);

/* Returns 1, once per request, if this thread should collect garbage and then call plasmid_drain; else 0. It is for
 * threads that do not return to their event loop. Takes no lock. */
PLASMID_API int32_t plasmid_collection_asked(plasmid_store *store);

/* Blocks until space may have become free since the last call of this function or of plasmid_request_collection, for
 * at most `timeout_ms`: TIMED_OUT. By then, dead clients have been reaped. */
PLASMID_API int32_t plasmid_wait_space(plasmid_store *store, uint32_t timeout_ms);

/* Adds a waiter to the queue for space, which serves all processes in order. While a waiter is first, others get
 * only space that cannot delay it. Returns the waiter's ticket, from 1 on. */
PLASMID_API int32_t plasmid_queue(plasmid_store *store);

/* Assigns this thread's next puts to its first waiter, whose ticket is given; 0 assigns them to no waiter. A waiting
 * thread must call this at least once a second, because the next waiter becomes the first otherwise. Errors:
 * LOCK_TIMEOUT. */
PLASMID_API int32_t plasmid_queue_try(plasmid_store *store, uint32_t ticket);

/* Removes all waiters of this thread from the queue. Errors: LOCK_TIMEOUT. */
PLASMID_API int32_t plasmid_queue_leave(plasmid_store *store);

/* Requests one PLASMID_EVENT_WAKE for the time when space becomes free. */
PLASMID_API int32_t plasmid_watch_space(plasmid_store *store);

/* ---- subscriptions ----------------------------------------------------------------------------- */

enum plasmid_event_kind {
	PLASMID_KIND_GAP = 0,      /* the reader was too slow and missed events; every subscription reports gaps */
	PLASMID_KIND_EXISTING = 1, /* the object was sealed before the subscription began */
	PLASMID_KIND_SEAL = 2,
	PLASMID_KIND_EVICT = 3,
	PLASMID_KIND_SPILL = 4,
	PLASMID_KIND_RESTORE = 5,
	PLASMID_KIND_FREE = 6,
	PLASMID_KIND_LOST = 7, /* the object was damaged, and is quarantined */
	PLASMID_KIND_DEATH = 8 /* a client died, and was reaped */
};

typedef struct plasmid_event_row {
	uint64_t number; /* grows by 1 with each event of the store; 0 for existing objects and gaps */
	uint64_t at_ms;  /*  8: Unix time in ms; of an existing object: its creation */
	uint64_t bytes;  /* 16: of payload; of a gap: the number of missed events of any kind */
	plasmid_ref ref; /* 24 */
	uint32_t pid;    /* 44: the process that caused the event, made the existing object (0: it has ended), or died */
	uint32_t kind;   /* 48 */
	uint32_t name_bytes;
	uint8_t name[PLASMID_NAME_BYTES]; /* 56 */
} plasmid_event_row;

/* Subscribes to the events whose bits (1 << kind) are set in `kinds`. If `existing` is not 0, the subscription
 * begins with all sealed objects. Returns the subscription's number. While a store has subscribers, small puts take
 * the lock. Errors: LOCK_TIMEOUT: also if a process was in the middle of a put for that long; NO_SPACE: for the ring
 * of events; SUBSCRIPTIONS_FULL. */
PLASMID_API int32_t plasmid_subscribe(plasmid_store *store, uint32_t kinds, uint32_t existing);

/* Reads up to `limit` events. Returns their number; 0: there are none yet, and PLASMID_EVENT_WAKE announces the
 * next. */
PLASMID_API int32_t plasmid_next_events(plasmid_store *store, uint32_t subscription, plasmid_event_row *rows,
                                        uint32_t limit);

/* Returns a token that represents the subscription: the release of its buffer ends the subscription, unless
 * plasmid_unsubscribe did. Call this once per subscription and make the buffer, because only its release recycles
 * the token. */
PLASMID_API int32_t plasmid_subscription_token(plasmid_store *store, uint32_t subscription);

/* Ends a subscription. plasmid_close ends all subscriptions of the store. */
PLASMID_API int32_t plasmid_unsubscribe(plasmid_store *store, uint32_t subscription);

/* ---- inspection -------------------------------------------------------------------------------- */

typedef struct plasmid_stats {
	uint64_t capacity;     /* bytes of the heap */
	uint64_t committed;    /* bytes of the heap that are reserved in the file */
	uint64_t used;         /* heap bytes in use, with padding and the preallocated space of other processes */
	uint64_t largest;      /* size of the largest object that fits without eviction */
	uint64_t metadata;     /* bytes reserved for tables */
	uint64_t file;         /* length of the file */
	uint64_t sealed_total; /* totals since the store was made: */
	uint64_t evicted_total;
	uint64_t freed_total;
	uint64_t recovered_total; /* rebuilds after a death under the lock */
	uint64_t reaped_total;    /* clients that died without closing */
	uint64_t quarantined_total;
	uint64_t quota;          /* of this process; 0: no quota */
	uint64_t charged;        /* with a quota: bytes that the objects made by this process use */
	uint64_t spilled_total;  /* objects moved to disk; the file of an unchanged object is reused */
	uint64_t restored_total; /* objects read back */
	uint64_t spilled_bytes;  /* payload of the objects that are on disk only */
	uint64_t disk_bytes;     /* total size of the spill files */
	uint32_t objects;        /* slots in use, with those of freed objects that are still kept */
	uint32_t evictable;
	uint32_t max_objects;
	uint32_t max_clients;
	uint32_t clients;
	uint32_t leases;  /* objects that this process leases */
	uint32_t handles; /* objects that this process has handles on */
	uint32_t tokens;  /* leases, handles, drafts and subscriptions of this process that have not ended */
	uint32_t subscribers;
	uint32_t spilled; /* objects that are on disk only */
	uint32_t spill_files;
	uint32_t spill_folders; /* 0: the store does not spill */
	uint32_t checksums;     /* 1: payloads in memory get a checksum: PLASMID_OPEN_CHECKSUM */
} plasmid_stats;

/* Writes the figures of a store to `stats`. */
PLASMID_API int32_t plasmid_stats_of(plasmid_store *store, plasmid_stats *stats);

enum plasmid_object_state {
	PLASMID_ABSENT = 0,
	PLASMID_CREATED = 1,
	PLASMID_SEALED = 2,
	PLASMID_FREED = 3,   /* the bytes stay until the last lease ends, the slot until the last handle does */
	PLASMID_GONE = 4,    /* aborted or quarantined while a process had a handle */
	PLASMID_SPILLED = 5, /* sealed, and on disk; plasmid_restore reads it back, unless it is larger than the heap */
	PLASMID_PROMISED = 6 /* its bytes are not here yet, or not any more: plasmid_watch asks the server to fetch them */
};

typedef struct plasmid_object_row {
	plasmid_ref ref;
	uint32_t state;
	uint64_t bytes;   /* 24: payload */
	uint64_t extent;  /* 32: bytes used in the heap */
	uint64_t made_ms; /* 40: Unix time */
	uint32_t pins;
	uint32_t contained;  /* number of sealed objects that contain it */
	uint32_t references; /* number of refs that it contains */
	uint32_t leases;     /* number of processes with leases */
	uint32_t handles;    /* number of processes with handles */
	uint32_t creator;    /* pid */
	uint32_t name_bytes;
	uint32_t mine;                    /* bits of enum plasmid_mine */
	uint8_t name[PLASMID_NAME_BYTES]; /* 80 */
} plasmid_object_row;

/* The relations of this process to an object, and the kind of its pins. */
enum plasmid_mine {
	PLASMID_MINE_LEASED = 1,
	PLASMID_MINE_HANDLED = 2,
	PLASMID_MINE_MADE = 4,
	PLASMID_PINNED = 8,         /* for any process: a pin lasts until an unpin or free */
	PLASMID_PINNED_BY_NAME = 16 /* one of the pins lasts as long as the name: PLASMID_ITEM_PIN_NAME */
};

/* Writes the rows of up to `limit` objects, starting at slot `cursor` (1 for the first call). Returns their number,
 * and sets *next to the next cursor; 0: there are no more objects. */
PLASMID_API int32_t plasmid_list(plasmid_store *store, uint32_t cursor, plasmid_object_row *rows, uint32_t limit,
                                 uint32_t *next);

/* One of the equal parts of the heap, in the order of addresses. */
typedef struct plasmid_heap_part {
	uint64_t kept;  /* bytes of the objects that somebody keeps */
	uint64_t cache; /* bytes of the objects that can be evicted */
} plasmid_heap_part;

/* Divides the heap into `count` parts, and adds some objects to them, starting at slot `cursor` (1 for the first call).
 * Sets *next to the next cursor; 0: the map is complete. The parts must be 0 at first. Objects that change between the
 * calls may be missing or counted twice. Errors: INVALID: a part would be smaller than 64 bytes. */
PLASMID_API int32_t plasmid_heap_map(plasmid_store *store, uint32_t cursor, plasmid_heap_part *parts, uint32_t count,
                                     uint32_t *next);

/* The total of some objects. */
typedef struct plasmid_hold_sum {
	uint64_t bytes;    /* used in the heap */
	uint32_t count;    /* objects */
	uint32_t oldest_s; /* Unix time in seconds at which the oldest was made; 0: there are no objects */
} plasmid_hold_sum;

typedef struct plasmid_holder_row {
	uint32_t pid;             /* 0: row 0, for objects without a process */
	uint32_t epoch;           /* 4: tells apart the clients that had this row one after another */
	plasmid_hold_sum leased;  /*  8: leased objects; in row 0: pinned ones */
	plasmid_hold_sum handled; /* 24: objects with handles; in row 0: contained ones */
	plasmid_hold_sum draft;   /* 40: drafts; in row 0: objects that nothing keeps, which can be evicted */
} plasmid_holder_row;

/* Writes how much each process keeps: row 0 for objects that no process keeps, then a row per live client. Returns
 * the number of rows. */
PLASMID_API int32_t plasmid_holders(plasmid_store *store, plasmid_holder_row *rows, uint32_t limit);

/* Adds the next 512 slots, starting at `cursor` (1 for the first call), to the sums of `rows`, and sets *next to the
 * next cursor; 0: these were the last. `rows` has 1,025 rows, which the caller sets to zero before the first part. Row
 * 0 is as in plasmid_holders; of the others, those with a pid count. */
PLASMID_API int32_t plasmid_holders_part(plasmid_store *store, uint32_t cursor, plasmid_holder_row *rows,
                                         uint32_t *next);

enum plasmid_hold_kind {
	PLASMID_HOLD_DRAFT = 0,
	PLASMID_HOLD_LEASE = 1,
	PLASMID_HOLD_HANDLE = 2,
	PLASMID_HOLD_PIN = 3,        /* has no process: pid 0 */
	PLASMID_HOLD_CONTAINMENT = 4 /* has no process: pid 0 */
};

typedef struct plasmid_hold_row {
	uint32_t pid;
	uint32_t kind;  /* enum plasmid_hold_kind */
	uint32_t count; /* leases or handles of this process, pins, or containers; 1 for another process */
} plasmid_hold_row;

/* Writes up to `limit` rows with the processes, pins and containers that keep one object, in any state. Returns the
 * number of rows. Errors: FREED, LOST. */
PLASMID_API int32_t plasmid_holders_of(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                       uint32_t d, plasmid_hold_row *rows, uint32_t limit);

/* Writes up to `limit` refs of objects that contain the object with this id. Returns their number; call it again while
 * cursor[0] is not 0. The cursor has two words, which are 0 at first. */
PLASMID_API int32_t plasmid_containers_of(plasmid_store *store, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                          uint32_t *cursor, plasmid_ref *containers, uint32_t limit);

enum plasmid_wait_kind {
	PLASMID_WAITS_OBJECT = 1, /* for an object or a name */
	PLASMID_WAITS_SPACE = 2,
	PLASMID_WAITS_EVENT = 4 /* it has subscriptions */
};

typedef struct plasmid_wait_row {
	uint32_t pid;
	uint32_t waits; /* bits of enum plasmid_wait_kind */
} plasmid_wait_row;

/* Writes a row for each process that waits. Returns the number of rows. */
PLASMID_API int32_t plasmid_waits(plasmid_store *store, plasmid_wait_row *rows, uint32_t limit);

enum plasmid_server_change {
	PLASMID_SERVER_KEEP = 0,
	PLASMID_SERVER_CLAIM = 1, /* this process becomes the server, if there is none, until it resigns or ends */
	PLASMID_SERVER_RESIGN = 2,
	PLASMID_SERVER_JOIN = 3, /* claims, and fetches objects from other nodes: the store is a node from now on */
	PLASMID_SERVER_LEAVE = 4 /* resigns, and the store is not a node any more, unless another process is the server */
};

/* Returns the process that was the store's server before the change, or 0. */
PLASMID_API int32_t plasmid_server(plasmid_store *store, uint32_t change);

/* ---- promised objects --------------------------------------------------------------------------
 * An object is promised before its bytes are in the store. Either another node has it, its home, and the server of this
 * store can fetch it; or a process of this store is still to make it. The entry is PROMISED. Refs, pins and containers keep
 * it, a get waits for it, and plasmid_create with PLASMID_ITEM_REMOTE makes the draft with its bytes. A copy of another
 * node's object becomes PROMISED again when its space is needed. */

typedef struct plasmid_home {
	uint64_t node; /* 0: this store */
	uint32_t slot; /* of the object there */
	uint32_t reserved;
} plasmid_home;

typedef struct plasmid_remote {
	plasmid_ref ref;   /*  0: in: the id; out: with the slot here */
	uint32_t state;    /* 20: out: enum plasmid_object_state */
	plasmid_home home; /* 24: in: promise */
	uint32_t token;    /* 40: out: promise: the token of a handle; 0: none */
	int32_t status;    /* 44: out: promise: 0 or an error */
	uint32_t priority; /* 48: out: of its request: 2: somebody waits for it, 1: nobody does yet, 0: there is none */
	uint32_t kept;     /* 52: out: 1: a handle, lease, pin or container of this store keeps it */
} plasmid_remote;

/* Returns 1 if the store is a node of a cluster, else 0. Sets *node to its number in both cases. Takes no lock. */
PLASMID_API int32_t plasmid_node(plasmid_store *store, uint64_t *node);

/* Takes a handle on each object, and promises those that are not in the store. Each row has its own status, and a token if
 * that is 0. An object without a home is lost if this process ends before somebody has made it; a later call by another
 * process takes that over. Returns 0, or the first error of a row: FREED, LOST, TABLE_FULL, NO_SPACE, LOCK_TIMEOUT; NODE_UNAVAILABLE:
 * another node has the object, and no server of this store can fetch it. */
PLASMID_API int32_t plasmid_promise(plasmid_store *store, plasmid_remote *rows, uint32_t count);

/* Promises one new object that a process of this store will make. Returns the token of a handle, and the ref in exchange.ref.
 * Errors: as plasmid_promise. */
PLASMID_API int32_t plasmid_promise_new(plasmid_store *store);

/* Makes a promised object of the first `bytes` bytes of exchange.data, at most 4,096, which hold no refs. Errors: ALREADY_SEALED, FREED, LOST,
 * and those of plasmid_create. */
PLASMID_API int32_t plasmid_fulfil(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                   uint32_t bytes);

/* Like plasmid_fulfil for several objects, whose waiters wake up once. Their bytes follow each other in `payload`; a negative length skips its
 * ref. `codes` gets the result of each, or NOT_SEALED if it was not tried. Errors: those of the lock. */
PLASMID_API int32_t plasmid_fulfil_many(plasmid_store *store, const plasmid_ref *refs, const int32_t *lengths,
                                        const uint8_t *payload, uint32_t count, int32_t *codes);

/* Finds the home of an object in any state. For an object of this store, home.node is 0, and so is home.slot if the
 * process that was to make the object has ended. Errors: FREED, LOST. */
PLASMID_API int32_t plasmid_home_of(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                    plasmid_home *home);

/* Asks the server to fetch an object, with priority 1 or 2 as in plasmid_remote. Returns 0 if the object is here, else 1.
 * Errors: FREED, LOST. NODE_UNAVAILABLE: no server of this store can fetch it. Any code of plasmid_fail, for 250 ms.
 * plasmid_watch and plasmid_block do the same with priority 2, and have the same errors. */
PLASMID_API int32_t plasmid_request(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                    uint32_t priority);

/* For the server: takes up to `limit` requests, those with priority 2 first. Returns their number. An object is returned
 * again if its priority rises, or if it was requested again after a failure, an abort, or a change of the server. */
PLASMID_API int32_t plasmid_requests(plasmid_store *store, plasmid_remote *rows, uint32_t limit);

/* For the server: returns 0 if there are requests, else 1. The store's loop is then woken once when there are some. */
PLASMID_API int32_t plasmid_watch_requests(plasmid_store *store);

/* Reports why a promised object does not arrive. FREED and LOST end the object for good, except that one of another node stays
 * promised while containers have it. Then, and for any other code, the code goes to its waiters, for 250 ms; later calls request the
 * object again. Errors: INVALID: the object was not promised; FREED, LOST. */
PLASMID_API int32_t plasmid_fail(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                 int32_t code);

/* Gives a promised object that is not there yet another home: the store that has made it for the caller. With home->node 0,
 * the caller is to make it from now on. Errors: INVALID: the object was not promised; ALREADY_SEALED: it is here, or arrives now; FREED, LOST. */
PLASMID_API int32_t plasmid_redirect(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                     uint32_t d, const plasmid_home *home);

/* Writes the rows of up to `limit` objects whose home is another node, in any state, starting at slot `cursor` (1 for the
 * first call). Returns their number, and sets *next to the next cursor; 0: there are no more. */
PLASMID_API int32_t plasmid_remotes(plasmid_store *store, uint32_t cursor, plasmid_remote *rows, uint32_t limit,
                                    uint32_t *next);

/* Returns a counter that changes when such an object is promised, ends, is freed, or begins or ceases to be kept. Takes no
 * lock. */
PLASMID_API int32_t plasmid_remote_changes(plasmid_store *store);

/* ---- shared structures --------------------------------------------------------------------------
 * A structure is an object whose bytes all processes change in place: the state of locks, channels and caches. Its name begins
 * with the byte 0xff, which no text contains. So it is never the name of a value. */

typedef struct plasmid_structure {
	uint64_t bytes;   /*  0: in: size, at most PLASMID_STRUCTURE_BYTES; 0: open an existing one; out: its size */
	uint64_t at;      /*  8: out: address of its first byte, valid until the buffer of `context` is released */
	uint64_t context; /* 16: out: argument of plasmid_release for the buffer that represents it */
	uint32_t
			references;  /* 24: in: number of objects that it can contain: see plasmid_contain; out: that of the structure */
	uint32_t first;  /* 28: in: a new structure begins with so many bytes of exchange.data; the others are 0 */
	uint32_t flags;  /* 32: in: PLASMID_ITEM_PIN_NAME: it stays when no process has it open */
	uint32_t made;   /* 36: out: 1: this call made it */
	plasmid_ref ref; /* 40: out */
	uint32_t reserved;
} plasmid_structure;

#define PLASMID_STRUCTURE_BYTES (16u << 20)

/* Opens the structure exchange.name, or makes it. Returns its token, which the other calls take. Errors: NOT_FOUND: `bytes` is
 * 0, and there is none; INVALID: the name does not begin with 0xff; SPILLED: restore structure->ref first; STORE_FULL,
 * TABLE_FULL, NO_MEMORY. */
PLASMID_API int32_t plasmid_structure_open(plasmid_store *store, uint32_t name_bytes, plasmid_structure *structure);

/* Makes the structure contain an object as its reference `index`, from 0 on. It then no longer contains the object that it had
 * there. With slot 0 it has none. Errors: NOT_SEALED, FREED, LOST: of the object, or of the structure; INVALID. */
PLASMID_API int32_t plasmid_contain(plasmid_store *store, uint32_t structure, uint32_t index, uint32_t slot, uint32_t a,
                                    uint32_t b, uint32_t c, uint32_t d);

/* Wakes the threads that called plasmid_listen with the same key. */
PLASMID_API int32_t plasmid_notify(plasmid_store *store, uint32_t key);

/* Asks for one PLASMID_EVENT_WAKE after the next plasmid_notify with this key, or after the death of a process. Call it before each look at
 * the structure. Other changes of the store may wake the loop, too. */
PLASMID_API int32_t plasmid_listen(plasmid_store *store, uint32_t key);

/* ---- claims: locks, semaphores, and the right to compute a value --------------------------------
 * A structure for claims has a header of 64 bytes, which the caller may use, and then rows of PLASMID_CLAIM_BYTES. A key uses
 * one group of PLASMID_CLAIM_GROUP rows, so a structure for many keys has several groups.
 *
 * A claim belongs to the thread that opened the store, and ends with it. Permits go to the claims of a key in the order of arrival.
 * A thread that has just had permits may take some again for PLASMID_CLAIM_TURN_MS, because a lock that changes the process each
 * time is slow. */

#define PLASMID_CLAIM_BYTES 48u
#define PLASMID_CLAIM_GROUP 64u
#define PLASMID_CLAIM_TURN_MS 1u

typedef struct plasmid_claimed {
	uint64_t token; /*  0: of an owner: greater than that of every earlier owner */
	uint32_t row;   /*  8: the claim; 0: there is none */
	uint32_t pid;   /* 12: the process that has waited longest, or has the permits */
} plasmid_claimed;

enum plasmid_claim_flag {
	PLASMID_CLAIM_WAIT =
			1,                 /* the claim stays if there is no permit. The store's loop is woken once when it may get one */
	PLASMID_CLAIM_ALL = 2, /* end: wake all claims of the key, and not only the next one */
	PLASMID_CLAIM_JOIN =
			4 /* the permits are added to a claim with permits that this thread has for the key, if there is one */
};

/* Claims `permits` of the `limit` permits of a key. `row` is that of a waiting claim; 0: a new one. Returns 1 if the claim has them,
 * 0 if not, and writes a plasmid_claimed to the start of the exchange. Call it again after each wake-up. Errors: TABLE_FULL: the key
 * has too many claims; INVALID; FREED: the structure has ended. */
PLASMID_API int32_t plasmid_claim(plasmid_store *store, uint32_t structure, uint32_t row, uint32_t key_low,
                                  uint32_t key_high, uint32_t permits, uint32_t limit, uint32_t flags);

/* Returns so many permits of a claim, and ends it when it has none left. With 0 permits it ends in any case, also if it still
 * waits. Returns 1, or 0 if it had ended. */
PLASMID_API int32_t plasmid_claim_end(plasmid_store *store, uint32_t structure, uint32_t row, uint32_t permits,
                                      uint32_t flags);

/* Returns 1 if this thread still has the permits of a claim, else 0. */
PLASMID_API int32_t plasmid_claim_holds(plasmid_store *store, uint32_t structure, uint32_t row);

/* Returns 1 if another claim waits for the key of this one, else 0. */
PLASMID_API int32_t plasmid_claim_awaited(plasmid_store *store, uint32_t structure, uint32_t row);

typedef struct plasmid_claim_row {
	uint64_t token;   /*  0: of an owner: its token; of a waiter: it grows with the order of arrival */
	uint64_t key;     /*  8 */
	uint32_t pid;     /* 16 */
	uint32_t permits; /* 20 */
	uint32_t owns;    /* 24: 1: it has the permits; 0: it waits for them */
	uint32_t ms;      /* 28: since then */
} plasmid_claim_row;

/* Writes up to `limit` rows with the claims of a structure. Returns their number. */
PLASMID_API int32_t plasmid_claims(plasmid_store *store, uint32_t structure, plasmid_claim_row *rows, uint32_t limit);

/* ---- limits: how often each key may be used ------------------------------------------------------
 * A structure for limits is a table of fixed size, in groups of PLASMID_LIMIT_GROUP_BYTES. */

#define PLASMID_LIMIT_GROUP_BYTES 4096u
#define PLASMID_LIMIT_GROUP_KEYS 31u

typedef struct plasmid_limited {
	uint32_t remaining; /* uses that are left now */
	uint32_t retry_ms;  /* 0, or the time after which the refused uses may fit */
} plasmid_limited;

/* Counts `uses` of the key exchange.name, unless it would have more than `limit` within the last `window_ms`. Returns 1 if they
 * are counted, else 0, and writes a plasmid_limited to the start of the exchange. Errors: INVALID; FREED: the structure has
 * ended. */
PLASMID_API int32_t plasmid_limit(plasmid_store *store, uint32_t structure, uint32_t key_bytes, uint32_t uses,
                                  uint32_t limit, uint32_t window_ms);

/* As plasmid_limit, for a thread whose clock a test controls. `now_ms` takes the place of the limiter's clock, which is
 * plasmid_clock_ms plus the 32-bit lead at byte PLASMID_LIMIT_LEAD_AT of the structure. */
#define PLASMID_LIMIT_LEAD_AT 4u
PLASMID_API int32_t plasmid_limit_at(plasmid_store *store, uint32_t structure, uint32_t key_bytes, uint32_t uses,
                                     uint32_t limit, uint32_t window_ms, double now_ms);

/* ---- channels -----------------------------------------------------------------------------------
 * A channel is a structure that begins with a plasmid_channel and has PLASMID_CHANNEL_BYTES(capacity) bytes and `capacity`
 * references. Each message is an object that the channel contains.
 *
 * The calls send and receive messages through exchange.data: one after the other, each at a multiple of 8 bytes, and with a
 * plasmid_message in front of its bytes. */

#define PLASMID_CHANNEL_FIXED 20224u
#define PLASMID_CHANNEL_ROW_BYTES 40u
#define PLASMID_CHANNEL_BYTES(capacity) (PLASMID_CHANNEL_FIXED + (capacity)*PLASMID_CHANNEL_ROW_BYTES)
#define PLASMID_CHANNEL_PARTIES 64u /* receivers; also senders that wait */

enum plasmid_channel_mode {
	PLASMID_CHANNEL_QUEUE = 0, /* each message is for one receiver */
	PLASMID_CHANNEL_FANOUT = 1 /* each message is for all receivers that are present */
};

/* The behaviour of a sender when the channel is full. */
enum plasmid_channel_overflow {
	PLASMID_CHANNEL_WAIT = 0,
	PLASMID_CHANNEL_DROP = 1, /* the oldest messages end */
	PLASMID_CHANNEL_ERROR = 2
};

typedef struct plasmid_channel {
	uint32_t capacity;        /*  0: in messages; these three never change */
	uint32_t mode;            /*  4 */
	uint32_t overflow;        /*  8 */
	uint32_t changing;        /* 12: 1 in a new channel, and while a call changes it */
	uint32_t ended;           /* 16: nothing more is sent */
	uint32_t waiting_senders; /* 20: they want to know when a message is taken: see plasmid_channel_settle */
	uint32_t ready;           /* 24: messages that no receiver has */
	uint32_t version;         /* 28: the format version minus 1; do not use a channel that has another value than 0 */
} plasmid_channel;

typedef struct plasmid_message {
	int32_t
			bytes; /*  0: of the message, which follows; out: LARGE: read the object `ref` in place; SPILLED: restore it first */
	uint32_t
			inband; /*  4: out: its parts, as after plasmid_peek. LARGE, SPILLED: its bytes if it shares the object, else 0 */
	uint32_t buffers;  /*  8: out. LARGE, SPILLED: its offset in a shared object */
	uint32_t row;      /* 12: out: see plasmid_channel_settle */
	uint32_t attempts; /* 16: out: how often the message was received */
	uint32_t state_at; /* 20: out: offset of its state in the structure; 0: the receiver has taken the message already */
	uint32_t state;    /* 24: out: the state as it is now */
	plasmid_ref ref;   /* 28: out */
} plasmid_message;

/* Before a receiver gives a message to the program, it changes the state from `state` to one of these by a compare-and-swap. If that
 * fails, another receiver has the message. So a message is lost only with the process that works on it. */
#define PLASMID_MESSAGE_TAKEN(state) ((state) + 1)  /* the message ends; its space is free with the next call */
#define PLASMID_MESSAGE_LEASED(state) ((state) + 2) /* it ends with plasmid_channel_settle, and otherwise comes again */

/* Result of some calls: the channel has ended. */
#define PLASMID_CHANNEL_ENDED INT32_MAX

/* Adds this thread as a receiver, or as a sender that waits. Returns its row. Errors: TABLE_FULL: there are PLASMID_CHANNEL_PARTIES. */
PLASMID_API int32_t plasmid_channel_join(plasmid_store *store, uint32_t structure, uint32_t sends);

/* Removes a row of plasmid_channel_join. Other receivers get the messages that a receiver has not taken. */
PLASMID_API int32_t plasmid_channel_leave(plasmid_store *store, uint32_t structure, uint32_t row, uint32_t sends);

/* Sends `count` messages, the first of which is at `at` in exchange.data. Returns how many the channel took; ENDED. With the row of a waiting sender (else 0), the
 * store's loop is woken when there is place for more. Errors: those of plasmid_put_small, if it sent none. */
PLASMID_API int32_t plasmid_channel_send(plasmid_store *store, uint32_t structure, uint32_t sender, uint32_t at,
                                         uint32_t count);

/* Sends an existing object. Returns 1; 0 if there is no place; 2 if nobody will receive it; ENDED. `sender` as before. Errors: NOT_SEALED, FREED, LOST. */
PLASMID_API int32_t plasmid_channel_send_object(plasmid_store *store, uint32_t structure, uint32_t sender,
                                                uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);

/* Receives up to `limit` messages. Returns their number; ENDED if there will be none. The receiver's former batch ends: its messages
 * that were not taken come again. With `waits`, and if there is no message, the store's loop is woken when there may be one. */
PLASMID_API int32_t plasmid_channel_receive(plasmid_store *store, uint32_t structure, uint32_t receiver, uint32_t limit,
                                            uint32_t waits);

/* Ends a message that the receiver has taken or leased; with `again`, it is delivered again. Returns 1, or 0 if the receiver does not have it. Row 0
 * ends all messages of its batch that it has taken, which lets a waiting sender go on. */
PLASMID_API int32_t plasmid_channel_settle(plasmid_store *store, uint32_t structure, uint32_t receiver, uint32_t row,
                                           uint32_t again);

/* Ends the channel: no further messages are sent. */
PLASMID_API int32_t plasmid_channel_end(plasmid_store *store, uint32_t structure);

typedef struct plasmid_channel_state {
	uint64_t dropped;   /*  0: messages that ended because the channel was full */
	uint32_t length;    /*  8: messages that are not taken, or not done */
	uint32_t receivers; /* 12 */
} plasmid_channel_state;

/* Writes a plasmid_channel_state to exchange.data. */
PLASMID_API int32_t plasmid_channel_look(plasmid_store *store, uint32_t structure);

/* Sends a state, such as "READY=1", to the socket that systemd names in NOTIFY_SOCKET. "RELOADING=1" gets the time that
 * systemd wants with it. Errors: SYSTEM. */
PLASMID_API int32_t plasmid_tell_supervisor(const char *socket, const char *text);

/* Checks the whole segment under the lock, and recounts everything that is derived. Errors: CORRUPT: the detail
 * names the first fault, and the next call rebuilds the derived tables. */
PLASMID_API int32_t plasmid_check(plasmid_store *store);

/* Like plasmid_check, but a fault stays as it is. */
PLASMID_API int32_t plasmid_verify(plasmid_store *store);

/* The progress of plasmid_check_payloads. All fields are 0 at first. */
typedef struct plasmid_payload_check {
	uint64_t bytes;     /*  0: of the verified payloads */
	uint32_t verified;  /*  8: objects whose payload has its checksum */
	uint32_t unchecked; /* 12: objects without one: sealed before the store had checksums, or shared structures */
	uint32_t cursor;    /* 16: the next slot; 0: all objects were checked */
	uint32_t reserved;
} plasmid_payload_check;

/* Verifies the payloads of some objects in memory, without the lock, and adds them to `check`. Writes a row for each
 * damaged object, and returns their number. With `repairs`, such an object is quarantined. If its file on disk or another
 * node still has its bytes, the next read fetches them. The state in the row tells which. Errors: INVALID: the store has no
 * checksums. */
PLASMID_API int32_t plasmid_check_payloads(plasmid_store *store, uint32_t repairs, plasmid_payload_check *check,
                                           plasmid_object_row *rows, uint32_t limit);

/* Returns free pages at the end of the heap to the system. Returns their size in MiB. */
PLASMID_API int32_t plasmid_trim(plasmid_store *store);

/* Like plasmid_trim, but returns bytes. */
PLASMID_API int64_t plasmid_trim_bytes(plasmid_store *store);

/* Looks for clients that died, and ends their leases, handles and drafts. Returns how many there were. The core does
 * this by itself while a process waits for an object or for space, and plasmid_open does it for the client slot that
 * it takes. */
PLASMID_API int32_t plasmid_reap(plasmid_store *store);

/* Returns 1 if a process with this pid has the store open in another pid namespace, such as that of a container. There,
 * the pid means another process. Otherwise 0. */
PLASMID_API int32_t plasmid_is_elsewhere(plasmid_store *store, uint32_t pid);

/* ---- for tests --------------------------------------------------------------------------------- */

/* Keeps the store's lock for `ms` milliseconds, as a slow or stopped owner does. */
PLASMID_API int32_t plasmid_test_hold_lock(plasmid_store *store, uint32_t ms);

/* Kills this process (SIGKILL) when it reaches the named failpoint for the `nth` time. The prefix "stop:" stops it
 * instead (SIGSTOP). Errors: PLATFORM in release builds. */
PLASMID_API int32_t plasmid_test_crash_at(const char *point, uint32_t nth);

/* ---- names of the first release ------------------------------------------------------------------
 * Deprecated. Each function calls the one beside it. */

typedef plasmid_write_fault plasmid_stray_row;

/* plasmid_retain */
PLASMID_API int32_t plasmid_hold(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d);
/* plasmid_lease_nonblocking */
PLASMID_API int32_t plasmid_lease_at_hand(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                          uint32_t d);
/* plasmid_lease_private */
PLASMID_API int32_t plasmid_lease_apart(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                        uint32_t d);
/* plasmid_touch */
PLASMID_API int32_t plasmid_refresh(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c,
                                    uint32_t d);
/* plasmid_holders_of */
PLASMID_API int32_t plasmid_holds(plasmid_store *store, uint32_t slot, uint32_t a, uint32_t b, uint32_t c, uint32_t d,
                                  plasmid_hold_row *rows, uint32_t limit);
/* plasmid_write_fault_count */
PLASMID_API const uint32_t *plasmid_turned(plasmid_store *store);
/* plasmid_next_write_fault */
PLASMID_API int32_t plasmid_stray(plasmid_store *store, plasmid_stray_row *row);
/* plasmid_spill */
PLASMID_API int32_t plasmid_spill_out(plasmid_store *store, uint64_t bytes);
/* plasmid_restore_poll */
PLASMID_API int32_t plasmid_restore_look(plasmid_store *store, uint32_t order);
/* plasmid_compact */
PLASMID_API int32_t plasmid_tidy(plasmid_store *store);
/* plasmid_wait_space */
PLASMID_API int32_t plasmid_wait_room(plasmid_store *store, uint32_t timeout_ms);
/* plasmid_watch_space */
PLASMID_API int32_t plasmid_watch_room(plasmid_store *store);
/* Retired: plasmid_attach_buffer if `leaving` is 0, else INVALID. */
PLASMID_API int32_t plasmid_unview(plasmid_store *store, uint32_t draft, uint32_t leaving);

#ifdef __cplusplus
}
#endif

#endif
