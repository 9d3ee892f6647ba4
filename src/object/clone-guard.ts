import { warnOnce } from "../base/arguments.ts";

/** An object that warns when structured clone copies it. */
export interface CloneGuard {
  readonly ref?: never;
}

/**
 * Structured clone reads all own properties, in order. It makes a plain object of a ref, which no store accepts. So the first property
 * of a ref leads to this.
 */
export const CLONE_GUARD: CloneGuard = Object.defineProperty({}, "ref", {
  enumerable: true,
  get() {
    const advice = "Send the text of ref.export({ ttlMs }), and pass it to store.parse() in the other thread.";
    warnOnce("clone", () => `An ObjectRef was cloned or posted. The copy is a plain object, not a ref. ${advice}`);
    return undefined;
  },
});
