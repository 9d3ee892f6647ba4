import { resolve } from "node:path";
import { checkChoice, checkInteger, checkOptions, showValue } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { OptionNames } from "../base/option-names.ts";
import { memoryLimit } from "../base/system/memory.ts";
import { type Duration, wholeMsOption } from "../base/units/duration.ts";
import { parseSize, type Size } from "../base/units/size.ts";
import type { Callable, Name } from "../codec/classes/callable.ts";
import { checkResolveOptions } from "../codec/classes/resolver.ts";
import { GC_MODES, type GcMode } from "../gc/policy.ts";
import { defaultMode } from "../gc/thread.ts";
import { isInProcess } from "../native/backend.ts";
import { OpenFlag } from "../native/code.ts";
import type { OpenSettings, SpillSettings } from "../native/segment.ts";

/** Must match PM_SPILL_DIRECTORIES in the core. */
const MAX_DIRECTORIES = 8;

/** The core takes timeouts as 32-bit integers. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

const MAX_DEFAULT_PRIVATE_BYTES = 2 ** 30;

/** Where a full store spills objects to disk. */
export interface SpillOptions {
  /** One to eight absolute paths of at most 255 bytes; no default. The store creates a private subdirectory in each. */
  directories?: string | readonly string[];
  /** Maximum total size of the spill files, in bytes or as a string. 1/16 is reserved for compaction. Default: none. */
  limit?: Size;
  /**
   * Size of each spill file, in bytes or as a string: at least 64 KiB, at most the capacity and 1/16 of `limit`. A
   * larger object gets its own file. Default: 64 MiB.
   */
  fileBytes?: Size;
}

/** The key of an internal option with default settings for a new store. Explicit options override them. */
export const DEFAULTS = Symbol("defaults");

/** Key of an internal option of `Store.open`: accepts a file that was copied while the store was in use. */
export const ACCEPTS_COPY = Symbol("acceptsCopy");

export interface CreationDefaults {
  [ACCEPTS_COPY]?: boolean;
  [DEFAULTS]?: { capacity?: number; maxObjects?: number; maxClients?: number };
}

/**
 * Options for `Store.open`. `capacity`, `maxObjects`, `maxClients`, `lifetime`, `eviction` and `spill` belong to the
 * store: each is set by the first process that states it, even if the store already exists. Stating another `capacity`,
 * `lifetime` or `spill` after that throws. Any other of these options that does not apply causes a warning.
 */
