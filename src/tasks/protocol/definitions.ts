/**
 * Finds the same task or actor in two processes. Its module and name usually suffice, but all modules of a bundle have one path, and a
 * factory can define a name repeatedly. Such definitions get a key of the form `name#variant-fingerprint`. A process that has no definition with
 * that fingerprint refuses the call instead of running another one.
 */

import { sourceOf } from "../../codec/functions/source.ts";
import type { Callable } from "../../codec/index.ts";
import { callSite } from "../../engine/call-site.ts";

/** Definitions retained for one name. A factory may be called without end, so older ones are dropped. */
const MAX_DEFINITIONS = 1000;

const MARK = "#variant-";
const FINGERPRINT = new RegExp(`${MARK}[0-9a-f]{16,32}`, "g");

/** Stands in for the position of a definition that was not made while a module was evaluated. No other process can match it. */
const THIS_THREAD = `${process.pid} ${Math.random()}`;

/**
 * Globals that a program is unlikely to shadow. A function does not reveal whether `URL`, `Worker` or `Event` is the global or a
 * variable of its factory, so other names count as captured variables.
 */
const BUILT_INS =
  /^(?:Array|ArrayBuffer|Atomics|BigInt|Boolean|Buffer|Bun|DataView|Date|(?:Range|Type)?Error|Infinity|JSON|Map|Math|NaN|Number|Object|Promise|Reflect|RegExp|Set|String|Symbol|TextDecoder|TextEncoder|(?:Float|(?:Big)?(?:Int|Uint))\d+Array)$/;

/** The name under which messages refer to a definition. It changes when a namesake is defined. */
export interface Identity {
  readonly key: string;
}

interface Definition<T> extends Identity {
  key: string;
  value: T;
  readonly code: Callable;
  /** Hash of the source text. */
  readonly text: string;
  /** Hash of the top-level statement that led to the definition, and of how many earlier ones it led to. */
  readonly origin: string;
}

/** The definitions with one module and name. */
interface Namesakes<T> {
  /** Differs if the module is evaluated again, which replaces its definitions. */
  readonly evaluation: unknown;
  readonly definitions: Definition<T>[];
  readonly countsBySite: Map<string, number>;
}

/** The tasks, or the actors, of this thread. */
export class Definitions<T> {
  readonly #byName = new Map<string, Namesakes<T>>();

  /** Adds the value that `create` returns. `code` is its function or class. */
  add(meta: ImportMeta, name: string, code: Callable, create: (identity: Identity) => T): T {
    const { definitions, countsBySite } = this.#namesakesOf(meta, name);
    const text = hash(Function.prototype.toString.call(code));
    const twins = definitions.filter(other => other.text === text);
    const same = twins.find(other => other.code === code || isSelfContained(code));
    if (same !== undefined) {
      same.value = create(same);
      return same.value;
    }

    const site = callSite();
    const place = `${text} ${site === null ? THIS_THREAD : `${site.module}:${site.position}`}`;
    const count = countsBySite.get(place) ?? 0;
    countsBySite.set(place, count + 1);
    const added = { key: name, code, text, origin: hash(`${place} ${count}`) } as Definition<T>;
    added.value = create(added);
    if (definitions.length === 1) definitions[0]!.key = `${name}${MARK}${definitions[0]!.text}`;
    if (definitions.length > 0) added.key = `${name}${MARK}${text}`;
    if (twins.length > 0) for (const twin of [twins[0]!, added]) twin.key = `${name}${MARK}${text}${twin.origin}`;
    // The first one stays, because it is the most likely to exist in workers.
    if (definitions.push(added) > MAX_DEFINITIONS) definitions.splice(1, 1);
    return added.value;
  }

  /** Returns undefined if no definition matches, or if several do. */
  find(module: string, key: string): T | undefined {
    const exact = this.#byName.get(`${module}\n${key}`)?.definitions;
    if (exact?.length === 1) return exact[0]!.value;
    const name = exact === undefined ? withoutFingerprints(key) : key;
    const wanted = key.slice(name.length + MARK.length);
    const definitions = exact ?? this.#byName.get(`${module}\n${name}`)?.definitions ?? [];
    const matches = definitions.filter(({ text, origin }) => `${text}${origin}`.startsWith(wanted));
    // If the sender has called a factory once and this process more often, the sender means the first call.
    return matches.every(({ text }) => text === matches[0]!.text) ? matches[0]?.value : undefined;
  }

  /** Explains why `find` has failed, if namesakes are the reason. The text continues "the module ...". */
  conflictOf(module: string, key: string): string | undefined {
    const name = withoutFingerprints(key);
    if (name === key && !this.#byName.has(`${module}\n${name}`)) return undefined;
    return `has several definitions of "${name}", and this process cannot find the one that was called. Give each its own name, and define it at the top of its module. The modules of a bundle count as one`;
  }

  #namesakesOf(meta: ImportMeta, name: string): Namesakes<T> {
    // The bundles that nodes send each other wrap `import.meta` anew for each definition.
    const evaluation: unknown = Object.hasOwn(meta, "path") ? Object.getPrototypeOf(meta) : meta;
    const key = `${meta.path}\n${name}`;
    const known = this.#byName.get(key);
    if (known !== undefined && known.evaluation === evaluation) return known;
    const namesakes = { evaluation, definitions: [], countsBySite: new Map() };
    this.#byName.set(key, namesakes);
    return namesakes;
  }
}

/** Turns the keys in a text back into names, for users. */
export function withoutFingerprints(text: string): string {
  return text.replace(FINGERPRINT, "");
}

function hash(text: string): string {
  return Bun.hash(text).toString(16).padStart(16, "0");
}

/** Whether the code uses nothing from outside but built-ins such as `Math`, so that two copies of it behave alike. */
function isSelfContained(code: Callable): boolean {
  const { free, problem, usesThis, extendsParent } = sourceOf(code);
  return problem === null && !usesThis && !extendsParent && free.every(name => BUILT_INS.test(name));
}
