#include "heap/heap.h"
#include "object/space/space_queue.h"

#include "object/eviction/evict.h"
#include "object/eviction/list.h"
#include "platform/cpu/atomic.h"
#include "platform/time/clock.h"

#define ABANDONED_MS 60000u /* a waiter's row can be reused after this long without a retry */
/* How long the heap range set aside for the first waiter is kept before searching for a better one. */
#define CHOOSE_MS 500u
#define KEPT_MAX 256u  /* maximum number of set-aside free extents that one allocation skips */
#define USED_MAX 1024u /* maximum number of recently used objects that one retry examines */
#define TICKETS 0x3fffffffu

static uint32_t now_ms(void) {
	return (uint32_t)(pm_monotonic_ns() / 1000000u);
}

static bool is_before(uint32_t a, uint32_t b) {
	return ((a - b) & TICKETS) > TICKETS / 2;
}

static bool belongs_to(const pm_client *client, const pm_waiter *waiter, pm_thread thread) {
	return waiter->ticket != 0 && waiter->owner == client->lock_word && waiter->thread == (uint64_t)thread;
}

static bool is_mine(const pm_client *client, const pm_waiter *waiter) {
	return belongs_to(client, waiter, pm_thread_self());
}

uint32_t pm_queue_ticket(const pm_client *client) {
	return pm_add(&client->super->queue.tickets, 1) % TICKETS + 1;
}

static pm_waiter *row_of(const pm_client *client, pm_thread thread, bool take) {
	pm_waiter *waiters = client->super->queue.waiters, *free = NULL;
	for (uint32_t i = 0; i < PM_QUEUE_ROWS; i++) {
		if (belongs_to(client, &waiters[i], thread))
			return &waiters[i];
		if (free == NULL && (waiters[i].ticket == 0 || now_ms() - waiters[i].seen_ms > ABANDONED_MS))
			free = &waiters[i];
	}
	return take ? free : NULL;
}

void pm_queue_attempt(pm_client *client, uint32_t ticket) {
	pm_waiter *row = row_of(client, pm_thread_self(), true);
	if (row == NULL)
		return; /* the queue is full, so this thread waits without priority */
	if (row->ticket != ticket || !is_mine(client, row))
		*row = (pm_waiter){.ticket = ticket, .owner = client->lock_word, .thread = (uint64_t)pm_thread_self()};
	row->trying = 1;
	row->seen_ms = now_ms();
	client->super->queued = 1;
}

void pm_queue_end_attempt(pm_client *client, pm_thread thread) {
	pm_waiter *row = row_of(client, thread, false);
	if (row != NULL)
		row->trying = 0;
}

static void update_queued(pm_client *client) {
	const pm_waiter *waiters = client->super->queue.waiters;
	uint32_t queued = 0;
	for (uint32_t i = 0; i < PM_QUEUE_ROWS; i++)
		queued |= waiters[i].ticket != 0;
	client->super->queued = queued;
}

void pm_queue_leave(pm_client *client, pm_thread thread) {
	pm_waiter *row = row_of(client, thread, false);
	if (row == NULL)
		return;
	row->ticket = 0;
	update_queued(client);
}

void pm_queue_drop(pm_client *client, uint32_t record) {
	pm_waiter *waiters = client->super->queue.waiters;
	if (client->super->queued == 0)
		return;
	for (uint32_t i = 0; i < PM_QUEUE_ROWS; i++)
		if (waiters[i].owner >> 20 == record + 1)
			waiters[i].ticket = 0;
	update_queued(client);
}

bool pm_queue_has(const pm_client *client, uint32_t record) {
	const pm_waiter *waiters = client->super->queue.waiters;
	for (uint32_t i = 0; i < PM_QUEUE_ROWS && pm_queued(client); i++)
		if (waiters[i].ticket != 0 && waiters[i].owner >> 20 == record + 1 &&
		    now_ms() - waiters[i].seen_ms < PM_QUEUE_STALE_MS)
			return true;
	return false;
}

