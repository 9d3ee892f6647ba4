// Uses the names of options and results that this release added, and saves a map with a dead ref. An unknown option would
// cause a warning, which fails the test.
import { type ObjectRef, type PlasmidError, Store } from "plasmid-store";
import { Channel } from "plasmid-store/channel";
import { Decoder, decode, encode } from "plasmid-store/codec";
import { SharedMap } from "plasmid-store/collections";
import { load, save } from "plasmid-store/snapshot";
import { RateLimiter } from "plasmid-store/sync";

const say = (what: string, value: unknown) => console.log(`${what}: ${JSON.stringify(value)}`);
const keys = (what: string, value: object) => console.log(`keys ${what}: ${Object.keys(value).sort().join(" ")}`);
const codeOf = (work: () => unknown) => Promise.try(work).catch((error: PlasmidError) => error.code);
const small = { capacity: "4MiB", lifetime: "last-close" } as const;

using store = Store.open("structures", { ...small, lockTimeout: "1m", fullTimeout: 100 });
say("timeout", [
  await codeOf(() => store.get("missing", { timeout: 1 })),
  await codeOf(() => store.getSync("missing", { timeout: "1ms" })),
  (await store.wait(["missing"], { timeout: 1 })).ready,
  await store.updateAsync<number>("visits", async (old = 0) => old + 1, { timeout: "1m", pin: "name" }),
]);
say("the old name wins", await codeOf(() => store.get("missing", { timeout: "1h", timeoutMs: 1 })));
say("ttl", store.peek(store.parse(store.put("exported").export({ ttl: "1h" }))));
say("maxWork", [decode(encode([1]), { maxWork: "1s" }), new Decoder({ maxWork: 1000 }).decode(encode([2]))]);

using settings = store.put({ vat: 0.19 }, { name: "settings", pin: true });
const info = [...store.objects()].find(({ name }) => name === "settings")!;
keys("object", info);
keys("thisProcess", info.thisProcess);
say("object", [store.peek(settings), info.createdAt instanceof Date, info.pinned.permanent, info.thisProcess.hasRefs]);
say("spillDirectories", store.stats().spillDirectories);
say("overflows", new RateLimiter(store, "api", { limit: 3, window: "1h", keys: 16 }).stats().overflows);

using jobs = Channel.open<string>(store, "jobs");
const { promise: handled, resolve } = Promise.withResolvers<string>();
const consumer = jobs.each(value => resolve(value));
await jobs.send("first");
say("handled", await handled);
await consumer.stop({ timeout: "1m" });

type Stock = SharedMap<string, number | ObjectRef>;
const photo = store.put("photo");
const rows = Array.from({ length: 2000 }, (_, i): [string, number] => [`sku-${i}`, i]);
store.put(SharedMap.from<string, unknown>([["photo", photo], ...rows]), { name: "stock", pin: "name" });
store.free(photo);
for (let i = 1; i <= 3; i++) store.update<Stock>("stock", old => old!.with([[`sku-${i}`, -i]]));

const saved = await save(store, "structures.save");
keys("save", saved);
say("save", [saved.skipped === saved.left, saved.missing, saved.incomplete]);
using restored = Store.open("restored", small);
await load(restored, "structures.save", { once: true });
const stock = restored.peek<Stock>("stock")!;
say("loaded", [stock.size, stock.get("sku-3"), stock.get("sku-4")]);
say("dead ref", await codeOf(() => restored.get(stock.get("photo") as ObjectRef)));
