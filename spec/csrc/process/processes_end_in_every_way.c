/* A process exits in every possible way, or is stopped. The others never wait long, and never mistake a live process
 * for a dead one or vice versa. */
#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>

#include "stopped_owner.h"

#include "segment/client/client.h"
#include "platform/cpu/atomic.h"
#include "process/notifier.h"
#include "recovery/reap.h"

/* The children open stores, and the thread sanitizer does not support new threads after a fork. */
#ifdef __SANITIZE_THREAD__
const char *__tsan_default_options(void);
const char *__tsan_default_options(void) {
	return "die_after_fork=0";
}
#endif

#define RECOVERERS 6

static char name[64];
static int said[2]; /* a pipe to the test */
static int gate[2]; /* a pipe from the test */

static plasmid_store *open_store(uint32_t lock_timeout_ms) {
	plasmid_options options = {
			.capacity = 64u << 20, .max_objects = 60000, .max_clients = 16, .lock_timeout_ms = lock_timeout_ms};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, name, &options, &store));
	return store;
}

static void say(void) {
	CHECK(write(said[1], "", 1) == 1);
}

static void hear(uint32_t times) {
	char byte;
	while (times-- > 0)
		CHECK(read(said[0], &byte, 1) == 1);
}

/* Call in a forked child, so that it does not outlive a failing test. */
static pid_t goes(pid_t pid, void (*what)(void)) {
	CHECK(pid >= 0);
	if (pid == 0) {
		CHECK(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0);
		what();
		_exit(0);
	}
	return pid;
}

static pid_t start(void (*what)(void)) {
	return goes(fork(), what);
}

/* The child gets the pid after `last`, unless another process or thread takes it first. Returns -1 if a pid can't be
 * requested. */
static pid_t start_behind(pid_t last, void (*what)(void)) {
	char text[32];
	int fd = open("/proc/sys/kernel/ns_last_pid", O_WRONLY | O_CLOEXEC);
	int length = snprintf(text, sizeof text, "%d", (int)last);
	let_threads_settle();
	bool asked = fd >= 0 && write(fd, text, (size_t)length) == length;
	pid_t pid = asked ? goes(fork(), what) : -1;
	if (fd >= 0)
		close(fd);
	return pid;
}

static void end(pid_t pid) {
	CHECK(kill(pid, SIGKILL) == 0 && waitpid(pid, NULL, 0) == pid);
}

static void ends_well(pid_t pid) {
	int status;
	CHECK(waitpid(pid, &status, 0) == pid && status == 0);
}

static void begin(void) {
	strcpy(name, fresh_name());
	CHECK(pipe2(said, O_CLOEXEC) == 0);
}

static void finish(plasmid_store *store) {
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
	WELL(plasmid_destroy(DIRECTORY, name));
	close(said[0]);
	close(said[1]);
}

/* ---- under the lock ---------------------------------------------------------------------------------- */

static void hold_the_lock(void) {
	stop_with_the_lock(open_store(0));
}

static void wait_and_put(void) {
	plasmid_store *store = open_store(20000);
	say();
	WELL(plasmid_put_small(store, 64));
	WELL(plasmid_check(store));
}

static void many_find_a_dead_owner_and_one_recovers(void) {
	begin();
	plasmid_store *store = open_store(20000);
	pid_t waiting[RECOVERERS];
	/* All open the store before the lock is taken, because opening takes the lock too. */
	for (int i = 0; i < RECOVERERS; i++)
		waiting[i] = start(wait_and_put);
	hear(RECOVERERS);
	for (int i = 0; i < RECOVERERS; i++)
		ends_well(waiting[i]);
	for (int turn = 1; turn <= 5; turn++) {
		pid_t holder = start(hold_the_lock);
		await_stop(holder);
		for (int i = 0; i < RECOVERERS; i++) {
			waiting[i] = fork();
			if (waiting[i] == 0)
				wait_and_put();
			if (waiting[i] == 0)
				_exit(0);
		}
		end(holder);
		for (int i = 0; i < RECOVERERS; i++)
			ends_well(waiting[i]);
		CHECK(store->client->super->recovered == (uint32_t)turn);
		hear(RECOVERERS);
	}
	finish(store);
}

