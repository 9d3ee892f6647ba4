// Uses every method, option and result of the stores of the first released version.
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  Draft,
  type HolderSummary,
  Lease,
  type ObjectEvent,
  type ObjectInfo,
  ObjectRef,
  type OpenOptions,
  type PutOptions,
  type Size,
  type SpillOptions,
  Store,
  type StoreStats,
  type SubscribeOptions,
  Subscription,
  type Target,
  type Usage,
  type View,
  type ViewConstructor,
  type WaitOptions,
} from "plasmid";

const say = (what: string, value: unknown) => console.log(`${what}:`, value);
const keys = (what: string, value: object) => console.log(`keys ${what}: ${Object.keys(value).sort().join(" ")}`);

const spillTo = mkdtempSync(join(tmpdir(), "plasmid-compat-"));
const spill: SpillOptions = { folders: [spillTo], limit: "64MiB", fileBytes: 1 << 20 };
const capacity: Size = "16MiB";
const options: OpenOptions = {
  capacity,
  maxObjects: 5_000,
  maxClients: 8,
  lifetime: "explicit",
  lockTimeoutMs: 5_000,
  fullTimeoutMs: 100,
  quota: "12MiB",
  spill,
  code: true,
  callSites: true,
  readonly: "copy",
};
const name = `compat/${process.pid}`;
const directory = `/dev/shm/plasmid-compat-${process.pid}`;
const store = Store.open(name, { ...options, directory });
say("opened", [store.name === name, store.closed, Store.list({ directory }).length]);

// Putting and getting.
const put: PutOptions = { name: "numbers", replace: true, pin: true };
const ref: ObjectRef<Float64Array> = store.put(Float64Array.of(1, 2, 3), put);
const target: Target<Float64Array> = ref;
const waiting: WaitOptions = { timeoutMs: 1_000, signal: new AbortController().signal };
say("get", (await store.get(target, waiting)).join());
say(
  "get many",
  (await store.get<Float64Array>(["numbers", ref])).map(value => value.length),
);
say("getSync", store.getSync<Float64Array>("numbers", { timeoutMs: 1_000 })[1]);
say("peek", [store.peek<Float64Array>("numbers")?.[2], store.peek("nothing")]);
say("putMany", await store.get(store.putMany(["a", "b"], { names: ["first", undefined], pin: false })));
say("putAsync", await store.get(await store.putAsync({ later: new Date(0) }, { name: "later", timeoutMs: 1_000 })));
say("contains", [store.contains("first"), store.contains(ref), store.contains("nothing")]);
say("find", [store.find("numbers")?.equals(ref), store.find("nothing")]);
const { ready, pending } = await store.wait([ref, "nothing"], { count: 1, timeoutMs: 100 });
say("wait", [ready.length, pending.length]);

// Refs.
const text = ref.export();
say("export", /^plasmid:[0-9a-f]{32}@\d+$/.test(text));
say("parse", [store.parse<Float64Array>(text).equals(ref), ObjectRef.parse(text).equals(ref)]);
say("text", [String(ref) === text, JSON.parse(JSON.stringify({ ref })).ref === text, ref.toJSON() === text]);
say("inspect", Bun.inspect(ref) === `ObjectRef(${text})`);
store.unpin(ref);
store.pin(ref);
store.refresh("first");
say("refs in values", (await store.get(store.put({ ref }))).ref.equals(ref));

// Drafts and leases.
const type: ViewConstructor<Float32Array<ArrayBuffer>> = Float32Array;
const draft: Draft<Float32Array<ArrayBuffer>> = store.allocate(type, 10_000, { name: "draft" });
const view: View = draft.view;
draft.view.fill(0.5);
say("draft", [draft instanceof Draft, view.length, draft.sealed, draft.ref.equals(draft.seal()), draft.sealed]);
store.allocateUnsafe(Uint8Array, 100).abort();
{
  using lease: Lease<Float32Array> = store.lease<Float32Array>("draft");
  say("lease", [lease instanceof Lease, lease.value[9_999], lease.released]);
  lease.release();
  say("released", lease.released);
}

// Events.
const subscribing: SubscribeOptions = { kinds: ["seal", "free"], existing: false, buffer: 100, signal: waiting.signal };
const subscription: Subscription = store.subscribe(subscribing);
const told = store.put("told", { name: "told" });
say("free", [store.free(told), store.free("nothing")]);
const events: ObjectEvent[] = [];
for await (const event of subscription) {
  events.push(event as ObjectEvent);
  if (events.length === 2) break;
}
say("next", await subscription.next());
say("events", [subscription instanceof Subscription, ...events.map(event => `${event.kind} ${event.name}`)]);
keys("event", events[0]!);

// Looking at it.
const info: ObjectInfo = [...store.objects()].find(object => object.name === "numbers")!;
keys("object", info);
say("object", [info.state, info.pins > 0, info.mine.handled, typeof info.site]);
const stats: StoreStats = store.stats();
keys("stats", stats);
say("stats", [stats.capacity, stats.maxObjects, stats.maxClients, stats.clients, stats.quota]);
const holders: HolderSummary[] = store.holders();
keys("holders", holders[0]!);
keys("holder", store.holders("numbers")[0]!);
const usage: Usage[] = store.usage();
keys("usage", usage.find(row => row.pid === process.pid)!);
store.check();
say("trim", typeof store.trim());

// The end.
store.close();
say("closed", store.closed);
{
  using again = Store.open(name, { directory, mustExist: true });
  say("pinned", again.peek<Float64Array>("numbers")?.join());
}
Store.destroy(name, { directory });
say("destroyed", Store.list({ directory }));
rmSync(directory, { recursive: true });
rmSync(spillTo, { recursive: true });
say("gone", existsSync(directory));
