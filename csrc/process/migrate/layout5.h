/* layout5.h - segment layout 5, as released. These definitions are frozen.
 *
 * Only what the migration reads is described. The file defines all its own constants, so that changes elsewhere cannot
 * affect it.
 *
 *   0              superblock
 *   clients_at     client[max_clients]
 *   entries_at     entry[max_objects + 1]
 *   files_at       spill_file[4096]            \
 *   locations_at   location[max_objects + 1]    | only in stores that spill
 *   spill_at       spill                       /
 *   heap_at        payloads, up to the end of the file */
#ifndef PM_PROCESS_MIGRATE_LAYOUT5_H
#define PM_PROCESS_MIGRATE_LAYOUT5_H

#include <stddef.h>
#include <stdint.h>

#define PM5_MAGIC 0x31644d534c50ull
#define PM5_VERSION 5u
#define PM5_FINGERPRINT 0xdab7e1643cf4dd59ull
#define PM5_PAGE 4096u
#define PM5_GRANULE 64u
#define PM5_MAX_CLIENTS 1024u
#define PM5_MAX_OBJECTS (1u << 30)
#define PM5_MAX_CAPACITY (1ull << 37)
#define PM5_SPILL_DIRECTORIES 8u
#define PM5_SPILL_PATH 256u
#define PM5_SPILL_FILES 4096u
#define PM5_TOMBSTONES 1024u
#define PM5_LOCK_BYTES_AT (1ull << 40) /* client i locks the file byte at this offset + i while attached */

typedef struct pm5_plan {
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
	uint64_t generation;
	uint64_t seal;
} pm5_plan;

typedef struct pm5_superblock {
	pm5_plan plan;
	uint64_t pad_plan[3];
	uint32_t lock;
	uint32_t destroyed;
	uint32_t recovered;
	uint32_t reaped, quarantined;
	uint32_t subscribers;
	uint32_t damaged;
	uint32_t pad_lock[9];
	uint32_t collect;
	uint32_t space_watchers;
	uint32_t tombstone_cursor;
	uint32_t pad_collect[13];
	uint32_t entries_reserved;
	uint32_t nodes_reserved;
	uint32_t committed;
	uint32_t touched;
	uint32_t trims;
	uint32_t pad_marks[11];
	uint32_t entries_used;
	uint32_t free_slot;
	uint32_t objects;
	uint32_t name_buckets;
	uint32_t names;
	uint32_t lru_head, lru_tail, evictable;
	uint32_t drop_head, drop_tail;
	uint64_t clock;
	uint64_t order;
	uint64_t event_head, event_tail, event_next;
	uint64_t sealed_total, evicted_total, freed_total;
	uint8_t heap[792];
	uint32_t tombstones[PM5_TOMBSTONES][4];
} pm5_superblock;

typedef struct pm5_client {
	uint32_t epoch;
	uint32_t state;
	uint32_t pid;
	uint8_t rest[116];
} pm5_client;

typedef struct pm5_entry {
	uint64_t word; /* bit fields, high to low: version:32, creator slot + 1:16, preallocated:8, state:8 */
	uint32_t id[4];
	uint64_t bytes;
	uint32_t start, granules;
	uint32_t inband, buffers;
	uint32_t references;
	uint32_t linked;
	uint32_t check;
	uint32_t creator_epoch;
	uint64_t name_order;
	uint64_t stamp;
	uint32_t pins;
	uint16_t name_bytes;
	uint16_t name_capacity;
	uint32_t made_s;
	uint32_t contained, node, free_next, name_next, lru_prev, lru_next;
	uint8_t in_lru, in_drop, bits, reserves;
	uint32_t name_hash;
	uint32_t cold;
} pm5_entry;

typedef struct pm5_location {
	uint64_t file_offset;
	uint64_t sum;
	uint64_t trailer;
	uint64_t target;
	uint32_t restorer;
	uint32_t check;
	uint32_t target_node;
	uint32_t used_version;
	uint64_t used;
	uint64_t reserved;
} pm5_location;

