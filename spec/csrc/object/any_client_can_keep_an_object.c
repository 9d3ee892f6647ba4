/* A handle keeps its object, whether the entry or a holder bit records it (csrc/object/holders/holder_bits.h), and ends
 * with its process. The clients have the slots at the bounds of both records. */
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>

#include "lanes.h"
#include "object/holders/holder_bits.h"
#include "platform/files/bytelock.h"
#include "process/notifier.h"
#include "support.h"

static const uint32_t SLOTS[] = {1, 63, 64, 254, 255, 256, 319};
#define CLIENTS ((uint32_t)(sizeof SLOTS / sizeof SLOTS[0]))

static const char *name;

static plasmid_store *open_store(void) {
	plasmid_options options = {.capacity = 1u << 20, .max_objects = 8192, .max_clients = 320};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	return store;
}

/* Holds the byte locks of all lower slots during the open. */
static plasmid_store *open_in_slot(uint32_t slot) {
	char path[256];
	snprintf(path, sizeof path, "%s/%s.plasmid", DIRECTORY, name);
	int fd = open(path, O_RDWR);
	CHECK(fd >= 0);
	for (uint32_t i = 0; i < slot; i++)
		(void)pm_bytelock_take(fd, PM_LOCK_BYTES_AT + i); /* fails if a client has the slot */
	plasmid_store *store = open_store();
	close(fd);
	CHECK(store->client->slot == slot);
	return store;
}

static plasmid_item put_transient(plasmid_store *store) {
	plasmid_item item = {.flags = PLASMID_ITEM_TRANSIENT};
	use_lane(store);
	WELL(plasmid_put_many(store, &item, 1));
	return item;
}

/* The first holder puts the shared object, and the others retain it. Each also puts an object of its own. */
static pid_t start_holder(uint32_t slot, plasmid_ref *shared) {
	int pipes[2];
	CHECK(pipe(pipes) == 0);
	pid_t pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		CHECK(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0);
		plasmid_store *store = open_in_slot(slot);
		pm_notifier_stop(store->client); /* while it has the lock, puts would not use the lane */
		for (uint32_t i = 0; i < 2 * PM_PREALLOCATION_SLOTS; i++) {
			const plasmid_item dropped = put_transient(store);
			WELL(plasmid_forget(store, dropped.token));
			CHECK(plasmid_peek(store, REF(dropped.ref)) == PLASMID_E_LOST);
		}
		CHECK(pm_inline_handle(store->client, put_transient(store).ref.slot) == (slot < 255 ? slot + 1 : 0));
		if (shared->slot == 0)
			*shared = put_transient(store).ref;
		else
			WELL(plasmid_retain(store, REF(*shared)));
		CHECK(write(pipes[1], shared, sizeof *shared) == sizeof *shared);
		pause();
	}
	close(pipes[1]);
	CHECK(read(pipes[0], shared, sizeof *shared) == sizeof *shared);
	close(pipes[0]);
	return pid;
}

static void holders_die_in_turn(uint32_t first, bool rebuilds) {
	plasmid_ref shared = {0};
	plasmid_hold_row rows[CLIENTS + 1];
	plasmid_stats stats;
	pid_t pids[CLIENTS];
	name = fresh_name();
	WELL(plasmid_close(open_store()));
	for (uint32_t i = 0; i < CLIENTS; i++)
		pids[i] = start_holder(SLOTS[(first + i) % CLIENTS], &shared);
	plasmid_store *store = open_store();
	for (uint32_t i = 0; i < CLIENTS; i++) {
		CHECK(plasmid_holders_of(store, REF(shared), rows, CLIENTS + 1) == (int32_t)(CLIENTS - i));
		CHECK(kill(pids[i], SIGKILL) == 0 && waitpid(pids[i], NULL, 0) == pids[i]);
		if (rebuilds)
			pm_store_relaxed(&store->client->super->damaged, 1);
		else
			WELL(plasmid_reap(store));
		WELL(plasmid_check(store));
		WELL(plasmid_stats_of(store, &stats));
		CHECK(stats.objects == (i == CLIENTS - 1 ? 0 : CLIENTS - i));
	}
	CHECK(plasmid_peek(store, REF(shared)) == PLASMID_E_LOST);
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
}

int main(void) {
	for (uint32_t first = 0; first < CLIENTS; first++) {
		holders_die_in_turn(first, false);
		holders_die_in_turn(first, true);
	}
	return 0;
}
