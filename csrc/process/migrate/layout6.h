/* layout6.h - segment layout 6, as released. These definitions are frozen.
 *
 * Only what the migration reads is described. Entries, disk locations, spill files and spill settings are those of
 * layout 5, and so are the limits. Layout 6 adds these:
 *
 *   a heap that can grow, and tables that follow it in a store that was converted from layout 5
 *   pin records and promised objects among the entries
 *   promises_at    promise[max_objects + 1]   if superblock.promises is set
 *   sums_at        u64[max_objects + 1]       if superblock.sums is set */
#ifndef PM_PROCESS_MIGRATE_LAYOUT6_H
#define PM_PROCESS_MIGRATE_LAYOUT6_H

#include "process/migrate/layout5.h"

#define PM6_VERSION 6u
#define PM6_FINGERPRINT 0x522e491e5a79f99cull
#define PM6_CLIENT_BYTES 192u
#define PM6_PROMISES 0x6d6f7270u /* values of the superblock's fields with the same names, if they are set */
#define PM6_NODE 0x65646f6eu
#define PM6_SUMS 0x736d7573u
#define PM6_STATE_PIN 0x78u
#define PM6_NAME_PINS 8u /* in an entry's `bits` */
#define PM6_EXPIRES 32u  /* in an entry's `bits`; `cold` is then the expiry time */

typedef struct pm6_plan {
	uint64_t magic;
	uint32_t version;
	uint32_t page;
	uint64_t fingerprint;
	uint64_t capacity;
	uint32_t max_objects;
	uint32_t max_clients;
	uint32_t holder_words;
	uint32_t flags;
	uint64_t clients_at, waits_at, names_at, entries_at, holder_bits_at, nodes_at, events_at, heap_at, file_bytes;
	uint64_t spill_at, locations_at, files_at;
	uint32_t spill_folders;
	uint32_t spill_sum;
	uint64_t generation; /* up to here, this is a pm5_plan */
	uint64_t tables_at, promises_at, promise_heads_at;
	uint64_t capacity_limit;
	uint32_t first_objects;
	uint32_t reserved;
	uint64_t sums_at;
	uint64_t spare[7];
	uint64_t seal;
} pm6_plan;

typedef struct pm6_superblock {
	pm6_plan plan;
	uint32_t skip_lock[28];
	uint32_t destroyed;
	uint32_t skip_damaged[2];
	uint32_t recovered, reaped, quarantined;
	uint32_t skip_pins[5];
	uint32_t sums;
	uint32_t granules, granules_complement; /* the heap's current size */
	uint32_t skip_line[2];
	uint32_t collect, space_watchers, tombstone_cursor;
	uint32_t skip_collect[13];
	uint32_t entries_reserved, nodes_reserved, committed, touched, trims;
	uint32_t skip_lists[23];
	uint64_t sealed_total, evicted_total;
	uint32_t skip_expiry[12];
	uint64_t event_next, freed_total;
	uint32_t skip_bins[7];
	uint32_t heap_maximum; /* the allocator's copy of `granules` */
	uint32_t skip_heap[200];
	uint32_t promises, node, servers, promise_changes;
	uint32_t skip_promises[12];
	uint32_t tombstones[PM5_TOMBSTONES][4];
} pm6_superblock;

/* The start of a client's record. In layout 5, only the fields of pm5_client are valid. */
typedef struct pm6_client {
	uint32_t epoch;
	uint32_t state;
	uint32_t pid;
	uint32_t file;
	uint64_t opened_ms;
} pm6_client;

typedef struct pm6_promise {
	uint64_t node;
	uint32_t slot;
	uint32_t check;
	uint32_t derived[6];
} pm6_promise;

#define PM6_AT(type, field, at) _Static_assert(offsetof(type, field) == (at), "layout 6")

PM6_AT(pm6_plan, generation, offsetof(pm5_plan, generation));
PM6_AT(pm6_plan, seal, 264);
PM6_AT(pm6_superblock, destroyed, 384);
PM6_AT(pm6_superblock, sums, 428);
PM6_AT(pm6_superblock, collect, 448);
PM6_AT(pm6_superblock, entries_reserved, 512);
PM6_AT(pm6_superblock, sealed_total, 624);
PM6_AT(pm6_superblock, event_next, 688);
PM6_AT(pm6_superblock, heap_maximum, 732);
PM6_AT(pm6_superblock, promises, 1536);
PM6_AT(pm6_superblock, tombstones, 1600);
_Static_assert(sizeof(pm6_promise) == 40, "layout 6");

#undef PM6_AT

#endif
