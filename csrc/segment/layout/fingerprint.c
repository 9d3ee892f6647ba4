#include "segment/layout/fingerprint.h"

#include <stddef.h>

#include "segment/layout/layout.h"

typedef struct fact {
	size_t at, bytes;
} fact;

/* clang-format off */
#define F(field) {offsetof(T, field), sizeof(((T *)0)->field)}
#define BIT(field) {0, 0} /* a bit field has no offset, so only its position in the list is hashed */
#define ADDED(field) /* lies in what was padding when the layout was released, so it must not change the hash */
#define ALL {0, sizeof(T)}

#define T pm_plan
static const fact of_plan[] = {
	ALL, F(magic), F(version), ADDED(layout) ADDED(sharing)
	F(page), F(fingerprint), F(capacity), F(max_objects), F(max_clients), F(holder_words),
	F(flags), F(clients_at), F(waits_at), F(names_at), F(entries_at), F(holder_bits_at), F(nodes_at), F(events_at),
	F(heap_at), F(file_bytes), F(spill_at), F(locations_at), F(files_at), F(spill_directories), F(spill_sum), F(generation),
	F(tables_at), F(promises_at), F(promise_heads_at), F(capacity_limit), F(first_objects), F(granule_shift),
	F(sums_at), F(lanes_at), F(tombstones_at), F(spare), F(seal)
};
#undef T

#define T pm_superblock
static const fact of_superblock[] = {
	ALL, F(plan), ADDED(release) ADDED(birth)
	F(lock), F(waking), F(lanes), ADDED(batch_sealing) ADDED(batch_paused) ADDED(batches) ADDED(progress)
	ADDED(checked_by) ADDED(clean_sum) ADDED(clean_ns)
	F(destroyed), F(subscribers), F(damaged), F(recovered), F(reaped), F(quarantined),
	F(pin_records), F(timed_pins), F(pins_due_ms), F(awaited_groups_any), F(sums), F(capacity), ADDED(settings)
	F(collect), F(space_watchers), F(tombstone_cursor), F(collect_ms), F(collect_pause_ms), ADDED(collect_hints)
	ADDED(first_pages) ADDED(first_objects) ADDED(chosen_pages) ADDED(chosen_objects) ADDED(chosen_spill_sum)
	F(entries_reserved), F(nodes_reserved), F(committed), F(touched), F(trims), F(queued),
	F(name_buckets), ADDED(returned_version) ADDED(returned_slot) ADDED(has_events) ADDED(queue_served) ADDED(file_ms)
	F(free_slot), F(objects), F(names), F(newest), F(oldest), F(evictable), F(hand), F(behind_hand), F(clock), F(order), F(sealed_total), F(evicted_total),
	F(entries_used), F(expiring), F(expiry_cursor), F(expiry_next), F(drop_head), F(drop_tail), F(hand_returned), F(event_head), F(event_tail), F(event_next),
	F(freed_total), F(heap), F(promises), F(node), F(servers), F(promise_changes), F(promised),
	F(promise_lists), ADDED(has_remote_frees)
	F(lane_tombstones), F(tombstones), F(queue), F(lock_queue), ADDED(last_scan) F(chunks), F(collectable_changes), F(peer_renewal), F(changed)
};
#undef T

#define T pm_lock_queue
static const fact of_lock_queue[] = {
	ALL, F(head), F(tail), F(starving), F(cells)
};
#undef T

#define T pm_chunk_map
static const fact of_chunk_map[] = {
	ALL, F(has_marks), F(swept_ms), F(idle), F(holes)
};
#undef T

#define T pm_waiter
static const fact of_waiter[] = {
	ALL, F(ticket), F(owner), F(thread), F(granules), F(align), F(seen_ms), F(trying), F(needs_slot), F(used_since)
};
#undef T

#define T pm_queue
static const fact of_queue[] = {
	ALL, F(tickets), F(ticket), F(from), F(to), F(chosen_ms), F(placed), F(waiters)
};
#undef T

#define T pm_heap
static const fact of_heap[] = {
	ALL, F(small_map), F(tree_map), F(limit), F(maximum), F(used), F(free), F(used_count), F(free_count), F(dv),
	F(node_reserved), F(node_high), F(node_free), F(spare), F(tree), F(small), F(zero)
};
#undef T

#define T pm_extent
static const fact of_extent[] = {
	ALL, F(start), F(size), F(prev), F(next), F(link)
};
#undef T

#define T pm_client_record
static const fact of_client_record[] = {
	ALL, F(epoch), F(state), F(pid), F(file), F(opened_ms), F(charge), F(quota), F(oldest), F(subscriptions),
	F(waiting), F(pad), ADDED(held_sections) ADDED(held_check) ADDED(woken_keys) ADDED(crowded_groups)
	F(wake), F(blocked), F(notifier_seq), F(loop_waiting), F(collect), F(preallocated), F(wake_socket), F(wake_key), F(wake_seq), F(notifying),
	F(started), F(pid_namespace), F(awaited_ms), F(awaited_groups), F(awaited_since), F(serves), F(woken_groups),
	F(mapped), F(tail), ADDED(gc_us) ADDED(gc_count) ADDED(release) ADDED(reserving) ADDED(polled_socket)
};
#undef T

