/* allocated.h - for tests that compare a store with the blocks of its file. */
#ifndef SPEC_ALLOCATED_H
#define SPEC_ALLOCATED_H

#include <sys/stat.h>

#include "no_housekeeping.h"
#include "support.h"

#include "process/housekeeping.h"

#define MIB (1u << 20)

static inline uint64_t allocated_in(int fd) {
	struct stat file;
	CHECK(fstat(fd, &file) == 0);
	return (uint64_t)file.st_blocks * 512;
}

/* Returns the memory of the store's file, and checks that the statistics agree with it. */
static inline uint64_t allocated(plasmid_store *store) {
	plasmid_stats stats;
	WELL(plasmid_stats_of(store, &stats));
	const uint64_t bytes = allocated_in(store->client->file.fd), reported = stats.committed + stats.metadata;
	CHECK(bytes >= reported && bytes <= reported + 64 * store->client->plan.page);
	return bytes;
}

/* Puts `bytes` zeros without keeping a handle. `name` may be NULL. */
static inline plasmid_ref put_zeros(plasmid_store *store, uint64_t bytes, const char *name, uint32_t flags) {
	plasmid_span span = {.bytes = bytes};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span,
	                     .buffer_count = 1,
	                     .name = (uint64_t)(uintptr_t)name,
	                     .name_bytes = name == NULL ? 0 : (uint32_t)strlen(name),
	                     .flags = flags};
	WELL(plasmid_put_many(store, &item, 1));
	WELL(plasmid_forget(store, item.token));
	return item.ref;
}

#endif
