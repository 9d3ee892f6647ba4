// Shares the caches of Next.js between all servers on the machine: pages, fetch results, "use cache" and revalidation.
// docs/guides/frameworks.md#nextjs shows how to configure it.
//
// This is Next.js's own handler, with its memory cache and its record of revalidated tags moved to shared memory. Until
// they are moved, and wherever they cannot be, it behaves as if no handler were configured.
import fileSystemCache from "next/dist/server/lib/incremental-cache/file-system-cache.js";

/** Servers with the same name share their caches. Without a name, only those that run from the same directory do. */
const NAME = process.env.NEXT_CACHE_NAME;
const CAPACITY = "256MiB";
/** Once this many different tags have been revalidated, everything cached expires, and the record starts again. */
const MAX_TAGS = 20_000;

// Node.js imports all exports of a CommonJS module as the default, and bundlers don't.
const FileSystemCache = fileSystemCache.default ?? fileSystemCache;

/** The clock by which Next.js dates entries and tags. */
const now = () => performance.timeOrigin + performance.now();

/** Settles once this process has tried to open the shared caches. Never rejects. */
let opened;
let tagsManifest;
let useCache;
const loaded = loadDefaultHandler();

async function loadDefaultHandler() {
  try {
    const { createDefaultCacheHandler } = await import("next/dist/server/lib/cache-handlers/default.js");
    useCache = createDefaultCacheHandler(50 * 2 ** 20);
  } catch {
    // Next.js 15 has neither this module nor the option `cacheHandlers`. `checkVersion` reports it.
  }
}

/** Before 16.4, an entry lacks its lifetime, so only the server that rendered a page knows when it is stale. */
function checkVersion(version) {
  const [major, minor] = version.split(".").map(Number);
  if (major !== 16 || minor < 4)
    throw new Error(`This cache handler needs Next.js 16.4 or a later 16.x, but ${version} is installed.`);
}

async function open(fs, serverDistDir) {
  await loaded;
  // Next.js also bundles this file into edge code, such as middleware. There, the bundler removes this block.
  if (process.env.NEXT_RUNTIME !== "edge") {
    checkVersion((await import("next/package.json", { with: { type: "json" } })).default.version);
    ({ tagsManifest } = await import("next/dist/server/lib/incremental-cache/tags-manifest.external.js"));
    const { Store } = await import("plasmid-store");
    const { Cache } = await import("plasmid-store/cache");
    const { SharedMap } = await import("plasmid-store/collections");
    // The cache outlives a deployment, but pages refer to the scripts of their own build. The id alone may be constant.
    const idFile = `${serverDistDir}/../BUILD_ID`;
    const builtAt = Math.floor((await fs.stat(idFile)).mtimeMs / 1000);
    const build = [await fs.readFile(idFile, "utf8"), builtAt, process.env.NEXT_DEPLOYMENT_ID];
    // Directories get a prefix instead of their own stores, which would pile up if each release has a new directory.
    const prefix = NAME ? "" : idOfDirectory(serverDistDir);
    const name = NAME || "next";
    const cache = Cache.open(name, { capacity: CAPACITY }).namespace(prefix + build.join(" "));
    shareTags(Store.open(`${name}-tags`, { capacity: "64MiB" }), prefix, SharedMap.from([]));
    FileSystemCache.memoryCache = memoryCacheIn(cache.namespace("pages"));
    useCache = { ...useCache, ...useCacheIn(cache.namespace("functions")) };
  }
}

function idOfDirectory(directory) {
  // With imports, the bundler would warn about edge code, and deploy the whole project because of the unknown path.
  /** @type {any[]} */
  const [fs, crypto] = ["fs", "crypto"].map(name => globalThis.process.getBuiltinModule(name));
  return crypto.createHash("sha256").update(fs.realpathSync(directory)).digest("hex").slice(0, 16);
}

