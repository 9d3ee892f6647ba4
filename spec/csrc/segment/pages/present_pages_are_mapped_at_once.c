/* The first write of a process into pages that already have memory takes a fault for each 64 KiB, not for each page. This holds for puts and for
 * drafts. A put that maps its pages while it copies writes every byte. */
#include <sys/resource.h>

#include "support.h"

#include "segment/client/client.h"

#define BYTES (8u << 20)
#define PAGES (BYTES / 4096)
#define MAX_FAULTS (PAGES / 4)

static uint8_t bytes[BYTES];

static uint32_t faults(void) {
	struct rusage usage;
	CHECK(getrusage(RUSAGE_SELF, &usage) == 0);
	return (uint32_t)usage.ru_minflt;
}

static plasmid_store *open_store(const char *name) {
	plasmid_options options = {.capacity = 12u << 20};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	return store;
}

/* Puts and frees an object, so that the next one gets its pages. Returns the page faults. */
static uint32_t put(plasmid_store *store) {
	plasmid_span span = {.address = (uint64_t)(uintptr_t)bytes, .bytes = sizeof bytes};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	uint32_t before = faults();
	WELL(plasmid_put_many(store, &item, 1));
	uint32_t taken = faults() - before;
	WELL(plasmid_free(store, REF(item.ref)));
	return taken;
}

static uint32_t write_draft(plasmid_store *store) {
	plasmid_span span = {.address = 0, .bytes = sizeof bytes};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	uint32_t before = faults();
	WELL(plasmid_create(store, &item));
	memset((void *)(uintptr_t)item.room, 1, sizeof bytes);
	uint32_t taken = faults() - before;
	WELL(plasmid_abort(store, item.token));
	return taken;
}

/* Puts in-band bytes and buffers that don't end on page boundaries, and compares the object with them. */
static void put_parts(plasmid_store *store) {
	const uint32_t inband = (1u << 20) + 3;
	plasmid_span spans[] = {{.bytes = 300001}, {.bytes = 1}, {.bytes = (6u << 20) + 77}};
	for (uint32_t i = 0; i < 3; i++)
		spans[i].address = (uint64_t)(uintptr_t)(bytes + 1 + i);
	plasmid_item item = {.inband = (uint64_t)(uintptr_t)bytes,
	                     .inband_bytes = inband,
	                     .buffers = (uint64_t)(uintptr_t)spans,
	                     .buffer_count = 3};
	WELL(plasmid_put_many(store, &item, 1));
	const uint8_t *payload = pm_payload(store->client, pm_entry_at(store->client, item.ref.slot));
	const pm_buffer *table = (const pm_buffer *)(payload + pm_table_at(inband));
	CHECK(memcmp(payload, bytes, inband) == 0);
	for (uint32_t i = 0; i < 3; i++)
		CHECK(table[i].bytes == spans[i].bytes && memcmp(payload + table[i].offset, bytes + 1 + i, spans[i].bytes) == 0);
	WELL(plasmid_free(store, REF(item.ref)));
}

static void every_byte_is_written(void) {
	const char *name = fresh_name();
	plasmid_store *store = open_store(name);
	put(store);
	for (uint32_t i = 0; i < BYTES; i++)
		bytes[i] = (uint8_t)(i % 251);
	put_parts(store);
	plasmid_close(store);
	WELL(plasmid_destroy(DIRECTORY, name));
}

int main(void) {
	every_byte_is_written();
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
	return 0; /* a sanitizer's own memory takes faults, too */
#endif
	memset(bytes, 7, sizeof bytes);
	const char *name = fresh_name();
	plasmid_store *store = open_store(name);
	put(store);
	CHECK(put(store) <= MAX_FAULTS);
	CHECK(put(store) <= MAX_FAULTS / 16);
	plasmid_close(store);
	store = open_store(name);
	CHECK(write_draft(store) <= MAX_FAULTS);
	plasmid_close(store);
	WELL(plasmid_destroy(DIRECTORY, name));
	return 0;
}
