#include "spill/io_thread.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/error.h"
#include "object/holders/holder_bits.h"
#include "segment/lock/lock.h"
#include "object/table/lookup.h"
#include "platform/threads/thread.h"
#include "spill/read/restore.h"
#include "spill/write/oversize.h"
#include "spill/files/compaction.h"
#include "object/holders/token.h"
#include "segment/wait/waiters.h"
#include "segment/views/view_mapping.h"

#define RESTORE_TIMEOUT_NS 60000000000ull /* includes waiting for another process to restore the same object */
#define MAX_ATTEMPTS 8u                   /* another process may spill a restored object again before we lease it */

enum order_state {
	FREE,
	WAITING,
	READING,
	ENDED,
	ABANDONED
};

typedef struct order {
	uint32_t state;
	uint32_t store, slot, id[4];
	uint64_t number; /* sequence number; the oldest order runs first */
	int32_t code;
	uint32_t token; /* identifies the lease on the restored object; 0 until the restore succeeds */
	char detail[512];
} order;

typedef struct pm_io_thread {
	pm_mutex mutex; /* protects all fields; never held together with the segment lock */
	pm_condition work, ended;
	pm_thread thread;
	bool running, stop, compact, compacting, full; /* full: a restore was refused because the queue was full */
	uint64_t count;
	order orders[PM_IO_ORDERS];
} pm_io_thread;

/* ---- one order ------------------------------------------------------------------------------------- */

static int32_t lease_locked(pm_client *client, order *it, uint32_t slot, bool *locked) {
	if (pm_oversize(client, pm_entry_at(client, slot)))
		return pm_oversize_lease(client, slot, it->store, false, &it->token, locked);
	it->token = pm_token_take(client, PM_TOKEN_LEASE, slot, it->store);
	if (it->token == 0)
		return pm_fail(PLASMID_E_NO_MEMORY, "out of memory while creating a lease");
	pm_token_at(client, it->token)->count = PM_MAPPING_FIXED;
	pm_lease_add_fixed(client, slot);
	return 0;
}

/* Takes a lease on the object that a restore request asks for. Returns SPILLED if the object is still on disk. */
static int32_t lease(pm_client *client, order *it) {
	uint32_t found;
	bool locked = true;
	int32_t r = pm_lock(client);
	if (r != 0)
		return r;
	r = pm_locate_sealed(client, it->slot, it->id, &found);
	if (r == 0 && !pm_oversize(client, pm_entry_at(client, found)))
		r = pm_state_code(pm_state_of(pm_entry_at(client, found)));
	if (r == 0)
		r = lease_locked(client, it, found, &locked);
	else if (r != PLASMID_E_SPILLED)
		pm_fail(r, "the object is not in the store any more");
	if (locked)
		pm_unlock(client);
	return r;
}

static int32_t restore_and_lease(pm_client *client, order *it) {
	for (uint32_t attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
		int32_t r = lease(client, it);
		if (r != PLASMID_E_SPILLED)
			return r;
		r = pm_spill_restore(client, it->slot, it->id, RESTORE_TIMEOUT_NS);
		if (r != 0)
			return r;
	}
	return pm_fail(PLASMID_E_STORE_FULL, "the object was spilled again before it could be leased");
}

/* ---- the thread ------------------------------------------------------------------------------------ */

static void clear(pm_client *client, order *it) {
	if (it->token != 0)
		pm_token_released(client, it->token);
	it->token = 0;
	it->state = FREE;
}

static order *oldest(pm_io_thread *io_thread) {
	order *first = NULL;
	for (order *it = io_thread->orders; it < io_thread->orders + PM_IO_ORDERS; it++)
		if (it->state == WAITING && (first == NULL || it->number < first->number))
			first = it;
	return first;
}

/* Runs a restore request. Called with the mutex held; releases it during the restore. */
static void process(pm_client *client, pm_io_thread *io_thread, order *it) {
	it->state = READING;
	pm_mutex_unlock(&io_thread->mutex);
	int32_t code = restore_and_lease(client, it);
	pm_mutex_lock(&io_thread->mutex);
	it->code = code;
	snprintf(it->detail, sizeof it->detail, "%s", code < 0 ? plasmid_detail() : "");
	if (it->state == ABANDONED)
		clear(client, it);
	else
		it->state = ENDED;
	pm_condition_broadcast(&io_thread->ended);
	/* If the object turned out to be lost, its spill file may now be unreferenced and need removing. */
	if (pm_load_relaxed(&client->spill->needs_compaction) != 0)
		pm_store(&client->notifier.compaction_requested, 1);
	pm_wake_own(client);
}

static void *run(void *argument) {
	pm_client *client = argument;
	pm_io_thread *io_thread = client->io_thread;
	pm_mutex_lock(&io_thread->mutex);
	while (!io_thread->stop) {
		order *it = oldest(io_thread);
		if (it != NULL) {
			process(client, io_thread, it);
		} else if (io_thread->compact) {
			io_thread->compact = false;
			io_thread->compacting = true;
			pm_mutex_unlock(&io_thread->mutex);
			pm_spill_compact(client, true);
			pm_mutex_lock(&io_thread->mutex);
			io_thread->compacting = false;
		} else {
			pm_condition_wait(&io_thread->work, &io_thread->mutex);
		}
	}
	pm_mutex_unlock(&io_thread->mutex);
	return NULL;
}

/* Starts the I/O thread unless it is running. The caller holds the mutex. */
static int32_t start(pm_client *client, pm_io_thread *io_thread) {
	if (io_thread->running)
		return 0;
	if (pm_thread_start(&io_thread->thread, "plasmid disk", run, client) != 0)
		return pm_fail_errno("starting the disk I/O thread");
	io_thread->running = true;
	return 0;
}

