/* mapping_table.h - the table of this process's mappings of segments; see view_mapping.h */
#ifndef PM_SEGMENT_MAPPING_TABLE_H
#define PM_SEGMENT_MAPPING_TABLE_H

#include "segment/client/client.h"

#define PM_MAPPINGS 4096u /* maximum number of mappings per process, across all its stores */
/* The first rows of the table are reserved for the three mappings that each open store needs, so that per-object
 * mappings never prevent opening a store. */
#define PM_MAPPINGS_OF_STORES 512u

enum pm_mapping_kind {
	PM_MAPPING_NONE,
	PM_MAPPING_TAKEN,  /* reserved, but not initialized */
	PM_MAPPING_IDLE,   /* an OBJECT mapping without a lease; see idle_mappings.h */
	PM_MAPPING_FORKED, /* inaccessible: the parent of this process had views there before the fork */
	PM_MAPPING_FILE,
	PM_MAPPING_HEAP,
	PM_MAPPING_PEEK,
	PM_MAPPING_OBJECT,
	PM_MAPPING_DISK,
	PM_MAPPING_PRIVATE
};

/* The copy-on-write state of a mapping, or in pm_client.views.cow_states, of an object's part of the heap mapping. */
enum pm_cow_state {
	PM_COW_SHARED,
	PM_COW_PENDING,
	PM_COW_PRIVATE
};

/* A consistent copy of a row of the table. */
typedef struct pm_mapping {
	uint32_t index, kind;
	uint32_t slot; /* for OBJECT, DISK and PRIVATE mappings */
	uintptr_t address;
	uint64_t bytes;
	uint64_t at; /* offset of the first byte in the store's file; unused for DISK */
	pm_client *client;
} pm_mapping;

/* The page tables of an OBJECT mapping; see page_tables.h. Guarded by the store's lock. */
typedef struct pm_page_tables {
	uint32_t later_reads; /* of the same extent */
	uint8_t passes;
	bool is_offered, are_gone;
} pm_page_tables;

typedef struct pm_mapping_row {
	uint32_t version; /* seqlock counter: odd while the row is being changed */
	uint32_t kind, slot;
	uint32_t cow_state; /* for OBJECT, DISK and PRIVATE mappings */
	/* leases that use this per-object mapping; 0 for a copy mapped over HEAP; guarded by the store's lock */
	uint32_t leases;
	uintptr_t address;
	uint64_t bytes, at;
	pm_client *client;
	bool is_reusable; /* for an OBJECT mapping: it becomes idle after its last lease */
	pm_page_tables tables;
	uint64_t idle_since_ms;
} pm_mapping_row;

/* Index 0 is unused, because a lease's mapping index 0 means HEAP. */
extern pm_mapping_row pm_mapping_table[PM_MAPPINGS];

/* All rows at or above this index are free. */
extern uint32_t pm_mapping_end;

/* Reserves the first free row at or after `from`. Returns its index, or 0 if there is none. */
uint32_t pm_mapping_reserve(uint32_t from);

/* Fills and publishes a row obtained from pm_mapping_reserve. */
void pm_mapping_set(uint32_t index, const pm_mapping *mapping);

/* Frees a row. */
void pm_mapping_clear(uint32_t index);

/* Frees a row, and unmaps its memory. */
void pm_mapping_unmap(uint32_t index);

/* Adds a new client's mappings to the table. Returns 0, or NO_MEMORY if the table is full. */
int32_t pm_mappings_open(pm_client *client);

/* Removes all of this client's mappings from the table, and unmaps the per-object ones. */
void pm_mappings_close(pm_client *client);

/* Makes a client's views inaccessible in a forked child. Their addresses stay reserved, so that a view never aliases
 * memory that the child allocates later. */
void pm_mappings_forbid(pm_client *client);

/* Finds the mapping that contains `address`. Async-signal-safe. */
bool pm_mapping_find(uintptr_t address, pm_mapping *seen);

/* Maps writable zeros over the file range [from, to) in every mapping of the client. Returns false if out of memory.
 * Called from the signal handler. */
bool pm_mappings_zero(const pm_client *client, uint64_t from, uint64_t to);

/* Returns true if the row is a private copy that is mapped over part of the heap mapping. */
bool pm_mapping_is_cover(const pm_mapping_row *row);

/* Returns true if the row is an OBJECT, DISK or PRIVATE mapping of the object. */
bool pm_mapping_shows_object(const pm_mapping_row *row, const pm_client *client, uint32_t slot);

/* Counts the leases in the object's OBJECT, DISK and PRIVATE mappings. Requires the lock. */
uint32_t pm_mapping_leases(const pm_client *client, uint32_t slot);

#endif
