#include "segment/pages/bulk_write.h"

#include "platform/cpu/atomic.h"
#include "platform/memory/copy.h"
#include "platform/files/file.h"
#include "platform/memory/huge_pages.h"
#include "platform/memory/memory.h"
#include "platform/threads/parallel.h"
#include "segment/client/descriptors.h"
#include "segment/pages/map_for_write.h"

#define WRITE_SLICE_BYTES (1u << 20)
#define COLD_MIN 65536u              /* minimum size for which a file write is cheaper than faulting in new pages */
#define HUGE_MIN_OBJECT (256u << 10) /* the put of a smaller object never waits for huge pages */
#define SMALL_HEAP_BYTES (16u << 20) /* up to this size, no memory is spent on completing a huge page */

/* Allocates and maps the pages of [at, at + bytes) in the heap. */
static bool populate(pm_client *client, uint64_t at, uint64_t bytes) {
	uint8_t mark = pm_window_mark(client);
	if (pm_memory_populate(client->heap_writable + at, bytes) != 0)
		return false;
	pm_mark_mapped(client, at, bytes, mark);
	return true;
}

/* ---- reserving ------------------------------------------------------------------------------------- */

typedef struct reservation {
	pm_client *client;
	enum pm_huge_purpose purpose;
	bool faults_are_huge;
	uint32_t failed;
} reservation;

/* `from` is an offset in the file, because that determines where huge pages begin. */
static void reserve_slice(void *context, uint64_t from, uint64_t bytes, bool is_caller) {
	reservation *job = context;
	pm_client *client = job->client;
	if (pm_load_relaxed(&job->failed) != 0)
		return;
	const uint64_t at = from - client->plan.heap_at;
	/* On a mount with huge=advise, only a fault allocates a huge page. */
	const bool is_huge = job->faults_are_huge ||
	                     (bytes == PM_HUGE_PAGE_BYTES && pm_huge_page_allocate(client->heap_writable + at, job->purpose));
	const bool is_done = is_caller && !is_huge ? pm_file_reserve(pm_store_fd(client), from, from + bytes) == 0
	                                           : populate(client, at, bytes);
	if (!is_done)
		pm_store_relaxed(&job->failed, 1);
}

static bool pays(uint64_t object_bytes, uint64_t to) {
	return object_bytes >= PM_BULK_BYTES ||
	       (object_bytes >= HUGE_MIN_OBJECT && to > SMALL_HEAP_BYTES && pm_huge_pages_enabled());
}

uint64_t pm_bulk_end(const pm_client *client, uint64_t to) {
	const uint64_t heap_at = client->plan.heap_at;
	return to > SMALL_HEAP_BYTES && pm_huge_pages_enabled() ? pm_align(heap_at + to, PM_HUGE_PAGE_BYTES) - heap_at : to;
}

bool pm_bulk_reserve(pm_client *client, uint64_t from, uint64_t to, uint64_t object_bytes) {
	uint64_t total, available;
	if (!pays(object_bytes, to))
		return false;
	/* A failure would leave scattered pages allocated, so stay well clear of a full file system. */
	if (from >= to || to > client->size.heap_mapped || pm_file_space(pm_store_fd(client), &total, &available) != 0 ||
	    available / 2 < to - from)
		return false;
	reservation job = {.client = client,
	                   .purpose = object_bytes >= PM_BULK_BYTES ? PM_HUGE_FOR_READERS : PM_HUGE_FOR_WRITER};
	const uint64_t heap_at = client->plan.heap_at, first = pm_align(heap_at + from, PM_HUGE_PAGE_BYTES) - heap_at;
	/* The advice covers the whole heap, so that it does not split the mapping. */
	pm_huge_pages_advise(client->heap_writable, client->size.heap_mapped);
	job.faults_are_huge = first + PM_HUGE_PAGE_BYTES <= to && pm_memory_faults_huge(client->heap_writable + first);
	pm_parallel(heap_at + from, heap_at + to, PM_HUGE_PAGE_BYTES, reserve_slice, &job);
	return job.failed == 0;
}

/* ---- writing --------------------------------------------------------------------------------------- */

typedef struct transfer {
	const pm_destination *destination;
	const uint8_t *source; /* NULL for zeros */
	uint64_t at;           /* heap offset that corresponds to `source` */
	bool is_large;
} transfer;

/* `at` is an offset in the heap. If a system call fails, the stores fault the pages in, which are reserved. */
static void write_slice(void *context, uint64_t at, uint64_t bytes, bool is_caller) {
	const transfer *job = context;
	const pm_destination *destination = job->destination;
	pm_client *client = destination->client;
	uint8_t *to = destination->to + (at - destination->at);
	const uint8_t *from = job->source == NULL ? NULL : job->source + (at - job->at);
	bool is_cold = at + bytes >= destination->at + destination->cold + COLD_MIN && bytes >= COLD_MIN;
	if (!is_cold)
		pm_map_for_write(client, at, at - destination->at < destination->cold ? bytes : 0);
	else if (!pm_seems_mapped_for_write(client, at, bytes)) {
		if (is_caller && from != NULL && pm_file_write(pm_store_fd(client), from, bytes, client->plan.heap_at + at) == 0)
			return;
		populate(client, at, bytes);
	}
	if (from == NULL)
		memset(to, 0, bytes);
	else if (job->is_large)
		pm_copy_nontemporal(to, from, bytes);
	else
		memcpy(to, from, bytes);
}

void pm_bulk_write(const pm_destination *destination, uint64_t offset, const uint8_t *from, uint64_t bytes) {
	transfer job = {destination, from, destination->at + offset, bytes >= PM_BULK_BYTES};
	if (from != NULL && pm_seems_mapped_for_write(destination->client, job.at, bytes))
		pm_copy(destination->to + offset, from, bytes);
	else
		pm_parallel(job.at, job.at + bytes, WRITE_SLICE_BYTES, write_slice, &job);
}
