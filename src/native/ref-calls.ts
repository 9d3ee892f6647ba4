import type { Pointer } from "../runtime/core/ffi.ts";
import type { PinName, RefId } from "./ref-id.ts";
import type { Symbols } from "./symbols.ts";

export type RefCalls = ReturnType<typeof refCallsOf>;

/**
 * The functions of plasmid.h that take a ref, for one store. They return the core's code unchecked. Each has its own
 * call site, which the JIT inlines; a generic wrapper would make every call polymorphic.
 */
export function refCallsOf(core: Symbols, at: Pointer) {
  type R = RefId;
  return {
    peek: (r: R) => core.plasmid_peek(at, r.slot, r.a, r.b, r.c, r.d),
    lease: (r: R) => core.plasmid_lease(at, r.slot, r.a, r.b, r.c, r.d),
    leaseNonblocking: (r: R) => core.plasmid_lease_nonblocking(at, r.slot, r.a, r.b, r.c, r.d),
    leasePrivate: (r: R) => core.plasmid_lease_private(at, r.slot, r.a, r.b, r.c, r.d),
    state: (r: R) => core.plasmid_state(at, r.slot, r.a, r.b, r.c, r.d),
    isBound: (r: R) => core.plasmid_is_bound(at, r.slot, r.a, r.b, r.c, r.d),
    watch: (r: R) => core.plasmid_watch(at, r.slot, r.a, r.b, r.c, r.d),
    watchRebound: (nameBytes: number, r: R) => core.plasmid_watch_rebound(at, nameBytes, r.a, r.b, r.c, r.d),
    block: (r: R, ms: number) => core.plasmid_block(at, r.slot, r.a, r.b, r.c, r.d, ms),

    retain: (r: R) => core.plasmid_retain(at, r.slot, r.a, r.b, r.c, r.d),
    pin: (r: R) => core.plasmid_pin(at, r.slot, r.a, r.b, r.c, r.d),
    pinNamed: (r: R) => core.plasmid_pin_named(at, r.slot, r.a, r.b, r.c, r.d),
    unpin: (r: R) => core.plasmid_unpin(at, r.slot, r.a, r.b, r.c, r.d),
    export: (r: R, flags: number, ttlMs: number) => core.plasmid_export(at, r.slot, r.a, r.b, r.c, r.d, flags, ttlMs),
    exportTime: (r: R) => core.plasmid_export_time(at, r.slot, r.a, r.b, r.c, r.d),
    adopt: (r: R, pin: PinName) => core.plasmid_adopt(at, r.slot, r.a, r.b, r.c, r.d, pin[0], pin[1], pin[2]),
    discard: (r: R, pin: PinName) => core.plasmid_discard(at, r.slot, r.a, r.b, r.c, r.d, pin[0], pin[1], pin[2]),
    holdersOf: (r: R, rows: Uint32Array, max: number) =>
      core.plasmid_holders_of(at, r.slot, r.a, r.b, r.c, r.d, rows, max),
    containersOf: (r: R, cursor: Uint32Array, refs: Int32Array, max: number) =>
      core.plasmid_containers_of(at, r.a, r.b, r.c, r.d, cursor, refs, max),

    putIf: (structure: number, word: number, max: number, flags: number, r: R) =>
      core.plasmid_put_if(at, structure, word, max, flags, r.slot, r.a, r.b, r.c, r.d),
    sendToChannel: (channel: number, sender: number, r: R, delayMs: number) =>
      core.plasmid_channel_send_object_after(at, channel, sender, r.slot, r.a, r.b, r.c, r.d, delayMs),
    fulfil: (r: R, bytes: number) => core.plasmid_fulfil(at, r.slot, r.a, r.b, r.c, r.d, bytes),
    fail: (r: R, code: number) => core.plasmid_fail(at, r.slot, r.a, r.b, r.c, r.d, code),

    touch: (r: R) => core.plasmid_touch(at, r.slot, r.a, r.b, r.c, r.d),
    expire: (r: R, ms: number) => core.plasmid_expire(at, r.slot, r.a, r.b, r.c, r.d, ms),
    free: (r: R) => core.plasmid_free(at, r.slot, r.a, r.b, r.c, r.d),
    evict: (r: R) => core.plasmid_evict(at, r.slot, r.a, r.b, r.c, r.d),
    restore: (r: R, ms: number) => core.plasmid_restore(at, r.slot, r.a, r.b, r.c, r.d, ms),
    restoreBegin: (r: R) => core.plasmid_restore_begin(at, r.slot, r.a, r.b, r.c, r.d),
    diskPlaceOf: (r: R, place: Uint32Array, refs: Int32Array, max: number) =>
      core.plasmid_disk_place_of(at, r.slot, r.a, r.b, r.c, r.d, place, refs, max),

    request: (r: R, priority: number) => core.plasmid_request(at, r.slot, r.a, r.b, r.c, r.d, priority),
    missing: (r: R) => core.plasmid_missing(at, r.slot, r.a, r.b, r.c, r.d),
    track: (r: R, pin: number) => core.plasmid_track(at, r.slot, r.a, r.b, r.c, r.d, pin),
    homeOf: (r: R, home: Uint32Array) => core.plasmid_home_of(at, r.slot, r.a, r.b, r.c, r.d, home),
    redirect: (r: R, home: Uint32Array) => core.plasmid_redirect(at, r.slot, r.a, r.b, r.c, r.d, home),
    rehome: (r: R, home: Uint32Array) => core.plasmid_rehome(at, r.slot, r.a, r.b, r.c, r.d, home),
  };
}
