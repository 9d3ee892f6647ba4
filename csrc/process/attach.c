#include "process/attach.h"

#include <errno.h>

#include "segment/client/descriptors.h"
#include "base/error.h"
#include "segment/lock/lock.h"
#include "segment/lock/release_queue.h"
#include "recovery/repair.h"
#include "platform/cpu/atomic.h"
#include "platform/sockets/wake_socket.h"
#include "platform/files/bytelock.h"
#include "platform/time/clock.h"
#include "platform/memory/memory.h"
#include "platform/process/random.h"
#include "object/holders/token.h"
#include "recovery/reap.h"
#include "process/clean_mark.h"
#include "process/housekeeping.h"
#include "process/last_files.h"
#include "process/segment.h"
#include "process/sharing.h"
#include "segment/settings/settings.h"
#include "object/holders/large_objects.h"

#define MARK_WAIT_NS 50000000u /* without the mark, the next open only takes longer */

static int32_t allocate_counts(pm_client *client) {
	uint64_t bytes = ((uint64_t)client->plan.max_objects + 1) * sizeof(uint32_t);
	client->held.array_bytes = bytes;
	client->held.block_shift = 0;
	while (client->plan.max_objects >> client->held.block_shift >= PM_HELD_BLOCKS)
		client->held.block_shift++;
	uint32_t **all[] = {&client->held.leases, &client->held.handles, &client->held.fixed_leases,
	                    &client->views.cow_states};
	for (int i = 0; i < 4; i++) {
		void *at = pm_memory_alloc(bytes, false);
		if (at == NULL)
			return pm_fail_errno("allocating reference counts");
		*all[i] = at;
	}
	client->held.large = pm_memory_alloc(pm_large_set_bytes(client), false);
	if (client->held.large == NULL)
		return pm_fail_errno("allocating reference counts");
	/* Fail now rather than at the first put, because an in-process open can collect closed stores and retry. */
	return pm_tokens_reserve(client) ? 0 : pm_fail_errno("allocating handles");
}

static int32_t clients_full(const pm_client *client) {
	return pm_fail(PLASMID_E_CLIENTS_FULL, "%u processes have the store open, which is its maxClients",
	               pm_client_limit(client));
}

/* Acquires the first free client slot. Whoever locks all slots locks the gate too, so those that are taken have clients. */
static int32_t acquire_slot(pm_client *client) {
	const int32_t r = pm_sharing_enter(client);
	if (r != 0)
		return r;
	for (uint32_t i = 0; i < client->plan.max_clients; i++) {
		if (pm_bytelock_take(client->file.lock_fd, PM_LOCK_BYTES_AT + i) == 0) {
			client->slot = i;
			return pm_lock_file_keep(client);
		}
		if (errno != EAGAIN && errno != EACCES)
			return pm_fail_errno("locking a client slot");
	}
	if (pm_load(&client->super->destroyed) == PM_DESTROYED)
		return pm_fail(PLASMID_E_DESTROYED, "the store was destroyed while it was being opened");
	return clients_full(client);
}

/* Returns whether the store has adopted a limit below the number of its client slots, and has reached it. */
static bool is_at_client_limit(const pm_client *client) {
	uint32_t count = 0;
	if (pm_client_limit(client) == client->plan.max_clients)
		return false;
	for (uint32_t i = 0; i < client->plan.max_clients; i++)
		count += i != client->slot && pm_load(&client->records[i].state) != PM_CLIENT_FREE &&
		         pm_client_alive(client, i, pm_load(&client->records[i].epoch));
	return count >= pm_client_limit(client);
}

static bool ever_had_clients(const pm_client *client) {
	for (uint32_t i = 0; i < client->plan.max_clients; i++)
		if (pm_load(&client->records[i].epoch) > (i == client->slot))
			return true;
	return false;
}

bool pm_last_close_due(const pm_client *client) {
	return pm_is_last_close(&client->plan, client->super) && !pm_others_active(client);
}

