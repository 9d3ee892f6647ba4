/** Up to here an index without neighbours takes no more slots than objects have anyway. */
const DENSE_INDEXES = 10;
/** Slots that any message may take for nothing, and then as many as it has bytes. */
const SPARE_SLOTS = 4096;
/** The engine keeps an object that has had such an index as a table, however few others it has. */
const SPARSE_INDEX = 100_000;

let slots = 0;

/** Names that begin below this unit may need `setProperty`. */
let oddBelow = 0x3a;
const ALL = 0x10000;

/** A message of so many bytes comes next. One inside of it only gives it more slots. */
export function allowSlots(bytes: number): void {
  slots = SPARE_SLOTS + bytes;
}

/**
 * Finds out whether the program froze `Object.prototype` since the last call: then assignments to `constructor` and its other names fail for
 * all objects. From then on `setProperty` sets them.
 *
 * @returns whether it did, so that a message that failed is decoded again
 */
export function learnOfFreeze(): boolean {
  if (oddBelow === ALL || Object.isExtensible(Object.prototype)) return false;
  oddBelow = ALL;
  return true;
}

/**
 * Sets a property of a decoded object. Assigning `__proto__` would change what the object inherits instead of making a property: the
 * door through which prototypes get polluted. For an index such as 999 the engine would reserve a thousand slots: a short message could ask
 * for any amount of memory.
 */
export function setProperty(object: Record<string, unknown>, key: string, value: unknown): void {
  if (key === "__proto__" || (oddBelow === ALL && key in object)) {
    Object.defineProperty(object, key, { value, writable: true, enumerable: true, configurable: true });
    return;
  }
  if (isFarIndex(key) && !Object.hasOwn(object, Number(key) - 1)) {
    slots -= Number(key);
    if (slots < 0) {
      object[SPARSE_INDEX] = true;
      delete object[SPARSE_INDEX];
    }
  }
  object[key] = value;
}

/** Whether a property's name may need `setProperty`: it begins as `__proto__` does, or as an index. All do if the program froze `Object.prototype`. */
export function isOddKey(key: string): boolean {
  const unit = key.charCodeAt(0);
  return unit < oddBelow || unit === 0x5f;
}

/** Whether a property is an index that takes more than a few slots if it has no neighbours. */
export function isFarIndex(key: string): boolean {
  const unit = key.charCodeAt(0);
  if (!(unit < 0x3a && unit > 0x30)) return false;
  const index = Number(key);
  return index >= DENSE_INDEXES && index < SPARSE_INDEX && String(index) === key;
}

/** Whether objects with these names take slots that hold nothing, so that code that makes them at once must not. */
export function areSparse(keys: readonly string[]): boolean {
  return keys.some(key => isFarIndex(key) && !keys.includes(String(Number(key) - 1)));
}

/** How many of an object's keys are indexes, which come first. */
export function indexCount(keys: readonly (string | symbol)[]): number {
  if (!isIndex(keys[0])) return 0;
  let [last, end] = [0, keys.length];
  while (end - last > 1) {
    const middle = (last + end) >> 1;
    if (isIndex(keys[middle])) last = middle;
    else end = middle;
  }
  return end;
}

function isIndex(key: string | symbol | undefined): boolean {
  // Most names are told by how they begin.
  if (typeof key !== "string" || !(key.charCodeAt(0) < 0x3a)) return false;
  return String(Number(key) >>> 0) === key && key !== "4294967295";
}

/** Whether an object with `count` enumerable string keys has no other keys and is extensible. */
export function hasMembersAlone(object: object, count: number): boolean {
  return Reflect.ownKeys(object).length === count && Object.isExtensible(object);
}

/** Whether an object has no own properties and is extensible. */
export function hasNothingOfItsOwn(object: object): boolean {
  return Reflect.ownKeys(object).length === 0 && Object.isExtensible(object);
}
