import { resolve } from "node:path";
import { checkInteger, shown } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { OptionNames } from "../base/option-names.ts";
import { isInProcess } from "../native/backend.ts";
import { OpenFlag } from "../native/code.ts";
import type { OpenSettings, SpillSettings } from "../native/segment.ts";
import { parseSize, type Size } from "./size.ts";

/** PM_SPILL_DIRECTORIES. */
const MOST_DIRECTORIES = 8;

const MOST_PRIVATE_BY_DEFAULT = 2 ** 30;

/**
 * Where a full store puts objects.
 *
 * @example `const spill: SpillOptions = { directories: ["/var/tmp/spill"], limit: "10GiB" };`
 */
export interface SpillOptions {
  /** One to eight absolute paths of at most 255 bytes; no default. In each the store makes a directory of its own, for this user alone. */
  directories?: string | readonly string[];
  /** @deprecated The old name of `directories`. It stays. */
  folders?: string | readonly string[];
  /** The most that all files may take together, in bytes or as text like `"10GiB"`. A sixteenth of it is reserved for compaction. No limit by default. */
  limit?: Size;
  /**
   * The size of a file that holds several objects, in bytes or as text: 64 MiB by default, at least 64 KiB, at most the capacity and a sixteenth
   * of `limit`. A larger object has a file of its own.
   */
  fileBytes?: Size;
}

/**
 * How a store is opened. Options that are fixed when it is made are ignored for an existing store; only `capacity` and `spill` are compared.
 *
 * @example `const options: OpenOptions = { capacity: "2GiB", lifetime: "last-close", quota: "256MiB" };`
 */
export interface OpenOptions {
  /**
   * The space for objects, in bytes or as text like `"2GiB"`: 1 MiB to 128 GiB. Default: the capacity of the existing store. A new one
   * gets the least of 1 GiB, half of the directory's file system, and half of the memory that this process may use.
   */
  capacity?: Size;
  /** The most objects, from 16 to 2^30. By default capacity / 256, but 4,096 to 67,108,864. Fixed when the store is made. */
  maxObjects?: number;
  /** The most processes: 64 by default, at most 1,024. Fixed when the store is made. */
  maxClients?: number;
  /**
   * An absolute path: `PLASMID_DIRECTORY` or `/dev/shm/plasmid-<uid>` by default. It is made if it is missing. Any tmpfs is as good. A directory
   * on a disk works, with a warning. If others can write to it (a volume of a container), the stores are in a directory of this user below it.
   */
  directory?: string;
  /** `"explicit"` (default): until `Store.destroy`. `"last-close"`: until its last process ends. Fixed when it is made. */
  lifetime?: "explicit" | "last-close";
  /**
   * Which unreferenced object a full store evicts first. `"sieve"` (default): one that was not used for long; a read only sets a mark, without
   * the store's lock. `"lru"`: exactly the least recently used one; each read of an unreferenced object takes the lock, which costs most of the
   * speed of several processes. Fixed when the store is made.
   */
  eviction?: "sieve" | "lru";
  /** How long a call waits for the store's lock if a stopped process has it, in milliseconds. Default: 5,000. The first Store that a process opens on a store decides. */
  lockTimeoutMs?: number;
  /** How long a synchronous put may block for space, in milliseconds. Default: 100. */
  fullTimeoutMs?: number;
  /**
   * The most that the objects of this process may take together, in bytes or as text like `"256MiB"`. Over it, a put first evicts unreferenced
   * objects of this process, and then throws StoreFullError. No quota by default. The first Store that a process opens on a store decides.
   */
  quota?: Size;
  /**
   * A directory, or several, to which a full store moves objects that are referenced and not in use. A read restores them. The
   * process that makes the store fixes the setting. Another one for an existing store is a SpillOptionsError. Default: none.
   */
  spill?: string | readonly string[] | SpillOptions;
  /**
   * Whether functions and classes may be put and got by value, as text. A get evaluates them, so every process that puts can run any code
   * here. False by default. Each process decides for itself.
   */
  code?: boolean;
  /**
   * Remembers the line of the program that made each object (the last 65,536 of this Store), for `objects()` and `usage()`. A put then takes
   * some microseconds longer. False by default.
   */
  callSites?: boolean;
  /**
   * The effect of a write through a view. `"copy"` (default): the process gets private pages, so that only it sees the write, and a warning.
   * `"trap"`: the process ends with a message that names the object. From then on this applies to every Store that this process has on the store.
   */
  readonly?: "copy" | "trap";
  /**
   * The most private memory for views, in bytes or as text like `"256MiB"`; 0: none. When the store is full, objects that only views of this
   * process keep leave it, and the views then show private copies. By default an eighth of the memory that the process may use, at most 1 GiB.
   * Each Store has its own limit.
   */
  privateViews?: Size;
  /**
   * Computes a checksum of each object in memory, so that `check({ payloads: true })`, `plasmid fsck` and a spill find changed bytes. Once a
   * process has asked for it, every process does it, for as long as the store exists. Objects from before have none. False by default.
   */
  checksum?: boolean;
  /** Don't make the store: StoreNotFoundError if it is not there. Default: false. */
  mustExist?: boolean;
  /** Whether a store of an older version is converted if no process has it open. True by default; otherwise it is a VersionError. */
  convert?: boolean;
}