export interface OpenOptions {
  /**
   * Space for objects, in bytes or as a string like `"2GiB"`: 1 MiB to 8 TiB. Default: the existing capacity, or for
   * a new store the smallest of 1 GiB, half the file system and half this process's memory limit.
   */
  capacity?: Size;
  /** Maximum object count, 16 to 2^30. Default: capacity / 256, clamped to 4,096..67,108,864. */
  maxObjects?: number;
  /**
   * Maximum number of processes with the store open, up to 1,024. Default: 4 per processor of the machine, rounded up to
   * a multiple of 64. An existing store cannot adopt a higher limit than it was created with.
   */
  maxClients?: number;
  /**
   * Absolute path of the store directory, created if missing. Default: `PLASMID_DIRECTORY` or `/dev/shm/plasmid-<uid>`.
   * Any tmpfs works equally well; a directory on disk works with a warning. If other users can write to it (as with a
   * container volume), stores go into a per-user subdirectory.
   */
  directory?: string;
  /** `"explicit"` (default): until `Store.destroy`. `"last-close"`: until its last process closes it or exits. */
  lifetime?: "explicit" | "last-close";
  /**
   * Eviction policy for objects with `pin: false`. `"sieve"` (default) approximates LRU, and reads take no lock. `"lru"`
   * is exact, but every read of an evictable object takes the store's lock, which scales poorly across processes.
   */
  eviction?: "sieve" | "lru";
  /**
   * How long a call waits for the store's lock while a stopped process holds it, in milliseconds or as a string like
   * `"5s"`. Default: 5,000. The first Store that a process opens on the store sets it. Time in which a crash recovery
   * makes progress does not count. Releasing a ref or a view is postponed until the lock is free, instead of waiting.
   */
  lockTimeout?: Duration;
  /**
   * How long a synchronous put may block for space, in milliseconds or as a string like `"1s"`. Default: 100, or up to
   * 3,000 while other processes garbage collect old versions or dropped refs. With 0, a put never waits for them,
   * even to reuse their pages.
   */
  fullTimeout?: Duration;
  /**
   * When this Store may force a garbage collection, which pauses the thread. `"on-pressure"`: when a call waits for
   * space, or for an idle actor's resources. `"auto"`: also when garbage takes a lot of memory, and to find dropped
   * actors and streams. `"never"`: a put may fail although only garbage is in its way. But once the Store has retired
   * arrays (`retireAfter`) or, on Node.js, ended a draft or a lease of arrays, even `"never"` collects when a call waits
   * for space, because nothing else releases them. Default: `PLASMID_GC`, or `"auto"`.
   */
  gc?: "auto" | "on-pressure" | "never";
  /**
   * Whether a thread that waits for one result after another polls for each for 250 µs before it sleeps. A pool's
   * workers and actors then also poll for their next call. Default: true, unless `PLASMID_POLLING` is 0.
   */
  polling?: boolean;
  /**
   * Maximum total size of this process's objects, in bytes or as a string like `"256MiB"`. A put that exceeds it first
   * evicts this process's objects with `pin: false`, then throws StoreFullError. Default: none. Set by the first Store
   * that a process opens on the store.
   */
  quota?: Size;
  /**
   * Directories to which a full store spills objects that are referenced but not in use. Reads restore them. Throws
   * SpillOptionsError if the store spills with other settings. Default: those of the existing store, or none.
   */
  spill?: string | readonly string[] | SpillOptions;
  /**
   * Whether the arguments and results of tasks and actor calls overflow to temporary files if a store without `spill`
   * stays full. `false` applies to all processes, for as long as the store exists. Default: true.
   */
  overflow?: boolean;
  /**
   * Allows functions and classes to be stored as source code. Reads evaluate that code, so any process that can write
   * to the store can run arbitrary code in this one. Set per process. Default: false.
   */
  code?: boolean;
  /** Called for the name of a class or function that is neither registered nor loaded, as in `decode`. Default: none. */
  resolve?: (name: Name) => Callable | undefined;
  /**
   * The modules that a read may import to find a class. Relative specifiers resolve against the working directory.
   * Default: none.
   */
  imports?: readonly string[];
  /** With `"keep"`, an instance of an unknown class is read as an OpaqueValue. Default: `"refuse"`, which throws. */
  unknown?: "refuse" | "keep";
  /**
   * Preserves shared objects and cycles in the values that this Store writes, including those of its channels and task
   * calls. With false, puts are faster, but an object that occurs twice is stored twice, and a cycle throws
   * EncodeError. Default: true.
   */
  identity?: boolean;
  /**
   * Records the source line that created each of this Store's last 65,536 objects, for `objects()` and `usage()`. Adds
   * a few microseconds to each put. Default: false.
   */
  callSites?: boolean;
  /**
   * What happens on a write through a view. `"copy"` (default): that read gets private pages, so no other sees the
   * write. `"trap"`: the process is terminated with a message naming the object. Once set, `"trap"` applies to every
   * Store that this process has open on the store.
   */
  readonly?: "copy" | "trap";
  /**
   * Maximum private memory for this Store's views, in bytes or as a string like `"256MiB"`; 0 disables it. When the
   * store is full, objects held only by this process's views are moved to private memory. Default: 1/8 of the process's
   * memory limit, at most 1 GiB.
   */
  privateViews?: Size;
  /**
   * Maximum number of threads that share a large copy, from 1 to 64; with 1, the calling thread copies alone. It applies
   * to the whole process, which never uses more threads than it has cores. Default: `PLASMID_COPY_THREADS`, or 8.
   */
  copyThreads?: number;
  /**
   * Checksums each object in memory, so that `check({ payloads: true })`, `plasmid fsck` and spilling detect
   * corruption. Once enabled, it applies to all processes for the life of the store, but not to objects created
   * earlier. Default: false.
   */
  checksum?: boolean;
  /** Throws StoreNotFoundError instead of creating the store. Default: false. */
  mustExist?: boolean;
  /**
   * Takes over the store of an earlier release if no process has it open, after which that release cannot open it. If
   * false, throws VersionError instead. Default: true.
   */
  convert?: boolean;
}

