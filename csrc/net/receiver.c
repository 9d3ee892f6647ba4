#include "net/receiver.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/error.h"
#include "net/connections.h"
#include "net/transfer.h"
#include "platform/cpu/atomic.h"
#include "platform/process/process.h"
#include "platform/threads/thread.h"

#define MAX_REQUEST_BYTES 65536u
#define MAX_DESTINATIONS (1u << 20) /* maximum number of memory ranges that one download fills */
#define CONNECT_MS 3000u            /* default connect timeout; IDLE_MS is the default timeout for a stalled download */
#define IDLE_MS 5000u
#define MAX_TIMEOUT_MS 3600000u
#define MAX_THREADS_PER_HOST 6u /* so that one unresponsive host cannot block all others */

enum order_state {
	FREE,
	WAITING,
	RESOLVING, /* in a DNS lookup, which cannot be interrupted */
	RECEIVING,
	ENDED,
	ABANDONED
};

typedef struct order {
	uint32_t state;
	int32_t code;
	pm_receive_user *user;
	uint64_t number; /* sequence number; the oldest order runs first */
	void *memory;    /* one allocation: the destinations, followed by the request */
	uint16_t port;
	char host[PM_HOST_BYTES];
	char detail[512];
	pm_transfer transfer;
} order;

typedef struct worker {
	pm_thread thread;
	bool active;
	bool resolving;
	bool detached; /* the thread was detached, so it must not be joined */
} worker;

/* The download threads and their queue. The mutex protects all fields. A thread holds it while notifying a store of a
 * finished download, so that the store cannot unregister from the pool during that call. */
static struct {
	pm_mutex mutex;
	pm_condition work, ended;
	pm_receive_user *users;
	uint64_t count;
	uint32_t idle; /* number of threads waiting for work */
	bool stopping;
	worker workers[PM_RECEIVE_THREADS];
	order orders[PM_RECEIVE_ORDERS];
	pm_connections connections;
} pool = {.mutex = PM_MUTEX_INIT};

#define EACH_ORDER(entry) for (order *entry = pool.orders; entry < pool.orders + PM_RECEIVE_ORDERS; entry++)
#define EACH_WORKER(entry) for (worker *entry = pool.workers; entry < pool.workers + PM_RECEIVE_THREADS; entry++)

static pm_once once = PM_ONCE_INIT;

/* ---- forks ----------------------------------------------------------------------------------------- */

static void before_fork(void) {
	pm_mutex_lock(&pool.mutex);
}

static void after_fork(void) {
	pm_mutex_unlock(&pool.mutex);
}

/* The threads do not survive a fork. Close the inherited sockets, or they would keep the parent's connections open. */
static void after_fork_in_child(void) {
	EACH_ORDER(entry) {
		if (entry->state != FREE && entry->transfer.socket >= 0)
			pm_fd_close(entry->transfer.socket);
		entry->state = FREE;
	}
	pm_connections_close_all(&pool.connections);
	memset(pool.workers, 0, sizeof pool.workers);
	pool.users = NULL;
	pool.idle = 0;
	pool.stopping = false;
	pm_condition_init(&pool.work);
	pm_condition_init(&pool.ended);
	pm_mutex_unlock(&pool.mutex);
}

static void initialize(void) {
	pm_condition_init(&pool.work);
	pm_condition_init(&pool.ended);
	pm_process_at_fork(before_fork, after_fork, after_fork_in_child);
}

/* ---- the threads ----------------------------------------------------------------------------------- */

static void clear(order *entry) {
	free(entry->memory);
	entry->memory = NULL;
	entry->state = FREE;
	for (pm_receive_user *user = pool.users; user != NULL; user = user->next) {
		bool refused = user->refused;
		user->refused = false;
		if (refused)
			user->notify(user, true);
	}
}

/* Returns whether a download can start now: it is waiting, and its host is below the concurrency limit. */
static bool is_runnable(const order *entry) {
	uint32_t busy = 0;
	if (entry->state != WAITING)
		return false;
	EACH_ORDER(other) {
		bool active = other->state == RESOLVING || other->state == RECEIVING || other->state == ABANDONED;
		busy += active && other->port == entry->port && strcmp(other->host, entry->host) == 0;
	}
	return busy < MAX_THREADS_PER_HOST;
}