/* Many processes put objects, so that the recovery takes a while. The owner of the lock is dead. */
static void fill_and_die(void) {
	plasmid_store *store = open_store(0);
	static uint8_t data[600];
	plasmid_item item = {.inband = (uint64_t)(uintptr_t)data, .inband_bytes = sizeof data, .flags = PLASMID_ITEM_PIN};
	for (uint32_t i = 0; i < 50000; i++) {
		data[0] = (uint8_t)i;
		WELL(plasmid_put_many(store, &item, 1));
	}
	stop_with_the_lock(store);
}

static void recover(void) {
	plasmid_store *store = open_store(20000);
	WELL(plasmid_put_small(store, 64));
}

/* Several recovering processes in a row die at some point. The last one finds everything. */
static void recoveries_die_one_after_the_other(void) {
	begin();
	uint64_t random = 7;
	uint32_t deaths = 0;
	plasmid_stats stats;
	pid_t first = start(fill_and_die);
	await_stop(first);
	end(first);
	for (uint32_t i = 0; i < 25; i++) {
		int status;
		pid_t pid = start(recover);
		struct timespec t = {.tv_nsec = (long)(4000000 + roll(&random) % 20000000)};
		nanosleep(&t, NULL);
		kill(pid, SIGKILL);
		CHECK(waitpid(pid, &status, 0) == pid);
		deaths += WIFSIGNALED(status);
	}
	plasmid_store *store = open_store(20000);
	WELL(plasmid_reap(store));
	WELL(plasmid_stats_of(store, &stats));
	CHECK(stats.quarantined_total == 0 && stats.objects >= 50000 && stats.objects <= 50000 + 25);
	CHECK(stats.clients == 1 && stats.recovered_total >= 1);
	printf("%u recoveries died, %llu were done\n", deaths, (unsigned long long)stats.recovered_total);
	fflush(stdout);
	finish(store);
}

/* ---- stopped and continued ---------------------------------------------------------------------------- */

static void hold_and_go_on(void) {
	plasmid_store *store = open_store(0);
	stop_with_the_lock(store);
	WELL(plasmid_put_small(store, 64));
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
}

static void a_stopped_owner_is_waited_for_within_bounds_and_goes_on(void) {
	begin();
	plasmid_store *store = open_store(50), *other;
	plasmid_options options = {.flags = PLASMID_OPEN_EXISTING, .lock_timeout_ms = 50};
	pid_t owner = start(hold_and_go_on);
	await_stop(owner);
	CHECK(plasmid_put_small(store, 64) == PLASMID_E_LOCK_TIMEOUT);
	CHECK(plasmid_reap(store) == 0);
	pid_t opener = fork();
	if (opener == 0) {
		int32_t r = plasmid_open(DIRECTORY, name, &options, &other);
		char pid[32];
		snprintf(pid, sizeof pid, "process %d ", (int)owner);
		CHECK(r == PLASMID_E_LOCK_TIMEOUT && strstr(plasmid_detail(), pid) != NULL);
		_exit(0);
	}
	ends_well(opener);
	CHECK(kill(owner, SIGCONT) == 0);
	ends_well(owner);
	pm_notifier_stop(store->client); /* it could hold the lock for longer than the short timeout */
	WELL(plasmid_put_small(store, 64));
	CHECK(store->client->super->recovered == 0 && store->client->super->reaped == 0);
	finish(store);
}

/* ---- identities --------------------------------------------------------------------------------------- */

static void hold_things(void) {
	plasmid_store *store = open_store(0);
	WELL(plasmid_put_small(store, 64));
	WELL(put_evictable(store, 64));
	plasmid_item item = {.inband = (uint64_t)(uintptr_t) "abc", .inband_bytes = 3};
	WELL(plasmid_create(store, &item));
	say();
	pause();
}

static void only_live(void) {
	say();
	pause();
}

/* An unrelated process reuses the dead one's pid. If another thread on the machine takes that pid first, retry with a
 * different one. */