export const STORE_OPTION_NAMES = new OptionNames<OpenOptions>("Store.open", {
  capacity: 1,
  maxObjects: 1,
  maxClients: 1,
  directory: 1,
  lifetime: 1,
  eviction: 1,
  lockTimeout: 1,
  fullTimeout: 1,
  gc: 1,
  polling: "boolean",
  quota: 1,
  spill: 1,
  overflow: "boolean",
  code: "boolean",
  resolve: 1,
  imports: 1,
  unknown: 1,
  identity: "boolean",
  callSites: "boolean",
  readonly: 1,
  privateViews: 1,
  copyThreads: 1,
  checksum: "boolean",
  mustExist: "boolean",
  convert: "boolean",
});

const SPILL_OPTION_NAMES = new OptionNames<SpillOptions>("spill", { directories: 1, limit: 1, fileBytes: 1 });

const PUT_NAMES = { replace: "boolean", pin: 1, identity: "boolean" } as const;

/** The keys of `WaitOptions`, which belongs to a higher layer. */
type WaitNames = Record<"timeout" | "signal", unknown>;

export const NO_TTL = {
  ttl: "A store's objects do not expire. For values that do, use Cache from plasmid-store/cache.",
};

/** A call that does not wait could not report that another node has the name, or that the cluster is unreachable. */
const LOCAL_HINTS = { ...NO_TTL, anywhere: "To publish a name across a cluster, use putAsync." };

/** The hints of a synchronous method whose asynchronous counterpart is `other`. */
export function syncHints(other: string): Record<string, string> {
  const advice = `To wait for space, use ${other}.`;
  return { ...LOCAL_HINTS, timeout: advice, signal: advice };
}

export const PUT_OPTION_NAMES = new OptionNames<PutOptions>("put", { name: 1, ...PUT_NAMES }, syncHints("putAsync"));
export const PUT_ASYNC_OPTION_NAMES = PUT_OPTION_NAMES.extend<PutOptions & PublishOptions & WaitNames>(
  "putAsync",
  { anywhere: "boolean", timeout: 1, signal: 1 },
  NO_TTL,
);
export const ALLOCATE_OPTION_NAMES = PUT_OPTION_NAMES.extend("allocate", {}, syncHints("allocateAsync"));
export const ALLOCATE_ASYNC_OPTION_NAMES = PUT_OPTION_NAMES.extend<PutOptions & WaitNames>(
  "allocateAsync",
  { timeout: 1, signal: 1 },
  LOCAL_HINTS,
);
export const PUT_MANY_OPTION_NAMES = new OptionNames<Omit<PutOptions, "name"> & { names?: unknown }>(
  "putMany",
  { names: 1, ...PUT_NAMES },
  LOCAL_HINTS,
);

