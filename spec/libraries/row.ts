import { createRequire } from "node:module";
import { deregisterSerializer, register, registerSerializer, unregister } from "plasmid-store";

// biome-ignore lint/suspicious/noExplicitAny: The checkout does not install the libraries, so it lacks their types.
export type Untyped = any;

/** Loads a package of project/package.json. Call it only inside a row's functions, which run in the installed copy. */
export const load: (name: string) => Untyped = createRequire(import.meta.url);

/** Registers something in this process, and returns a function that undoes it. */
export type Setup = () => () => void;

export interface Remedy {
  /** The first remedy that the message names must be one of these. `convert` receives it. */
  advice: ("toObject" | "toJSON" | "toJS" | "register" | "registerSerializer" | "plain object")[];
  convert?(value: Untyped, advice: string): unknown;
  setup?: Setup;
}

/** A kind of value. Without `refused` or `refusedAt`, it must be accepted silently. */
export interface Row {
  /** Loads the packages that the application has in all its processes, before they write or read. */
  load?(): unknown;
  create(): unknown;
  /** What the application has registered in all its processes. */
  setup?: Setup;
  /** Writing throws an EncodeError, and works after this remedy. */
  refused?: Remedy;
  /** The path of the reported part, if that is not the value itself. */
  path?: string;
  /** Writing throws an EncodeError for the part with this path. No remedy is tested. */
  refusedAt?: string;
  /** The outcome depends on what a process has done before, such as loading a package. */
  needsNewProcesses?: true;
  /** `use` modifies the value, so it cannot work with the frozen copy in a shared cache. */
  writesWhenUsed?: true;
  /** Exercises the value, after any conversion. Every copy must return the same JSON as the original. */
  use(value: Untyped): unknown;
  /** Changes the value, after which it is used again. The copies of a shared cache and of `current` are not. */
  change?(value: Untyped): unknown;
}

export type Rows = Record<string, Row>;

/** A row whose functions also receive a package's exports. */
interface PackageRow extends Omit<Row, "load" | "create" | "use" | "change"> {
  create(exports: Untyped): unknown;
  use(value: Untyped, exports: Untyped): unknown;
  change?(value: Untyped, exports: Untyped): unknown;
}

function withPackage(loadPackage: () => unknown, { create, use, change, ...rest }: PackageRow): Row {
  return {
    ...rest,
    load: loadPackage,
    create: async () => create(await loadPackage()),
    use: async value => use(value, await loadPackage()),
    change: change && (async value => change(value, await loadPackage())),
  };
}

/** Uses `import`, which selects a package's ES module build. The exports of several modules are merged. */
export function imported(names: string | string[], row: PackageRow): Row {
  return withPackage(
    async () => Object.assign({}, ...(await Promise.all([names].flat().map(name => import(name))))),
    row,
  );
}

export const required = (name: string, row: PackageRow): Row => withPackage(() => load(name), row);

/** Uses `import` on Bun and `require` on Node.js, so that the writer and the reader have different builds. */
export const twoBuilds = (name: string, row: PackageRow): Row =>
  (process.versions.bun ? imported : required)(name, row);

export function registered(...types: (() => Untyped)[]): Setup {
  return () => {
    for (const [index, type] of types.entries()) register(`Class${index}`, type());
    return () => {
      for (const index of types.keys()) unregister(`Class${index}`);
    };
  };
}

export function serializer(
  type: () => Untyped,
  serialize: (value: Untyped) => unknown,
  deserialize: (data: Untyped, type: Untyped) => unknown,
): Setup {
  return () => {
    registerSerializer(type(), { serialize, deserialize });
    return () => deregisterSerializer(type());
  };
}

export const TO_OBJECT_OR_JSON: Remedy = {
  advice: ["toObject", "toJSON"],
  convert: (value, method) => value[method](),
};
export const TO_JS: Remedy = { advice: ["toJS"], convert: value => value.toJS() };
export const TO_JSON: Remedy = { advice: ["toJSON"], convert: value => value.toJSON() };
export const byRegister = (...types: (() => Untyped)[]): Remedy => ({
  advice: ["register"],
  setup: registered(...types),
});
export const bySerializer = (setup: Setup): Remedy => ({ advice: ["registerSerializer"], setup });

export function once<T>(create: () => T): () => T {
  let value: T | undefined;
  return () => (value ??= create());
}
