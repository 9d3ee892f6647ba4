#include "net/sender.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/checksum.h"
#include "base/error.h"
#include "platform/cpu/atomic.h"
#include "platform/files/file.h"
#include "platform/process/process.h"
#include "platform/sockets/socket.h"
#include "platform/threads/thread.h"

#define MAX_PARTS (1u << 20)    /* maximum number of memory ranges in one payload */
#define IDLE_MS 10000u          /* default timeout for a connection that makes no progress */
#define MIN_SPLICE_BYTES 65536u /* shorter byte ranges are copied to the socket rather than spliced */
#define SUM_BYTES sizeof(uint64_t)
#define SUM_PENDING 1u /* marks a cached checksum that a thread is still computing */

enum order_state {
	FREE,
	SENDING,
	ENDED
};

typedef struct order {
	uint32_t state;
	int32_t code;
	pm_send_user *user;
	pm_thread thread;
	int socket; /* a duplicate of the caller's descriptor */
	uint32_t idle_ms;
	plasmid_span *parts; /* a copy of the caller's array */
	uint64_t *sums;      /* the caller's checksum cache, one entry per chunk; 0 = not computed yet */
	uint64_t bytes, sent;
	char detail[256];
} order;

/* The sends in progress. The mutex protects their states. A thread holds it while notifying a store of a finished send,
 * so that the store cannot finish closing during that call. */
static struct {
	pm_mutex mutex;
	order orders[PM_SEND_ORDERS];
} pool = {.mutex = PM_MUTEX_INIT};

#define EACH_ORDER(it) for (order *it = pool.orders; it < pool.orders + PM_SEND_ORDERS; it++)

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
	EACH_ORDER(it) {
		if (it->state != FREE)
			pm_fd_close(it->socket);
		it->state = FREE;
	}
	pm_mutex_unlock(&pool.mutex);
}

static void initialize(void) {
	pm_process_at_fork(before_fork, after_fork, after_fork_in_child);
}

/* ---- the payload ----------------------------------------------------------------------------------- */

/* A position in the payload. */
typedef struct cursor {
	const plasmid_span *part;
	uint64_t at;
} cursor;

/* Returns the next contiguous run of at most `max` bytes and advances the cursor. The cursor must not be at the end. */
static plasmid_span next_run(cursor *it, uint64_t max) {
	while (it->at == it->part->bytes) {
		it->part++;
		it->at = 0;
	}
	uint64_t rest = it->part->bytes - it->at;
	plasmid_span run = {.address = it->part->address + it->at, .bytes = rest < max ? rest : max};
	it->at += run.bytes;
	return run;
}

static const uint8_t *address_of(plasmid_span run) {
	return (const uint8_t *)(uintptr_t)run.address;
}

static uint64_t sum_of(cursor from, uint64_t bytes) {
	pm_checksum sum;
	uint8_t step[PM_CHECKSUM_STEP];
	uint32_t filled = 0; /* bytes in `step`, which collects a checksum block that spans two payload parts */
	pm_checksum_begin(&sum);
	while (bytes > 0) {
		plasmid_span run =
				next_run(&from, filled > 0 && bytes > PM_CHECKSUM_STEP - filled ? PM_CHECKSUM_STEP - filled : bytes);
		uint64_t whole = filled > 0 ? 0 : run.bytes - run.bytes % PM_CHECKSUM_STEP;
		if (whole > 0)
			pm_checksum_add(&sum, address_of(run), whole);
		memcpy(step + filled, address_of(run) + whole, run.bytes - whole);
		filled += (uint32_t)(run.bytes - whole);
		bytes -= run.bytes;
		if (filled == PM_CHECKSUM_STEP || (bytes == 0 && filled > 0)) {
			pm_checksum_add(&sum, step, filled);
			filled = 0;
		}
	}
	return pm_checksum_end(&sum);
}

static int32_t send_failed(void) {
	if (errno == EPIPE)
		return pm_fail(PLASMID_E_NODE_UNAVAILABLE, "connection closed before the payload was sent");
	if (errno == EAGAIN)
		return pm_fail(PLASMID_E_TIMED_OUT, "timed out waiting for the peer to accept data");
	return pm_fail_errno("sending a payload");
}