/** Converts options to the core's settings. @throws InvalidArgumentError if an option is out of range. */
export function openSettings(options: OpenOptions & CreationDefaults): OpenSettings {
  const { lifetime, eviction, mustExist = false, readonly = "copy", [DEFAULTS]: defaults } = options;
  if (lifetime !== undefined) checkChoice(lifetime, "lifetime", ["explicit", "last-close"]);
  if (eviction !== undefined) checkChoice(eviction, "eviction", ["sieve", "lru"]);
  checkChoice(readonly, "readonly", ["copy", "trap"]);
  return {
    capacity:
      positiveSize("capacity", options.capacity, "the capacity of the existing store") || (defaults?.capacity ?? 0),
    maxObjects: integerOption(options, "maxObjects", 16, 2 ** 30) || (defaults?.maxObjects ?? 0),
    maxClients: integerOption(options, "maxClients", 1, 1024) || (defaults?.maxClients ?? 0),
    lockTimeoutMs: wholeMsOption(options, "lockTimeout", 1, MAX_TIMEOUT_MS) ?? 0,
    quota: positiveSize("quota", options.quota, "no quota"),
    spill: spillOf(options),
    flags:
      (mustExist ? OpenFlag.EXISTING : 0) |
      (lifetime === "last-close" ? OpenFlag.LAST_CLOSE : 0) |
      (lifetime === "explicit" ? OpenFlag.EXPLICIT : 0) |
      (eviction === "lru" ? OpenFlag.LRU : 0) |
      (eviction === "sieve" ? OpenFlag.SIEVE : 0) |
      (options.capacity === undefined ? OpenFlag.DEFAULT_CAPACITY : 0) |
      (options.maxObjects === undefined ? OpenFlag.DEFAULT_OBJECTS : 0) |
      (options.maxClients === undefined ? OpenFlag.DEFAULT_CLIENTS : 0) |
      (readonly === "trap" ? OpenFlag.TRAP : 0) |
      (options.checksum === true ? OpenFlag.CHECKSUM : 0) |
      (options.overflow === false ? OpenFlag.NO_OVERFLOW : 0) |
      (options[ACCEPTS_COPY] ? OpenFlag.ACCEPT_COPY : 0) |
      (options.convert === false ? OpenFlag.AS_IS : 0),
  };
}

/**
 * Copies the options of `Store.open` from those of a function that opens a store only after it has started workers or
 * reached a server, so that an invalid one fails before that. @throws InvalidArgumentError
 */
export function storeOptionsOf(options: OpenOptions): OpenOptions {
  const own = STORE_OPTION_NAMES.pick(options);
  for (const check of [openSettings, checkResolveOptions, fullTimeoutOf, privateViewsOf, gcModeOf, copyThreadsOf])
    check(own);
  return own;
}

function spillOf({ spill }: OpenOptions): SpillSettings | undefined {
  if (spill === undefined || spill === null) return undefined;
  const given: SpillOptions = typeof spill === "string" || isList(spill) ? { directories: spill } : spill;
  checkOptions(given, '{ directories: ["/var/spill"] }', SPILL_OPTION_NAMES);
  const directories = directoriesOf(given);
  checkDistinct(directories);
  return {
    directories,
    limit: positiveSize("spill.limit", given.limit, "no limit"),
    fileBytes: positiveSize("fileBytes", given.fileBytes, "the default"),
  };
}

function directoriesOf({ directories: given }: SpillOptions): readonly string[] {
  const list = typeof given === "string" ? [given] : given;
  const bad = Array.isArray(list) ? list.findIndex(isInvalidPath) : -1;
  if (Array.isArray(list) && bad < 0 && list.length > 0 && list.length <= MAX_DIRECTORIES) return list;
  const count = Array.isArray(list) ? list.length : "no list of";
  const what = bad >= 0 ? `spill to ${showValue(list![bad])}` : `${count} directories to spill to`;
  throw new InvalidArgumentError(what, {}, "use one to eight absolute paths of at most 255 bytes each");
}

// Directories are used round-robin, so a duplicate would get a double share.
function checkDistinct(directories: readonly string[]): void {
  const paths = directories.map(directory => resolve(directory));
  const twice = paths.find((path, i) => paths.indexOf(path) !== i);
  if (twice === undefined) return;
  throw new InvalidArgumentError(`${JSON.stringify(twice)} appears twice in spill`, {}, "list each directory once");
}

