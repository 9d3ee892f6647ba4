import { isHeadersLazy, wrongReceiverTest } from "../../runtime/values/native-class.ts";
import { searchParamsOf } from "../classes/engine-classes.ts";
import { accepts, currentClass, engineClass, getterOf, isPolyfill } from "../classes/intrinsics.ts";
import type { MessageState } from "../context.ts";
import { type Builtin, type Composite, fixedFields } from "../extension.ts";
import * as c from "../wire/constants.ts";
import { entryStep } from "../wire/path.ts";
import { reduced } from "./custom.ts";
import { hasNoProperties } from "./property.ts";

// Preloads such as happy-dom replace these classes with polyfills that lack the internal slots. Their instances are
// read through their methods, and the decoder constructs whichever class is the current global.

const EngineURL = engineClass<typeof URL>("URL");
const hrefOf = getterOf<URL, string>(EngineURL.prototype, "href");
/** Calling a web class's inspect method on an object is a cheap way to rule out that it is an instance. */
const INSPECT = Symbol.for("nodejs.util.inspect.custom");
const isNotURL = wrongReceiverTest(Reflect.get(EngineURL.prototype, INSPECT));

/**
 * Extracts a URL's authority as the URL parser does: leading control characters are skipped, and a file path starts at
 * the third slash. Other schemes are ignored, because their hosts are cheap to parse.
 */
