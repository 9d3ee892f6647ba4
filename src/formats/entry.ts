/** Looks up one entry of a value by keys that were given as text, on a command line or in a URL. */
import { isPlainObject } from "../base/arguments.ts";
import { attempt } from "../base/attempt.ts";
import { PlasmidError } from "../base/errors.ts";
import { type Key, SharedList, SharedMap, SharedSet } from "../collections/index.ts";
import { isArrayKey } from "../collections/keys.ts";
import { ENTRIES } from "../collections/read/entries.ts";
import { keyFromJson } from "./json-keys.ts";
import { parseText } from "./parse-json.ts";

const NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?$/i;
const INTEGER = /^-?(?:0|[1-9]\d*)$/;

/** Decoding a shorter entry of a collection takes at most some tens of milliseconds. */
const LONG_ENTRY_BYTES = 2 ** 20;

/** How many keys of a collection are read to learn which types of keys it has. */
const SAMPLED_KEYS = 100;

type Keyed = { has(key: Key): boolean; keys(): Iterator<Key> };

/** Follows a path of keys. Returns `long`, if given, instead of a value that is slow to decode. @throws as `entryOf` */
export function entryAt(value: unknown, keys: readonly string[], long?: object): unknown {
  for (const [i, key] of keys.entries()) {
    try {
      if (long !== undefined && (value === long || isLongEntry(value, key))) return long;
      value = entryOf(value, key);
    } catch (error) {
      if (i > 0 && error instanceof PlasmidError)
        error.message = `in ${JSON.stringify(keys.slice(0, i))}: ${error.message}`;
      throw error;
    }
  }
  return value;
}

function isLongEntry(value: unknown, text: string): boolean {
  if (!(value instanceof SharedMap || value instanceof SharedList)) return false;
  const { stack } = value[ENTRIES];
  const cursor = value instanceof SharedMap ? stack.find(findKey(value, text))! : stack.open(findIndex(value, text));
  return cursor.end - cursor.p >= LONG_ENTRY_BYTES;
}

/** @throws PlasmidError ERR_PLASMID_NO_KEY */
function findIndex({ length }: { length: number }, text: string): number {
  const index = INTEGER.test(text) ? Number(text) : Number.NaN;
  if (index >= -length && index < length) return (index + length) % length;
  throw noKey(`the list has no index ${JSON.stringify(text)}: its length is ${length}`);
}

/**
 * Returns a map's value, a list's element or an object's property, or true for a member of a set.
 *
 * @throws PlasmidError ERR_PLASMID_NO_KEY if there is no such entry; ERR_PLASMID_INVALID if the value has no entries
 */
export function entryOf(value: unknown, text: string): unknown {
  if (value instanceof SharedMap || value instanceof Map) return value.get(findKey(value, text));
  if (value instanceof SharedSet || value instanceof Set) return value.has(findKey(value, text));
  if (value instanceof SharedList || Array.isArray(value)) return value.at(findIndex(value, text));
  if (!isPlainObject(value))
    throw new PlasmidError(
      "ERR_PLASMID_INVALID",
      "the value is not a map, set, list, array or plain object, so it has no keys: get it without a key",
    );
  if (Object.hasOwn(value, text)) return value[text];
  throw noKey(`the object has no property ${JSON.stringify(text)}`);
}

/** Returns the key of a map or set that a text stands for. @throws PlasmidError ERR_PLASMID_NO_KEY */
export function findKey(container: Keyed, text: string): Key {
  const key = candidatesIn(container, text).find(key => container.has(key));
  if (key !== undefined) return key;
  throw noKey(`the ${"get" in container ? "map" : "set"} has no key ${JSON.stringify(text)}`);
}

/** Like `findKey`, but accepts a new key, which is converted to the type of the collection's first key if possible. */
export function keyToSet(collection: SharedMap | SharedSet, text: string): Key {
  const keys = candidatesIn(collection, text);
  const first = collection.keys().next().value;
  const other = keys[1] ?? text;
  // An empty collection has no key type, so use a string unless the text is an array.
  if (first === undefined) return typeof other === "object" ? other : text;
  return keys.find(key => collection.has(key)) ?? keys.find(key => typeNameOf(key) === typeNameOf(first)) ?? other;
}

/**
 * Returns a function that maps an input key to the collection's key. Their types may differ: CSV has only strings, and
 * JSON no BigInts. A new key whose type no sampled key has is converted to the first key's type, if possible.
 */
export function keyMatcher(collection: SharedMap | SharedSet): (key: Key) => Key {
  const sample = [...collection.keys().take(SAMPLED_KEYS)];
  const types = new Map(sample.map(key => [typeNameOf(key), key]));
  return key => {
    if (sample.length === 0 || collection.has(key)) return key;
    const others = conversionsOf(key, sample[0]!, ...types.values());
    const known = others.find(other => other !== key && collection.has(other));
    return known ?? (types.has(typeNameOf(key)) ? key : others[0]!);
  };
}

/** Returns `key` with the type of each of `models`, then with each other type. */
function conversionsOf(key: Key, ...models: Key[]): Key[] {
  return [...models, "", 0, 0n, []].map(model => converted(key, model));
}

/** Converts a key to the type of `model`, if its text is valid for that type. Array keys are converted per element. */
function converted(key: Key, model: Key): Key {
  if (typeof key === "object")
    return key.map((element, i) => converted(element, isArrayKey(model) ? (model[i] ?? element) : model)) as Key;
  if (typeof key === typeof model) return key;
  const keys = candidateKeys(String(key));
  const match = keys.find(other => typeof other === typeof model);
  if (match !== undefined) return converted(match, model);
  // In a collection of numbers, an integer that is too large for a double becomes a BigInt, as in JSON.
  return typeof model === "number" && typeof keys[1] === "bigint" ? keys[1] : key;
}

function typeNameOf(key: Key): string {
  return typeof key === "object" ? `[${key.map(typeNameOf)}]` : typeof key;
}

function candidatesIn(container: Keyed, text: string): Key[] {
  const keys = candidateKeys(text);
  return isArrayKey(keys[1]) ? [...keys, ...conversionsOf(keys[1], container.keys().next().value)] : keys;
}

/** The keys that a text can stand for, in order of preference. `17.0` and `17n` never match the string "17". */
function candidateKeys(text: string): Key[] {
  if (text.startsWith("[")) return [text, ...candidateArrays(text)];
  if (text.endsWith("n") && INTEGER.test(text.slice(0, -1))) return [text, BigInt(text.slice(0, -1))];
  const number = Number(text);
  const isPrinted = String(number) === text;
  if (!INTEGER.test(text)) return isPrinted || NUMBER.test(text) ? [text, number] : [text];
  if (Number.isSafeInteger(number)) return [text, number, BigInt(text)];
  // As in JSON, a large integer is a BigInt. It also finds the double that equals it or prints as it.
  const isExact = Number.isFinite(number) && BigInt(number) === BigInt(text);
  return isPrinted || isExact ? [text, BigInt(text), number] : [text, BigInt(text)];
}

/** An array key is written as JSON. That prints BigInts as numbers, so they are tried in place of the integers. */
function candidateArrays(text: string): Key[] {
  // Text that is not valid JSON can only be a string key.
  const key = attempt(() => keyFromJson(parseText(text, String)));
  if (typeof key !== "object") return [];
  return [key, key.map(element => (Number.isSafeInteger(element) ? BigInt(element) : element))];
}

function noKey(message: string): PlasmidError {
  return new PlasmidError("ERR_PLASMID_NO_KEY", message);
}
