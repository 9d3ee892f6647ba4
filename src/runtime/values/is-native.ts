const { toString: sourceOf } = Function.prototype;

/** Whether a function or class is built into the runtime rather than written in JavaScript. */
export function isNative(callable: object): boolean {
  // Only the end is matched, because the source can be long.
  return /\{\s*\[native code\]\s*\}\s*$/.test(sourceOf.call(callable).slice(-40));
}