typedef struct pm5_spill_file {
	uint64_t number;
	uint64_t bytes;
	uint32_t state;
	uint32_t owner;
	uint32_t folder;
	uint32_t live;
	uint64_t live_bytes;
} pm5_spill_file;

typedef struct pm5_spill {
	char folders[PM5_SPILL_DIRECTORIES][PM5_SPILL_PATH];
	uint64_t limit;
	uint64_t file_bytes;
	uint64_t numbers;
	uint32_t busy;
	uint32_t needs_compaction;
	uint64_t mark;
	uint64_t spilled_total, restored_total;
	uint64_t disk_bytes;
	uint64_t spilled_bytes;
	uint32_t spilled;
	uint32_t path_hash;
} pm5_spill;

#define PM5_AT(type, field, at) _Static_assert(offsetof(type, field) == (at), "layout 5")

_Static_assert(sizeof(pm5_plan) == 168, "layout 5");
PM5_AT(pm5_plan, magic, 0);
PM5_AT(pm5_plan, version, 8);
PM5_AT(pm5_plan, page, 12);
PM5_AT(pm5_plan, fingerprint, 16);
PM5_AT(pm5_plan, capacity, 24);
PM5_AT(pm5_plan, max_objects, 32);
PM5_AT(pm5_plan, max_clients, 36);
PM5_AT(pm5_plan, holder_words, 40);
PM5_AT(pm5_plan, flags, 44);
PM5_AT(pm5_plan, clients_at, 48);
PM5_AT(pm5_plan, waits_at, 56);
PM5_AT(pm5_plan, names_at, 64);
PM5_AT(pm5_plan, entries_at, 72);
PM5_AT(pm5_plan, holder_bits_at, 80);
PM5_AT(pm5_plan, nodes_at, 88);
PM5_AT(pm5_plan, events_at, 96);
PM5_AT(pm5_plan, heap_at, 104);
PM5_AT(pm5_plan, file_bytes, 112);
PM5_AT(pm5_plan, spill_at, 120);
PM5_AT(pm5_plan, locations_at, 128);
PM5_AT(pm5_plan, files_at, 136);
PM5_AT(pm5_plan, spill_folders, 144);
PM5_AT(pm5_plan, spill_sum, 148);
PM5_AT(pm5_plan, generation, 152);
PM5_AT(pm5_plan, seal, 160);
_Static_assert(sizeof(pm5_superblock) == 17664, "layout 5");
PM5_AT(pm5_superblock, plan, 0);
PM5_AT(pm5_superblock, lock, 192);
PM5_AT(pm5_superblock, destroyed, 196);
PM5_AT(pm5_superblock, recovered, 200);
PM5_AT(pm5_superblock, reaped, 204);
PM5_AT(pm5_superblock, quarantined, 208);
PM5_AT(pm5_superblock, subscribers, 212);
PM5_AT(pm5_superblock, damaged, 216);
PM5_AT(pm5_superblock, collect, 256);
PM5_AT(pm5_superblock, space_watchers, 260);
PM5_AT(pm5_superblock, tombstone_cursor, 264);
PM5_AT(pm5_superblock, entries_reserved, 320);
PM5_AT(pm5_superblock, nodes_reserved, 324);
PM5_AT(pm5_superblock, committed, 328);
PM5_AT(pm5_superblock, touched, 332);
PM5_AT(pm5_superblock, trims, 336);
PM5_AT(pm5_superblock, entries_used, 384);
PM5_AT(pm5_superblock, free_slot, 388);
PM5_AT(pm5_superblock, objects, 392);
PM5_AT(pm5_superblock, name_buckets, 396);
PM5_AT(pm5_superblock, names, 400);
PM5_AT(pm5_superblock, lru_head, 404);
PM5_AT(pm5_superblock, lru_tail, 408);
PM5_AT(pm5_superblock, evictable, 412);
PM5_AT(pm5_superblock, drop_head, 416);
PM5_AT(pm5_superblock, drop_tail, 420);
PM5_AT(pm5_superblock, clock, 424);
PM5_AT(pm5_superblock, order, 432);
PM5_AT(pm5_superblock, event_head, 440);
PM5_AT(pm5_superblock, event_tail, 448);
PM5_AT(pm5_superblock, event_next, 456);
PM5_AT(pm5_superblock, sealed_total, 464);
PM5_AT(pm5_superblock, evicted_total, 472);
PM5_AT(pm5_superblock, freed_total, 480);
PM5_AT(pm5_superblock, heap, 488);
PM5_AT(pm5_superblock, tombstones, 1280);
_Static_assert(sizeof(pm5_client) == 128, "layout 5");
PM5_AT(pm5_client, epoch, 0);
PM5_AT(pm5_client, state, 4);
PM5_AT(pm5_client, pid, 8);
_Static_assert(sizeof(pm5_entry) == 128, "layout 5");
PM5_AT(pm5_entry, word, 0);
PM5_AT(pm5_entry, id, 8);
PM5_AT(pm5_entry, bytes, 24);
PM5_AT(pm5_entry, start, 32);
PM5_AT(pm5_entry, granules, 36);
PM5_AT(pm5_entry, inband, 40);
PM5_AT(pm5_entry, buffers, 44);
PM5_AT(pm5_entry, references, 48);
PM5_AT(pm5_entry, linked, 52);
PM5_AT(pm5_entry, check, 56);
PM5_AT(pm5_entry, creator_epoch, 60);
PM5_AT(pm5_entry, name_order, 64);
PM5_AT(pm5_entry, stamp, 72);
PM5_AT(pm5_entry, pins, 80);
PM5_AT(pm5_entry, name_bytes, 84);
PM5_AT(pm5_entry, name_capacity, 86);
PM5_AT(pm5_entry, made_s, 88);
PM5_AT(pm5_entry, contained, 92);
PM5_AT(pm5_entry, node, 96);
PM5_AT(pm5_entry, free_next, 100);
PM5_AT(pm5_entry, name_next, 104);
PM5_AT(pm5_entry, lru_prev, 108);
PM5_AT(pm5_entry, lru_next, 112);
PM5_AT(pm5_entry, in_lru, 116);
PM5_AT(pm5_entry, in_drop, 117);
PM5_AT(pm5_entry, reserves, 119);
PM5_AT(pm5_entry, name_hash, 120);
PM5_AT(pm5_entry, cold, 124);
_Static_assert(sizeof(pm5_location) == 64, "layout 5");
PM5_AT(pm5_location, file_offset, 0);
PM5_AT(pm5_location, sum, 8);
PM5_AT(pm5_location, trailer, 16);
PM5_AT(pm5_location, target, 24);
PM5_AT(pm5_location, restorer, 32);
PM5_AT(pm5_location, check, 36);
PM5_AT(pm5_location, target_node, 40);
PM5_AT(pm5_location, used_version, 44);
PM5_AT(pm5_location, used, 48);
PM5_AT(pm5_location, reserved, 56);
_Static_assert(sizeof(pm5_spill_file) == 40, "layout 5");
PM5_AT(pm5_spill_file, number, 0);
PM5_AT(pm5_spill_file, bytes, 8);
PM5_AT(pm5_spill_file, state, 16);
PM5_AT(pm5_spill_file, owner, 20);
PM5_AT(pm5_spill_file, folder, 24);
PM5_AT(pm5_spill_file, live, 28);
PM5_AT(pm5_spill_file, live_bytes, 32);
_Static_assert(sizeof(pm5_spill) == 2128, "layout 5");
PM5_AT(pm5_spill, folders, 0);
PM5_AT(pm5_spill, limit, 2048);
PM5_AT(pm5_spill, file_bytes, 2056);
PM5_AT(pm5_spill, numbers, 2064);
PM5_AT(pm5_spill, busy, 2072);
PM5_AT(pm5_spill, needs_compaction, 2076);
PM5_AT(pm5_spill, mark, 2080);
PM5_AT(pm5_spill, spilled_total, 2088);
PM5_AT(pm5_spill, restored_total, 2096);
PM5_AT(pm5_spill, disk_bytes, 2104);
PM5_AT(pm5_spill, spilled_bytes, 2112);
PM5_AT(pm5_spill, spilled, 2120);
PM5_AT(pm5_spill, path_hash, 2124);

#undef PM5_AT

#endif
