import { attempt } from "../../base/attempt.ts";
import { RUNTIME_ERRORS } from "../../runtime/values/values.ts";
import type { Callable, Name } from "./callable.ts";

/** Messages refer to this function by name, so that decoded `searchParams` stay linked to their URL. */
export function searchParamsOf(url: URL): URLSearchParams {
  return url.searchParams;
}

/** Messages refer to this function by name, to rebuild a FormData. */
export function formDataOf(entries: readonly (readonly [string, string])[]): FormData {
  const form = new FormData();
  for (const [name, value] of entries) form.append(name, value);
  return form;
}

type Find = () => unknown;

/**
 * Classes from Node and Bun modules, which every process has and which therefore need no `register`. Except for Dirent,
 * their instances have no state besides their properties. The two builders belong to this package.
 */
const MODULES: Readonly<Record<string, Readonly<Record<string, Find>>>> = {
  "node:assert": { AssertionError: () => process.getBuiltinModule("node:assert").AssertionError },
  "node:fs": {
    Dirent: () => process.getBuiltinModule("node:fs").Dirent,
    // No module exports BigIntStats, and Node.js exports only a wrapper of Stats. So get the classes from instances.
    Stats: () => process.getBuiltinModule("node:fs").statSync("/").constructor,
    BigIntStats: () => process.getBuiltinModule("node:fs").statSync("/", { bigint: true }).constructor,
  },
  "plasmid-store/codec": { formDataOf: () => formDataOf, searchParamsOf: () => searchParamsOf },
  ...RUNTIME_ERRORS,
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
  // The runtime may lack the class, or even its module.
  if (!("value" in entry)) entry.value = attempt(() => entry.find());
  return entry.value;
}

/** Returns the name of a class listed in `MODULES`, or undefined. */
export function engineClassName(value: Callable): Name | undefined {
  const entry = known.get(value.name);
  return entry !== undefined && classOf(entry) === value ? entry : undefined;
}

/** Looks up a class in `MODULES` by name. */
export function engineClassNamed({ name, module }: Name): Callable | undefined {
  const entry = known.get(name);
  return entry?.module === module ? (classOf(entry) as Callable | undefined) : undefined;
}

/**
 * Whether the decoder may call `value` with arguments from a message. It may not call the built-in classes in
 * `MODULES`, except Dirent, because a message could abuse their slow error constructors.
 */
export function isSafeBuilder(value: Callable): boolean {
  return isOwnBuilder(value) || engineClassName(value) === undefined || isDirentClass(value);
}

export function isOwnBuilder(value: Callable): boolean {
  return value === searchParamsOf || value === formDataOf;
}

/** Dirent needs special handling, because its file type is not stored in a property. */
export function isDirentClass(value: unknown): boolean {
  return typeof value === "function" && engineClassName(value as Callable)?.name === "Dirent";
}
