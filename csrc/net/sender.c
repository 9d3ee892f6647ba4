#include "net/sender.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/checksum.h"
#include "base/error.h"
#include "platform/atomic.h"
#include "platform/file.h"
#include "platform/process.h"
#include "platform/socket.h"
#include "platform/thread.h"

#define PARTS (1u << 20)      /* the most parts of a payload */
#define IDLE_MS 10000u        /* default */
#define LENT_RUN_BYTES 65536u /* shorter runs are copied */
#define SUM_BYTES sizeof(uint64_t)
#define BEING_SUMMED 1u /* in place of a checksum: a thread computes it */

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
	int socket; /* a descriptor of its own for the caller's connection */
	uint32_t idle_ms;
	plasmid_span *parts; /* a copy */
	uint64_t *sums;      /* of all chunks of the payload; 0: not known */
	uint64_t bytes, sent;
	char detail[256];
} order;

/* The mutex protects the states. A thread has it while it notifies a user of an end, so that the user cannot leave meanwhile. */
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

/* The child has none of the threads. It closes its copies of the sockets, because a connection ends with its last copy. */
static void in_child(void) {
	EACH_ORDER(it) {
		if (it->state != FREE)
			pm_fd_close(it->socket);
		it->state = FREE;
	}
	pm_mutex_unlock(&pool.mutex);
}

static void initialize(void) {
	pm_process_at_fork(before_fork, after_fork, in_child);
}

/* ---- the payload ----------------------------------------------------------------------------------- */

/* A position in the payload. */
typedef struct cursor {
	const plasmid_span *part;
	uint64_t at;
} cursor;

/* Returns the next bytes of the payload, at most `most`, and moves the cursor behind them. There must be some. */
static plasmid_span next_run(cursor *it, uint64_t most) {
	while (it->at == it->part->bytes) {
		it->part++;
		it->at = 0;
	}
	uint64_t rest = it->part->bytes - it->at;
	plasmid_span run = {.address = it->part->address + it->at, .bytes = rest < most ? rest : most};
	it->at += run.bytes;
	return run;
}

static const uint8_t *address_of(plasmid_span run) {
	return (const uint8_t *)(uintptr_t)run.address;
}

static uint64_t sum_of(cursor from, uint64_t bytes) {
	pm_checksum sum;
	uint8_t step[PM_CHECKSUM_STEP];
	uint32_t filled = 0; /* of a step that continues in the next part */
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
		return pm_fail(PLASMID_E_NODE_UNAVAILABLE, "the connection ended before the payload was sent");
	if (errno == EAGAIN)
		return pm_fail(PLASMID_E_TIMED_OUT, "the other node takes nothing for too long");
	return pm_fail_errno("sending a payload");
}

/* Returns the checksum of the next chunk, which it computes once for all orders. Returns 0 if another thread does that now. */
static uint64_t early_sum(uint64_t *kept, cursor at, uint64_t bytes) {
	uint64_t sum = 0;
	if (!pm_cas(kept, &sum, BEING_SUMMED))
		return sum == BEING_SUMMED ? 0 : sum;
	sum = sum_of(at, bytes);
	pm_store_relaxed(kept, sum);
	return sum;
}

