/* map_for_write.h - prefaults already allocated pages before the core copies bytes to them.
 *
 * A process's first write to a page faults, even if another process or a file write has already populated it. A read
 * fault maps a window of up to 64 KiB at once, and those pages are writable too. So reading one byte per window lets
 * a copy to 2,048 pages take only 128 faults. */
#ifndef PM_SEGMENT_MAP_FOR_WRITE_H
#define PM_SEGMENT_MAP_FOR_WRITE_H

#include "platform/cpu/atomic.h"
#include "segment/client/client.h"

#define PM_WINDOW_BYTES 65536u

/* Allocates the table of windows that this process has mapped. Returns false if out of memory. */
bool pm_map_for_write_open(pm_client *client);
void pm_map_for_write_close(pm_client *client);

/* Prefaults [at, at + bytes) of the writable heap mapping, skipping parts that this process has already prefaulted. */
void pm_map_for_write(pm_client *client, uint64_t at, uint64_t bytes);

/* Returns true if this process has prefaulted [at, at + bytes). Takes constant time, by sampling large ranges; a
 * wrong answer only costs page faults. */
bool pm_seems_mapped_for_write(const pm_client *client, uint64_t at, uint64_t bytes);

/* Records that [at, at + bytes) is prefaulted. `mark` is the result of pm_window_mark before the pages were mapped. */
void pm_mark_mapped(pm_client *client, uint64_t at, uint64_t bytes, uint8_t mark);

/* Returns the index of the 64 KiB window that contains heap offset `at`. Windows are aligned by virtual address rather
 * than by heap offset, because that is how the kernel maps pages on a fault. */
static inline uint64_t pm_window_of(const pm_client *client, uint64_t at) {
	uintptr_t heap = (uintptr_t)client->heap_writable;
	return (heap + at) / PM_WINDOW_BYTES - heap / PM_WINDOW_BYTES;
}

/* Returns the value that marks a window as prefaulted. It includes the count of heap trims, because a trim unmaps pages
 * in all processes and so must invalidate earlier marks. */
static inline uint8_t pm_window_mark(const pm_client *client) {
	return (uint8_t)(0x80u | pm_load_relaxed(&client->super->trims));
}

/* Returns true if this process has already prefaulted heap offset `at` in the writable mapping. */
static inline bool pm_is_mapped_for_write(const pm_client *client, uint64_t at) {
	return pm_load_relaxed(&client->mapped_windows[pm_window_of(client, at)]) == pm_window_mark(client);
}

/* Like pm_map_for_write for at most one page, checking only the first window. Inline because every small put calls
 * it. */
static inline void pm_map_page_ahead(pm_client *client, uint64_t at, uint64_t bytes) {
	if (__builtin_expect(!pm_is_mapped_for_write(client, at), 0))
		pm_map_for_write(client, at, bytes);
}

/* Prefaults a range of any mapping. */
void pm_map_present(const uint8_t *from, uint64_t bytes);

#endif