static void a_pid_that_is_used_again_keeps_nobody_alive(void) {
	begin();
	plasmid_store *store = open_store(0);
	for (uint32_t deaths = 1;; deaths++) {
		pid_t dead = start(hold_things), again = 0;
		hear(1);
		end(dead);
		for (int i = 0; i < 20 && again != dead && again >= 0; i++) {
			if (again > 0)
				end(again);
			again = start_behind(dead - 1, only_live);
			if (again > 0)
				hear(1);
		}
		CHECK(plasmid_reap(store) == 1);
		CHECK(store->client->super->objects == deaths && store->client->super->evictable == deaths);
		if (again < 0)
			printf("NOT TRIED: pid reuse: ns_last_pid is not to be written here\n");
		else
			end(again);
		if (again == dead || again < 0)
			break;
		CHECK(deaths < 20);
	}
	finish(store);
}

static uint32_t store_files_of(pid_t pid) {
	char path[300], target[300];
	uint32_t count = 0;
	snprintf(path, sizeof path, "/proc/%d/fd", (int)pid);
	DIR *folder = opendir(path);
	CHECK(folder != NULL);
	for (struct dirent *at; (at = readdir(folder)) != NULL;) {
		snprintf(path, sizeof path, "/proc/%d/fd/%s", (int)pid, at->d_name);
		ssize_t length = readlink(path, target, sizeof target - 1);
		target[length > 0 ? length : 0] = 0;
		count += strstr(target, ".plasmid") != NULL || strstr(target, "socket:") != NULL;
	}
	closedir(folder);
	return count;
}

static int child_pid[2];

/* Another program is started, and its parent killed. */
static void start_a_program(void) {
	plasmid_store *store = open_store(0);
	WELL(plasmid_put_small(store, 64));
	pid_t pid = fork();
	if (pid == 0) {
		execlp("sleep", "sleep", "60", (char *)NULL);
		_exit(1);
	}
	CHECK(write(child_pid[1], &pid, sizeof pid) == sizeof pid);
	pause();
}

static void a_program_started_by_a_client_has_nothing_of_it(void) {
	begin();
	plasmid_store *store = open_store(0);
	pid_t child;
	char path[64], program[16] = {0};
	CHECK(pipe2(child_pid, O_CLOEXEC) == 0);
	pid_t client = start(start_a_program);
	CHECK(read(child_pid[0], &child, sizeof child) == sizeof child);
	snprintf(path, sizeof path, "/proc/%d/comm", (int)child);
	while (strncmp(program, "sleep", 5) != 0) {
		int fd = open(path, O_RDONLY | O_CLOEXEC);
		CHECK(fd >= 0 && read(fd, program, sizeof program - 1) > 0);
		close(fd);
	}
	CHECK(store_files_of(client) >= 3 && store_files_of(child) == 0);
	end(client);
	CHECK(plasmid_reap(store) == 1);
	CHECK(kill(child, SIGKILL) == 0);
	finish(store);
	close(child_pid[0]);
	close(child_pid[1]);
}

/* Neither closes its store. */
static void exit_at_once(void) {
	plasmid_store *store = open_store(0);
	WELL(plasmid_put_small(store, 64));
	WELL(put_evictable(store, 64));
	plasmid_item item = {.inband = (uint64_t)(uintptr_t) "abc", .inband_bytes = 3};
	WELL(plasmid_create(store, &item));
	exit(0);
}

static void one_that_exits_without_a_word_is_reaped(void) {
	begin();
	plasmid_store *store = open_store(0);
	ends_well(start(exit_at_once));
	WELL(plasmid_reap(store));
	plasmid_stats stats;
	WELL(plasmid_stats_of(store, &stats));
	CHECK(stats.clients == 1 && stats.objects == 1 && stats.evictable == 1);
	finish(store);
}

/* Other code in the process closes all descriptors, and removes the mapping that keeps the lock byte. The record has no start time either, so no
 * other process can tell that this one is alive. */