#define T pm_lane
static const fact of_lane[] = {
	ALL, F(lock), F(names), F(free_slot), F(free_count), F(sealed), F(freed), F(order), F(reserved), F(deferred_count),
	F(deferred)
};
#undef T

#define T pm_tombstone_bucket
static const fact of_tombstone_bucket[] = {
	ALL, F(added), F(digests)
};
#undef T

#define T pm_lane_tombstones
static const fact of_lane_tombstones[] = {
	ALL, F(buckets)
};
#undef T

#define T pm_entry
static const fact of_entry[] = {
	ALL, F(word), F(id), F(bytes), F(start), F(granules), F(extent), F(inband), F(buffers), F(parts), F(references),
	F(linked), F(check),
	F(creator_epoch), F(name_order), F(stamp), F(pins), F(name_bytes), F(name_capacity), F(made_s), F(contained), F(node),
	F(free_next), F(pin_records), F(name_next), F(list_prev), F(list_next), F(evictable), F(in_drop), F(latch), BIT(named), BIT(charged), BIT(marked), BIT(name_pins),
	BIT(promised), BIT(expires), BIT(watched), BIT(transient),
	F(inline_handle), F(name_hash), F(cold), F(expires_at), ADDED(version_pins)
};
#undef T

#define T pm_reference
static const fact of_reference[] = {
	ALL, F(id), F(slot), F(reserved)
};
#undef T

#define T pm_buffer
static const fact of_buffer[] = {
	ALL, F(offset), F(bytes)
};
#undef T

#define T pm_event
static const fact of_event[] = {
	ALL, F(number), F(at_ms), F(bytes), F(id), F(slot), F(pid), F(kind), F(name_bytes), F(pid_namespace), F(pad)
};
#undef T

#define T pm_promise
static const fact of_promise[] = {
	ALL, F(node), F(slot), F(check), F(next), F(list_next), F(list_prev), F(server), F(failed_ms), F(failure), F(priority),
	F(list)
};
#undef T

#define T pm_promise_ends
static const fact of_promise_ends[] = {
	ALL, F(first), F(last)
};
#undef T

#define T pm_spill
static const fact of_spill[] = {
	ALL, F(directories), F(limit), F(file_bytes), F(numbers), F(busy), F(needs_compaction), F(mark), F(spilled_total),
	F(restored_total), F(disk_bytes), F(spilled_bytes), F(spilled), F(path_hash)
};
#undef T

#define T pm_spill_file
static const fact of_spill_file[] = {
	ALL, F(number), F(bytes), F(state), F(owner), F(check), F(live), F(live_bytes)
};
#undef T

#define T pm_disk_location
static const fact of_disk_location[] = {
	ALL, F(file_offset), F(sum), F(trailer), F(target), F(restorer), F(check), F(target_node), F(used_version), F(used),
	F(reserved)
};
#undef T

/* clang-format on */

static const uint32_t numbers[] = {
		PM_LAYOUT_VERSION,    PM_LAYOUT_MEANING, PM_PAGE,       PM_ALIGNMENT,       PM_LARGE_BYTES,
		PM_WAIT_BUCKETS,      PM_EVENT_CELLS,    PM_TOMBSTONES, PM_HEAP_SMALL_BINS, PM_HEAP_TREE_BINS,
		PM_SPILL_DIRECTORIES, PM_SPILL_FILES,    PM_SPILL_PATH};

uint64_t pm_hash_add(uint64_t hash, uint64_t value) {
	hash = (hash ^ value) * 0x9e3779b97f4a7c15ull;
	return hash ^ hash >> 31;
}

static uint64_t fold_facts(uint64_t hash, const fact *facts, size_t count) {
	for (size_t i = 0; i < count; i++)
		hash = pm_hash_add(pm_hash_add(hash, facts[i].at), facts[i].bytes);
	return hash;
}

#define FOLD(facts) hash = fold_facts(hash, facts, sizeof(facts) / sizeof((facts)[0]))

uint64_t pm_fingerprint(void) {
	uint64_t hash = 1;
	for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
		hash = pm_hash_add(hash, numbers[i]);
	FOLD(of_plan);
	FOLD(of_superblock);
	FOLD(of_lock_queue);
	FOLD(of_chunk_map);
	FOLD(of_waiter);
	FOLD(of_queue);
	FOLD(of_heap);
	FOLD(of_extent);
	FOLD(of_client_record);
	FOLD(of_lane);
	FOLD(of_tombstone_bucket);
	FOLD(of_lane_tombstones);
	FOLD(of_entry);
	FOLD(of_reference);
	FOLD(of_buffer);
	FOLD(of_event);
	FOLD(of_promise);
	FOLD(of_promise_ends);
	FOLD(of_spill);
	FOLD(of_spill_file);
	FOLD(of_disk_location);
	return hash;
}
