/* The first process that opens a store of a release converts it. All changes are system calls, so the test kills that process before
 * each such call, and in the middle of each write. Each such call also fails once. The next process finds every object complete. After an
 * error, the file is unchanged. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "segment/layout/entry.h"
#include "object/holders/holder_bits.h"
#include "process/migrate/released.h"
#include "api/store.h"
#include "support.h"

enum mode {
	COUNT,
	KILL_BEFORE,
	KILL_WITHIN,
	FAIL,
	WITHOUT_FALLOCATE
};

static enum mode mode;
static uint32_t calls, chosen;

/* Returns whether this call must fail. Ends the process if it must die before the call. */
static bool turn(void) {
	if (++calls != chosen || mode == COUNT || mode == WITHOUT_FALLOCATE)
		return false;
	if (mode == KILL_BEFORE)
		kill(getpid(), SIGKILL);
	errno = ENOSPC;
	return true;
}

int __real_ftruncate(int fd, off_t bytes);
int __wrap_ftruncate(int fd, off_t bytes);
int __wrap_ftruncate(int fd, off_t bytes) {
	return turn() && mode == FAIL ? -1 : __real_ftruncate(fd, bytes);
}

int __real_fallocate(int fd, int how, off_t at, off_t bytes);
int __wrap_fallocate(int fd, int how, off_t at, off_t bytes);
int __wrap_fallocate(int fd, int how, off_t at, off_t bytes) {
	if (mode == WITHOUT_FALLOCATE) {
		errno = EOPNOTSUPP;
		return -1;
	}
	return turn() && mode == FAIL ? -1 : __real_fallocate(fd, how, at, bytes);
}

ssize_t __real_pwrite(int fd, const void *from, size_t bytes, off_t at);
ssize_t __wrap_pwrite(int fd, const void *from, size_t bytes, off_t at);
ssize_t __wrap_pwrite(int fd, const void *from, size_t bytes, off_t at) {
	if (!turn())
		return __real_pwrite(fd, from, bytes, at);
	if (mode == FAIL)
		return -1;
	/* The kernel writes one word atomically, but a longer write may be incomplete. */
	if (bytes > sizeof(uint64_t))
		__real_pwrite(fd, from, bytes / 2, at);
	kill(getpid(), SIGKILL);
	return -1;
}

/* ---- the saved store ------------------------------------------------------------------------------ */

typedef struct image {
	char *name;
	uint8_t *bytes;
	size_t size;
} image;

static image unpack(const char *fixture) {
	char command[512];
	image it = {.name = strdup(fresh_name()), .bytes = malloc(16u << 20)};
	printf("%s\n", fixture);
	fflush(stdout);
	snprintf(command, sizeof command, "gzip -dc '%s/%s.plasmid.gz'", KEPT, fixture);
	FILE *from = popen(command, "r");
	CHECK(from != NULL && it.bytes != NULL);
	it.size = fread(it.bytes, 1, 16u << 20, from);
	CHECK(pclose(from) == 0 && it.size > sizeof(pm5_superblock));
	return it;
}

static const char *path_of(const image *it) {
	static char path[256];
	snprintf(path, sizeof path, "%s/%s.plasmid", DIRECTORY, it->name);
	return path;
}

static void restore(const image *it) {
	unlink(path_of(it));
	int fd = open(path_of(it), O_RDWR | O_CREAT | O_EXCL, 0600);
	CHECK(fd >= 0 && __real_pwrite(fd, it->bytes, it->size, 0) == (ssize_t)it->size);
	close(fd);
}

static bool is_as_it_was(const image *it) {
	struct stat info;
	int fd = open(path_of(it), O_RDONLY);
	CHECK(fd >= 0 && fstat(fd, &info) == 0);
	bool same = (size_t)info.st_size == it->size;
	if (same) {
		void *bytes = mmap(NULL, it->size, PROT_READ, MAP_SHARED, fd, 0);
		CHECK(bytes != MAP_FAILED);
		same = memcmp(bytes, it->bytes, it->size) == 0;
		munmap(bytes, it->size);
	}
	close(fd);
	return same;
}

/* ---- the expected contents ------------------------------------------------------------------------ */

