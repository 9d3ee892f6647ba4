import { wrongReceiverTest } from "../../engine/native-class.ts";
import { searchParamsOf } from "../classes/engine-classes.ts";
import { accepts, classNow, engineClass, getterOf, isForeign } from "../classes/intrinsics.ts";
import type { Composite } from "../extension.ts";
import * as c from "../wire/constants.ts";
import { entryStep } from "../wire/path.ts";
import { reduced } from "./custom.ts";
import { hasNothingOfItsOwn } from "./property.ts";
import { UrlLinks } from "./url-links.ts";

// A preload such as happy-dom replaces these classes by its own, which have none of the engine's internal slots. Their objects are read
// through their methods, and the reader makes what its own global of that name makes.

const EngineURL = engineClass<typeof URL>("URL");
const hrefOf = getterOf<URL, string>(EngineURL.prototype, "href");
/** The methods that show objects of these classes. */
const SHOW = Symbol.for("nodejs.util.inspect.custom");
const isNoURL = wrongReceiverTest(Reflect.get(EngineURL.prototype, SHOW));

/**
 * Finds the host of a URL, with the user before it. The engine skips control characters at the start. The path of a file begins with the third
 * slash, and the hosts of other schemes take no time.
 */
const AUTHORITY = /^[^a-z]*(?:(?:https?|wss?|ftp):[/\\]*|file:[/\\]{2})([^/?#\\]*)/i;
/** A character that is not ASCII, or may not be once it is unescaped. */
const WIDE = /[%\u0080-\uffff]/;
const LONG_HOST = 1000;
/** The engine puts combining marks in order, each past those before it. */
const MS_A_MARK = 0.5e-6;

/** Whether an object has the engine's data of a URL. */
function isEngineURL(value: object): value is URL {
  return !isForeign(EngineURL, value) && !isNoURL(value) && accepts(hrefOf, value);
}

/** A URL, as text. */
export const url: Composite<URL> = {
  kind: "composite",
  code: c.EXT_URL,
  prototypes: [EngineURL.prototype],
  isInstance: value => !isNoURL(value) && accepts(hrefOf, value),
  isBare: hasNothingOfItsOwn,
  pairs: false,
  step: () => ".href",
  partsToCreate: 1,
  owns: value => isForeign(EngineURL, value),
  parts: value => [isForeign(EngineURL, value) ? String(value.href) : hrefOf.call(value)],
  create([href], decoder) {
    if (typeof href !== "string") return null;
    if (href.length > LONG_HOST) {
      // The engine leaves these out.
      const authority = AUTHORITY.exec(href.replace(/[\t\n\r]/g, ""))?.[1] ?? "";
      const host = authority.slice(authority.lastIndexOf("@") + 1);
      if (WIDE.test(host)) decoder.claimWork(host.length ** 2 * MS_A_MARK, "long hosts");
    }
    return new (classNow(EngineURL, "toJSON"))(href);
  },
  fill: (_, parts) => parts.length === 1,
  refine(value, encoder) {
    if (isEngineURL(value)) encoder.stateOf(UrlLinks).add(value);
    return undefined;
  },
};

/** Names and values in turn; a name may come more than once. */
interface Pairs {
  append(name: string, value: string): void;
  has(name: string): boolean;
  forEach(each: (value: string, name: string) => void): void;
  getSetCookie?(): string[];
}

type PairsClass<T> = { readonly name: string; readonly prototype: T; new (): T };

export const searchParams: Composite<URLSearchParams> = {
  ...pairsType(c.EXT_SEARCH_PARAMS, engineClass<PairsClass<URLSearchParams>>("URLSearchParams")),
  refine: (value, encoder) => (encoder.stateOf(UrlLinks).ownerOf(value) === undefined ? undefined : linkedParams),
};
export const headers = pairsType(c.EXT_HEADERS, engineClass<PairsClass<Headers>>("Headers"));

/** The parameters of a URL that the value contains, too. A reader takes them from its URL. */
const linkedParams: Composite = {
  ...reduced,
  parts: (value, encoder) => [searchParamsOf, [encoder.stateOf(UrlLinks).ownerOf(value)]],
};

/** The engine compares the name of each header with all before it. */
const MS_A_NAME = 10e-6;

function pairsType<T extends Pairs>(code: number, type: PairsClass<T>): Composite<T> {
  const { forEach, has } = type.prototype;
  const isNone = wrongReceiverTest(Reflect.get(type.prototype, SHOW) ?? Reflect.get(type.prototype, "getSetCookie"));
  return {
    kind: "composite",
    code,
    prototypes: [type.prototype],
    isInstance: value => !isNone(value) && accepts(() => has.call(value as T, "a"), value),
    isBare: hasNothingOfItsOwn,
    pairs: false,
    step: entryStep,
    partsToCreate: 0,
    owns: value => isForeign(type, value),

    parts(value) {
      const parts: string[] = [];
      const add = (entry: string, name: string) => void parts.push(name, entry);
      if (!isForeign(type, value)) {
        forEach.call(value, add);
        return parts;
      }
      // The engine's Headers give each cookie by itself; others join them to a text that can't be taken apart.
      const cookies = value.getSetCookie?.() ?? [];
      value.forEach((entry, name) => {
        if (cookies.length === 0 || name.toLowerCase() !== "set-cookie") add(entry, name);
      });
      for (const cookie of cookies) add(cookie, "set-cookie");
      return parts;
    },

    create: () => new (classNow(type, "append"))(),

    fill(object, parts, decoder) {
      if (parts.length % 2 === 1) return false;
      if (code === c.EXT_HEADERS) decoder.claimWork((parts.length / 2) ** 2 * MS_A_NAME, "many headers");
      for (let i = 0; i < parts.length; i += 2) {
        const name = parts[i];
        const value = parts[i + 1];
        if (typeof name !== "string" || typeof value !== "string") return false;
        object.append(name, value);
      }
      return true;
    },
  };
}
