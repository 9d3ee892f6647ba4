import { warnOnce } from "../base/arguments.ts";

/** An object that warns when structured clone copies it. */
export interface CloneGuard {
  readonly ref?: never;
}

/**
 * Structured clone turns a ref into a plain object, which no store accepts. It reads own properties in order, so a
 * ref's first property points to this guard, whose getter logs a warning.
 */
export const CLONE_GUARD: CloneGuard = Object.defineProperty({}, "ref", {
  enumerable: true,
  get() {
    const advice = "Send the text of ref.export({ ttlMs }), and pass it to store.parse() in the other thread.";
    warnOnce("clone", () => `An ObjectRef was cloned or posted. The copy is a plain object, not a ref. ${advice}`);
    return undefined;
  },
});