static pm_waiter *first_of(const pm_client *client) {
	pm_waiter *waiters = client->super->queue.waiters, *first = NULL;
	uint32_t now = now_ms();
	for (uint32_t i = 0; i < PM_QUEUE_ROWS; i++) {
		pm_waiter *waiter = &waiters[i];
		if (waiter->ticket != 0 && now - waiter->seen_ms < PM_QUEUE_STALE_MS &&
		    (first == NULL || is_before(waiter->ticket, first->ticket)))
			first = waiter;
	}
	return first;
}

void pm_queue_count_served(pm_client *client) {
	const pm_waiter *first = first_of(client);
	if (first != NULL && is_mine(client, first))
		pm_add(&client->super->queue_served, 1);
}

/* Returns the first waiter, which this allocation must leave room for. Returns NULL if there is no waiter, or if this
 * allocation is the first waiter's own retry. */
static const pm_waiter *first_before(const pm_client *client) {
	const pm_waiter *first = first_of(client);
	return first == NULL || (is_mine(client, first) && first->trying != 0) ? NULL : first;
}

static uint32_t align_up(uint32_t at, uint32_t align) {
	return (uint32_t)pm_align(at, align == 0 ? 1 : align);
}

/* Returns the heap range that is set aside for the first waiter. It is empty until that waiter has failed to
 * allocate. */
static pm_zone zone_of(const pm_client *client, const pm_waiter *first) {
	const pm_queue *queue = &client->super->queue;
	return queue->ticket == first->ticket ? (pm_zone){queue->from, queue->to} : (pm_zone){0, 0};
}

/* Allocates an extent without using the space reserved for the first waiter. Whenever the heap offers reserved space,
 * that space is held temporarily, so that the next attempt gets a different extent. */
static uint32_t allocate_around(pm_client *client, const pm_waiter *first, uint32_t granules, uint32_t align) {
	pm_heap *heap = &client->super->heap;
	pm_extent *nodes = client->nodes;
	pm_zone reserved = zone_of(client, first);
	uint32_t kept[KEPT_MAX], count = 0, found = 0;
	bool has_space = first->granules == 0;
	while (count < KEPT_MAX && found == 0) {
		uint32_t node = pm_heap_allocate(heap, nodes, granules, align);
		if (node == 0 || node == PM_HEAP_NEEDS_NODES || has_space) {
			found = node;
			break;
		}
		if (heap->spare < 4) {
			kept[count++] = node;
			found = PM_HEAP_NEEDS_NODES;
			break;
		}
		pm_heap_widen(heap, nodes, node);
		uint32_t start = nodes[node].start, end = start + nodes[node].size;
		uint32_t lead = align_up(start, first->align);
		uint32_t from = start > reserved.from ? start : reserved.from, to = end < reserved.to ? end : reserved.to;
		if ((uint64_t)lead + first->granules <= end) {
			has_space = true;
			from = lead;
			to = lead + first->granules;
		}
		if (from < to) {
			pm_heap_cut(heap, nodes, node, from, to);
			kept[count++] = node;
			continue;
		}
		from = align_up(start, align);
		pm_heap_cut(heap, nodes, node, from, from + granules);
		found = node;
	}
	while (count > 0)
		pm_heap_free(heap, nodes, kept[--count]);
	return found;
}

pm_zone pm_queue_zone(const pm_client *client) {
	const pm_waiter *first = first_before(client);
	return first == NULL ? (pm_zone){0, 0} : zone_of(client, first);
}

/* A thread that could not take the lock again has left its row behind. One that still waits gets a new row, with its old
 * ticket, when it retries. */
static void drop_stale(pm_client *client) {
	if (first_of(client) != NULL)
		return;
	for (uint32_t i = 0; i < PM_QUEUE_ROWS; i++)
		client->super->queue.waiters[i].ticket = 0;
	update_queued(client);
}