/* Returns the client's I/O thread, started if necessary and with its mutex held. On failure, returns NULL and sets
 * *code. */
static pm_io_thread *lock_running(pm_client *client, int32_t *code) {
	pm_io_thread *io_thread = pm_load(&client->io_thread), *none = NULL;
	if (io_thread == NULL) {
		io_thread = calloc(1, sizeof *io_thread);
		if (io_thread == NULL) {
			*code = pm_fail(PLASMID_E_NO_MEMORY, "out of memory while starting the disk I/O thread");
			return NULL;
		}
		pm_mutex_init(&io_thread->mutex);
		pm_condition_init(&io_thread->work);
		pm_condition_init(&io_thread->ended);
		if (!pm_cas(&client->io_thread, &none, io_thread)) {
			free(io_thread);
			io_thread = none;
		}
	}
	pm_mutex_lock(&io_thread->mutex);
	*code = start(client, io_thread);
	if (*code == 0)
		return io_thread;
	pm_mutex_unlock(&io_thread->mutex);
	return NULL;
}

/* ---- restore requests (orders) --------------------------------------------------------------------- */

int32_t pm_io_thread_order(pm_client *client, uint32_t store, uint32_t slot, const uint32_t id[4]) {
	int32_t number = 0;
	pm_io_thread *io_thread = lock_running(client, &number);
	if (io_thread == NULL)
		return number;
	for (uint32_t i = 0; i < PM_IO_ORDERS && number == 0; i++) {
		order *it = &io_thread->orders[i];
		if (it->state != FREE)
			continue;
		*it = (order){.state = WAITING, .store = store, .slot = slot, .number = io_thread->count++};
		memcpy(it->id, id, sizeof it->id);
		number = (int32_t)i + 1;
	}
	io_thread->full |= number == 0;
	if (number != 0)
		pm_condition_signal(&io_thread->work);
	pm_mutex_unlock(&io_thread->mutex);
	return number;
}

/* Returns this store's restore request with the given number, or NULL. The caller holds the mutex. */
static order *find(pm_io_thread *io_thread, uint32_t store, uint32_t number) {
	order *it = number - 1 < PM_IO_ORDERS ? &io_thread->orders[number - 1] : NULL;
	return it != NULL && it->state != FREE && it->state != ABANDONED && it->store == store ? it : NULL;
}

int32_t pm_io_thread_poll(pm_client *client, uint32_t store, uint32_t number) {
	int32_t code = 0;
	pm_io_thread *io_thread = lock_running(client, &code);
	if (io_thread == NULL)
		return code;
	order *it = find(io_thread, store, number);
	if (it == NULL)
		code = pm_fail(PLASMID_E_INVALID, "no restore operation with number %u", number);
	else if (it->state != ENDED)
		code = 1;
	else
		code = it->code < 0 ? pm_fail(it->code, "%s", it->detail) : 0;
	pm_mutex_unlock(&io_thread->mutex);
	return code;
}

static void abandon(pm_client *client, order *it) {
	if (it->state == READING)
		it->state = ABANDONED;
	else
		clear(client, it);
}

void pm_io_thread_end_order(pm_client *client, uint32_t store, uint32_t number) {
	pm_io_thread *io_thread = pm_load(&client->io_thread);
	if (io_thread == NULL)
		return;
	pm_mutex_lock(&io_thread->mutex);
	order *it = find(io_thread, store, number);
	if (it != NULL)
		abandon(client, it);
	bool full = it != NULL && io_thread->full;
	io_thread->full &= !full;
	pm_mutex_unlock(&io_thread->mutex);
	if (full)
		pm_wake_own(client);
}

void pm_io_thread_end_orders(pm_client *client, uint32_t store) {
	pm_io_thread *io_thread = pm_load(&client->io_thread);
	if (io_thread == NULL)
		return;
	pm_mutex_lock(&io_thread->mutex);
	for (order *it = io_thread->orders; it < io_thread->orders + PM_IO_ORDERS; it++) {
		if (it->state == FREE || it->store != store)
			continue;
		if (it->state != ABANDONED)
			abandon(client, it);
		while (it->state == ABANDONED)
			pm_condition_wait(&io_thread->ended, &io_thread->mutex);
	}
	pm_mutex_unlock(&io_thread->mutex);
}

void pm_io_thread_compact(pm_client *client) {
	int32_t code;
	pm_io_thread *io_thread = lock_running(client, &code);
	if (io_thread == NULL)
		return;
	io_thread->compact = true;
	pm_condition_signal(&io_thread->work);
	pm_mutex_unlock(&io_thread->mutex);
}

bool pm_io_thread_is_compacting(pm_client *client) {
	pm_io_thread *io_thread = pm_load(&client->io_thread);
	if (io_thread == NULL)
		return false;
	pm_mutex_lock(&io_thread->mutex);
	bool busy = io_thread->compact || io_thread->compacting;
	pm_mutex_unlock(&io_thread->mutex);
	return busy;
}

void pm_io_thread_stop(pm_client *client) {
	pm_io_thread *io_thread = pm_load(&client->io_thread);
	if (io_thread == NULL)
		return;
	pm_mutex_lock(&io_thread->mutex);
	io_thread->stop = true;
	bool running = io_thread->running;
	pm_condition_signal(&io_thread->work);
	pm_mutex_unlock(&io_thread->mutex);
	if (running)
		pm_thread_join(io_thread->thread);
	client->io_thread = NULL;
	pm_condition_destroy(&io_thread->work);
	pm_condition_destroy(&io_thread->ended);
	pm_mutex_destroy(&io_thread->mutex);
	free(io_thread);
}
