// A class that is sent by value gets a permanent id, as in cloudpickle. Unlike there, a message neither changes a class
// nor inherits the state of an earlier one. It gets its own copy, and `instanceof` accepts all copies with that id.

import { randomUuid } from "../../runtime/values/random.ts";
import { formatName } from "../automatic/name.ts";
import { optionalNameOf } from "../automatic/names.ts";
import type { Callable } from "../classes/callable.ts";
import { isObject } from "../classes/intrinsics.ts";

/** The copies of one class in this thread. */
interface Family {
  readonly id: string;
  /** The original class if `isOwn`, and otherwise the latest copy. */
  known: WeakRef<Function>;
  isOwn: boolean;
}

const byPrototype = new WeakMap<object, Family>();
const byId = new Map<string, WeakRef<Family>>();
const collected = new FinalizationRegistry<string>(id => {
  if (familyOf(id) === undefined) byId.delete(id);
});

export function familyOf(id: string): Family | undefined {
  return byId.get(id)?.deref();
}

/** Returns a class's id, assigning one on first use. */
export function classId(type: Function): string {
  return (byPrototype.get(type.prototype) ?? rememberClass(randomUuid(), type)).id;
}

/** Returns the id followed by the class's automatic name, if it has one. The id of a copy may include that already. */
export function namedClassId(type: Function): string | undefined {
  const family = byPrototype.get(type.prototype);
  if (family?.id.includes(" ")) return family.id;
  const name = family?.isOwn === false ? undefined : optionalNameOf((family?.known.deref() ?? type) as Callable);
  if (name === undefined) return undefined;
  const id = `${classId(type)} ${formatName(name)}`;
  // A reader without the module may send its copy back.
  byId.set(id, new WeakRef(byPrototype.get(type.prototype)!));
  return id;
}

export function rememberClass(id: string, type: Function, isOwn = true): Family {
  const family = { id, known: new WeakRef(type), isOwn };
  byPrototype.set(type.prototype, family);
  byId.set(id, new WeakRef(family));
  collected.register(family, id);
  return family;
}

/** Records a decoded class, which is a copy of the class `own` if this process has loaded its module. */
export function addCopy(id: string, copy: Function, own: Function | undefined): void {
  const family = familyOf(own === undefined ? id : classId(own)) ?? rememberClass(id, copy, false);
  const known = family.known.deref();
  byPrototype.set(copy.prototype, family);
  if (known === copy) return;
  for (const type of [known, copy])
    if (type?.[Symbol.hasInstance] === inherits)
      Reflect.defineProperty(type, Symbol.hasInstance, { value: hasInstance });
  if (!family.isOwn || known === undefined) Object.assign(family, { known: new WeakRef(copy), isOwn: false });
}

const inherits = Function.prototype[Symbol.hasInstance];

export function hasInstance(this: Function, value: unknown): boolean {
  if (inherits.call(this, value)) return true;
  const family = byPrototype.get(this.prototype);
  while (family !== undefined && isObject(value)) {
    value = Object.getPrototypeOf(value);
    if (byPrototype.get(value as object) === family) return true;
  }
  return false;
}

/** Clears the id table, so that tests can simulate a second process. */
export function forgetClasses(): void {
  byId.clear();
}