const OPEN_OPTIONS = new OptionNames<OpenOptions>(
  "Store.open",
  {
    capacity: 1,
    maxObjects: 1,
    maxClients: 1,
    directory: 1,
    lifetime: 1,
    eviction: 1,
    lockTimeoutMs: 1,
    fullTimeoutMs: 1,
    quota: 1,
    spill: 1,
    code: 1,
    callSites: 1,
    readonly: 1,
    privateViews: 1,
    checksum: 1,
    mustExist: 1,
    convert: 1,
  },
  Infinity,
);

/** The options of `put`, and of the calls that wait or make a draft. */
export const PUT_OPTION_NAMES = new OptionNames<PutOptions & { timeoutMs?: number; signal?: AbortSignal }>("put", {
  name: 1,
  replace: 1,
  pin: 1,
  anywhere: 1,
  timeoutMs: 1,
  signal: 1,
});

export const PUT_MANY_OPTION_NAMES = new OptionNames<Omit<PutOptions, "name"> & { names?: unknown }>("putMany", {
  names: 1,
  replace: 1,
  pin: 1,
  anywhere: 1,
});

/**
 * The settings for the core.
 *
 * @throws InvalidArgumentError if an option is out of range.
 */
export function openSettings(options: OpenOptions): OpenSettings {
  OPEN_OPTIONS.check(options);
  const { lifetime = "explicit", eviction = "sieve", mustExist = false, readonly = "copy" } = options;
  if (lifetime !== "explicit" && lifetime !== "last-close") {
    throw new InvalidArgumentError(`lifetime is ${shown(lifetime)}`, {}, 'give "explicit" or "last-close"');
  }
  if (eviction !== "sieve" && eviction !== "lru") {
    throw new InvalidArgumentError(`eviction is ${shown(eviction)}`, {}, 'give "sieve" or "lru"');
  }
  if (readonly !== "copy" && readonly !== "trap") {
    throw new InvalidArgumentError(`readonly is ${shown(readonly)}`, {}, 'give "copy" or "trap"');
  }
  return {
    capacity: options.capacity === undefined ? 0 : parseSize(options.capacity),
    maxObjects: whole(options, "maxObjects", 16, 2 ** 30),
    maxClients: whole(options, "maxClients", 1, 1024),
    lockTimeoutMs: whole(options, "lockTimeoutMs", 1, 2 ** 31 - 1),
    quota: quotaOf(options),
    spill: spillOf(options),
    flags:
      (mustExist ? OpenFlag.EXISTING : 0) |
      (lifetime === "last-close" ? OpenFlag.LAST_CLOSE : 0) |
      (eviction === "lru" ? OpenFlag.LRU : 0) |
      (readonly === "trap" ? OpenFlag.TRAP : 0) |
      (options.checksum === true ? OpenFlag.CHECKSUM : 0) |
      (options.convert === false ? OpenFlag.AS_IS : 0),
  };
}

function spillOf({ spill }: OpenOptions): SpillSettings | undefined {
  if (spill === undefined || spill === null) return undefined;
  const given: SpillOptions = typeof spill === "string" || isList(spill) ? { directories: spill } : spill;
  const directories = directoriesOf(given);
  checkDifferent(directories);
  return {
    folders: directories,
    limit: given.limit === undefined ? 0 : someBytes("the limit of spill", given.limit, "no limit"),
    fileBytes: given.fileBytes === undefined ? 0 : someBytes("fileBytes", given.fileBytes, "the default"),
  };
}

