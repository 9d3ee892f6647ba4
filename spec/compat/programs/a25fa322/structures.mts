// Uses the options and results that this release added, and the values that need no registration since it. An unknown option
// would cause a warning, which fails the test.
import { EventEmitter } from "node:events";
import Keyv from "keyv";
import { type PlasmidError, Store } from "plasmid-store";
import { Cache } from "plasmid-store/cache";
import { decode, encode, inspectSerializability } from "plasmid-store/codec";
import { KeyvPlasmid } from "plasmid-store/keyv";
import { load, save } from "plasmid-store/snapshot";

const say = (what: string, value: unknown) => console.log(`${what}: ${JSON.stringify(value)}`);
const keys = (what: string, value: object) => console.log(`keys ${what}: ${Object.keys(value).sort().join(" ")}`);
const codeOf = (work: () => unknown) => Promise.try(work).catch((error: PlasmidError) => error.code);
const small = { capacity: "4MiB", lifetime: "last-close" } as const;

/** Returns the codes of the warnings that `work` causes, instead of printing them. */
async function warningsOf(work: () => unknown): Promise<unknown[]> {
  const { emitWarning } = process;
  const codes: unknown[] = [];
  process.emitWarning = (_, ...details: unknown[]) => void codes.push(JSON.stringify(details).match(/PLASMID_\w+/)?.[0]);
  await Promise.try(work).finally(() => (process.emitWarning = emitWarning));
  return codes;
}

using store = Store.open("structures", small);
const copy = <T,>(value: T) => store.peek(store.put(value))!;

const form = new FormData();
for (const tag of ["a", "b"]) form.append("tag", tag);
say("FormData", copy(form).getAll("tag"));
const url = new URL("https://example.com/?page=1");
const link = copy({ url, query: url.searchParams });
link.query.set("page", "2");
say("searchParams", link.url.href);
say("empty prototype", copy(Object.assign(Object.create(Object.create(null)), { page: "1" })));

class PaymentError extends RangeError {
  status = 402;
}
const error = copy(new PaymentError("declined"));
say("error", [error instanceof RangeError, error.message, error.status]);
say("plainErrors", await codeOf(() => encode(new PaymentError("declined"), { plainErrors: false })));

const cart = {
  net: 10,
  get gross() {
    return 2 * this.net;
  },
};
const sent = decode(encode({ cart, isArray: Array.isArray, EventEmitter }, { code: true }), { code: true }) as {
  cart: typeof cart;
  isArray: unknown;
  EventEmitter: unknown;
};
sent.cart.net = 20;
say("code", [sent.cart.gross, sent.isArray === Array.isArray, sent.EventEmitter === EventEmitter]);
const report = inspectSerializability({ double: (x: number) => 2 * x }, { stream: null });
keys("inspectSerializability", report);
say("inspectSerializability", [report.ok, report.needsCode.length, report.losses.length]);

store.put([1, 2], { name: "weights", pin: "name" });
say("unsafeReuse", store.current("weights", { retireAfter: "1h", unsafeReuse: true }).value);
store.put(1, { name: "visits", pin: "name" });
say("update", await warningsOf(() => store.update("visits", () => undefined)));

await save(store, "structures.save");
using restored = Store.open("restored", small);
restored.put([3], { name: "weights", pin: "name" });
const loadOnce = async () => say("conflicts", (await load(restored, "structures.save", { once: true })).conflicts);
say("load", [await warningsOf(loadOnce), restored.peek("weights")]);

using cache = Cache.open("pages", { ...small, maxObjects: 128 });
cache.set("home", "<p>");
say("cache", cache.get("home"));
const adapter = new KeyvPlasmid({ name: "sessions", ...small, maxObjects: 128 });
const sessions = new Keyv({ store: adapter, namespace: "users" });
await sessions.set("1", "Ada");
say("keyv", [adapter.namespace, await sessions.get("1")]);
await sessions.disconnect();
