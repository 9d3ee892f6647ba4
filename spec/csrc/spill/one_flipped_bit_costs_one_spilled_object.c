/* One bit flips in the records of a store's objects on disk: their entries, their disk locations, the file table, or their trailers in memory.
 * The store is closed, or its last process was killed with preallocated entries. The next open refuses the store, or finds all objects but at
 * most one unchanged. Some objects contain others, some have names of 300 bytes. */
#include "spilling.h"
#include "stepper.h"

#include "segment/client/client.h"

#define OBJECTS 30u
#define WORDS 7000u
#define FILES 32u
#define BATCH 40u      /* flips per child process */
#define BATCH_LIMIT 60 /* seconds per batch */

typedef struct saved_file {
	char path[1024];
	uint8_t *bytes;
	size_t size;
} saved_file;

/* Bytes of the segment in which bits are flipped. */
typedef struct range {
	uint64_t at, bytes;
} range;

static spilling s;
static plasmid_ref refs[OBJECTS];
static uint8_t *image;
static uint64_t image_bytes;
static part parts[PARTS];
static int part_count;
static saved_file files[FILES];
static uint32_t file_count;
static uint64_t *last; /* shared: the flip under test */

static plasmid_ref put_object(plasmid_store *store, uint32_t number) {
	static uint32_t words[WORDS];
	char label[301];
	for (uint32_t i = 0; i < WORDS; i++)
		words[i] = number * 2654435761u + i;
	memset(label, 'n', sizeof label);
	snprintf(label, 8, "s/%04u", number);
	label[6] = '/';
	plasmid_span span = {.address = (uint64_t)(uintptr_t)words, .bytes = sizeof words};
	plasmid_item item = {.inband = (uint64_t)(uintptr_t)&number,
	                     .inband_bytes = 4,
	                     .buffers = (uint64_t)(uintptr_t)&span,
	                     .buffer_count = 1,
	                     .references = (uint64_t)(uintptr_t)refs,
	                     .reference_count = number % 5 == 4 ? 3 : 0,
	                     .name = (uint64_t)(uintptr_t)label,
	                     .name_bytes = number % 2 == 0 ? 6 : 300,
	                     .flags = PLASMID_ITEM_PIN};
	WELL(plasmid_put_many(store, &item, 1));
	WELL(plasmid_forget(store, item.token));
	return item.ref;
}

/* Exits cleanly, or dies without releasing anything. */
static void fill(plasmid_ref *to, bool dies) {
	plasmid_store *store = spilling_open(&s);
	for (uint32_t i = 0; i < OBJECTS; i++)
		refs[i] = put_object(store, i);
	WELL(plasmid_spill(store, 600u << 10));
	for (uint32_t i = 0; i < 50; i++)
		WELL(plasmid_put_small(store, 100));
	memcpy(to, refs, sizeof refs);
	if (dies)
		kill(getpid(), SIGKILL);
	WELL(plasmid_close(store));
	_exit(0);
}

static void save_files(void) {
	char path[1024];
	CHECK(spilling_files(&s, path) > 0);
	*strrchr(path, '/') = 0;
	DIR *listing = opendir(path);
	CHECK(listing != NULL);
	for (struct dirent *each = readdir(listing); each != NULL; each = readdir(listing)) {
		saved_file *file = &files[file_count];
		struct stat info;
		if (each->d_name[0] == '.')
			continue;
		CHECK(file_count++ < FILES);
		snprintf(file->path, sizeof file->path, "%.700s/%.255s", path, each->d_name);
		int fd = open(file->path, O_RDONLY | O_CLOEXEC);
		CHECK(fd >= 0 && fstat(fd, &info) == 0);
		file->size = (size_t)info.st_size;
		file->bytes = malloc(file->size);
		CHECK(file->bytes != NULL && read(fd, file->bytes, file->size) == info.st_size);
		close(fd);
	}
	closedir(listing);
}