function isList(spill: readonly string[] | SpillOptions): spill is readonly string[] {
  return Array.isArray(spill);
}

function isInvalidPath(path: unknown): boolean {
  return typeof path !== "string" || !path.startsWith("/") || path.includes("\0") || Buffer.byteLength(path) > 255;
}

// Parses a size option into bytes. Rejects an explicit 0, which the core would interpret as "use the default".
function positiveSize(what: string, size: Size | undefined, fallback: string): number {
  if (size === undefined) return 0;
  const bytes = parseSize(size, what);
  if (bytes > 0) return bytes;
  throw new InvalidArgumentError(`${what} is ${size}`, {}, `use a positive size, or omit it for ${fallback}`);
}

/** @throws InvalidArgumentError if `fullTimeout` is out of range. */
export function fullTimeoutOf(options: OpenOptions): number | undefined {
  return wholeMsOption(options, "fullTimeout", 0, MAX_TIMEOUT_MS);
}

/** @throws InvalidArgumentError if `gc` is not a mode. */
export function gcModeOf({ gc = defaultMode() }: OpenOptions): GcMode {
  checkChoice(gc, "gc", GC_MODES);
  return gc;
}

export function pollingOf({ polling }: OpenOptions): boolean {
  return polling ?? !/^(0|false|off)$/.test(process.env.PLASMID_POLLING ?? "");
}

/** Returns the `privateViews` limit in bytes, if it is set. @throws InvalidArgumentError if it is not a size. */
export function privateViewsOf({ privateViews }: OpenOptions): number | undefined {
  return privateViews === undefined ? undefined : parseSize(privateViews, "privateViews");
}

export function defaultPrivateViews(memory = memoryLimit()): number {
  if (isInProcess()) return 0; // in-process views cannot be moved
  return Math.min(MAX_DEFAULT_PRIVATE_BYTES, Math.floor(memory / 8));
}

/** Returns 0 if the option is not set. @throws InvalidArgumentError if it is out of range. */
export function copyThreadsOf(options: OpenOptions): number {
  return integerOption(options, "copyThreads", 1, 64);
}

type IntegerOption = "copyThreads" | "maxObjects" | "maxClients";

function integerOption(options: OpenOptions, name: IntegerOption, min: number, max: number): number {
  const value = options[name];
  return value === undefined ? 0 : checkInteger(value, name, min, max);
}

/**
 * Options for storing an object.
 *
 * @example `store.put(rows, { name: "rows", replace: true });`
 */
export interface PutOptions {
  /** Binds the object to this name: any string of 1 to 512 UTF-8 bytes except a ref string. Default: no name. */
  name?: string;
  /**
   * Atomically rebinds the name if it is taken. The replaced object is removed once nothing retains it. Default: false,
   * which throws NameTakenError.
   */
  replace?: boolean;
  /**
   * By default, a named object stays until it is freed or its name is bound to another (`"name"`), and an unnamed one
   * while a ref, view, pin or container holds it. `false`: it stays after that too, but a full store evicts it. `true`:
   * it stays until `unpin` or `free`, even if it is replaced.
   */
  pin?: boolean | "name";
  /**
   * Preserves shared objects and cycles. With false, the put is faster, but an object that occurs twice is stored twice,
   * and a cycle throws EncodeError. Default: the option of `Store.open`, which is true by default.
   */
  identity?: boolean;
}

/**
 * The option of `putAsync` for clusters.
 *
 * @example `const options: PublishOptions = { anywhere: true };`
 */
export interface PublishOptions {
  /**
   * Publishes the name cluster-wide, so that `get(name, { anywhere: true })` finds it on every node. Requires a store
   * from `connect` in `plasmid-store/cluster`, or from `Pool.connect`. Default: false.
   */
  anywhere?: boolean;
}
