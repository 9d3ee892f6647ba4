import { Code } from "../../native/code.ts";
import { packRefs } from "../../native/ref-id.ts";
import type { Segment } from "../../native/segment.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Refs } from "../refs.ts";
import { areRefs, type Target, targetFailure } from "../target.ts";
import { MAX_BLOCKING_CALL_MS } from "../timeouts.ts";

/** Checks whether targets are ready to read: the object is sealed or permanently gone, or the name is bound. */
export class Readiness {
  readonly #segment: Segment;
  readonly #refs: Refs;

  constructor(segment: Segment, refs: Refs) {
    this.#segment = segment;
    this.#refs = refs;
  }

  /** Returns whether the target is ready, and requests a wake-up if not. @throws if the store is unusable. */
  watch(target: Target): boolean {
    const { core, at } = this.#segment;
    if (typeof target === "string") {
      return this.#segment.check(core.plasmid_watch_name(at, this.#refs.writeName(target))) === 0;
    }
    return this.#check(this.#segment.byRef.watch(target), target) === 0;
  }

  /** Like `watch`, for a list. Returns a code per target, which is 1 if the target is not ready. */
  watchMany(targets: readonly Target[]): Int32Array {
    if (!areRefs(targets)) return Int32Array.from(targets, target => (this.watch(target) ? 0 : 1));
    const codes = new Int32Array(targets.length);
    const { core, at } = this.#segment;
    if (targets.length > 0) this.#segment.check(core.plasmid_watch_many(at, packRefs(targets), targets.length, codes));
    return codes;
  }

  /**
   * Blocks until the target is ready, a GC is requested, or `timeoutMs` (capped at `MAX_BLOCKING_CALL_MS`) passes.
   *
   * @throws if the store cannot be used.
   */
  block(target: Target, timeoutMs: number): void {
    const { core, at } = this.#segment;
    const ms = Math.min(Math.ceil(timeoutMs), MAX_BLOCKING_CALL_MS);
    let code: number;
    if (typeof target === "string") {
      code = core.plasmid_block_name(at, this.#refs.writeName(target), ms);
    } else {
      this.#refs.bind(target);
      code = this.#segment.byRef.block(target, ms);
    }
    if (code !== Code.TIMED_OUT) this.#check(code, target);
  }

  /** Returns the targets that are not ready, in order. All refs are checked in one native call. */
  pendingOf(targets: readonly Target[]): Target[] {
    const refs = areRefs(targets) ? targets : targets.filter(target => typeof target !== "string");
    const { states, readyCount } = this.#states(refs);
    if (readyCount === targets.length) return [];
    let at = 0;
    return targets.filter(target =>
      typeof target === "string" ? this.#refs.lookUp(target) === undefined : states[at++] === Code.NOT_SEALED,
    );
  }

  // Throws if `code` is an error. LOST means that another node lost the object, so that error names the target.
  #check(code: number, target: Target): number {
    if (code === Code.LOST) throw targetFailure(this.#segment, code, target);
    return this.#segment.check(code);
  }

  #states(refs: readonly ObjectRef[]): { states: Int32Array; readyCount: number } {
    const states = new Int32Array(refs.length);
    if (refs.length === 0) return { states, readyCount: 0 };
    this.#refs.bindAll(refs);
    const { core, at } = this.#segment;
    const readyCount = this.#segment.check(core.plasmid_states(at, packRefs(refs), refs.length, states));
    if (states.includes(Code.LOCK_TIMEOUT)) throw this.#segment.failure(Code.LOCK_TIMEOUT);
    return { states, readyCount };
  }
}