const AUTHORITY = /^[^a-z]*(?:(?:https?|wss?|ftp):[/\\]*|file:[/\\]{2})([^/?#\\]*)/i;
/** Matches a non-ASCII character, or a percent escape that may decode to one. */
const WIDE = /[%\u0080-\uffff]/;
const LONG_HOST = 1000;
/** Estimated parse time per pair of characters in a host. Sorting Unicode combining marks takes quadratic time. */
const MS_PER_MARK_PAIR = 0.5e-6;

/** A URL: `[href]`. */
export const url: Composite<URL> & Builtin<URL> = {
  ...fixedFields(c.EXT_URL, 1, () => ".href"),
  label: "URL",
  mutators: "href protocol username password host hostname port pathname search hash".split(" "),
  contents: value => [value.href, value.searchParams],
  text: value => value.toJSON(),
  prototypes: [EngineURL.prototype],
  isInstance: value => !isNotURL(value) && accepts(hrefOf, value),
  isBare: hasNoProperties,
  owns: value => isPolyfill(EngineURL, value),
  fields: value => [isPolyfill(EngineURL, value) ? String(value.href) : hrefOf.call(value)],
  create([href], decoder) {
    if (typeof href !== "string") return null;
    if (href.length > LONG_HOST) {
      // The URL parser strips tabs and newlines.
      const authority = AUTHORITY.exec(href.replace(/[\t\n\r]/g, ""))?.[1] ?? "";
      const host = authority.slice(authority.lastIndexOf("@") + 1);
      if (WIDE.test(host)) decoder.chargeWork(host.length ** 2 * MS_PER_MARK_PAIR, "long hosts");
    }
    return new (currentClass(EngineURL, "toJSON"))(href);
  },
  refine(value, encoder) {
    if (!isPolyfill(EngineURL, value) && url.isInstance!(value)) encoder.stateOf(UrlLinks).add(value as URL);
    return undefined;
  },
};

/** The interface common to Headers and URLSearchParams. Names may repeat. */
interface Pairs {
  append(name: string, value: string): void;
  has(name: string): boolean;
  forEach(each: (value: string, name: string) => void): void;
  getSetCookie?(): string[];
}

type PairsClass<T> = { readonly name: string; readonly prototype: T; new (): T };

/** A built-in class, with the methods that it had when it was found. */
function findPairs<T extends Pairs>(name: string) {
  const type = engineClass<PairsClass<T>>(name);
  const { forEach, has } = type.prototype;
  const method = Reflect.get(type.prototype, INSPECT);
  return { type, forEach, has, isWrongClass: wrongReceiverTest(method) };
}

type FoundPairs<T extends Pairs> = ReturnType<typeof findPairs<T>>;

const paramsClass = findPairs<URLSearchParams>("URLSearchParams");

export const searchParams: Composite<URLSearchParams> & Builtin<URLSearchParams> = {
  ...pairsType("URLSearchParams", c.EXT_SEARCH_PARAMS, () => paramsClass),
  prototypes: [paramsClass.type.prototype],
  refine: (value, encoder) => (encoder.stateOf(UrlLinks).ownerOf(value) === undefined ? undefined : linkedParams),
};

let headersClass = isHeadersLazy ? undefined : findPairs<Headers>("Headers");

function findHeaders(): FoundPairs<Headers> {
  headersClass ??= findPairs("Headers");
  return headersClass;
}

export const headers: Composite<Headers> & Builtin<Headers> = {
  ...pairsType("Headers", c.EXT_HEADERS, findHeaders),
  get prototypes() {
    return [findHeaders().type.prototype];
  },
};

/** The `searchParams` of a URL in the same message. The decoder gets them from that URL, so they stay linked. */
const linkedParams: Composite = {
  ...reduced,
  fields: (value, encoder) => [searchParamsOf, [encoder.stateOf(UrlLinks).ownerOf(value)]],
};

/** Estimated time per pair of headers, since Bun compares each new name with all earlier ones. */
const MS_PER_NAME_PAIR = 10e-6;

function pairsType<T extends Pairs>(
  label: string,
  code: number,
  found: () => FoundPairs<T>,
): Omit<Composite<T> & Builtin<T>, "prototypes"> {
  function pairsOf(value: T): string[] {
    const { type, forEach } = found();
    const fields: string[] = [];
    const add = (entry: string, name: string) => void fields.push(name, entry);
    if (!isPolyfill(type, value)) {
      forEach.call(value, add);
      return fields;
    }
    // Native Headers yield each cookie separately, but polyfills join them into a string that can't be split.
    const cookies = value.getSetCookie?.() ?? [];
    value.forEach((entry, name) => {
      if (cookies.length === 0 || name.toLowerCase() !== "set-cookie") add(entry, name);
    });
    for (const cookie of cookies) add(cookie, "set-cookie");
    return fields;
  }
  return {
    label,
    mutators: ["append", "delete", "set", "sort"],
    contents: pairsOf,
    text: () => null,
    kind: "composite",
    code,
    isInstance: value => !found().isWrongClass(value) && accepts(() => found().has.call(value as T, "a"), value),
    isBare: hasNoProperties,
    pairs: false,
    step: entryStep,
    fieldsToCreate: 0,
    owns: value => isPolyfill(found().type, value),
    fields: pairsOf,
    create: () => new (currentClass(found().type, "append"))(),

    fill(object, fields, decoder) {
      if (fields.length % 2 === 1) return false;
      if (code === c.EXT_HEADERS) decoder.chargeWork((fields.length / 2) ** 2 * MS_PER_NAME_PAIR, "many headers");
      for (let i = 0; i < fields.length; i += 2) {
        const name = fields[i];
        const value = fields[i + 1];
        if (typeof name !== "string" || typeof value !== "string") return false;
        object.append(name, value);
      }
      return true;
    },
  };
}

/** Tracks which URLSearchParams in a message belong to a URL in the same message. */
class UrlLinks implements MessageState {
  /** Set when a URL is found after its `searchParams` were written without it. */
  needsSecondPass = false;
  private readonly owners = new Map<object, URL>();
  /** URLs whose `searchParams` have not been read yet; reading the property allocates an object. */
  private readonly urls: URL[] = [];
  /** URLSearchParams that were written before the encoder saw a URL that owns them. */
  private readonly unowned = new Set<object>();

  add(url: URL): void {
    if (this.unowned.size === 0) {
      this.urls.push(url);
      return;
    }
    const params = searchParamsOf(url);
    this.owners.set(params, url);
    if (this.unowned.delete(params)) this.needsSecondPass = true;
  }

  /** Returns the URL that owns `params`, or undefined if the encoder has not seen it. */
  ownerOf(params: object): URL | undefined {
    for (const url of this.urls.splice(0)) this.owners.set(searchParamsOf(url), url);
    const owner = this.owners.get(params);
    if (owner === undefined) this.unowned.add(params);
    return owner;
  }
}
