/**
 * Whether a class comes from an installed package, which may not export it. Only an engine's error says where a class is written: its
 * constructor is called, and stopped where it asks what the new object inherits from, before its first statement.
 */
export function isFromPackage(type: Function): boolean {
  const stop = new Error();
  let stack = "";
  const target = new Proxy(class {}, {
    get() {
      stack = new Error().stack ?? "";
      throw stop;
    },
  });
  try {
    Reflect.construct(rootOf(type), [], target);
  } catch {
    // It always ends here.
  }
  return /^.*\n.*\n.*[\\/]node_modules[\\/]/.test(stack);
}

/** The class at the root: one that extends another runs its own code first. */
function rootOf(type: Function): Function {
  let root = type;
  for (let at: unknown = type; typeof at === "function" && at !== Function.prototype; at = Object.getPrototypeOf(at)) {
    root = at as Function;
  }
  return root;
}