/* Restores the segment and its files, with one bit flipped. */
static void write_all(uint64_t at, uint32_t bit) {
	const pm_superblock *super = (const pm_superblock *)image;
	uint8_t flipped = image[at] ^ (uint8_t)(1u << bit);
	unlink(path_of_store(s.name));
	int fd = open(path_of_store(s.name), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	CHECK(fd >= 0 && ftruncate(fd, (off_t)image_bytes) == 0);
	CHECK(fallocate(fd, 0, (off_t)super->plan.heap_at, (off_t)super->committed * PM_MIN_GRANULE) == 0);
	for (int i = 0; i < part_count; i++)
		CHECK(pwrite(fd, image + parts[i].at, parts[i].bytes, (off_t)parts[i].at) == (ssize_t)parts[i].bytes);
	CHECK(pwrite(fd, &flipped, 1, (off_t)at) == 1);
	close(fd);
	for (uint32_t i = 0; i < file_count; i++) {
		fd = open(files[i].path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
		CHECK(fd >= 0 && write(fd, files[i].bytes, files[i].size) == (ssize_t)files[i].size);
		close(fd);
	}
}

/* Returns true if the object exists and has the correct bytes. */
static bool is_whole(plasmid_store *store, uint32_t number) {
	int32_t r = PLASMID_E_SPILLED;
	for (int turn = 0; turn < 4 && (r == PLASMID_E_SPILLED || r == PLASMID_E_CORRUPT); turn++) {
		r = plasmid_restore(store, REF(refs[number]), 5000);
		if (r == PLASMID_E_STORE_FULL)
			WELL(plasmid_spill(store, 300u << 10));
		if (r == 0 || r == PLASMID_E_STORE_FULL)
			r = plasmid_lease_private(store, REF(refs[number]));
	}
	if (r == PLASMID_E_LOST || r == PLASMID_E_FREED || r == PLASMID_E_NOT_SEALED)
		return false;
	WELL(r);
	check_leased(store, number, WORDS);
	return true;
}

static void look_at_flipped(uint64_t at, uint32_t bit) {
	plasmid_store *store;
	uint32_t lost = 0;
	last[0] = at;
	last[1] = bit;
	write_all(at, bit);
	plasmid_options options = s.options;
	options.flags |= PLASMID_OPEN_ACCEPT_COPY;
	int32_t r = plasmid_open(DIRECTORY, s.name, &options, &store);
	if (r == PLASMID_E_BAD_SEGMENT || r == PLASMID_E_SPILL_OPTIONS)
		return;
	WELL(r);
	for (uint32_t i = 0; i < OBJECTS; i++)
		lost += !is_whole(store, i);
	CHECK(lost <= 1);
	WELL(plasmid_check(store));
	last[2] += lost;
	last[3]++;
	WELL(plasmid_close(store));
}

static uint32_t list_ranges(range *ranges) {
	const pm_superblock *super = (const pm_superblock *)image;
	const pm_plan *plan = &super->plan;
	uint32_t count = 0;
	ranges[count++] = (range){plan->spill_at + offsetof(pm_spill, limit), sizeof(pm_spill) - offsetof(pm_spill, limit)};
	ranges[count++] = (range){plan->files_at + sizeof(pm_spill_file), 5 * sizeof(pm_spill_file)};
	ranges[count++] = (range){plan->locations_at, (super->entries_used + 1) * sizeof(pm_disk_location)};
	ranges[count++] = (range){plan->entries_at, (super->entries_used + 1) * sizeof(pm_entry)};
	for (uint32_t slot = 1; slot <= 8; slot++) {
		uint64_t trailer = ((const pm_disk_location *)(image + plan->locations_at))[slot].trailer;
		if (trailer != 0)
			ranges[count++] = (range){plan->heap_at + (uint64_t)pm_packed_extent_start(trailer) * PM_MIN_GRANULE,
			                          (uint64_t)pm_packed_extent_granules(trailer) * PM_MIN_GRANULE};
	}
	return count;
}

static void flip_batch(const uint64_t *places, uint32_t count, uint32_t shift) {
	int status;
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		alarm(BATCH_LIMIT);
		for (uint32_t i = 0; i < count; i++)
			look_at_flipped(places[i], (uint32_t)(places[i] * 5 + shift) % 8);
		_exit(0);
	}
	CHECK(waitpid(pid, &status, 0) == pid);
	if (status == 0)
		return;
	fprintf(stderr, "byte %llu, bit %llu: status %x\n", (unsigned long long)last[0], (unsigned long long)last[1],
	        (unsigned)status);
	exit(1);
}

static void flip_all(bool dies, uint32_t stride, uint32_t shift) {
	segment_view view;
	range ranges[16];
	uint64_t places[BATCH];
	int status;
	uint32_t count = 0, all = 0;
	spilling_begin(&s, 1);
	s.options.max_objects = 8192;
	pid_t pid = fork();
	if (pid == 0)
		fill((plasmid_ref *)(last + 4), dies);
	CHECK(waitpid(pid, &status, 0) == pid && (dies ? WIFSIGNALED(status) : status == 0));
	memcpy(refs, last + 4, sizeof refs);
	CHECK(view_segment(s.name, &view));
	part_count = parts_of(&view, parts);
	image_bytes = view.bytes;
	image = malloc(image_bytes);
	CHECK(image != NULL);
	memcpy(image, view.base, image_bytes);
	leave_segment(&view);
	file_count = 0;
	save_files();
	last[2] = last[3] = 0;
	for (uint32_t i = 0, end = list_ranges(ranges); i < end; i++)
		for (uint64_t at = 0; at < ranges[i].bytes; at += i == 1 ? 3 : i == 0 ? stride / 6 + 1 : stride) {
			places[count++] = ranges[i].at + at;
			all++;
			if (count < BATCH)
				continue;
			flip_batch(places, count, shift);
			count = 0;
		}
	flip_batch(places, count, shift);
	printf("%s: %u bits flipped, %llu stores opened, %llu objects lost\n", dies ? "after a death" : "at rest", all,
	       (unsigned long long)last[3], (unsigned long long)last[2]);
	for (uint32_t i = 0; i < file_count; i++)
		free(files[i].bytes);
	free(image);
	pid = fork();
	if (pid == 0) {
		spilling_end(&s);
		_exit(0);
	}
	CHECK(waitpid(pid, &status, 0) == pid && status == 0);
}

/* Optional arguments: the stride in bytes, and the bit to flip. */
int main(int count, char **arguments) {
#ifdef __SANITIZE_THREAD__
	puts("skipped under the thread sanitizer: it has no threads, and maps a store for each bit");
	return 0;
#endif
	last = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	CHECK(last != MAP_FAILED);
	uint32_t stride = count > 1 ? (uint32_t)atoi(arguments[1]) : getenv("PLASMID_TEST_QUICK") != NULL ? 401 : 107;
	uint32_t shift = count > 2 ? (uint32_t)atoi(arguments[2]) : 0;
	flip_all(false, stride, shift);
	flip_all(true, stride, shift);
	return 0;
}
