// Bun compiles `accessor x` to a getter and setter that call helper functions on a WeakMap declared outside the class.
// An encoded class must include both the helpers and the WeakMap.

const HELPERS: Readonly<Record<string, string>> = {
  Add: "(object, slot, value) => { slot.set(object, value); }",
  Get: '(object, slot) => { if (!slot.has(object)) throw new TypeError("it has no such accessor"); return slot.get(object); }',
  Set: '(object, slot, value) => { if (!slot.has(object)) throw new TypeError("it has no such accessor"); slot.set(object, value); return value; }',
};

const HELPER = /^__private(Add|Get|Set)(?:_\w+)?$/;
const SLOT = /\b__private(?:Add|Get|Set)(?:_\w+)?\(this, ([\p{ID_Start}$_][\p{ID_Continue}$]*)/gu;
const DECORATION = /^__runInitializers(?:_\w+)?$/;

/** Whether source text accesses the storage of an `accessor`. */
export function usesSlots(text: string): boolean {
  return text.search(SLOT) >= 0;
}

/** Whether a class has member decorators, judging by its free variables. */
export function isDecorated(free: readonly string[]): boolean {
  return free.some(name => DECORATION.test(name));
}

/** Whether a class has an instance `accessor`, judging by its free variables. */
export function addsSlots(free: readonly string[]): boolean {
  return free.some(name => HELPER.exec(name)?.[1] === "Add");
}

/** Returns the helpers and WeakMaps that a class's accessors need, as a map from name to source text. */
export function slotsOf(text: string, free: readonly string[]): ReadonlyMap<string, string> {
  const found = new Map<string, string>();
  for (const name of free) {
    const helper = HELPER.exec(name)?.[1];
    if (helper !== undefined) found.set(name, HELPERS[helper]!);
  }
  if (found.size > 0) for (const [, name] of text.matchAll(SLOT)) found.set(name!, "new WeakMap()");
  return found;
}

/** Wraps a class's source in a function call that defines the variables in `slots` (name to source text). */
export function withSlots(text: string, slots: ReadonlyMap<string, string>): string {
  return slots.size === 0 ? text : `((${[...slots.keys()].join(", ")}) => ${text})(${[...slots.values()].join(", ")})`;
}