/** The record is pinned in a store of its own, because evicting a tag would bring back what it has invalidated. */
function shareTags(store, prefix, empty) {
  const update = change => store.update("tags", (old = { byTag: empty }) => change(old));
  update(old => old);
  const tags = store.current("tags");
  // If the record becomes unusable, everything cached expires, and this server starts its own.
  const own = new Map();
  let lost;
  const giveUp = () => {
    lost = { expired: Math.floor(now()) };
  };
  const shared = work => (lost === undefined ? attempt(work, giveUp) : undefined);
  tagsManifest.get = tag => {
    const { byTag, others } = shared(() => tags.value ?? giveUp()) ?? { byTag: own, others: lost };
    return byTag.get(prefix + tag) ?? others;
  };
  tagsManifest.set = (tag, state) => {
    const add = old => {
      const isFull = old.byTag.size >= MAX_TAGS;
      const { byTag, others } = isFull ? { byTag: empty, others: { expired: Math.floor(now()) } } : old;
      return { byTag: byTag.with([[prefix + tag, state]]), others };
    };
    if (shared(() => update(add)) === undefined) own.set(prefix + tag, state);
    return tagsManifest;
  };
}

let hasWarned = false;

/** Keeps the site working if a store fails, as it does after `plasmid destroy`. */
function attempt(work, otherwise = () => {}) {
  try {
    return work();
  } catch (error) {
    if (!hasWarned) console.warn(`This server no longer shares its cache, until it is restarted. ${error}`);
    hasWarned = true;
    return otherwise();
  }
}

function memoryCacheIn(cache) {
  return {
    get: key => attempt(() => cache.get(key)),
    set(key, entry) {
      try {
        // One server may read an old entry from the disk while another renders a new one.
        cache.update(key, old => (old?.lastModified > entry.lastModified ? old : entry));
      } catch {
        // Props that cannot be encoded are read from the disk, as JSON.
        attempt(() => cache.delete(key));
      }
    },
  };
}

/** The rules for expiry are those of the default handler. */
function useCacheIn(cache) {
  const pending = new Map();
  return {
    async get(key) {
      await pending.get(key);
      const entry = attempt(() => cache.get(key));
      if (entry === undefined || now() > entry.timestamp + entry.revalidate * 1000) return undefined;
      const states = entry.tags.map(tag => tagsManifest.get(tag));
      if (states.some(state => state?.expired > entry.timestamp && state.expired <= now())) return undefined;
      const isStale = states.some(state => state?.stale > entry.timestamp);
      const value = new ReadableStream({
        start(controller) {
          controller.enqueue(entry.value);
          controller.close();
        },
      });
      return { ...entry, value, revalidate: isStale ? -1 : entry.revalidate };
    },
    async set(key, pendingEntry) {
      const { promise, resolve } = Promise.withResolvers();
      pending.set(key, promise);
      try {
        const entry = await pendingEntry;
        if (entry.expire !== 0) cache.set(key, { ...entry, value: await new Response(entry.value).bytes() });
      } catch {
        // The function has failed, which Next.js reports.
      } finally {
        if (pending.get(key) === promise) pending.delete(key);
        resolve();
      }
    },
  };
}

export default class CacheHandler extends FileSystemCache {
  // Next.js creates a handler for each request. That of middleware has no directory.
  constructor(context) {
    super(context);
    const { dev, fs, serverDistDir } = context;
    if (dev || serverDistDir === undefined || process.env.NEXT_PHASE === "phase-production-build") return;
    opened ??= open(fs, serverDistDir).catch(error => console.warn(`This server does not share its cache. ${error}`));
  }

  async get(key, context) {
    await opened;
    return super.get(key, context);
  }

  async set(key, value, context) {
    await opened;
    return super.set(key, value, context);
  }

  async revalidateTag(tags, durations) {
    await opened;
    return super.revalidateTag(tags, durations);
  }

  // The class itself is the handler for "use cache".
  static get = forward("get");
  static set = forward("set");
  static refreshTags = forward("refreshTags");
  static getExpiration = forward("getExpiration");
  static updateTags = forward("updateTags");
}

function forward(method) {
  return async (...args) => {
    await (opened ?? loaded);
    return useCache[method](...args);
  };
}
