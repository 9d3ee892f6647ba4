#include "segment/views/copy_on_write.h"

#include <errno.h>

#include "segment/client/descriptors.h"
#include "platform/cpu/atomic.h"
#include "platform/time/clock.h"
#include "platform/memory/memory.h"
#include "platform/memory/page.h"

#define PENDING_PAUSE_NS 50000u

/* The sum of all clients' `private_in_heap`. Each such object takes up to two of the kernel's mappings. */
static uint32_t private_in_heaps;

bool pm_mapping_owns_pages(const pm_client *client, uint32_t slot) {
	pm_heap_range at = pm_heap_range_of(client, slot);
	return at.bytes > 0 && at.at % client->plan.page == 0 && at.bytes % client->plan.page == 0;
}

void pm_cow_count_in_heap(pm_client *client, int32_t objects) {
	pm_add(&client->views.private_in_heap, (uint32_t)objects);
	pm_add(&private_in_heaps, (uint32_t)objects);
}

/* A write cannot be refused, so each leased object must have room for its two mappings before it is written to. That
 * leaves a quarter of the kernel's limit for the mapping table and for the application. */
static uint32_t max_leased(void) {
	static uint32_t known;
	if (pm_load_relaxed(&known) == 0)
		pm_store_relaxed(&known, pm_memory_max_mappings() / 8 * 3);
	return pm_load_relaxed(&known);
}

bool pm_cow_is_at_limit(const pm_client *client) {
	const uint32_t leased = client->held.leased;
	return pm_load_relaxed(&private_in_heaps) >= PM_MAPPINGS || (leased >= PM_MAPPINGS && leased >= max_leased());
}

void pm_cow_wait(void) {
	pm_sleep_ns(PENDING_PAUSE_NS);
}

static bool lock_if_shared(uint32_t *word) {
	for (;;) {
		uint32_t seen = pm_load(word);
		if (seen == PM_COW_PRIVATE)
			return false;
		if (seen == PM_COW_SHARED && pm_cas(word, &seen, PM_COW_PENDING))
			return true;
		pm_cow_wait();
	}
}

static int map_range_private(uint32_t *word, const pm_mapping *seen, uintptr_t address, uint64_t bytes) {
	if (!lock_if_shared(word))
		return 0;
	if (pm_load(&pm_mapping_table[seen->index].kind) !=
	    seen->kind) { /* the mapping was moved to private memory while this thread waited */
		pm_store(word, PM_COW_SHARED);
		return 0;
	}
	/* Increment `cow_count` before remapping. Once the pages are remapped, another thread can write to them without
	 * faulting, and its next read of the object must already see the new count. */
	pm_add(&seen->client->views.cow_count, 1);
	uint64_t at = seen->at + (address - seen->address);
	int file = pm_store_fd(seen->client);
	int error = pm_memory_map_at((void *)address, file, at, bytes, PM_ACCESS_WRITE, PM_PRIVATE) != 0 ? errno : 0;
	if (error == 0 && seen->kind == PM_MAPPING_HEAP)
		pm_cow_count_in_heap(seen->client, 1);
	pm_store(word, error == 0 ? PM_COW_PRIVATE : PM_COW_SHARED);
	return error;
}

/* Handles a write fault in a mapping whose pages are already private, by making them writable. */
static int map_private(const pm_mapping *seen) {
	uint32_t *word = &pm_mapping_table[seen->index].cow_state;
	if (!lock_if_shared(word))
		return 0;
	pm_add(&seen->client->views.cow_count, 1);
	int error = pm_memory_protect((void *)seen->address, seen->bytes, PM_ACCESS_WRITE) == 0 ? 0 : errno;
	pm_store(word, error == 0 ? PM_COW_PRIVATE : PM_COW_SHARED);
	return error;
}

int pm_mapping_copy_on_write(const pm_mapping *seen, uint32_t slot) {
	pm_client *client = seen->client;
	if (seen->kind >= PM_MAPPING_DISK)
		return map_private(seen);
	if (seen->kind == PM_MAPPING_OBJECT)
		return map_range_private(&pm_mapping_table[seen->index].cow_state, seen, seen->address, seen->bytes);
	pm_heap_range of = pm_heap_range_of(client, slot);
	return map_range_private(&client->views.cow_states[slot], seen, seen->address + of.at, of.bytes);
}

bool pm_mapping_zero_page(const pm_mapping *seen, uintptr_t address) {
	pm_client *client = seen->client;
	uintptr_t page = address & ~(uintptr_t)(pm_page_bytes() - 1);
	if (pm_memory_zero_at((void *)page, pm_page_bytes(), PM_ACCESS_WRITE) != 0)
		return false;
	pm_store(&pm_mapping_table[seen->index].cow_state, PM_COW_PRIVATE);
	if (pm_state_of(pm_entry_at(client, seen->slot)) == PLASMID_CREATED)
		pm_store(&client->views.cow_states[seen->slot], PM_COW_PRIVATE);
	pm_add(&client->views.cow_count, 1);
	return true;
}

bool pm_mapping_was_zeroed(const pm_client *client, uint32_t slot) {
	return pm_load(&client->views.cow_states[slot]) == PM_COW_PRIVATE;
}