uint32_t pm_queue_allocate(pm_client *client, uint32_t granules, uint32_t align) {
	drop_stale(client);
	const pm_waiter *first = first_before(client);
	return first == NULL ? pm_heap_allocate(&client->super->heap, client->nodes, granules, align)
	                     : allocate_around(client, first, granules, align);
}

bool pm_queue_may_replace(pm_client *client, uint32_t slot) {
	const pm_waiter *first = first_before(client);
	const pm_entry *entry = pm_entry_at(client, slot);
	if (first == NULL)
		return true;
	pm_zone reserved = zone_of(client, first);
	return entry->granules < first->granules &&
	       (entry->start >= reserved.to || entry->start + entry->granules <= reserved.from);
}

bool pm_queue_may_take_slot(pm_client *client) {
	const pm_superblock *super = client->super;
	const pm_waiter *first = first_before(client);
	return first == NULL || first->needs_slot == 0 || pm_max_objects(client) - super->objects + super->evictable > 1;
}

static void set_zone(pm_client *client, const pm_waiter *first, pm_zone zone) {
	pm_queue *queue = &client->super->queue;
	queue->ticket = first->ticket;
	queue->from = zone.from;
	queue->to = zone.to;
	queue->chosen_ms = now_ms();
}

bool pm_queue_hold(pm_client *client, uint32_t granules, uint32_t align, pm_zone zone) {
	const bool joins = row_of(client, pm_thread_self(), false) == NULL && first_of(client) == NULL;
	if (joins)
		pm_queue_attempt(client, pm_queue_ticket(client));
	pm_waiter *row = row_of(client, pm_thread_self(), false);
	if (row == NULL || row->trying == 0)
		return false;
	row->granules = granules;
	row->align = align;
	row->seen_ms = now_ms();
	if (first_of(client) == row)
		set_zone(client, row, zone);
	return joins;
}

/* Sets the cheapest region aside for the first waiter. Returns false if that has a pinned object. */
static bool choose_zone(pm_client *client, const pm_waiter *first) {
	pm_region_search search = {.granules = first->granules,
	                           .align = first->align,
	                           .means = PM_BY_EVICTION | PM_BY_WAITING,
	                           .effort = UINT32_MAX};
	pm_region_find(client, &search, NULL);
	const bool is_unpinned = pm_region_found(&search);
	search.means |= PM_BY_UNPINNING;
	if (!is_unpinned)
		pm_region_find(client, &search, NULL);
	set_zone(client, first, pm_region_found(&search) ? search.found.zone : (pm_zone){0, first->granules});
	return is_unpinned;
}

/* Readers that take turns in holding the zone's objects could starve the waiter. So once it has waited for a while, each
 * object there that is used again is evicted when it is released. */
static void evict_used(pm_client *client, pm_waiter *first) {
	const pm_zone zone = zone_of(client, first);
	for (uint32_t slot = client->super->newest, steps = 0, older; slot != 0 && steps < USED_MAX; slot = older, steps++) {
		const pm_entry *entry = pm_entry_linked(client, slot);
		if (!pm_evictable(entry) || (int32_t)((uint32_t)entry->stamp - first->used_since) <= 0)
			break;
		older = entry->list_next;
		if (entry->start < zone.to && entry->start + entry->granules > zone.from)
			pm_evict_by(client, slot, PM_BY_EVICTION);
	}
}

void pm_queue_reserve(pm_client *client, uint32_t granules, uint32_t align) {
	const pm_queue *queue = &client->super->queue;
	pm_waiter *row = row_of(client, pm_thread_self(), false);
	if (row == NULL || row->trying == 0)
		return;
	row->needs_slot = granules == 0;
	row->granules = granules;
	row->align = align;
	if (first_of(client) != row || granules == 0)
		return;
	const bool has_zone = queue->ticket == row->ticket && queue->to - queue->from == granules;
	if (has_zone && row->used_since != 0)
		evict_used(client, row);
	if (has_zone && now_ms() - queue->chosen_ms < CHOOSE_MS)
		return;
	row->used_since = choose_zone(client, row) && has_zone ? (uint32_t)client->super->clock | 1 : 0;
}