/* Returns whether the store should have been destroyed when its last client closed it, but that client was killed
 * first. */
static bool is_abandoned(const pm_client *client) {
	return pm_last_close_due(client) && ever_had_clients(client);
}

/* Fills in this client's record in shared memory and marks it active. Holding the lock prevents two races. First, a
 * process that is cleaning up after the slot's previous owner has either finished, or sees the new epoch and stops.
 * Second, a process that is destroying the store because it has no clients either sees this client, or has already
 * marked the store as destroyed. */
static int32_t register_client(pm_client *client, uint64_t key) {
	pm_client_record *record = &client->records[client->slot];
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	if (pm_load(&client->super->destroyed) != PM_DESTROYED && is_abandoned(client))
		pm_segment_destroy(client);
	if (pm_load(&client->super->destroyed) == PM_DESTROYED) {
		r = pm_fail(PLASMID_E_DESTROYED, "the store was destroyed while it was being opened");
	} else if (is_at_client_limit(client)) {
		r = clients_full(client);
	} else {
		/* Other processes read these fields without the lock when they wake this client. The release store to `state` below
		 * makes the new values visible to them. */
		pm_store_relaxed(&record->blocked, 0);
		pm_store_relaxed(&record->loop_waiting, 0);
		pm_store_relaxed(&record->wake_socket, 0);
		pm_store_relaxed(&record->wake_key, key);
		client->notifier.wake_key = key;
		pm_store_relaxed(&record->pid, client->process.pid);
		pm_store_relaxed(&record->pid_namespace, client->process.space);
		pm_store_relaxed(&record->started, client->process.started);
		pm_store_relaxed(&record->file, (uint32_t)client->file.inode);
		record->opened_ms = pm_unix_ms();
		record->collect = pm_load(&client->super->collect);
		record->quota = client->quota;
		record->charge = (uint64_t)client->epoch << 32; /* the low 32 bits count quota usage, which starts at 0 */
		record->oldest = 0;
		record->subscriptions = 0;
		record->serves = 0;
		record->mapped = pm_to_granules(client, client->size.heap_mapped);
		pm_store_relaxed(&record->preallocated, 0);
		pm_store_relaxed(&record->notifying, 0);
		for (uint32_t is_full = 0; is_full < 2; is_full++) {
			pm_store_relaxed(&record->gc_us[is_full], 0);
			pm_store_relaxed(&record->gc_count[is_full], 0);
		}
		pm_store_relaxed(&record->reserving, 0);
		pm_store_relaxed(&record->release, PLASMID_VERSION);
		pm_store_relaxed(&client->super->release, PLASMID_VERSION);
		pm_store_relaxed(&client->super->birth, client->file.birth);
		pm_store(&record->awaited_groups, 0);
		pm_store(&record->waiting, 0);
		pm_store(&record->state, PM_CLIENT_ACTIVE);
		client->enlisted = true;
	}
	pm_unlock(client);
	return r;
}

/* Returns whether the tables need no check, although no client is active. Of several processes that start together, only
 * the first finds the clean mark or checks the tables. The others rely on it, even if it has not registered yet. */
static bool is_trusted(const pm_client *client, bool is_mark_current) {
	return pm_clean_mark_applies(client) &&
	       ((is_mark_current && pm_clean_mark_matches(client)) || pm_word_alive(client, client->super->checked_by));
}

/* If no other client is active, verifies the store's tables and repairs any damage. This must run before any other use
 * of the tables, since a damaged index could point anywhere. */
static int32_t repair(pm_client *client, bool is_mark_current) {
	int32_t r = pm_lock(client);
	if (r == PLASMID_E_CORRUPT)
		r = pm_lock(client); /* the first call detected corruption; the second one repairs it */
	if (r != 0)
		return r;
	if (!pm_others_active(client)) {
		r = is_trusted(client, is_mark_current) ? 0 : pm_repair_file(client);
		client->super->checked_by = r == 0 ? client->lock_word : 0;
	}
	pm_unlock(client);
	return r;
}

