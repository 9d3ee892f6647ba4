import { warnOnce } from "../base/arguments.ts";

/**
 * Warns when a ref is passed to structured clone, which turns it into a plain object that no store accepts. Each ref has a
 * property that points to this guard, so cloning the ref runs the getter below.
 */
export const CLONE_GUARD: object = Object.defineProperty({}, "ref", {
  enumerable: true,
  get() {
    const advice = "Send the text of ref.export({ ttlMs }), and pass it to store.parse() in the other thread.";
    warnOnce("clone", () => `An ObjectRef was cloned or posted. The copy is a plain object, not a ref. ${advice}`);
    return undefined;
  },
});