static void lose_descriptors(void) {
	plasmid_store *store = open_store(0);
	uint8_t *data = plasmid_exchange_of(store)->data;
	memset(data, 7, 64);
	int32_t kept = plasmid_put_small(store, 64);
	WELL(kept);
	WELL(plasmid_put_small(store, 32));
	for (int fd = 3; fd < 256; fd++)
		if (fd != said[0] && fd != said[1] && fd != gate[0])
			close(fd);
	CHECK(munmap(store->client->file.lock_page, PM_PAGE) == 0);
	store->client->file.lock_page = NULL;
	char byte;
	say();
	CHECK(read(gate[0], &byte, 1) == 1);
	pm_store(&store->client->records[store->client->slot].started, 0);
	say();
	CHECK(read(gate[0], &byte, 1) == 1);
	CHECK(plasmid_seal(store, 1) == PLASMID_E_CLOSED && strstr(plasmid_detail(), "considered this process dead") != NULL);
	CHECK(plasmid_put_small(store, 64) == PLASMID_E_CLOSED && plasmid_check(store) == PLASMID_E_CLOSED);
	plasmid_release(NULL, (void *)(uintptr_t)plasmid_context(store, (uint32_t)kept));
	WELL(plasmid_close(store));
	store = open_store(0);
	WELL(plasmid_put_small(store, 64));
	WELL(plasmid_check(store));
	WELL(plasmid_close(store));
}

/* Another client reuses its slot, with its own leases and handles. */
static void one_that_lost_its_lock_alive_is_refused(void) {
	begin();
	CHECK(pipe2(gate, O_CLOEXEC) == 0);
	plasmid_store *store = open_store(0);
	pid_t loser = start(lose_descriptors);
	hear(1);
	/* Its pid, start time and mappings show that it is alive. */
	CHECK(plasmid_reap(store) == 0);
	CHECK(write(gate[1], "", 1) == 1);
	hear(1);
	CHECK(plasmid_reap(store) == 1);
	pid_t heir = start(hold_things);
	hear(1);
	const pm_client_record *record = &store->client->records[1];
	uint32_t epoch = pm_load(&record->epoch);
	CHECK(epoch == 2 && record->pid == (uint32_t)heir);
	CHECK(write(gate[1], "", 1) == 1);
	ends_well(loser);
	CHECK(pm_load(&record->epoch) == epoch && pm_load(&record->state) == PM_CLIENT_ACTIVE);
	CHECK(plasmid_reap(store) == 0);
	WELL(plasmid_check(store));
	end(heir);
	CHECK(plasmid_reap(store) == 1);
	close(gate[0]);
	close(gate[1]);
	finish(store);
}

/* The maximum number of clients is killed at once. Their slots are free again. */
static void places_of_the_dead_are_taken_again(void) {
	begin();
	plasmid_store *store = open_store(0);
	for (int turn = 0; turn < 2; turn++) {
		pid_t pids[15];
		for (int i = 0; i < 15; i++)
			pids[i] = start(hold_things);
		hear(15);
		pid_t late = fork();
		if (late == 0) {
			plasmid_options options = {.flags = PLASMID_OPEN_EXISTING};
			plasmid_store *none;
			CHECK(plasmid_open(DIRECTORY, name, &options, &none) == PLASMID_E_CLIENTS_FULL);
			_exit(0);
		}
		ends_well(late);
		for (int i = 0; i < 15; i++)
			end(pids[i]);
	}
	WELL(plasmid_reap(store));
	CHECK(store->client->super->reaped == 30);
	finish(store);
}

/* Both detect its death before either takes the lock. */
static void two_reapers_count_one_death(void) {
	begin();
	plasmid_store *store = open_store(0);
	pm_client *client = store->client;
	pid_t pid = start(hold_things);
	hear(1);
	end(pid);
	uint32_t record = 0;
	while (client->records[record].pid != (uint32_t)pid)
		CHECK(++record < client->plan.max_clients);
	for (int turn = 0; turn < 2; turn++)
		WELL(pm_reap(client, record, client->records[record].epoch));
	CHECK(client->super->reaped == 1);
	finish(store);
}

int main(void) {
#ifdef __SANITIZE_THREAD__
	printf("the children open stores: their threads may hang in a fork that the thread sanitizer watches\n");
	return 0;
#endif
	many_find_a_dead_owner_and_one_recovers();
	recoveries_die_one_after_the_other();
	a_stopped_owner_is_waited_for_within_bounds_and_goes_on();
	a_pid_that_is_used_again_keeps_nobody_alive();
	a_program_started_by_a_client_has_nothing_of_it();
	one_that_exits_without_a_word_is_reaped();
	one_that_lost_its_lock_alive_is_refused();
	places_of_the_dead_are_taken_again();
	two_reapers_count_one_death();
	return 0;
}