int32_t pm_attach(pm_client *client) {
	uint64_t key = 0;
	const bool is_mark_current = pm_clean_mark_applies(client) && pm_clean_mark_is_current(client);
	int32_t r = allocate_counts(client);
	if (r == 0 && (pm_random(client->random, sizeof client->random) != 0 || pm_random(&key, sizeof key) != 0))
		r = pm_fail_errno("reading random bytes");
	if (r == 0 && (client->file.wake_sender = pm_file_identify(pm_wake_sender_open(), &client->file.wake_sender_id)) < 0)
		r = pm_fail_errno("creating a socket");
	if (r == 0)
		r = acquire_slot(client);
	if (r != 0)
		return r;
	pm_process_self(&client->process);
	pm_client_record *record = &client->records[client->slot];
	/* Increment the slot's epoch, so that any lock still held by the slot's previous owner is recognized as stale. */
	client->epoch = pm_load(&record->epoch) + 1;
	pm_store(&record->epoch, client->epoch);
	client->lock_word = pm_lock_word(client->slot, client->epoch);
	r = repair(client, is_mark_current);
	if (r == 0 && pm_load(&record->state) != PM_CLIENT_FREE)
		r = pm_reap(client, client->slot, client->epoch);
	if (r == 0)
		r = register_client(client, key);
	if (r != 0) {
		/* Attaching failed. Don't mark the record as free, since the next client may still have to clean up after the
		 * slot's previous owner. */
		pm_lock_file_drop(client);
		client->lock_word = 0;
	}
	return r;
}

void pm_deactivate(pm_client *client) {
	if (!client->enlisted || pm_reaped_alive(client))
		return;
	pm_store(&client->records[client->slot].state, PM_CLIENT_LINGERING);
	pm_fence(); /* of two clients that leave together, at least one sees that the other is not active */
	if (!pm_others_active(client))
		pm_last_files_remove(client);
	pm_housekeeping_on_leaving(client, !pm_others_active(client));
	if (!pm_clean_mark_applies(client) || pm_others_active(client) || pm_lock_within(client, MARK_WAIT_NS) != 0)
		return;
	if (!pm_others_active(client))
		pm_clean_mark_write(client);
	pm_unlock(client);
}

void pm_detach(pm_client *client) {
	uint64_t bytes = client->held.array_bytes;
	pm_deactivate(client);
	bool reaped = pm_reaped_alive(client);
	client->enlisted = false;
	pm_release_queue_discard(client);
	/* If another process took this client for dead and cleaned up after it, the record may now belong to a new client. */
	if (!reaped && client->lock_word != 0)
		pm_store(&client->records[client->slot].state, PM_CLIENT_FREE);
	pm_lock_file_drop(client);
	if (client->held.leases != NULL)
		pm_memory_free(client->held.leases, bytes);
	if (client->held.handles != NULL)
		pm_memory_free(client->held.handles, bytes);
	if (client->held.fixed_leases != NULL)
		pm_memory_free(client->held.fixed_leases, bytes);
	if (client->views.cow_states != NULL)
		pm_memory_free(client->views.cow_states, bytes);
	if (client->held.large != NULL)
		pm_memory_free(client->held.large, pm_large_set_bytes(client));
	client->held.large = NULL;
	client->held.leases = client->held.handles = client->held.fixed_leases = client->views.cow_states = NULL;
}

static void destroy_if_last(pm_client *client, uint64_t timeout_ns) {
	if (!pm_is_last_close(&client->plan, client->super) || pm_lock_within(client, timeout_ns) != 0)
		return;
	if (!pm_others_active(client))
		pm_segment_destroy(client);
	pm_unlock(client);
}

void pm_last_close_end(pm_client *client) {
	destroy_if_last(client, PM_NO_TIME_LIMIT);
}

void pm_linger(pm_client *client, uint64_t timeout_ns) {
	pm_deactivate(client);
	destroy_if_last(client, timeout_ns);
}
