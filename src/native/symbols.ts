import { readFileSync } from "node:fs";
import { attempt } from "../base/attempt.ts";
import { PlatformError } from "../base/errors.ts";
import { warnOnce } from "../base/warnings.ts";
import { openCore, type Pointer } from "../runtime/core/ffi.ts";
import { isInProcess, memoryCorePath } from "./backend.ts";
import { CORE_VERSION } from "./code.ts";
import { libraryPaths } from "./library.ts";
import type { MemoryHost } from "./memory/core.ts";
import { coreInMemory } from "./memory-file.ts";

// Ids and tokens are passed as i32, which has the same bits as u32 and the cheapest conversion. Addresses are returned
// as numbers ("ptr"), or null for 0.
const id = ["i32", "i32", "i32", "i32", "i32"] as const;

/** The FFI signatures of the core's functions. `spec/native/layout.spec.ts` checks them against plasmid.h. */
export const SIGNATURES = {
  plasmid_version: { args: [], returns: "i32" },
  plasmid_open: { args: ["ptr", "ptr", "ptr", "ptr"], returns: "i32" },
  plasmid_first_capacity: { args: ["ptr"], returns: "i64" },
  plasmid_raise_quota: { args: ["ptr", "u64"], returns: "i32" },
  plasmid_grow_default: { args: ["ptr", "u64"], returns: "i32" },
  plasmid_resize: { args: ["ptr", "u64"], returns: "i32" },
  plasmid_lock_timeout: { args: ["ptr"], returns: "i32" },
  plasmid_lock_progress: { args: ["ptr"], returns: "i32" },
  plasmid_wait_briefly: { args: ["i32"], returns: "i32" },
  plasmid_close: { args: ["ptr"], returns: "i32" },
  plasmid_close_remaining: { args: [], returns: "i32" },
  plasmid_drop: { args: ["ptr", "ptr"], returns: "void" },
  plasmid_destroy: { args: ["ptr", "ptr"], returns: "i32" },
  plasmid_sweep: { args: ["ptr", "ptr"], returns: "i32" },
  plasmid_sweep_spill: { args: ["ptr"], returns: "i32" },
  plasmid_error_name: { args: ["i32"], returns: "cstring" },
  plasmid_error_message: { args: ["i32"], returns: "cstring" },
  plasmid_cause: { args: [], returns: "i32" },
  plasmid_detail: { args: [], returns: "cstring" },
  plasmid_exchange_of: { args: ["ptr"], returns: "ptr" },
  plasmid_keep_exchange: { args: ["ptr"], returns: "i32" },
  plasmid_put_small: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_put_many: { args: ["ptr", "ptr", "i32"], returns: "i32" },
  plasmid_put_if: { args: ["ptr", "i32", "i32", "u64", "i32", ...id], returns: "i32" },
  plasmid_put_each: { args: ["ptr", "ptr", "i32"], returns: "i32" },
  plasmid_turn_ticket: { args: ["ptr"], returns: "i32" },
  plasmid_turn_wait: { args: ["ptr", "i32", "i32", "i32", "i32"], returns: "i32" },
  plasmid_turn_end: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_create: { args: ["ptr", "ptr"], returns: "i32" },
  plasmid_seal: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_attach_buffer: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_is_protected_at_seal: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_abort: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_peek: { args: ["ptr", ...id], returns: "i32" },
  plasmid_peek_name: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_copy_inband: { args: ["ptr", "ptr", "ptr", "i32"], returns: "i32" },
  plasmid_peek_many: { args: ["ptr", "ptr", "i32", "ptr", "ptr"], returns: "i32" },
  plasmid_lease: { args: ["ptr", ...id], returns: "i32" },
  plasmid_lease_nonblocking: { args: ["ptr", ...id], returns: "i32" },
  plasmid_lease_private: { args: ["ptr", ...id], returns: "i32" },
  plasmid_end_weak_pins: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_set_copy_threads: { args: ["u32"], returns: "i32" },
  plasmid_privatize: { args: ["ptr", "u64"], returns: "i32" },
  plasmid_write_fault_count: { args: ["ptr"], returns: "ptr" },
  plasmid_state: { args: ["ptr", ...id], returns: "i32" },
  plasmid_states: { args: ["ptr", "ptr", "i32", "ptr"], returns: "i32" },
  plasmid_find: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_retain: { args: ["ptr", ...id], returns: "i32" },
  plasmid_release: { args: ["ptr", "ptr"], returns: "void" },
  plasmid_share: { args: ["f64"], returns: "void" },
  plasmid_copy: { args: ["ptr", "ptr", "f64"], returns: "void" },
  plasmid_lease_range: { args: ["f64", "ptr", "f64", "ptr"], returns: "i32" },
  plasmid_end_use: { args: ["f64"], returns: "void" },
  plasmid_confirm_view: { args: ["f64"], returns: "void" },
  plasmid_context: { args: ["ptr", "i32"], returns: "ptr" },
  plasmid_forget: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_pin: { args: ["ptr", ...id], returns: "i32" },
  plasmid_pin_named: { args: ["ptr", ...id], returns: "i32" },
  plasmid_unpin: { args: ["ptr", ...id], returns: "i32" },
  plasmid_export: { args: ["ptr", ...id, "i32", "u32"], returns: "i32" },
  plasmid_export_time: { args: ["ptr", ...id], returns: "i32" },
  plasmid_adopt: { args: ["ptr", ...id, "i32", "i32", "i32"], returns: "i32" },
  plasmid_touch: { args: ["ptr", ...id], returns: "i32" },
  plasmid_expire: { args: ["ptr", ...id, "u32"], returns: "i32" },
  plasmid_is_bound: { args: ["ptr", ...id], returns: "i32" },
  plasmid_clock_ms: { args: [], returns: "f64" },
  plasmid_uptime_ms: { args: [], returns: "f64" },
  plasmid_free: { args: ["ptr", ...id], returns: "i32" },
  plasmid_discard: { args: ["ptr", ...id, "i32", "i32", "i32"], returns: "i32" },
  plasmid_evict: { args: ["ptr", ...id], returns: "i32" },
  plasmid_spill: { args: ["ptr", "u64"], returns: "i32" },
  plasmid_restore: { args: ["ptr", ...id, "i32"], returns: "i32" },
  plasmid_disk_place_of: { args: ["ptr", ...id, "ptr", "ptr", "u32"], returns: "i32" },
  plasmid_disk_verify: { args: ["ptr", "ptr", "u64"], returns: "i32" },
  plasmid_restore_begin: { args: ["ptr", ...id], returns: "i32" },
  plasmid_restore_poll: { args: ["ptr", "u32"], returns: "i32" },
  plasmid_restore_end: { args: ["ptr", "u32"], returns: "i32" },
  plasmid_receive_begin: { args: ["ptr", "ptr"], returns: "i32" },
  plasmid_receive_poll: { args: ["ptr", "u32", "ptr"], returns: "i32" },
  plasmid_receive_end: { args: ["ptr", "u32"], returns: "i32" },
  plasmid_send_begin: { args: ["ptr", "ptr"], returns: "i32" },
  plasmid_send_poll: { args: ["ptr", "u32", "ptr"], returns: "i32" },
  plasmid_send_end: { args: ["ptr", "u32"], returns: "i32" },
  plasmid_checksum: { args: ["ptr", "u64", "ptr"], returns: "i32" },
  plasmid_compact: { args: ["ptr"], returns: "i32" },
  plasmid_spill_options: { args: ["ptr", "ptr"], returns: "i32" },
  plasmid_overflow_describe: { args: ["ptr", "ptr"], returns: "i32" },
  plasmid_overflow: { args: ["ptr", "ptr", "u64", "u32"], returns: "i32" },
  plasmid_overflow_results: { args: ["ptr", "u64"], returns: "i32" },
  plasmid_overflow_age: { args: ["ptr"], returns: "i32" },
  plasmid_spills: { args: ["ptr"], returns: "i32" },
  plasmid_drain: { args: ["ptr"], returns: "i32" },
  plasmid_finish_releases: { args: ["ptr"], returns: "i32" },
  plasmid_watch: { args: ["ptr", ...id], returns: "i32" },
  plasmid_watch_many: { args: ["ptr", "ptr", "i32", "ptr"], returns: "i32" },
  plasmid_watch_name: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_watch_rebound: { args: ["ptr", "i32", "i32", "i32", "i32", "i32"], returns: "i32" },
  plasmid_unwatch: { args: ["ptr"], returns: "i32" },
  plasmid_lookup_done: { args: ["ptr"], returns: "i32" },
  plasmid_block: { args: ["ptr", ...id, "i32"], returns: "i32" },
  plasmid_block_name: { args: ["ptr", "i32", "i32"], returns: "i32" },
  plasmid_wake_fd: { args: ["ptr"], returns: "i32" },
  plasmid_wake_fd_close: { args: ["i32"], returns: "i32" },
  plasmid_events: { args: ["ptr"], returns: "i32" },
  plasmid_set_polled: { args: ["ptr", "u32"], returns: "i32" },
  plasmid_wake_count: { args: ["ptr"], returns: "i32" },
  plasmid_yield: { args: [], returns: "i32" },
  plasmid_futex_wait: { args: ["ptr", "u32", "u32"], returns: "i32" },
  plasmid_futex_wake: { args: ["ptr"], returns: "i32" },
  plasmid_waiter_begin: { args: ["ptr", "u32"], returns: "i32" },
  plasmid_waiter_end: { args: ["ptr", "u32", "u32"], returns: "i32" },
  plasmid_waiters_check: { args: ["ptr", "u32"], returns: "i32" },
  plasmid_waiters_next: { args: ["ptr"], returns: "i32" },
  plasmid_request_collection: { args: ["ptr"], returns: "i32" },
  plasmid_queue: { args: ["ptr"], returns: "i32" },
  plasmid_queue_served: { args: ["ptr", "u32"], returns: "i32" },
  plasmid_queue_try: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_queue_leave: { args: ["ptr"], returns: "i32" },
  plasmid_collection_due: { args: ["ptr"], returns: "i32" },
  plasmid_collection_helped: { args: ["ptr"], returns: "i32" },
  plasmid_tokens: { args: ["ptr"], returns: "i32" },
  plasmid_others: { args: ["ptr"], returns: "i32" },
  plasmid_collectable: { args: ["ptr", "u32"], returns: "i32" },
  plasmid_capacity_mib: { args: ["ptr"], returns: "i32" },
  plasmid_collectable_changes: { args: ["ptr"], returns: "i32" },
  plasmid_await_resident: { args: ["ptr", "u64", "u32"], returns: "i32" },
  plasmid_collection_asked: { args: ["ptr"], returns: "i32" },
  plasmid_hint_collection: { args: ["ptr"], returns: "i32" },
  plasmid_collection_hinted: { args: ["ptr"], returns: "i32" },
  plasmid_count_collection: { args: ["ptr", "u32", "u32"], returns: "i32" },
  plasmid_forced_collections: { args: ["ptr", "ptr", "i32"], returns: "i32" },
  plasmid_wait_space: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_watch_space: { args: ["ptr"], returns: "i32" },
  plasmid_fill: { args: ["ptr"], returns: "i32" },
  plasmid_stats_of: { args: ["ptr", "ptr"], returns: "i32" },
  plasmid_scan_stamp: { args: ["ptr"], returns: "i32" },
  plasmid_scan: { args: ["ptr", "i32", "ptr", "i32", "ptr", "ptr", "i32"], returns: "i32" },
  plasmid_heap_map: { args: ["ptr", "i32", "ptr", "i32", "ptr"], returns: "i32" },
  plasmid_subscribe: { args: ["ptr", "i32", "i32"], returns: "i32" },
  plasmid_next_events: { args: ["ptr", "i32", "ptr", "i32"], returns: "i32" },
  plasmid_subscription_token: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_unsubscribe: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_holders_of: { args: ["ptr", ...id, "ptr", "i32"], returns: "i32" },
  plasmid_containers_of: { args: ["ptr", "i32", "i32", "i32", "i32", "ptr", "ptr", "i32"], returns: "i32" },
  plasmid_waits: { args: ["ptr", "ptr", "i32"], returns: "i32" },
  plasmid_holders: { args: ["ptr", "ptr", "i32"], returns: "i32" },
  plasmid_holders_part: { args: ["ptr", "i32", "ptr", "ptr"], returns: "i32" },
  plasmid_held_part: { args: ["ptr", "i32", "ptr", "ptr"], returns: "i32" },
  plasmid_check: { args: ["ptr"], returns: "i32" },
  plasmid_tell_supervisor: { args: ["ptr", "ptr"], returns: "i32" },
  plasmid_check_at_once: { args: ["ptr"], returns: "i32" },
  plasmid_verify: { args: ["ptr"], returns: "i32" },
  plasmid_check_payloads: { args: ["ptr", "i32", "ptr", "ptr", "i32"], returns: "i32" },
  plasmid_server: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_server_restart: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_node: { args: ["ptr", "ptr"], returns: "i32" },
  plasmid_promise: { args: ["ptr", "ptr", "i32"], returns: "i32" },
  plasmid_promise_new: { args: ["ptr"], returns: "i32" },
  plasmid_fulfil: { args: ["ptr", ...id, "i32"], returns: "i32" },
  plasmid_fulfil_many: { args: ["ptr", "ptr", "ptr", "ptr", "i32", "ptr"], returns: "i32" },
  plasmid_home_of: { args: ["ptr", ...id, "ptr"], returns: "i32" },
  plasmid_request: { args: ["ptr", ...id, "i32"], returns: "i32" },
  plasmid_requests: { args: ["ptr", "ptr", "i32"], returns: "i32" },
  plasmid_watch_requests: { args: ["ptr"], returns: "i32" },
  plasmid_end_with: { args: ["i32"], returns: "i32" },
  plasmid_output_pair: { args: ["ptr"], returns: "i32" },
  plasmid_memory_file: { args: ["ptr"], returns: "i32" },
  plasmid_redirect: { args: ["ptr", ...id, "ptr"], returns: "i32" },
  plasmid_rehome: { args: ["ptr", ...id, "ptr"], returns: "i32" },
  plasmid_missing: { args: ["ptr", ...id], returns: "i32" },
  plasmid_fail: { args: ["ptr", ...id, "i32"], returns: "i32" },
  plasmid_remotes: { args: ["ptr", "i32", "ptr", "i32", "ptr"], returns: "i32" },
  plasmid_changes: { args: ["ptr", "ptr", "ptr", "i32"], returns: "i32" },
  plasmid_track: { args: ["ptr", ...id, "i32"], returns: "i32" },
  plasmid_renew_peer_pins: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_remote_changes: { args: ["ptr"], returns: "i32" },
  plasmid_structure_open: { args: ["ptr", "i32", "ptr"], returns: "i32" },
  plasmid_claim: { args: ["ptr", "i32", "i32", "i32", "i32", "i32", "i32", "i32"], returns: "i32" },
  plasmid_claim_end: { args: ["ptr", "i32", "i32", "i32", "i32"], returns: "i32" },
  plasmid_claim_holds: { args: ["ptr", "i32", "i32"], returns: "i32" },
  plasmid_claim_awaited: { args: ["ptr", "i32", "i32"], returns: "i32" },
  plasmid_limit_use: { args: ["ptr", "i32", "i32", "i32", "i32", "i32", "i32", "i32", "i32", "f64"], returns: "i32" },
  plasmid_claims: { args: ["ptr", "i32", "ptr", "i32"], returns: "i32" },
  plasmid_channel_join: { args: ["ptr", "i32", "i32"], returns: "i32" },
  plasmid_channel_leave: { args: ["ptr", "i32", "i32", "i32"], returns: "i32" },
  plasmid_channel_send_after: { args: ["ptr", "i32", "i32", "i32", "i32", "f64"], returns: "i32" },
  plasmid_channel_send_object_after: { args: ["ptr", "i32", "i32", ...id, "f64"], returns: "i32" },
  plasmid_channel_receive: { args: ["ptr", "i32", "i32", "i32", "i32"], returns: "i32" },
  plasmid_channel_settle: { args: ["ptr", "i32", "i32", "i32", "i32"], returns: "i32" },
  plasmid_channel_retry_after: { args: ["ptr", "i32", "i32", "i32", "f64"], returns: "i32" },
  plasmid_channel_limit_lease: { args: ["ptr", "i32", "i32", "i32", "f64"], returns: "i32" },
  plasmid_channel_fail: { args: ["ptr", "i32", "i32", "i32", "i32", "ptr", "i32"], returns: "i32" },
  plasmid_channel_list: { args: ["ptr", "ptr", "i32", "ptr", "i32"], returns: "i32" },
  plasmid_channel_move: { args: ["ptr", "i32", "ptr", "i32"], returns: "i32" },
  plasmid_channel_purge: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_channel_restore: { args: ["ptr", "i32", "ptr", "ptr", "i32"], returns: "i32" },
  plasmid_channel_adopt: { args: ["ptr", "u32", "u32", "u32", "u32", "u32"], returns: "i32" },
  plasmid_channel_end: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_channel_look: { args: ["ptr", "i32"], returns: "i32" },
  plasmid_trim_bytes: { args: ["ptr"], returns: "i64" },
  plasmid_reap: { args: ["ptr"], returns: "i32" },
  plasmid_client_id: { args: ["ptr"], returns: "i32" },
  plasmid_client_process: { args: ["ptr", "i32", "ptr"], returns: "i32" },
  plasmid_test_hold_lock: { args: ["ptr", "i32"], returns: "i32" },
} as const;

