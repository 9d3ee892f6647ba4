#include "segment/pages/map_for_write.h"

#include "platform/cpu/atomic.h"
#include "platform/memory/memory.h"

#define SAMPLED_WINDOWS 32u

static uint64_t windows_bytes(const pm_client *client) {
	return pm_window_of(client, client->size.heap_mapped) + 1;
}

bool pm_map_for_write_open(pm_client *client) {
	client->mapped_windows = pm_memory_alloc(windows_bytes(client), false);
	return client->mapped_windows != NULL;
}

void pm_map_for_write_close(pm_client *client) {
	if (client->mapped_windows != NULL)
		pm_memory_free(client->mapped_windows, windows_bytes(client));
	client->mapped_windows = NULL;
}

static uint64_t rest_of_window(const uint8_t *from) {
	return PM_WINDOW_BYTES - (uintptr_t)from % PM_WINDOW_BYTES;
}

void pm_map_present(const uint8_t *from, uint64_t bytes) {
	for (const uint8_t *end = from + bytes; from < end; from += rest_of_window(from))
		(void)*(const volatile uint8_t *)from;
}

bool pm_seems_mapped_for_write(const pm_client *client, uint64_t at, uint64_t bytes) {
	uint64_t step = bytes / SAMPLED_WINDOWS > PM_WINDOW_BYTES ? bytes / SAMPLED_WINDOWS : PM_WINDOW_BYTES;
	for (uint64_t offset = 0; offset < bytes; offset += step)
		if (!pm_is_mapped_for_write(client, at + offset))
			return false;
	return bytes == 0 || pm_is_mapped_for_write(client, at + bytes - 1);
}

void pm_mark_mapped(pm_client *client, uint64_t at, uint64_t bytes, uint8_t mark) {
	for (uint64_t window = pm_window_of(client, at); window <= pm_window_of(client, at + bytes - 1); window++)
		pm_store_relaxed(&client->mapped_windows[window], mark);
}

void pm_map_for_write(pm_client *client, uint64_t at, uint64_t bytes) {
	uint8_t mapped = pm_window_mark(client);
	uint64_t end = at + bytes;
	while (at < end) {
		uint8_t *window = &client->mapped_windows[pm_window_of(client, at)];
		const uint8_t *first = client->heap_writable + at;
		if (pm_load_relaxed(window) != mapped) {
			(void)*(const volatile uint8_t *)first;
			pm_store_relaxed(window, mapped);
		}
		at += rest_of_window(first);
	}
}
