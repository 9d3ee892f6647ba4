/** Ends with an error instead of a change that others would see. */
function refuse(): never {
  throw new TypeError(
    'a value of the cache is shared, and cannot change: make a copy, or open the cache with decoded: "fresh"',
  );
}

const CHANGING: ReadonlyMap<object, readonly string[]> = new Map<object, readonly string[]>([
  [Map.prototype, ["set", "delete", "clear"]],
  [Set.prototype, ["add", "delete", "clear"]],
  [URLSearchParams.prototype, ["append", "delete", "set", "sort"]],
  [Headers.prototype, ["append", "delete", "set"]],
  [Date.prototype, Object.getOwnPropertyNames(Date.prototype).filter(name => name.startsWith("set"))],
]);

/** Gives an object own methods that refuse to change it. */
function forbidChanges(value: object): void {
  for (const [prototype, names] of CHANGING) {
    if (!Object.prototype.isPrototypeOf.call(prototype, value)) continue;
    for (const name of names) Object.defineProperty(value, name, { value: refuse });
  }
  if (!(value instanceof URL)) return;
  for (const [name, { get, set }] of Object.entries(Object.getOwnPropertyDescriptors(URL.prototype))) {
    if (set !== undefined) Object.defineProperty(value, name, { get: get!, set: refuse });
  }
}

/** Bytes cannot be frozen. A frozen RegExp with the flag g or y throws at each search. Functions and classes are the program's own. */
function staysWritable(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return true;
  if (value instanceof RegExp) return value.global || value.sticky;
  return ArrayBuffer.isView(value) || value instanceof ArrayBuffer;
}

/** Freezes a value and all that it contains, in place. Elements of typed arrays stay writable, because the engine cannot freeze them. */
export function deepFreeze<T>(value: T): T {
  const left: object[] = [];
  const add = (part: unknown) => {
    if (!staysWritable(part)) left.push(part as object);
  };
  /** Objects that were frozen when they were found. Their parts may not be. */
  let seen: Set<object> | undefined;
  add(value);
  for (let next = left.pop(); next !== undefined; next = left.pop()) {
    if (Object.isExtensible(next)) {
      forbidChanges(next);
    } else {
      seen ??= new Set();
      if (seen.has(next)) continue;
      seen.add(next);
    }
    if (next instanceof Map) for (const key of next.keys()) add(key);
    if (next instanceof Map || next instanceof Set) for (const part of next.values()) add(part);
    if (next instanceof URL) add(next.searchParams);
    for (const key of Reflect.ownKeys(next)) add(Object.getOwnPropertyDescriptor(next, key)!.value);
    Object.freeze(next);
  }
  return value;
}