function open(path: string) {
  const symbols = openCore(path, SIGNATURES, message => warnOnce("PLASMID_LATE_RELEASE", message));
  // Another release's core would join that release's stores. As an addon, one of 0.8 or earlier lacks this function.
  if (symbols.plasmid_version?.() !== CORE_VERSION) throw new Error("it belongs to another release of plasmid-store");
  // toArrayBuffer takes its deallocator as the address of a native function.
  const release = (symbols.plasmid_release as unknown as { ptr: Pointer }).ptr;
  const drop = (symbols.plasmid_drop as unknown as { ptr: Pointer }).ptr;
  return Object.assign(symbols, { release, drop, host: undefined as MemoryHost | undefined });
}

/** The functions of plasmid.h, plus the addresses of plasmid_release and plasmid_drop for use as deallocators. */
export type Symbols = ReturnType<typeof open>;

let loaded: Symbols | undefined;

/** Global key of the in-process core, so that its stores survive `bun --hot`. Each release needs its own core. */
const IN_PROCESS = Symbol.for(`plasmid.in-process.${CORE_VERSION}`);
const shared = globalThis as { [IN_PROCESS]?: Symbols };

function openInProcess(): Symbols {
  if (shared[IN_PROCESS] === undefined) {
    // Loaded lazily, because only the in-process backend needs it.
    const { openMemoryCore } = require("./memory/core.ts") as typeof import("./memory/core.ts");
    shared[IN_PROCESS] = openMemoryCore(SIGNATURES, memoryCorePath()) as unknown as Symbols;
  }
  return shared[IN_PROCESS];
}

