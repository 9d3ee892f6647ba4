/* functions.h - SIGNATURES of src/native/symbols.ts, written by `bun run types`. */
// clang-format off
#define PM_FUNCTIONS(ROW) \
	ROW(plasmid_version, 1, i32, ()) \
	ROW(plasmid_open, 4, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1), ARGUMENT(ptr, 2), ARGUMENT(ptr, 3))) \
	ROW(plasmid_first_capacity, 1, i64, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_raise_quota, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(u64, 1))) \
	ROW(plasmid_grow_default, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(u64, 1))) \
	ROW(plasmid_resize, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(u64, 1))) \
	ROW(plasmid_lock_timeout, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_lock_progress, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_wait_briefly, 1, i32, (ARGUMENT(i32, 0))) \
	ROW(plasmid_close, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_close_remaining, 1, i32, ()) \
	ROW(plasmid_drop, 2, void, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1))) \
	ROW(plasmid_destroy, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1))) \
	ROW(plasmid_sweep, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1))) \
	ROW(plasmid_sweep_spill, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_error_name, 1, cstring, (ARGUMENT(i32, 0))) \
	ROW(plasmid_error_message, 1, cstring, (ARGUMENT(i32, 0))) \
	ROW(plasmid_cause, 1, i32, ()) \
	ROW(plasmid_detail, 1, cstring, ()) \
	ROW(plasmid_exchange_of, 1, ptr, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_keep_exchange, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_put_small, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_put_many, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1), ARGUMENT(i32, 2))) \
	ROW(plasmid_put_if, 10, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(u64, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5), ARGUMENT(i32, 6), ARGUMENT(i32, 7), ARGUMENT(i32, 8), ARGUMENT(i32, 9))) \
	ROW(plasmid_put_each, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1), ARGUMENT(i32, 2))) \
	ROW(plasmid_turn_ticket, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_turn_wait, 5, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4))) \
	ROW(plasmid_turn_end, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_create, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1))) \
	ROW(plasmid_seal, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_attach_buffer, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_is_protected_at_seal, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_abort, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_peek, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5))) \
	ROW(plasmid_peek_name, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_copy_inband, 4, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1), ARGUMENT(ptr, 2), ARGUMENT(i32, 3))) \
	ROW(plasmid_peek_many, 5, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1), ARGUMENT(i32, 2), ARGUMENT(ptr, 3), ARGUMENT(ptr, 4))) \
	ROW(plasmid_lease, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5))) \
	ROW(plasmid_lease_nonblocking, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5))) \
	ROW(plasmid_lease_private, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5))) \
	ROW(plasmid_end_weak_pins, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_set_copy_threads, 1, i32, (ARGUMENT(u32, 0))) \
	ROW(plasmid_privatize, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(u64, 1))) \
	ROW(plasmid_write_fault_count, 1, ptr, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_state, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5))) \
	ROW(plasmid_states, 4, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1), ARGUMENT(i32, 2), ARGUMENT(ptr, 3))) \
	ROW(plasmid_find, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_retain, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5))) \
	ROW(plasmid_release, 2, void, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1))) \
	ROW(plasmid_share, 1, void, (ARGUMENT(f64, 0))) \
	ROW(plasmid_copy, 3, void, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1), ARGUMENT(f64, 2))) \
	ROW(plasmid_lease_range, 4, i32, (ARGUMENT(f64, 0), ARGUMENT(ptr, 1), ARGUMENT(f64, 2), ARGUMENT(ptr, 3))) \
	ROW(plasmid_end_use, 1, void, (ARGUMENT(f64, 0))) \
	ROW(plasmid_confirm_view, 1, void, (ARGUMENT(f64, 0))) \
	ROW(plasmid_context, 2, ptr, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_forget, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_pin, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5))) \
	ROW(plasmid_pin_named, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5))) \
	ROW(plasmid_unpin, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5))) \
	ROW(plasmid_export, 8, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5), ARGUMENT(i32, 6), ARGUMENT(u32, 7))) \
	ROW(plasmid_export_time, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5))) \
	ROW(plasmid_adopt, 9, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5), ARGUMENT(i32, 6), ARGUMENT(i32, 7), ARGUMENT(i32, 8))) \
	ROW(plasmid_touch, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5))) \
	ROW(plasmid_expire, 7, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5), ARGUMENT(u32, 6))) \
	ROW(plasmid_is_bound, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5))) \
	ROW(plasmid_clock_ms, 1, f64, ()) \
	ROW(plasmid_uptime_ms, 1, f64, ()) \
	ROW(plasmid_free, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5))) \
	ROW(plasmid_discard, 9, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5), ARGUMENT(i32, 6), ARGUMENT(i32, 7), ARGUMENT(i32, 8))) \
	ROW(plasmid_evict, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5))) \
	ROW(plasmid_spill, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(u64, 1))) \
	ROW(plasmid_restore, 7, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5), ARGUMENT(i32, 6))) \
	ROW(plasmid_disk_place_of, 9, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5), ARGUMENT(ptr, 6), ARGUMENT(ptr, 7), ARGUMENT(u32, 8))) \
	ROW(plasmid_disk_verify, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1), ARGUMENT(u64, 2))) \
	ROW(plasmid_restore_begin, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5))) \
	ROW(plasmid_restore_poll, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(u32, 1))) \
	ROW(plasmid_restore_end, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(u32, 1))) \
	ROW(plasmid_receive_begin, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1))) \
	ROW(plasmid_receive_poll, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(u32, 1), ARGUMENT(ptr, 2))) \
	ROW(plasmid_receive_end, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(u32, 1))) \
	ROW(plasmid_send_begin, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1))) \
	ROW(plasmid_send_poll, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(u32, 1), ARGUMENT(ptr, 2))) \
	ROW(plasmid_send_end, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(u32, 1))) \
	ROW(plasmid_checksum, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(u64, 1), ARGUMENT(ptr, 2))) \
	ROW(plasmid_compact, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_spill_options, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1))) \
	ROW(plasmid_overflow_describe, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1))) \
	ROW(plasmid_overflow, 4, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1), ARGUMENT(u64, 2), ARGUMENT(u32, 3))) \
	ROW(plasmid_overflow_results, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(u64, 1))) \
	ROW(plasmid_overflow_age, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_spills, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_drain, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_finish_releases, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_watch, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5))) \
	ROW(plasmid_watch_many, 4, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1), ARGUMENT(i32, 2), ARGUMENT(ptr, 3))) \
	ROW(plasmid_watch_name, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_watch_rebound, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5))) \
	ROW(plasmid_unwatch, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_lookup_done, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_block, 7, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5), ARGUMENT(i32, 6))) \
	ROW(plasmid_block_name, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2))) \
	ROW(plasmid_wake_fd, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_wake_fd_close, 1, i32, (ARGUMENT(i32, 0))) \
	ROW(plasmid_events, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_set_polled, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(u32, 1))) \
	ROW(plasmid_wake_count, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_yield, 1, i32, ()) \
	ROW(plasmid_futex_wait, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(u32, 1), ARGUMENT(u32, 2))) \
	ROW(plasmid_futex_wake, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_waiter_begin, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(u32, 1))) \
	ROW(plasmid_waiter_end, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(u32, 1), ARGUMENT(u32, 2))) \
	ROW(plasmid_waiters_check, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(u32, 1))) \
	ROW(plasmid_waiters_next, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_request_collection, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_queue, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_queue_served, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(u32, 1))) \
	ROW(plasmid_queue_try, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_queue_leave, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_collection_due, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_collection_helped, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_tokens, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_others, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_collectable, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(u32, 1))) \
	ROW(plasmid_capacity_mib, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_collectable_changes, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_await_resident, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(u64, 1), ARGUMENT(u32, 2))) \
	ROW(plasmid_collection_asked, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_hint_collection, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_collection_hinted, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_count_collection, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(u32, 1), ARGUMENT(u32, 2))) \
	ROW(plasmid_forced_collections, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1), ARGUMENT(i32, 2))) \
	ROW(plasmid_wait_space, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_watch_space, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_fill, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_stats_of, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1))) \
	ROW(plasmid_scan_stamp, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_scan, 7, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(ptr, 2), ARGUMENT(i32, 3), ARGUMENT(ptr, 4), ARGUMENT(ptr, 5), ARGUMENT(i32, 6))) \
	ROW(plasmid_heap_map, 5, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(ptr, 2), ARGUMENT(i32, 3), ARGUMENT(ptr, 4))) \
	ROW(plasmid_subscribe, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2))) \
	ROW(plasmid_next_events, 4, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(ptr, 2), ARGUMENT(i32, 3))) \
	ROW(plasmid_subscription_token, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_unsubscribe, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_holders_of, 8, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5), ARGUMENT(ptr, 6), ARGUMENT(i32, 7))) \
	ROW(plasmid_containers_of, 8, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(ptr, 5), ARGUMENT(ptr, 6), ARGUMENT(i32, 7))) \
	ROW(plasmid_waits, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1), ARGUMENT(i32, 2))) \
	ROW(plasmid_holders, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1), ARGUMENT(i32, 2))) \
	ROW(plasmid_holders_part, 4, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(ptr, 2), ARGUMENT(ptr, 3))) \
	ROW(plasmid_held_part, 4, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(ptr, 2), ARGUMENT(ptr, 3))) \
	ROW(plasmid_check, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_tell_supervisor, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1))) \
	ROW(plasmid_check_at_once, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_verify, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_check_payloads, 5, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(ptr, 2), ARGUMENT(ptr, 3), ARGUMENT(i32, 4))) \
	ROW(plasmid_server, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_server_restart, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_node, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1))) \
	ROW(plasmid_promise, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1), ARGUMENT(i32, 2))) \
	ROW(plasmid_promise_new, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_fulfil, 7, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5), ARGUMENT(i32, 6))) \
	ROW(plasmid_fulfil_many, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1), ARGUMENT(ptr, 2), ARGUMENT(ptr, 3), ARGUMENT(i32, 4), ARGUMENT(ptr, 5))) \
	ROW(plasmid_home_of, 7, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5), ARGUMENT(ptr, 6))) \
	ROW(plasmid_request, 7, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5), ARGUMENT(i32, 6))) \
	ROW(plasmid_requests, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1), ARGUMENT(i32, 2))) \
	ROW(plasmid_watch_requests, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_end_with, 1, i32, (ARGUMENT(i32, 0))) \
	ROW(plasmid_output_pair, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_memory_file, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_redirect, 7, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5), ARGUMENT(ptr, 6))) \
	ROW(plasmid_rehome, 7, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5), ARGUMENT(ptr, 6))) \
	ROW(plasmid_missing, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5))) \
	ROW(plasmid_fail, 7, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5), ARGUMENT(i32, 6))) \
	ROW(plasmid_remotes, 5, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(ptr, 2), ARGUMENT(i32, 3), ARGUMENT(ptr, 4))) \
	ROW(plasmid_changes, 4, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1), ARGUMENT(ptr, 2), ARGUMENT(i32, 3))) \
	ROW(plasmid_track, 7, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5), ARGUMENT(i32, 6))) \
	ROW(plasmid_renew_peer_pins, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_remote_changes, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_structure_open, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(ptr, 2))) \
	ROW(plasmid_claim, 8, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5), ARGUMENT(i32, 6), ARGUMENT(i32, 7))) \
	ROW(plasmid_claim_end, 5, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4))) \
	ROW(plasmid_claim_holds, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2))) \
	ROW(plasmid_claim_awaited, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2))) \
	ROW(plasmid_limit_use, 10, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5), ARGUMENT(i32, 6), ARGUMENT(i32, 7), ARGUMENT(i32, 8), ARGUMENT(f64, 9))) \
	ROW(plasmid_claims, 4, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(ptr, 2), ARGUMENT(i32, 3))) \
	ROW(plasmid_channel_join, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2))) \
	ROW(plasmid_channel_leave, 4, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3))) \
	ROW(plasmid_channel_send_after, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(f64, 5))) \
	ROW(plasmid_channel_send_object_after, 9, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(i32, 5), ARGUMENT(i32, 6), ARGUMENT(i32, 7), ARGUMENT(f64, 8))) \
	ROW(plasmid_channel_receive, 5, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4))) \
	ROW(plasmid_channel_settle, 5, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4))) \
	ROW(plasmid_channel_retry_after, 5, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(f64, 4))) \
	ROW(plasmid_channel_limit_lease, 5, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(f64, 4))) \
	ROW(plasmid_channel_fail, 7, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(i32, 2), ARGUMENT(i32, 3), ARGUMENT(i32, 4), ARGUMENT(ptr, 5), ARGUMENT(i32, 6))) \
	ROW(plasmid_channel_list, 5, i32, (ARGUMENT(ptr, 0), ARGUMENT(ptr, 1), ARGUMENT(i32, 2), ARGUMENT(ptr, 3), ARGUMENT(i32, 4))) \
	ROW(plasmid_channel_move, 4, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(ptr, 2), ARGUMENT(i32, 3))) \
	ROW(plasmid_channel_purge, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_channel_restore, 5, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(ptr, 2), ARGUMENT(ptr, 3), ARGUMENT(i32, 4))) \
	ROW(plasmid_channel_adopt, 6, i32, (ARGUMENT(ptr, 0), ARGUMENT(u32, 1), ARGUMENT(u32, 2), ARGUMENT(u32, 3), ARGUMENT(u32, 4), ARGUMENT(u32, 5))) \
	ROW(plasmid_channel_end, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_channel_look, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1))) \
	ROW(plasmid_trim_bytes, 1, i64, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_reap, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_client_id, 1, i32, (ARGUMENT(ptr, 0))) \
	ROW(plasmid_client_process, 3, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1), ARGUMENT(ptr, 2))) \
	ROW(plasmid_test_hold_lock, 2, i32, (ARGUMENT(ptr, 0), ARGUMENT(i32, 1)))
