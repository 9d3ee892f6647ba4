#include "process/clean_mark.h"

#include <stddef.h>

#include "platform/cpu/atomic.h"
#include "platform/files/bytelock.h"
#include "platform/process/process.h"
#include "segment/client/descriptors.h"
#include "segment/layout/fingerprint.h"

#define ALWAYS_CHECKED 16384u /* a check of this many slots takes a few milliseconds */

bool pm_clean_mark_applies(const pm_client *client) {
	return pm_load_relaxed(&client->super->entries_reserved) > ALWAYS_CHECKED;
}

static uint64_t add_fields(uint64_t hash, const pm_superblock *super, size_t from, size_t to) {
	for (size_t at = from; at < to; at++)
		hash = pm_hash_add(hash, pm_load_relaxed((const uint8_t *)super + at));
	return hash;
}

/* Returns 0 if the boot is unknown. After a power failure, a file on disk may have its mark but not its tables. */
static uint64_t checksum(const pm_client *client) {
	const pm_superblock *super = client->super;
	const uint64_t boot = pm_boot_id();
	if (boot == 0)
		return 0;
	uint64_t hash = pm_hash_add(pm_hash_add(boot, client->file.device), client->file.inode);
	hash = add_fields(hash, super, offsetof(pm_superblock, subscribers), offsetof(pm_superblock, collect));
	hash = add_fields(hash, super, offsetof(pm_superblock, entries_reserved), offsetof(pm_superblock, lane_tombstones));
	for (uint32_t i = 0; i < client->plan.max_clients; i++)
		hash = pm_hash_add(hash, pm_record_identity(&client->records[i]));
	return hash | 1;
}

void pm_clean_mark_write(pm_client *client) {
	pm_file_info info;
	/* This write may itself change the file's time, so it comes first. */
	pm_store(&client->super->clean_sum, checksum(client));
	pm_store(&client->super->clean_ns, pm_file_stat(pm_store_fd(client), &info) == 0 ? info.changed_ns : 0);
}

/* In this order, a client that came and went meanwhile has left a time that is no earlier than the one read here. */
bool pm_clean_mark_is_current(const pm_client *client) {
	pm_file_info info;
	return pm_file_stat(pm_store_fd(client), &info) == 0 &&
	       (pm_bytelock_held(pm_probe_fd(client), PM_GATE_AT, PM_ALL_LOCK_BYTES) == 1 ||
	        info.changed_ns <= pm_load(&client->super->clean_ns));
}

bool pm_clean_mark_matches(const pm_client *client) {
	const uint64_t sum = pm_load(&client->super->clean_sum);
	return sum != 0 && sum == checksum(client);
}