/**
 * Returns the functions of the core. The first call loads it.
 *
 * @throws PlatformError if this host is not supported, or the library is missing or cannot be loaded.
 */
export function symbols(): Symbols {
  if (loaded !== undefined) return loaded;
  if (isInProcess()) {
    loaded = openInProcess();
    return loaded;
  }
  const paths: string[] = [];
  let cause: unknown;
  for (const path of libraryPaths()) {
    paths.push(path);
    try {
      loaded = open(path);
      return loaded;
    } catch (error) {
      cause = error; // the directory may be mounted noexec
    }
  }
  // A copy in memory loads even from a noexec file system. If not, report why the original cannot be loaded.
  const copy = attempt(() => coreInMemory(readFileSync(paths.at(-1)!)));
  if (copy !== undefined) loaded = attempt(() => open(copy));
  if (loaded !== undefined) return loaded;
  const reason = (cause as Error).message;
  throw new PlatformError(
    `the library ${paths.join(" or ")} cannot be loaded: ${reason}`,
    { cause },
    reason.includes("JIT")
      ? "Do not disable the JIT, and permit executable memory: see BUN_JSC_useJIT, `ulimit -v`, and MemoryDenyWriteExecute of systemd."
      : "Build it for this host and this release, and keep it on a file system that is not mounted noexec.",
  );
}
