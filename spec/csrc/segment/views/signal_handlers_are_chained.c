/* Faults under the lock and writes through views work beside signal handlers that were installed after the core's. One of them blocks all signals
 * and calls the previous handler. The other calls no handler. */
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>

#include "sleeps.h"
#include "support.h"

#include "platform/cpu/atomic.h"
#include "segment/client/client.h"
#include "segment/lock/lock.h"

/* An unmapped address in the first pages. */
static volatile uint32_t *volatile nowhere = (volatile uint32_t *)64;

static struct sigaction before[2]; /* SIGSEGV, SIGBUS */

static void chaining(int number, siginfo_t *info, void *context) {
	before[number == SIGBUS].sa_sigaction(number, info, context);
}

static void silent(int number, siginfo_t *info, void *context) {
	(void)number, (void)info, (void)context;
}

static void install(void (*handler)(int, siginfo_t *, void *)) {
	struct sigaction action = {.sa_sigaction = handler, .sa_flags = SA_SIGINFO | SA_ONSTACK};
	sigfillset(&action.sa_mask);
	CHECK(sigaction(SIGSEGV, &action, &before[0]) == 0 && sigaction(SIGBUS, &action, &before[1]) == 0);
}

static plasmid_store *open_store(void) {
	plasmid_options options = {.capacity = 4u << 20, .flags = PLASMID_OPEN_LAST_CLOSE};
	plasmid_store *store;
	WELL(plasmid_open(DIRECTORY, fresh_name(), &options, &store));
	return store;
}

/* No signal is blocked. */
static void check_mask(void) {
	sigset_t mask;
	CHECK(pthread_sigmask(SIG_SETMASK, NULL, &mask) == 0);
	for (int number = 1; number < 32; number++)
		CHECK(sigismember(&mask, number) == 0);
}

/* The core hits an unmapped page under the lock: that call fails, and the next one repairs the store. This is
 * repeatable. */
static void fault_under_the_lock(void) {
	plasmid_store *store = open_store();
	install(chaining);
	for (int turn = 0; turn < 3; turn++) {
		int32_t r = pm_lock(store->client);
		if (r == 0) {
			nowhere[turn] = 1;
			CHECK(!"the write did not fault");
		}
		CHECK(r == PLASMID_E_CORRUPT);
		check_mask();
		WELL(plasmid_check(store));
	}
	WELL(plasmid_close(store));
}

/* The file is truncated twice while this thread holds the lock. */
__attribute__((unused)) static void cut_under_the_lock(void) {
	install(chaining);
	for (int turn = 0; turn < 2; turn++) {
		plasmid_store *store = open_store();
		int32_t r = pm_lock(store->client);
		if (r == 0) {
			CHECK(ftruncate(store->client->file.fd, 4096) == 0);
			store->client->entries[1].stamp = 1;
			CHECK(!"the write did not fault");
		}
		CHECK(r == PLASMID_E_DESTROYED);
		check_mask();
		char path[512];
		snprintf(path, sizeof path, "%s", store->client->file.path);
		plasmid_close(store);
		unlink(path); /* a truncated file is not a valid store, so destroy would reject it */
	}
}

static uint8_t *view_of_large(plasmid_store *store) {
	static uint8_t bytes[100000];
	plasmid_span span = {.address = (uint64_t)(uintptr_t)bytes, .bytes = sizeof bytes};
	plasmid_item item = {.buffers = (uint64_t)(uintptr_t)&span, .buffer_count = 1};
	WELL(plasmid_put_many(store, &item, 1));
	WELL(plasmid_lease(store, REF(item.ref)));
	const plasmid_buffer_row *row = (const plasmid_buffer_row *)(uintptr_t)plasmid_exchange_of(store)->rows;
	return (uint8_t *)(uintptr_t)row->address;
}

/* The other handler returns without handling the fault. The write must still complete. */
static void write_beside_a_silent_handler(void) {
	plasmid_store *store = open_store();
	for (int turn = 0; turn < 2; turn++) {
		install(turn == 0 ? silent : chaining);
		volatile uint8_t *view = view_of_large(store);
		view[5] = 7;
		CHECK(view[5] == 7);
	}
	WELL(plasmid_close(store));
}

/* Waits until the core has installed its handler again, and returns it. */
static struct sigaction replaced(void (*handler)(int, siginfo_t *, void *)) {
	struct sigaction now;
	do {
		wait_ms(10);
		CHECK(sigaction(SIGSEGV, NULL, &now) == 0);
	} while (now.sa_sigaction == handler);
	return now;
}

/* The runtime reinstalls the core's handler without its flags, so that it receives no fault address. */
static void write_after_a_handler_without_flags(void) {
	plasmid_store *store = open_store();
	install(silent);
	struct sigaction ours = replaced(silent);
	ours.sa_flags = 0;
	CHECK(sigaction(SIGSEGV, &ours, NULL) == 0);
	volatile uint8_t *view = view_of_large(store);
	view[5] = 7;
	CHECK(view[5] == 7);
	WELL(plasmid_close(store));
}

static uint32_t *notifier_word;
static uint32_t sleeps, unguarded_sleeps; /* of the notifier thread: all, and those without the core's handler */

static uint64_t before_sleep(const uint32_t *word, uint64_t timeout_ns) {
	if (word != pm_load(&notifier_word))
		return timeout_ns;
	struct sigaction current;
	CHECK(timeout_ns < 1000000000u);
	CHECK(sigaction(SIGSEGV, NULL, &current) == 0);
	pm_add(&unguarded_sleeps, current.sa_sigaction == silent);
	pm_add(&sleeps, 1);
	return timeout_ns;
}

/* With a handler that swallows faults, a write completes after the notifier thread's next check. */
static void write_ends_soon(void) {
	plasmid_store *store = open_store();
	pm_store(&notifier_word, &store->client->records[store->client->slot].notifier_seq);
	for (int turn = 0; turn < 4; turn++) {
		volatile uint8_t *view = view_of_large(store);
		wait_ms(50); /* the notifier thread sleeps again */
		install(silent);
		view[5] = 7;
		CHECK(pm_exchange(&unguarded_sleeps, 0) <= 1); /* it may have been between its check and its sleep */
	}
	CHECK(pm_load(&sleeps) > 0);
	WELL(plasmid_close(store));
}

/* The core installs its handler again over one that calls the core's. A fault that concerns neither must still end the process, and not alternate
 * between the two handlers. */
static void fault_of_nobody(void) {
	plasmid_store *store = open_store();
	int status;
	install(chaining);
	replaced(chaining);
	pid_t pid = fork();
	if (pid == 0) {
		close(STDERR_FILENO); /* a sanitizer would print a long report */
		*nowhere = 1;
		_exit(0);
	}
	CHECK(waitpid(pid, &status, 0) == pid && status != 0);
	WELL(plasmid_close(store));
}

static void run(void (*test)(void)) {
	int status;
	pid_t pid = fork();
	if (pid == 0) {
		alarm(60);
		test();
		_exit(0);
	}
	CHECK(waitpid(pid, &status, 0) == pid);
	if (status != 0)
		fprintf(stderr, "status %x\n", (unsigned)status);
	CHECK(status == 0);
}

int main(void) {
	run(fault_under_the_lock);
#ifndef __SANITIZE_THREAD__ /* TSan's own handler runs first, and does not abort a call that hits a truncation */
	run(cut_under_the_lock);
#endif
	run(write_beside_a_silent_handler);
	run(write_after_a_handler_without_flags);
	run(write_ends_soon);
	run(fault_of_nobody);
	return 0;
}