/* Returns a chunk's checksum, computing it only if *cached is still 0. All sends of this payload share *cached. Returns
 * 0 if another thread is still computing the checksum. */
static uint64_t cached_sum(uint64_t *cached, cursor at, uint64_t bytes) {
	uint64_t sum = 0;
	if (!pm_cas(cached, &sum, SUM_PENDING))
		return sum == SUM_PENDING ? 0 : sum;
	sum = sum_of(at, bytes);
	pm_store_relaxed(cached, sum);
	return sum;
}

static int32_t send_chunk(order *it, pm_page_pipe *pipe, cursor *at, uint64_t bytes, bool is_last) {
	const cursor begin = *at;
	uint64_t *cached = &it->sums[it->sent / PLASMID_CHUNK_BYTES], sum = cached_sum(cached, begin, bytes);
	for (uint64_t rest = bytes; rest > 0;) {
		plasmid_span run = next_run(at, rest);
		rest -= run.bytes;
		bool more = rest > 0 || !is_last;
		int r = more && run.bytes >= MIN_SPLICE_BYTES
		            ? pm_socket_splice(it->socket, pipe, address_of(run), run.bytes, it->idle_ms)
		            : pm_socket_send_more(it->socket, address_of(run), run.bytes, more, it->idle_ms);
		if (r != 0)
			return send_failed();
	}
	sum = sum != 0 ? sum : pm_load_relaxed(cached);
	if (sum == 0 || sum == SUM_PENDING) {
		sum = sum_of(begin, bytes);
		pm_store_relaxed(cached, sum);
	}
	/* If the store's file was truncated, the payload reads as zeros. Don't send a checksum that would validate them. */
	if (!it->user->notify(it->user, false)) {
		pm_store_relaxed(cached, 0);
		return pm_fail(PLASMID_E_ABORTED, "the payload's memory is no longer valid");
	}
	uint8_t encoded[SUM_BYTES];
	for (uint32_t i = 0; i < SUM_BYTES; i++)
		encoded[i] = (uint8_t)(sum >> 8 * i);
	return is_last || pm_socket_send_more(it->socket, encoded, SUM_BYTES, false, it->idle_ms) == 0 ? 0 : send_failed();
}

static int32_t send_payload(order *it, pm_page_pipe *pipe) {
	cursor at = {.part = it->parts, .at = it->sent};
	while (at.at > at.part->bytes)
		at.at -= at.part++->bytes;
	while (it->sent < it->bytes) {
		uint64_t rest = it->bytes - it->sent, bytes = rest < PLASMID_CHUNK_BYTES ? rest : PLASMID_CHUNK_BYTES;
		int32_t r = send_chunk(it, pipe, &at, bytes, bytes == rest);
		if (r != 0)
			return r;
		pm_store(&it->sent, it->sent + bytes);
	}
	return 0;
}

static void *run(void *argument) {
	order *it = argument;
	pm_page_pipe pipe = it->bytes - it->sent >= PLASMID_LENT_BYTES ? pm_page_pipe_open() : PM_NO_PAGE_PIPE;
	int32_t code = send_payload(it, &pipe);
	pm_page_pipe_close(&pipe);
	pm_mutex_lock(&pool.mutex);
	it->code = code;
	snprintf(it->detail, sizeof it->detail, "%s", code < 0 ? plasmid_detail() : "");
	it->state = ENDED;
	it->user->notify(it->user, true);
	pm_mutex_unlock(&pool.mutex);
	return NULL;
}

/* ---- send requests (orders) ------------------------------------------------------------------------ */

/* Validates a send request and stores the total size of its parts in *bytes. Returns 0 or INVALID. */
static int32_t check(const plasmid_send *spec, uint64_t *bytes) {
	const plasmid_span *parts = (const plasmid_span *)(uintptr_t)spec->parts;
	if (spec->part_count > MAX_PARTS || (spec->part_count > 0 && parts == NULL) || spec->sums == 0)
		return pm_fail(PLASMID_E_INVALID, "the parts or checksums are missing, or there are more than %u parts", MAX_PARTS);
	*bytes = 0;
	for (uint32_t i = 0; i < spec->part_count; i++) {
		if (parts[i].bytes > INT64_MAX - *bytes || (parts[i].bytes > 0 && parts[i].address == 0))
			return pm_fail(PLASMID_E_INVALID, "part %u has a null address or is too large", i);
		*bytes += parts[i].bytes;
	}
	if (spec->offset >= *bytes || spec->offset % PLASMID_CHUNK_BYTES != 0)
		return pm_fail(PLASMID_E_INVALID, "invalid payload offset %llu", (unsigned long long)spec->offset);
	return 0;
}

