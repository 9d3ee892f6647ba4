import { showValue } from "../../base/arguments.ts";
import { InvalidArgumentError, NotPinnedError } from "../../base/errors.ts";
import { wholeMsOption } from "../../base/units/duration.ts";
import { Code, ExportFlag } from "../../native/code.ts";
import { isOutOfSpace } from "../../native/failure.ts";
import { NO_PIN, type PinName } from "../../native/ref-id.ts";
import type { Segment } from "../../native/segment.ts";
import { type ExportOptions, isRefText, ObjectRef, parsedOriginOf, pinNameOf } from "../../object/ref.ts";
import type { Refs } from "../refs.ts";
import type { SpaceReclaimer } from "../space/space-reclaimer.ts";
import type { Target } from "../target.ts";

const MAX_TTL_MS = 2 ** 32 - 1;

/** Creates and adopts the pins that retain an object while its ref is exported as a string. */
export class Exports {
  readonly #segment: Segment;
  readonly #refs: Refs;
  readonly #reclaimer: SpaceReclaimer;

  constructor(segment: Segment, refs: Refs, reclaimer: SpaceReclaimer) {
    this.#segment = segment;
    this.#refs = refs;
    this.#reclaimer = reclaimer;
  }

  /** Pins an object for `ObjectRef.export`, and returns the pin's identifier. */
  pin(target: ObjectRef, options: ExportOptions): PinName {
    const { owner } = options;
    const ttlMs = wholeMsOption(options, "ttl", 1, MAX_TTL_MS) ?? 0;
    if (owner !== undefined && owner !== "process") {
      throw new InvalidArgumentError(`owner is ${showValue(owner)}`, {}, 'use "process", or omit it');
    }
    const ref = this.#refs.bind(target);
    // A pin needs a slot in the object table, so reclaim space if the table is full.
    const attempt = () => this.#segment.byRef.export(ref, owner === undefined ? 0 : ExportFlag.OWNED, ttlMs);
    const code = attempt();
    this.#segment.check(isOutOfSpace(code) ? this.#reclaimer.reclaim(attempt, 0) : code, String(target));
    const { words } = this.#segment;
    return [words[0]!, words[1]!, words[2]!];
  }

  /** Parses an exported ref and exchanges its pin for a handle. */
  adopt(text: string): ObjectRef {
    const ref = ObjectRef.parse(text);
    this.#checkPinIsHere(ref);
    const pin = pinNameOf(text);
    const code = this.#segment.byRef.adopt(ref, pin ?? NO_PIN);
    if (code === Code.NOT_PINNED && pin === undefined) {
      throw new NotPinnedError(
        "the ref has no pin to adopt: it was never exported, or was already adopted",
        { store: this.#segment.name, object: text },
        "send the string of ref.export(), and adopt it once. String(ref) and JSON.stringify(ref) pin nothing",
      );
    }
    return this.#refs.adopt(this.#segment.check(code, text));
  }

  /** How long the object's exports still pin it, in milliseconds. Ignores those that only end with their process. */
  timeLeft(ref: ObjectRef): number {
    const ms = this.#segment.checkLock(this.#segment.byRef.exportTime(ref));
    return ms === 2 ** 31 - 1 ? Number.POSITIVE_INFINITY : Math.max(0, ms);
  }

  /** Removes a pin. If the target is an exported string that identifies a pin, removes exactly that one. */
  unpin(target: Target): void {
    const isNamed = typeof target === "string" && isRefText(target) && pinNameOf(target) !== undefined;
    if (isNamed) this.adopt(target)[Symbol.dispose]();
    else this.#refs.call(target, this.#segment.byRef.unpin);
  }

  // Throws if the ref was exported on another node, because only that node can adopt the pin atomically.
  #checkPinIsHere(ref: ObjectRef): void {
    const origin = parsedOriginOf(ref);
    if (origin === undefined || origin.node === this.#refs.origins.node) return;
    throw new InvalidArgumentError(
      `the pin of ${ref} is on another node`,
      { store: this.#segment.name },
      "parse it without `adopt`; the pin lasts until its ttl expires or unpin() is called on that node",
    );
  }
}
