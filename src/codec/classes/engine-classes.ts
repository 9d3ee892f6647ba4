import type { Callable, Name } from "./callable.ts";

/** Messages refer to this function by name, so that decoded `searchParams` stay linked to their URL. */
export function searchParamsOf(url: URL): URLSearchParams {
  return url.searchParams;
}

type Find = () => unknown;

/**
 * Classes of Node's and Bun's modules that every process has, so that messages name them without `register`. Their objects hold nothing but
 * their properties, except those of Dirent. `searchParamsOf` is this package's own.
 */
const MODULES: Readonly<Record<string, Readonly<Record<string, Find>>>> = {
  "node:assert": { AssertionError: () => process.getBuiltinModule("node:assert").AssertionError },
  "node:fs": {
    Dirent: () => process.getBuiltinModule("node:fs").Dirent,
    Stats: () => process.getBuiltinModule("node:fs").Stats,
    // No module exports it.
    BigIntStats: () => process.getBuiltinModule("node:fs").statSync("/", { bigint: true }).constructor,
  },
  "plasmid-store/codec": { searchParamsOf: () => searchParamsOf },
  bun: {
    SQLError: () => Bun.SQL.SQLError,
    PostgresError: () => Bun.SQL.PostgresError,
    MySQLError: () => Bun.SQL.MySQLError,
    SQLiteError: () => Bun.SQL.SQLiteError,
  },
};

interface Entry extends Name {
  readonly find: Find;
  value?: unknown;
}

const known = new Map<string, Entry>(
  Object.entries(MODULES).flatMap(([module, classes]) =>
    Object.entries(classes).map(([name, find]) => [name, { name, module, find }] as const),
  ),
);

function classOf(entry: Entry): unknown {
  // An engine may lack the class, or even its module.
  if (!("value" in entry)) {
    try {
      entry.value = entry.find();
    } catch {
      entry.value = undefined;
    }
  }
  return entry.value;
}

/** The name of a class that comes with the engine; undefined for all others. */
export function engineClassName(value: Callable): Name | undefined {
  const entry = known.get(value.name);
  return entry !== undefined && classOf(entry) === value ? entry : undefined;
}

/** The class that comes with the engine under a name; undefined if there is none. */
export function engineClassNamed({ name, module }: Name): Callable | undefined {
  const entry = known.get(name);
  return entry?.module === module ? (classOf(entry) as Callable | undefined) : undefined;
}

/** Whether a message may call a class or function that comes with the engine. The constructors of errors may take long. */
export function isSafeBuilder(value: Callable): boolean {
  return value === searchParamsOf || engineClassName(value) === undefined || isDirentClass(value);
}

/** Whether a value is the class of directory entries, whose kind of file is no property. */
export function isDirentClass(value: unknown): boolean {
  return typeof value === "function" && engineClassName(value as Callable)?.name === "Dirent";
}