/* Every retained object of the saved store is in the opened one, with the same slot, id, pins, name and bytes. */
static void check_objects(const image *it, const pm_client *client) {
	const pm5_superblock *old = (const pm5_superblock *)(const void *)it->bytes; /* both layouts' plans begin alike */
	const pm6_superblock *six = (const pm6_superblock *)(const void *)it->bytes;
	uint32_t slots = old->plan.version == PM5_VERSION ? old->entries_reserved : six->entries_reserved;
	const pm5_entry *entries = (const pm5_entry *)(const void *)(it->bytes + old->plan.entries_at);
	uint32_t seen = 0;
	for (uint32_t slot = 1; slot <= slots; slot++) {
		const pm5_entry *from = &entries[slot];
		const pm_entry *to = pm_entry_at(client, slot);
		uint32_t state = (uint32_t)(from->word & 0xff);
		if (state != PLASMID_SEALED && state != PLASMID_SPILLED)
			continue;
		if (old->plan.version == PM6_VERSION)
			CHECK(to->name_pins == ((from->bits & PM6_NAME_PINS) != 0) && to->expires == ((from->bits & PM6_EXPIRES) != 0));
		seen++;
		CHECK(pm_word_state(to->word) == state && memcmp(to->id, from->id, sizeof to->id) == 0);
		CHECK(to->bytes == from->bytes && to->pins == from->pins && to->name_bytes == from->name_bytes);
		CHECK(to->stamp == from->stamp && to->references == from->references && to->linked == from->linked);
		if (state == PLASMID_SEALED)
			CHECK(memcmp(pm_payload(client, to), it->bytes + old->plan.heap_at + (uint64_t)from->start * PM5_GRANULE,
			             pm_name_at(from->bytes, from->references) + from->name_bytes) == 0);
	}
	CHECK(seen > 5);
}

static int32_t try_open(const image *it, plasmid_store **store) {
	plasmid_options options = {.flags = PLASMID_OPEN_EXISTING};
	return plasmid_open(DIRECTORY, it->name, &options, store);
}

static void open_and_check(const image *it) {
	plasmid_store *store;
	plasmid_stats stats;
	WELL(try_open(it, &store));
	WELL(plasmid_check(store));
	check_objects(it, store->client);
	WELL(plasmid_stats_of(store, &stats));
	CHECK(stats.quarantined_total == 0 && stats.clients == 1 && stats.leases == 0 && stats.handles == 0);
	WELL(plasmid_close(store));
}

/* Each process opens the store itself, so that none of them forks while it has threads. */
static int in_a_process(void (*what)(const image *), const image *it) {
	int status;
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		what(it);
		_exit(0);
	}
	CHECK(waitpid(pid, &status, 0) == pid);
	return status;
}

static void convert(const image *it) {
	plasmid_store *store;
	int32_t r = try_open(it, &store);
	if (r != 0 && mode == FAIL) {
		CHECK(r == PLASMID_E_NO_SPACE);
		_exit(2);
	}
	WELL(r);
	_exit(calls < chosen ? 3 : 0); /* the conversion has no more calls */
}

static void next_process(const image *it) {
	mode = COUNT;
	open_and_check(it);
	open_and_check(it);
}

static void every_call(const image *it, enum mode how) {
	uint32_t unchanged = 0, interrupted = 0, step = getenv("PLASMID_TEST_QUICK") != NULL ? 5 : 1;
	for (chosen = 1;; chosen += step) {
		restore(it);
		mode = how;
		calls = 0;
		int status = in_a_process(convert, it);
		if (WIFEXITED(status) && WEXITSTATUS(status) == 3)
			break;
		CHECK(WIFSIGNALED(status) ? WTERMSIG(status) == SIGKILL && how != FAIL : WEXITSTATUS(status) == 0 || how == FAIL);
		interrupted++;
		if (WIFEXITED(status) && WEXITSTATUS(status) == 2)
			unchanged += is_as_it_was(it);
		CHECK(in_a_process(next_process, it) == 0);
	}
	printf("  %u calls, %u left the file as it was\n", interrupted, unchanged);
	fflush(stdout);
	CHECK(interrupted > 10 / step && (how != FAIL || unchanged > 10 / step));
	unlink(path_of(it));
}

/* As on gVisor and ramfs. */
static void without_fallocate(const image *it) {
	mode = WITHOUT_FALLOCATE;
	open_and_check(it);
	open_and_check(it);
}

/* `ulimit -f` permits the old file, but not one with room for the heap to grow. */
static void with_short_files(const image *it) {
	const struct rlimit limit = {.rlim_cur = 8u << 20, .rlim_max = RLIM_INFINITY};
	CHECK(setrlimit(RLIMIT_FSIZE, &limit) == 0);
	open_and_check(it);
}

int main(void) {
#ifdef __SANITIZE_THREAD__
	printf("the children open stores: their threads may hang in a fork that the thread sanitizer watches\n");
	return 0;
#endif
	const char *names[] = {
			"killed", "closed", "c123aaf0/killed", "c123aaf0/closed", "c123aaf0/structures", "c123aaf0/cache-pages"};
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
		image it = unpack(names[i]);
		every_call(&it, KILL_BEFORE);
		every_call(&it, KILL_WITHIN);
		every_call(&it, FAIL);
		restore(&it);
		CHECK(in_a_process(without_fallocate, &it) == 0 && in_a_process(next_process, &it) == 0);
		restore(&it);
		CHECK(in_a_process(with_short_files, &it) == 0 && in_a_process(next_process, &it) == 0);
		unlink(path_of(&it));
		free(it.bytes);
		free(it.name);
	}
	return 0;
}
