import { warnOnce } from "../base/arguments.ts";

/** An object that warns when structured clone copies it. */
export interface CloneGuard {
  readonly ref?: never;
}

/**
 * Warns when a ref is passed to structured clone, which turns it into a plain object that no store accepts. Each ref's
 * first property points to this guard, so cloning the ref runs the getter below.
 */
export const CLONE_GUARD: CloneGuard = Object.defineProperty({}, "ref", {
  enumerable: true,
  get() {
    const advice = "Send the text of ref.export({ ttlMs }), and pass it to store.parse() in the other thread.";
    warnOnce("clone", () => `An ObjectRef was cloned or posted. The copy is a plain object, not a ref. ${advice}`);
    return undefined;
  },
});
