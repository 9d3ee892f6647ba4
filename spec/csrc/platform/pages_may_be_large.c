/* Systems have pages of 4, 16 or 64 KiB. A store works on the system that created it, and on systems with smaller pages. A system with larger pages refuses it, and changes nothing.
 * This also holds for a store of the first release. */
#include "large_pages.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "spilling.h"
#include "api/store.h"

#define OBJECTS 40u

static plasmid_store *open_at(const char *name, uint64_t bytes, uint64_t capacity) {
	plasmid_options options = {.capacity = capacity};
	plasmid_store *store;
	page_bytes = bytes;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	return store;
}

static plasmid_ref put(plasmid_store *store, uint32_t number, uint64_t bytes) {
	uint8_t *from = malloc(bytes);
	CHECK(from != NULL);
	memset(from, (int)number, bytes);
	plasmid_span span = {.address = (uint64_t)(uintptr_t)from, .bytes = bytes};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1, .flags = PLASMID_ITEM_PIN};
	WELL(plasmid_put_many(store, &item, 1));
	free(from);
	return item.ref;
}

/* A write through the view is visible to nobody else, and changes no neighbour. */
static void look_and_write(plasmid_store *store, plasmid_ref ref, uint32_t number, uint64_t bytes) {
	WELL(plasmid_lease(store, REF(ref)));
	const plasmid_buffer_row *row = (const plasmid_buffer_row *)(uintptr_t)plasmid_exchange_of(store)->rows;
	volatile uint8_t *at = (volatile uint8_t *)(uintptr_t)row->address;
	uint64_t context = row->context;
	CHECK(row->bytes == bytes && at[0] == number && at[bytes - 1] == number);
	at[bytes - 1] = 255;
	CHECK(at[bytes - 1] == 255);
	plasmid_release(NULL, (void *)(uintptr_t)context);
	WELL(plasmid_drain(store));
}

static uint64_t size_of(uint32_t number) {
	return 33000 + number * 7001;
}

static void fill_and_look(plasmid_store *store) {
	plasmid_ref refs[OBJECTS];
	for (uint32_t i = 0; i < OBJECTS; i++) {
		refs[i] = put(store, i + 1, size_of(i));
		/* The free space between them is split and merged again. */
		if (i % 3 == 2)
			WELL(plasmid_free(store, REF(refs[i - 1])));
	}
	for (uint32_t turn = 0; turn < 2; turn++)
		for (uint32_t i = 0; i < OBJECTS; i++)
			if (i % 3 != 1 || i == OBJECTS - 1)
				look_and_write(store, refs[i], i + 1, size_of(i));
	WELL(plasmid_check(store));
	WELL(trim_store(store));
	WELL(plasmid_check(store));
	for (uint32_t i = 0; i < OBJECTS; i++)
		plasmid_free(store, REF(refs[i]));
}

static void works_with(uint64_t bytes) {
	const char *name = fresh_name();
	plasmid_store *store = open_at(name, bytes, 16u << 20);
	fill_and_look(store);
	WELL(plasmid_close(store));
	/* A system with smaller pages uses the store's page size. */
	store = open_at(name, 4096, 0);
	fill_and_look(store);
	WELL(plasmid_close(store));
	store = open_at(name, bytes, 0);
	fill_and_look(store);
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	CHECK(refused_calls == 0);
}

/* It is mapped from a file of its own. */
static void an_object_larger_than_the_store(uint64_t bytes) {
	spilling s;
	spilling_begin(&s, 1);
	page_bytes = bytes;
	plasmid_store *store = spilling_open(&s);
	plasmid_ref ref = put(store, 7, 2 * CAPACITY + 5);
	look_and_write(store, ref, 7, 2 * CAPACITY + 5);
	look_and_write(store, ref, 7, 2 * CAPACITY + 5);
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	spilling_end(&s);
	CHECK(refused_calls == 0);
}

static void refuse(const char *name, uint64_t bytes) {
	plasmid_options options = {.flags = PLASMID_OPEN_EXISTING};
	plasmid_store *store;
	page_bytes = bytes;
	CHECK(plasmid_open(DIRECTORY, name, &options, &store) == PLASMID_E_PLATFORM);
	CHECK(strstr(plasmid_detail(), "pages of at most 4 KiB") != NULL);
	CHECK(refused_calls == 0);
}

static void smaller_pages_are_refused(void) {
	const char *name = fresh_name();
	WELL(plasmid_close(open_at(name, 4096, 1u << 20)));
	refuse(name, 16384);
	refuse(name, 65536);
	WELL(plasmid_close(open_at(name, 4096, 0)));
	WELL(plasmid_destroy(DIRECTORY, name));
}

static void an_older_store_is_refused(void) {
	char command[768];
	snprintf(command, sizeof command, "umask 077; gzip -dc '%s/killed.plasmid.gz' > '%s/older.plasmid'", KEPT, DIRECTORY);
	CHECK(system(command) == 0);
	refuse("older", 65536);
	WELL(plasmid_close(open_at("older", 4096, 0)));
	refuse("older", 65536);
	WELL(plasmid_destroy(DIRECTORY, "older"));
}

int main(void) {
	works_with(16384);
	works_with(65536);
	an_object_larger_than_the_store(65536);
	smaller_pages_are_refused();
	an_older_store_is_refused();
	return 0;
}