static order *oldest(uint32_t *waiting) {
	order *first = NULL;
	*waiting = 0;
	EACH_ORDER(entry) {
		if (!is_runnable(entry))
			continue;
		++*waiting;
		if (first == NULL || entry->number < first->number)
			first = entry;
	}
	return first;
}

static bool proceed(void *context) {
	const order *entry = context;
	return entry->user->notify(entry->user, false);
}

/* Resolves a download's host name. Returns false if the download was abandoned meanwhile. Called with the mutex held;
 * releases it during a DNS lookup. */
static bool resolve(worker *self, order *entry) {
	pm_transfer *transfer = &entry->transfer;
	transfer->address_count = pm_address_parse(entry->host, entry->port, transfer->addresses);
	if (transfer->address_count > 0)
		return true;
	entry->state = RESOLVING;
	self->resolving = true;
	pm_mutex_unlock(&pool.mutex);
	uint32_t count = pm_address_resolve(entry->host, entry->port, transfer->addresses, PM_MAX_ADDRESSES);
	pm_mutex_lock(&pool.mutex);
	self->resolving = false;
	transfer->address_count = count;
	return entry->state != ABANDONED;
}

/* Runs a download. Called with the mutex held; releases it during the transfer. */
static void process(worker *self, order *entry) {
	pm_transfer *transfer = &entry->transfer;
	if (!resolve(self, entry)) {
		clear(entry);
		return;
	}
	entry->state = RECEIVING;
	transfer->socket = pm_connections_acquire(&pool.connections, entry->host, entry->port);
	pm_mutex_unlock(&pool.mutex);
	int32_t code = pm_transfer_run(transfer);
	pm_mutex_lock(&pool.mutex);
	if (transfer->socket >= 0 && transfer->interrupted)
		pm_fd_close(transfer->socket);
	else if (transfer->socket >= 0)
		pm_connections_release(&pool.connections, entry->host, entry->port, transfer->socket);
	transfer->socket = -1;
	entry->code = code;
	snprintf(entry->detail, sizeof entry->detail, "%s, port %u: %s", entry->host, entry->port,
	         code < 0 ? plasmid_detail() : "");
	entry->state = ENDED;
	entry->user->notify(entry->user, true);
	pm_condition_broadcast(&pool.ended);
}

static void wait_for_work(void) {
	uint64_t next_ms = pm_connections_close_idle(&pool.connections);
	pool.idle++;
	if (next_ms == 0)
		pm_condition_wait(&pool.work, &pool.mutex);
	else
		pm_condition_wait_within(&pool.work, &pool.mutex, next_ms * 1000000u);
	pool.idle--;
}

static void *run(void *argument) {
	worker *self = argument;
	uint32_t waiting;
	pm_mutex_lock(&pool.mutex);
	while (!pool.stopping && !self->detached) {
		order *entry = oldest(&waiting);
		if (entry != NULL)
			process(self, entry);
		else
			wait_for_work();
	}
	self->active = false;
	pm_mutex_unlock(&pool.mutex);
	return NULL;
}

/* Starts a thread if more downloads are ready than threads are idle. Fails only if the pool has no thread at all. */
static int32_t start(void) {
	worker *unused = NULL;
	uint32_t waiting, running = 0;
	oldest(&waiting);
	EACH_WORKER(entry) {
		running += entry->active && !entry->detached;
		unused = entry->active ? unused : entry;
	}
	if (waiting <= pool.idle || unused == NULL)
		return 0;
	*unused = (worker){.active = true};
	if (pm_thread_start(&unused->thread, "plasmid net", run, unused) == 0)
		return 0;
	unused->active = false;
	return running > 0 ? 0 : pm_fail_errno("starting a receiver thread");
}

