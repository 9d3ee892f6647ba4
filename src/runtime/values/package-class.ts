// No API reports the file in which a class is defined, so this reads it from a stack trace.

/**
 * Whether a class is defined under node_modules. Calls the constructor, and aborts it when it looks up
 * `new.target.prototype`: JavaScriptCore does that inside the constructor's frame, before its first statement.
 * A runtime that cannot tell returns undefined.
 */
export function isFromPackage(type: object): boolean | undefined {
  const abort = new Error();
  let stack = "";
  const target = new Proxy(class {}, {
    get() {
      stack = new Error().stack ?? "";
      throw abort;
    },
  });
  try {
    Reflect.construct(baseClassOf(type) as new () => unknown, [], target);
  } catch {
    // Expected: the proxy trap throws to abort the constructor.
  }
  return /^.*\n.*\n.*[\\/]node_modules[\\/]/.test(stack);
}

/** Returns the topmost base class. A derived constructor would run user code before it could be aborted. */
function baseClassOf(type: object): object {
  let base = type;
  for (let at: unknown = type; typeof at === "function" && at !== Function.prototype; at = Object.getPrototypeOf(at)) {
    base = at;
  }
  return base;
}
