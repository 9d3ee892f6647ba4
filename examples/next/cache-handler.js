// A cache handler for Next.js. All servers on the machine share their pages, their fetch results and revalidation.
// docs/guides/frameworks.md#nextjs shows how to configure it.
import { readFileSync } from "node:fs";
import { Cache } from "plasmid-store/cache";

let cache;

export default class CacheHandler {
  // Next.js creates a handler for each request.
  constructor({ dev, serverDistDir }) {
    // The build must not leave a cache behind.
    if (cache !== undefined || process.env.NEXT_PHASE === "phase-production-build") return;
    // The cache outlives a deployment, but pages refer to the scripts of their own build.
    const build = dev ? "development" : readFileSync(`${serverDistDir}/../BUILD_ID`, "utf8");
    cache = Cache.open("next", { capacity: "256MiB" }).namespace(build);
  }

  async get(key, { tags = [], softTags = [] }) {
    if (cache === undefined) return null;
    // A fetch result also depends on the tags of whoever reads it, such as those of revalidatePath. For each of them, an
    // entry records since when it has not been revalidated.
    const validSince = tag => cache.getOrSet(`tag:${tag}`, () => Date.now(), { tags: [tag] });
    const since = Math.max(0, ...(await Promise.all([...tags, ...softTags].map(validSince))));
    const entry = cache.get(key);
    return entry?.lastModified >= since ? entry : null;
  }

  async set(key, value, { tags = [], cacheControl }) {
    const pageTags = value?.headers?.["x-next-cache-tags"]?.split(",") ?? [];
    cache?.set(key, { value, lastModified: Date.now(), cacheControl }, { tags: [...tags, ...pageTags] });
  }

  async revalidateTag(tags) {
    for (const tag of [tags].flat()) cache?.deleteByTag(tag);
  }

  resetRequestCache() {}
}