/* Stops all threads. Called with the mutex held; releases it while joining them. */
static void stop(void) {
	pm_thread joinable[PM_RECEIVE_THREADS];
	uint32_t count = 0;
	pool.stopping = true;
	pm_condition_broadcast(&pool.work);
	EACH_WORKER(entry) {
		if (!entry->active || entry->detached)
			continue;
		entry->detached = entry->resolving;
		if (entry->detached)
			pm_thread_detach(entry->thread);
		else
			joinable[count++] = entry->thread;
	}
	pm_mutex_unlock(&pool.mutex);
	for (uint32_t i = 0; i < count; i++)
		pm_thread_join(joinable[i]);
	pm_mutex_lock(&pool.mutex);
	pm_connections_close_all(&pool.connections);
	pool.stopping = false;
	pm_condition_broadcast(&pool.ended);
}

/* ---- download requests (orders) -------------------------------------------------------------------- */

/* Validates a download request and stores the total size of its destinations in *bytes. Returns 0 or INVALID. */
static int32_t check(const plasmid_receive *spec, uint64_t *bytes) {
	static const char end[] = "\r\n\r\n";
	const char *host = (const char *)(uintptr_t)spec->host, *request = (const char *)(uintptr_t)spec->request;
	const plasmid_span *destinations = (const plasmid_span *)(uintptr_t)spec->destinations;
	const uint32_t end_bytes = sizeof end - 1;
	if (host == NULL || host[0] == 0 || memchr(host, 0, PM_HOST_BYTES) == NULL || spec->port - 1 >= UINT16_MAX)
		return pm_fail(PLASMID_E_INVALID, "the host or port is missing or invalid");
	if (request == NULL || spec->request_bytes < end_bytes || spec->request_bytes > MAX_REQUEST_BYTES ||
	    memcmp(request + spec->request_bytes - end_bytes, end, end_bytes) != 0)
		return pm_fail(PLASMID_E_INVALID, "the request does not end with a blank line, or is longer than %u bytes",
		               MAX_REQUEST_BYTES);
	if (spec->destination_count > MAX_DESTINATIONS || (spec->destination_count > 0 && destinations == NULL))
		return pm_fail(PLASMID_E_INVALID, "the destination list is missing or has more than %u entries", MAX_DESTINATIONS);
	*bytes = 0;
	for (uint32_t i = 0; i < spec->destination_count; i++) {
		if (destinations[i].bytes > INT64_MAX - *bytes || (destinations[i].bytes > 0 && destinations[i].address == 0))
			return pm_fail(PLASMID_E_INVALID, "destination %u has a null address or is too large", i);
		*bytes += destinations[i].bytes;
	}
	if (spec->offset > *bytes || spec->offset % PLASMID_CHUNK_BYTES != 0)
		return pm_fail(PLASMID_E_INVALID, "invalid transfer offset %llu", (unsigned long long)spec->offset);
	return 0;
}

static uint32_t limit_ms(uint32_t ms, uint32_t default_ms) {
	ms = ms != 0 ? ms : default_ms;
	return ms < MAX_TIMEOUT_MS ? ms : MAX_TIMEOUT_MS;
}

/* Copies a download request into `entry`, because the caller's memory may change after the call. */
static int32_t fill(order *entry, const plasmid_receive *spec, uint64_t bytes) {
	size_t span_bytes = spec->destination_count * sizeof(plasmid_span);
	char *memory = malloc(span_bytes + spec->request_bytes);
	if (memory == NULL)
		return pm_fail(PLASMID_E_NO_MEMORY, "out of memory while queuing a download");
	if (span_bytes > 0)
		memcpy(memory, (const void *)(uintptr_t)spec->destinations, span_bytes);
	memcpy(memory + span_bytes, (const void *)(uintptr_t)spec->request, spec->request_bytes);
	*entry = (order){.state = WAITING, .number = pool.count++, .memory = memory, .port = (uint16_t)spec->port};
	snprintf(entry->host, sizeof entry->host, "%s", (const char *)(uintptr_t)spec->host);
	entry->transfer = (pm_transfer){
			.request = memory + span_bytes,
			.request_bytes = spec->request_bytes,
			.destinations = (const plasmid_span *)(const void *)memory,
			.bytes = bytes,
			.received = spec->offset,
			.connect_ms = limit_ms(spec->connect_ms, CONNECT_MS),
			.idle_ms = limit_ms(spec->idle_ms, IDLE_MS),
			.proceed = proceed,
			.context = entry,
			.mutex = &pool.mutex,
			.socket = -1,
	};
	return 0;
}

