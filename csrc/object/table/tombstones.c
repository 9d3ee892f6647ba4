#include "object/table/tombstones.h"

#include "object/table/object_table.h"
#include "segment/lock/lane_lock.h"

void pm_tombstone_add(pm_client *client, const uint32_t id[4]) {
	uint32_t *cell = client->super->tombstones[client->super->tombstone_cursor++ % PM_TOMBSTONES];
	for (int i = 0; i < 4; i++)
		pm_store_relaxed(&cell[i], id[i]);
}

/* Ids are random, so 64 bits tell them apart. The factor is odd, so every bit of the id counts. */
static uint64_t digest_of(const uint32_t id[4]) {
	return ((uint64_t)id[1] << 32 | id[0]) + ((uint64_t)id[3] << 32 | id[2]) * 0x9e3779b97f4a7c15ull;
}

static pm_tombstone_bucket *bucket_of(const pm_client *client, uint32_t lane, uint64_t digest) {
	return &client->lane_tombstones[lane].buckets[digest % PM_TOMBSTONE_BUCKETS];
}

void pm_tombstone_add_in_lane(pm_client *client, const uint32_t id[4]) {
	const uint64_t digest = digest_of(id);
	pm_tombstone_bucket *bucket = bucket_of(client, pm_lane_index(client), digest);
	pm_store_relaxed(&bucket->digests[bucket->added++ % PM_TOMBSTONE_DIGESTS], digest);
}

static bool bucket_has(const pm_tombstone_bucket *bucket, uint64_t digest) {
	for (uint32_t i = 0; i < PM_TOMBSTONE_DIGESTS; i++)
		if (pm_load_relaxed(&bucket->digests[i]) == digest)
			return true;
	return false;
}

bool pm_tombstone_has(const pm_client *client, const uint32_t id[4]) {
	pm_fence_acquire(); /* the caller may have seen only the slot's new id, with a relaxed load */
	for (uint32_t i = 0; i < PM_TOMBSTONES; i++)
		if (pm_id_equal(client->super->tombstones[i], id))
			return true;
	const uint64_t digest = digest_of(id);
	for (uint32_t lane = 0; lane < pm_lane_count(&client->plan); lane++)
		if (pm_lane_has_tombstones(client, lane) && bucket_has(bucket_of(client, lane, digest), digest))
			return true;
	return false;
}