function directoriesOf({ directories, folders }: SpillOptions): readonly string[] {
  if (directories !== undefined && folders !== undefined) {
    throw new InvalidArgumentError(
      "spill has both directories and folders",
      {},
      "give directories alone: folders is its old name",
    );
  }
  const given = directories ?? folders;
  const list = typeof given === "string" ? [given] : given;
  const bad = Array.isArray(list) ? list.findIndex(isNoDirectory) : -1;
  if (Array.isArray(list) && bad < 0 && list.length > 0 && list.length <= MOST_DIRECTORIES) return list;
  const count = Array.isArray(list) ? list.length : "no list of";
  const what = bad >= 0 ? `spill to ${shown(list![bad])}` : `${count} directories to spill to`;
  throw new InvalidArgumentError(what, {}, "give one to eight absolute paths of at most 255 bytes each");
}

// The directories take turns. One that is listed twice is a mistake, and would get a double share.
function checkDifferent(directories: readonly string[]): void {
  const paths = directories.map(directory => resolve(directory));
  const twice = paths.find((path, i) => paths.indexOf(path) !== i);
  if (twice === undefined) return;
  throw new InvalidArgumentError(`${JSON.stringify(twice)} is given twice to spill to`, {}, "name each directory once");
}

function isList(spill: readonly string[] | SpillOptions): spill is readonly string[] {
  return Array.isArray(spill);
}

function isNoDirectory(path: unknown): boolean {
  return typeof path !== "string" || !path.startsWith("/") || path.includes("\0") || Buffer.byteLength(path) > 255;
}

function quotaOf({ quota }: OpenOptions): number {
  return quota === undefined ? 0 : someBytes("quota", quota, "no quota");
}

// 0 would ask the core for its default.
function someBytes(what: string, size: Size, otherwise: string): number {
  const bytes = parseSize(size);
  if (bytes > 0) return bytes;
  throw new InvalidArgumentError(
    `${what} is ${size}`,
    {},
    `give bytes, more than 0; or leave it out, for ${otherwise}`,
  );
}

/** The `fullTimeoutMs` of options. @throws InvalidArgumentError if it is out of range. */
export function fullTimeoutOf(options: OpenOptions): number {
  return options.fullTimeoutMs === undefined ? 100 : whole(options, "fullTimeoutMs", 0, 2 ** 31 - 1);
}

/** The `privateViews` of options, in bytes. @throws InvalidArgumentError if it is no size. */
export function privateViewsOf(options: OpenOptions): number {
  return options.privateViews === undefined ? defaultPrivateViews() : parseSize(options.privateViews);
}

function defaultPrivateViews(): number {
  if (isInProcess()) return 0; // its views cannot move
  return Math.min(MOST_PRIVATE_BY_DEFAULT, Math.floor(process.constrainedMemory() / 8));
}

type Whole = "maxObjects" | "maxClients" | "lockTimeoutMs" | "fullTimeoutMs";

function whole(options: OpenOptions, name: Whole, least: number, most: number): number {
  const value = options[name];
  return value === undefined ? 0 : checkInteger(value, name, least, most);
}

/**
 * How an object is put.
 *
 * @example `store.put(rows, { name: "rows", replace: true, pin: "name" });`
 */
export interface PutOptions {
  /** Binds the object to this name: any text of 1 to 512 bytes of UTF-8, except that of a ref. Default: no name. */
  name?: string;
  /** Rebinds the name if it is taken, in one step. Default: false, so that this is a NameTakenError. */
  replace?: boolean;
  /**
   * `true`: the object is sealed with one pin and stays until `unpin` or `free`, even if all processes end. `"name"`: the name holds the pin;
   * the object stays for as long as the name is bound to it. An object that replaces it takes its place, and is pinned only if it says so. Default: false.
   */
  pin?: boolean | "name";
  /**
   * Publishes the name in the whole cluster: `get(name, { anywhere: true })` finds it on every node. Only for the store of `connect` in
   * `plasmid-store/cluster`. Default: false.
   */
  anywhere?: boolean;
}