/* Registers a store as a user of the pool. The caller holds the mutex. */
static void join(pm_receive_user *user) {
	while (pool.stopping)
		pm_condition_wait(&pool.ended, &pool.mutex);
	if (user->joined)
		return;
	user->joined = true;
	user->next = pool.users;
	pool.users = user;
}

int32_t pm_receiver_order(pm_receive_user *user, const plasmid_receive *spec) {
	uint64_t bytes = 0;
	int32_t r = check(spec, &bytes);
	if (r != 0)
		return r;
	pm_call_once(&once, initialize);
	pm_mutex_lock(&pool.mutex);
	join(user);
	order *unused = NULL;
	EACH_ORDER(entry)
	unused = unused == NULL && entry->state == FREE ? entry : unused;
	user->refused = unused == NULL;
	if (unused != NULL) {
		r = fill(unused, spec, bytes);
		unused->user = user;
		if (r == 0 && (r = start()) != 0)
			clear(unused);
		pm_condition_signal(&pool.work);
	}
	pm_mutex_unlock(&pool.mutex);
	return r != 0 || unused == NULL ? r : (int32_t)(unused - pool.orders) + 1;
}

/* Returns this user's download with the given number, or NULL. The caller holds the mutex. */
static order *find(const pm_receive_user *user, uint32_t number) {
	order *entry = number - 1 < PM_RECEIVE_ORDERS ? &pool.orders[number - 1] : NULL;
	return entry != NULL && entry->state != FREE && entry->state != ABANDONED && entry->user == user ? entry : NULL;
}

int32_t pm_receiver_poll(const pm_receive_user *user, uint32_t number, plasmid_received *state) {
	int32_t code = 1;
	pm_mutex_lock(&pool.mutex);
	const order *entry = find(user, number);
	if (entry == NULL) {
		code = pm_fail(PLASMID_E_INVALID, "no download with number %u", number);
	} else {
		const pm_transfer *transfer = &entry->transfer;
		*state = (plasmid_received){.bytes = pm_load(&transfer->received), .status = pm_load(&transfer->status)};
		if (entry->state == ENDED) {
			state->body_bytes = transfer->body_bytes;
			memcpy(state->body, transfer->body, transfer->body_bytes);
			code = entry->code < 0 ? pm_fail(entry->code, "%s", entry->detail) : 0;
		}
	}
	pm_mutex_unlock(&pool.mutex);
	return code;
}

/* Cancels and frees a download. Called with the mutex held; releases it while waiting for the download's thread. */
static void end(order *entry) {
	if (entry->state == RESOLVING) {
		entry->state = ABANDONED;
		return;
	}
	if (entry->state == RECEIVING)
		pm_transfer_interrupt(&entry->transfer);
	while (entry->state == RECEIVING)
		pm_condition_wait(&pool.ended, &pool.mutex);
	clear(entry);
}

void pm_receiver_end_order(const pm_receive_user *user, uint32_t number) {
	pm_mutex_lock(&pool.mutex);
	order *entry = find(user, number);
	if (entry != NULL)
		end(entry);
	pm_mutex_unlock(&pool.mutex);
}

void pm_receiver_leave(pm_receive_user *user) {
	if (!user->joined)
		return;
	pm_mutex_lock(&pool.mutex);
	for (uint32_t number = 1; number <= PM_RECEIVE_ORDERS; number++) {
		order *entry = find(user, number);
		if (entry != NULL)
			end(entry);
	}
	pm_receive_user **at = &pool.users;
	while (*at != user)
		at = &(*at)->next;
	*at = user->next;
	user->joined = false;
	if (pool.users == NULL)
		stop();
	pm_mutex_unlock(&pool.mutex);
}
