import { warnOnce } from "../../base/warnings.ts";
import type { Callable } from "../classes/callable.ts";
import { isClassLike, isObject } from "../classes/intrinsics.ts";
import { adoptedClasses } from "../classes/names.ts";
import { ownConstructor } from "../classes/unsupported-reasons.ts";
import { addConstant } from "./constants.ts";
import { search } from "./load.ts";
import { parseModule, shortName } from "./name.ts";
import type { AutomaticName } from "./naming.ts";

const known = new WeakMap<object, AutomaticName>();
/** The classes for which `optionalNameOf` has searched the modules in vain. */
const unexported = new WeakSet<object>();
let lastUnexported: string | undefined;

/** Returns the automatic name that an earlier lookup has found. */
export function knownNameOf(value: object): AutomaticName | undefined {
  return known.get(value);
}

const warned = new WeakSet<AutomaticName>();
/** The functions that have been sent to tasks without a warning, so that each is examined only once. */
const excused = new WeakSet<AutomaticName>();

/**
 * Returns the name that an earlier lookup has found, for a message that will have it. Warns once if a later deploy may
 * not find it. A function that is sent to a task is not needed for that long, unless it rebuilds instances.
 */
export function writtenNameOf(value: object, isForTasks = false): AutomaticName | undefined {
  const name = known.get(value);
  if (name?.instability === undefined || warned.has(name) || (isForTasks && excused.has(name))) return name;
  const isExcused = isForTasks && typeof value === "function" && !isClassLike(value) && !name.isBuilder();
  (isExcused ? excused : warned).add(name);
  if (isExcused) return name;
  const { specifier } = parseModule(name.module);
  const text = `${shortName(name)} is stored under the name of its module, ${specifier}, which may not last: ${name.instability}. After the next build or deploy, readers may not find it. If stored values must outlive that, register() it under a name of your own in every process.`;
  warnOnce("PLASMID_UNSTABLE_NAME", text);
  return name;
}

function findName(value: object): AutomaticName | undefined {
  const { nameFor, constantsWith } = search();
  const name = nameFor(value);
  if (name === undefined) return undefined;
  known.set(value, name);
  const { prototype } = value as { prototype?: object };
  for (const constant of isObject(prototype) ? constantsWith(prototype) : []) {
    const place = nameFor(constant);
    if (place !== undefined) addConstant(constant, place);
  }
  return name;
}

/** Returns the name of a class for a hint, without which the value is still readable. Searches only once for each class. */
export function optionalNameOf(type: Callable): AutomaticName | undefined {
  if (unexported.has(type) || known.has(type)) return known.get(type);
  // Only a factory's classes, which have one name, can be so many that their searches must be limited.
  search().updateIndex(type.name === lastUnexported);
  const name = findName(type);
  if (name !== undefined) return name;
  unexported.add(type);
  lastUnexported = type.name;
  return undefined;
}

const OFF = 0;
const UNUSED = 1;
const SUSPENDED = 2;
const USED = 3;
const FORCED = 4;

/**
 * Decides where a message uses automatic names. A reader then needs their modules, so a value that can be encoded
 * without them must not get any. That matters for its optional parts, which can be omitted, converted or sent as code.
 *
 * If an optional part comes before the first name, names are suspended. Only if the message then fails is it encoded
 * again, with names forced.
 */
export class AutomaticNames {
  #state: number;
  #hasSearched = false;

  constructor(readonly isEnabled: boolean) {
    this.#state = isEnabled ? UNUSED : OFF;
  }

  get isSuspended(): boolean {
    return this.#state === SUSPENDED;
  }

  get isForced(): boolean {
    return this.#state === FORCED;
  }

  /** Call at the start of each message. */
  reset(): void {
    if (this.#state > UNUSED) this.#state = UNUSED;
    this.#hasSearched = false;
  }

  /** Uses names wherever they exist, until `reset`. */
  force(): this {
    if (this.isEnabled) this.#state = FORCED;
    return this;
  }

  /** Call before an optional part of the value is encoded. */
  noteOptional(): void {
    if (this.#state === UNUSED) this.#state = SUSPENDED;
  }

  /** Returns the name to write for a class, function or constant. With `isCheap`, does not search for new modules. */
  nameOf(value: object, isCheap = false): AutomaticName | undefined {
    if (this.#state === OFF || this.#state === SUSPENDED) return undefined;
    let name = known.get(value);
    if (name === undefined) {
      if (!isCheap) this.#updateIndex();
      name = findName(value);
    }
    if (name !== undefined && this.#state === UNUSED) this.#state = USED;
    return name;
  }

  /** Returns the exported class of a prototype, even if that has no `constructor` or a private one. */
  classOf(prototype: object, ctor: Callable | undefined): Callable | undefined {
    if (ctor !== undefined && this.nameOf(ctor) !== undefined) return ctor;
    if (this.#state === OFF || this.#state === SUSPENDED) return undefined;
    this.#updateIndex();
    const others = search().functionsWith(prototype);
    const found = others.find(type => type !== ownConstructor(prototype) && this.nameOf(type) !== undefined);
    if (found !== undefined) adoptedClasses.set(prototype, found);
    return found;
  }

  // Once is enough for a message, which may have thousands of closures.
  #updateIndex(): void {
    if (!this.#hasSearched) search().updateIndex(false);
    this.#hasSearched = true;
  }

  /** Explains why a class or function that is not registered has no automatic name either. */
  reason(value: object | undefined): string {
    if (!this.isEnabled) return "";
    return `, and ${search().namelessReason(value)}`;
  }
}