static int32_t send_chunk(order *it, pm_page_pipe *pipe, cursor *at, uint64_t bytes, bool is_last) {
	const cursor begin = *at;
	uint64_t *kept = &it->sums[it->sent / PLASMID_CHUNK_BYTES], sum = early_sum(kept, begin, bytes);
	for (uint64_t rest = bytes; rest > 0;) {
		plasmid_span run = next_run(at, rest);
		rest -= run.bytes;
		bool more = rest > 0 || !is_last;
		int r = more && run.bytes >= LENT_RUN_BYTES
		            ? pm_socket_lend(it->socket, pipe, address_of(run), run.bytes, it->idle_ms)
		            : pm_socket_send_more(it->socket, address_of(run), run.bytes, more, it->idle_ms);
		if (r != 0)
			return send_failed();
	}
	sum = sum != 0 ? sum : pm_load_relaxed(kept);
	if (sum == 0 || sum == BEING_SUMMED) {
		sum = sum_of(begin, bytes);
		pm_store_relaxed(kept, sum);
	}
	/* After a truncation of the store's file, the payload reads as zeros, whose checksum must not confirm them. */
	if (!it->user->notify(it->user, false)) {
		pm_store_relaxed(kept, 0);
		return pm_fail(PLASMID_E_ABORTED, "the memory of the payload is gone");
	}
	uint8_t text[SUM_BYTES];
	for (uint32_t i = 0; i < SUM_BYTES; i++)
		text[i] = (uint8_t)(sum >> 8 * i);
	return is_last || pm_socket_send_more(it->socket, text, SUM_BYTES, false, it->idle_ms) == 0 ? 0 : send_failed();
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

/* ---- orders ---------------------------------------------------------------------------------------- */

/* Returns the size of all parts in *bytes, or INVALID. */
static int32_t check(const plasmid_send *what, uint64_t *bytes) {
	const plasmid_span *parts = (const plasmid_span *)(uintptr_t)what->parts;
	if (what->part_count > PARTS || (what->part_count > 0 && parts == NULL) || what->sums == 0)
		return pm_fail(PLASMID_E_INVALID, "there are no parts or checksums, or more than %u parts", PARTS);
	*bytes = 0;
	for (uint32_t i = 0; i < what->part_count; i++) {
		if (parts[i].bytes > INT64_MAX - *bytes || (parts[i].bytes > 0 && parts[i].address == 0))
			return pm_fail(PLASMID_E_INVALID, "part %u has no memory", i);
		*bytes += parts[i].bytes;
	}
	if (what->offset >= *bytes || what->offset % PLASMID_CHUNK_BYTES != 0)
		return pm_fail(PLASMID_E_INVALID, "a payload cannot be sent from byte %llu on", (unsigned long long)what->offset);
	return 0;
}

static int find_socket(const plasmid_send *what) {
	const char *host = (const char *)(uintptr_t)what->host;
	pm_address other;
	bool valid = host != NULL && what->port - 1 < UINT16_MAX && what->own_port - 1 < UINT16_MAX;
	if (!valid || !pm_address_parse(host, (uint16_t)what->port, &other))
		return -1;
	return pm_socket_find(&other, (uint16_t)what->own_port);
}

/* With the mutex. */
static int32_t begin(order *it, pm_send_user *user, const plasmid_send *what, uint64_t bytes) {
	size_t part_bytes = what->part_count * sizeof(plasmid_span);
	*it = (order){.user = user, .socket = find_socket(what), .bytes = bytes, .sent = what->offset};
	if (it->socket < 0)
		return 0;
	it->idle_ms = what->idle_ms != 0 ? what->idle_ms : IDLE_MS;
	it->sums = (uint64_t *)(uintptr_t)what->sums;
	it->parts = malloc(part_bytes);
	int32_t r = it->parts != NULL ? 0 : pm_fail(PLASMID_E_NO_MEMORY, "no memory for an order");
	if (r == 0) {
		memcpy(it->parts, (const void *)(uintptr_t)what->parts, part_bytes);
		it->state = SENDING;
		if (pm_thread_start(&it->thread, "plasmid send", run, it) == 0)
			return (int32_t)(it - pool.orders) + 1;
		r = pm_fail_errno("starting a thread that sends");
	}
	it->state = FREE;
	free(it->parts);
	pm_fd_close(it->socket);
	return r;
}

int32_t pm_sender_order(pm_send_user *user, const plasmid_send *what) {
	uint64_t bytes = 0;
	int32_t r = check(what, &bytes);
	if (r != 0)
		return r;
	pm_call_once(&once, initialize);
	pm_mutex_lock(&pool.mutex);
	order *unused = NULL;
	EACH_ORDER(it)
	unused = unused == NULL && it->state == FREE ? it : unused;
	if (unused != NULL)
		r = begin(unused, user, what, bytes);
	pm_mutex_unlock(&pool.mutex);
	return r;
}

/* With the mutex. */
static order *find(const pm_send_user *user, uint32_t number) {
	order *it = number - 1 < PM_SEND_ORDERS ? &pool.orders[number - 1] : NULL;
	return it != NULL && it->state != FREE && it->user == user ? it : NULL;
}

int32_t pm_sender_poll(const pm_send_user *user, uint32_t number, uint64_t *sent) {
	int32_t code = 1;
	pm_mutex_lock(&pool.mutex);
	order *it = find(user, number);
	if (it == NULL) {
		code = pm_fail(PLASMID_E_INVALID, "there is no order %u", number);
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
