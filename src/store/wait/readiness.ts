import { Code } from "../../native/code.ts";
import type { Segment } from "../../native/segment.ts";
import { refWords } from "../../object/item.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Refs } from "../refs.ts";
import { areRefs, type Target, targetFailure } from "../target.ts";
import { MAX_BLOCKING_CALL_MS } from "../timeouts.ts";

/** Tells whether a target is ready to be read: its object is sealed or gone for good, or its name is bound. */
export class Readiness {
  readonly #segment: Segment;
  readonly #refs: Refs;

  constructor(segment: Segment, refs: Refs) {
    this.#segment = segment;
    this.#refs = refs;
  }

  /** True if the target is ready. Otherwise this store's loop is woken once when it may be. @throws if the store cannot be used. */
  watch(target: Target): boolean {
    const { core, at } = this.#segment;
    if (typeof target === "string") {
      return this.#segment.check(core.plasmid_watch_name(at, this.#refs.writeName(target))) === 0;
    }
    const { slot, a, b, c, d } = target;
    return this.#check(core.plasmid_watch(at, slot, a, b, c, d), target) === 0;
  }

  /** The group of a target, as one bit: see plasmid_woken. */
  groupOf(target: Target): number {
    if (typeof target !== "string") return 1 << (target.a & 31);
    return this.#segment.core.plasmid_group_of(this.#segment.at, this.#refs.writeName(target));
  }

  /** As `watch`, in one call of the core if the targets are refs. The codes are 1 for targets that are not ready. */
  watchMany(targets: readonly Target[]): Int32Array {
    if (!areRefs(targets)) return Int32Array.from(targets, target => (this.watch(target) ? 0 : 1));
    const codes = new Int32Array(targets.length);
    const { core, at } = this.#segment;
    if (targets.length > 0) this.#segment.check(core.plasmid_watch_many(at, refWords(targets), targets.length, codes));
    return codes;
  }

  /**
   * Blocks this thread until the target is ready, another process asks for a collection, or `timeoutMs` have passed; at most `MAX_BLOCKING_CALL_MS`.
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
      code = core.plasmid_block(at, target.slot, target.a, target.b, target.c, target.d, ms);
    }
    if (code !== Code.TIMED_OUT) this.#check(code, target);
  }

  /** Returns the targets that are not ready, in their order. All refs take one call of the core. */
  pendingOf(targets: readonly Target[]): Target[] {
    const refs = areRefs(targets) ? targets : targets.filter(target => typeof target !== "string");
    const { states, readyCount } = this.#states(refs);
    if (readyCount === targets.length) return [];
    let at = 0;
    return targets.filter(target =>
      typeof target === "string" ? this.#refs.lookUp(target) === undefined : states[at++] === Code.NOT_SEALED,
    );
  }

  // Another node has lost the object.
  #check(code: number, target: Target): number {
    if (code === Code.LOST) throw targetFailure(this.#segment, code, target);
    return this.#segment.check(code);
  }

  #states(refs: readonly ObjectRef[]): { states: Int32Array; readyCount: number } {
    const states = new Int32Array(refs.length);
    if (refs.length === 0) return { states, readyCount: 0 };
    this.#refs.bindAll(refs);
    const { core, at } = this.#segment;
    const code = core.plasmid_states(at, refWords(refs), refs.length, states);
    return { states, readyCount: this.#segment.check(code) };
  }
}
