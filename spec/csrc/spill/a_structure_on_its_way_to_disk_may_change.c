/* A process opens a shared structure, changes it and closes it while another one writes it to disk. The structure then stays in memory, because
 * the file has old bytes. */
#include <sys/uio.h>

#include "spilling.h"

static plasmid_store *store, *other;
static plasmid_ref ref;
static int armed;

/* Opens the structure, sets all of its bytes, and closes it. Returns the previous value of its first byte. */
static uint8_t change(plasmid_store *by, uint8_t value) {
	plasmid_structure structure = {.bytes = 8192, .flags = PLASMID_ITEM_PIN_NAME};
	memcpy(plasmid_exchange_of(by)->name, "\xffXspill", 7);
	int32_t token = plasmid_structure_open(by, 7, &structure);
	if (token == PLASMID_E_SPILLED) {
		WELL(plasmid_restore(by, REF(structure.ref), 10000));
		token = plasmid_structure_open(by, 7, &structure);
	}
	WELL(token);
	uint8_t *bytes = (uint8_t *)(uintptr_t)structure.at, before = bytes[0];
	CHECK(bytes[structure.bytes - 1] == before);
	memset(bytes, value, structure.bytes);
	plasmid_release(NULL, (void *)(uintptr_t)structure.context);
	WELL(plasmid_drain(by));
	ref = structure.ref;
	return before;
}

static void change_once(void) {
	if (armed == 0)
		return;
	armed = 0;
	change(other, 2);
}

ssize_t __real_pwrite(int fd, const void *from, size_t bytes, off_t at);
ssize_t __wrap_pwrite(int fd, const void *from, size_t bytes, off_t at);
ssize_t __wrap_pwrite(int fd, const void *from, size_t bytes, off_t at) {
	ssize_t written = __real_pwrite(fd, from, bytes, at);
	change_once();
	return written;
}

int main(void) {
	spilling s;
	spilling_begin(&s, 1);
	store = spilling_open(&s);
	other = spilling_open(&s);
	change(store, 1);
	armed = 1;
	plasmid_evict(store, REF(ref));
	CHECK(armed == 0);
	CHECK(change(store, 3) == 2);

	/* A structure that nobody opens meanwhile is spilled and restored. */
	WELL(plasmid_evict(store, REF(ref)));
	CHECK(plasmid_peek(store, REF(ref)) == PLASMID_E_SPILLED && change(store, 4) == 3);
	WELL(plasmid_check(store));
	WELL(plasmid_close(other));
	WELL(plasmid_close(store));
	spilling_end(&s);
	return 0;
}