static int find_socket(const plasmid_send *spec) {
	const char *host = (const char *)(uintptr_t)spec->host;
	pm_address peer;
	bool valid = host != NULL && spec->port - 1 < UINT16_MAX && spec->own_port - 1 < UINT16_MAX;
	if (!valid || !pm_address_parse(host, (uint16_t)spec->port, &peer))
		return -1;
	return pm_socket_find(&peer, (uint16_t)spec->own_port);
}

/* Initializes `it` from the request `spec` and starts its thread. The caller holds the mutex. */
static int32_t begin(order *it, pm_send_user *user, const plasmid_send *spec, uint64_t bytes) {
	size_t part_bytes = spec->part_count * sizeof(plasmid_span);
	*it = (order){.user = user, .socket = find_socket(spec), .bytes = bytes, .sent = spec->offset};
	if (it->socket < 0)
		return 0;
	it->idle_ms = spec->idle_ms != 0 ? spec->idle_ms : IDLE_MS;
	it->sums = (uint64_t *)(uintptr_t)spec->sums;
	it->parts = malloc(part_bytes);
	int32_t r = it->parts != NULL ? 0 : pm_fail(PLASMID_E_NO_MEMORY, "out of memory while starting to send a payload");
	if (r == 0) {
		memcpy(it->parts, (const void *)(uintptr_t)spec->parts, part_bytes);
		it->state = SENDING;
		if (pm_thread_start(&it->thread, "plasmid send", run, it) == 0)
			return (int32_t)(it - pool.orders) + 1;
		r = pm_fail_errno("starting a sender thread");
	}
	it->state = FREE;
	free(it->parts);
	pm_fd_close(it->socket);
	return r;
}

int32_t pm_sender_order(pm_send_user *user, const plasmid_send *spec) {
	uint64_t bytes = 0;
	int32_t r = check(spec, &bytes);
	if (r != 0)
		return r;
	pm_call_once(&once, initialize);
	pm_mutex_lock(&pool.mutex);
	order *unused = NULL;
	EACH_ORDER(it)
	unused = unused == NULL && it->state == FREE ? it : unused;
	if (unused != NULL)
		r = begin(unused, user, spec, bytes);
	pm_mutex_unlock(&pool.mutex);
	return r;
}

/* Returns this user's send with the given number, or NULL. The caller holds the mutex. */
static order *find(const pm_send_user *user, uint32_t number) {
	order *it = number - 1 < PM_SEND_ORDERS ? &pool.orders[number - 1] : NULL;
	return it != NULL && it->state != FREE && it->user == user ? it : NULL;
}

int32_t pm_sender_poll(const pm_send_user *user, uint32_t number, uint64_t *sent) {
	int32_t code = 1;
	pm_mutex_lock(&pool.mutex);
	order *it = find(user, number);
	if (it == NULL) {
		code = pm_fail(PLASMID_E_INVALID, "no send operation with number %u", number);
	} else {
		*sent = pm_load(&it->sent);
		if (it->state == ENDED)
			code = it->code < 0 ? pm_fail(it->code, "%s", it->detail) : 0;
	}
	pm_mutex_unlock(&pool.mutex);
	return code;
}

void pm_sender_end_order(const pm_send_user *user, uint32_t number) {
	pm_mutex_lock(&pool.mutex);
	order *it = find(user, number);
	if (it != NULL && it->state == SENDING)
		pm_socket_interrupt(it->socket);
	pm_mutex_unlock(&pool.mutex);
	if (it == NULL)
		return;
	pm_thread_join(it->thread);
	pm_mutex_lock(&pool.mutex);
	free(it->parts);
	pm_fd_close(it->socket);
	it->state = FREE;
	pm_mutex_unlock(&pool.mutex);
}

void pm_sender_leave(const pm_send_user *user) {
	for (uint32_t number = 1; number <= PM_SEND_ORDERS; number++)
		pm_sender_end_order(user, number);
}
