/* Some systems do not support fallocate completely. tmpfs before Linux 6.11 undoes a call that a signal interrupts, gVisor supports only mode 0,
 * ramfs has no fallocate, and a sandbox may deny it. The core reserves the space anyway, and changes no byte. */
#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "support.h"

#include "platform/files/file.h"

#define BYTES (40u << 20)
#define BETWEEN_SIGNALS 300000 /* bytes that the kernel reserves between two signals */

enum system {
	INTERRUPTED,
	MODE_0_ONLY,
	DENIED,
	FILTERED,
	NONE
};

static enum system system_is;
static uint32_t calls;

int __real_fallocate(int fd, int mode, off_t at, off_t bytes);
int __wrap_fallocate(int fd, int mode, off_t at, off_t bytes);
int __wrap_fallocate(int fd, int mode, off_t at, off_t bytes) {
	calls++;
	if (system_is == INTERRUPTED && bytes > BETWEEN_SIGNALS) {
		errno = EINTR;
		return -1;
	}
	if (system_is == DENIED || system_is == FILTERED) {
		errno = system_is == DENIED ? EPERM : ENOSYS;
		return -1;
	}
	if (system_is == NONE || (system_is == MODE_0_ONLY && mode != 0)) {
		errno = EOPNOTSUPP;
		return -1;
	}
	return __real_fallocate(fd, mode, at, bytes);
}

static void reserves_a_file(void) {
	struct stat info;
	char text[6];
	int fd = memory_file();
	CHECK(fd >= 0 && ftruncate(fd, BYTES) == 0 && pwrite(fd, "there", 5, 5000) == 5);
	calls = 0;
	CHECK(pm_file_reserve(fd, 0, BYTES - 4096) == 0);
	CHECK(fstat(fd, &info) == 0 && info.st_size == BYTES && (uint64_t)info.st_blocks * 512 >= BYTES - 4096);
	CHECK(pread(fd, text, 5, 5000) == 5 && memcmp(text, "there", 5) == 0);
	CHECK(calls < 2 * BYTES / (BETWEEN_SIGNALS / 2));
	/* A reservation does not extend a file that is too short. */
	CHECK(system_is != MODE_0_ONLY || (pm_file_allocate(fd, BYTES, BYTES + 4096) != 0 && errno == EOPNOTSUPP));
	CHECK(fstat(fd, &info) == 0 && info.st_size == BYTES);
	close(fd);
}

static void has_a_store(void) {
	static uint8_t bytes[9u << 20];
	const char *name = fresh_name();
	plasmid_options options = {.capacity = 32u << 20};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	for (uint32_t i = 0; i < 6; i++) {
		memset(bytes, (int)i + 1, sizeof bytes);
		plasmid_span span = {.address = (uint64_t)(uintptr_t)bytes, .bytes = sizeof bytes};
		plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
		WELL(plasmid_put_many(store, &item, 1));
		WELL(plasmid_lease(store, REF(item.ref)));
		const plasmid_buffer_row *row = (const plasmid_buffer_row *)(uintptr_t)plasmid_exchange_of(store)->rows;
		CHECK(memcmp((const void *)(uintptr_t)row->address, bytes, sizeof bytes) == 0);
		plasmid_release(NULL, (void *)(uintptr_t)row->context);
		WELL(plasmid_forget(store, item.token));
		WELL(plasmid_free(store, REF(item.ref)));
		WELL(plasmid_drain(store));
		WELL(trim_store(store));
		WELL(plasmid_check(store));
	}
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

int main(void) {
	for (system_is = INTERRUPTED; system_is <= NONE; system_is++) {
		reserves_a_file();
		has_a_store();
	}
	return 0;
}
