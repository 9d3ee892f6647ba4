// Stores instances, constants, errors and functions under their automatic names, and reads them after their module has moved.
import { execFileSync } from "node:child_process";
import { mkdirSync, renameSync, writeFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { type PlasmidError, Store } from "plasmid-store";
import { Cache } from "plasmid-store/cache";
import { Channel } from "plasmid-store/channel";
import { decode, encode, type Name, OpaqueValue } from "plasmid-store/codec";
import { SharedMap } from "plasmid-store/collections";

const say = (what: string, value: unknown) => console.log(`${what}: ${JSON.stringify(value)}`);
const codeOf = (work: () => unknown) => Promise.try(work).catch((error: PlasmidError) => error.code);
const importFile = (path: string) => import(pathToFileURL(path).href);
const small = { capacity: "4MiB", lifetime: "last-close" } as const;

const MONEY = `
  export class Currency {
    static EUR = new Currency("EUR");
    static USD = new Currency("USD");
    constructor(code) { this.code = code; }
  }
  export class Money {
    static ZERO = Object.freeze(new Money(0));
    constructor(cents) { this.cents = cents; }
    get euros() { return this.cents / 100; }
  }
  export class PaymentError extends RangeError {
    missing = new Money(250);
  }
  export function double(money) { return new Money(2 * money.cents); }`;

async function write(): Promise<void> {
  mkdirSync("src");
  writeFileSync("package.json", JSON.stringify({ name: "shop", type: "module" }));
  writeFileSync("src/money.js", MONEY);
  const { Currency, double, Money, PaymentError } = await importFile("src/money.js");
  using store = Store.open("shop", small);
  const copy = <T,>(value: T) => store.peek(store.put(value))!;

  const price = new Money(700);
  say("instance", [copy(price) instanceof Money, copy(price) === price, copy(price).euros]);
  say("constants", [copy(Money.ZERO) === Money.ZERO, copy({ in: Currency.USD }).in === Currency.USD]);
  say("functions", [copy(double) === double, copy(Money) === Money, copy(Float32Array) === Float32Array]);
  const error = copy(new PaymentError("declined"));
  say("error", [error instanceof PaymentError, error.message, error.missing.euros]);
  say("collection", copy(SharedMap.from([["tea", price]])).get("tea").euros);
  say("not exported", await codeOf(() => store.put(new (class Hidden {})())));

  using payments = Channel.open(store, "payments", { capacity: 4 });
  await payments.send(price);
  await payments.end();
  for await (const payment of payments) say("channel", payment instanceof Money);

  const bytes = encode(price, { automaticNames: true });
  say("automaticNames", decode(bytes, { automaticNames: true }) instanceof Money);
  say("without automaticNames", [await codeOf(() => encode(price)), await codeOf(() => decode(bytes))]);

  using cache = Cache.open("prices", small);
  // A cache without a type argument infers the result's type.
  const computed: { price: { euros: number } } = await cache.getOrSet("tea", () => ({ price }));
  say("cache", [computed.price.euros, (cache.get("tea") as { price: unknown }).price instanceof Money]);

  store.put(price, { name: "price", pin: "name" });
  const readIn = (role: string) => process.stdout.write(execFileSync(process.execPath, [process.argv[1]!, role]));
  readIn("imports");
  renameSync("src/money.js", "src/prices.js");
  readIn("moved");
}

function readWith(what: string, options: Pick<Parameters<typeof Store.open>[1] & {}, "imports" | "resolve" | "unknown">) {
  using store = Store.open("shop", options);
  using cache = Cache.open<{ price: unknown }>("prices", options);
  const describe = (price: unknown) => (price instanceof OpaqueValue ? "opaque" : (price as { euros: number }).euros);
  say(what, [describe(store.peek("price")), describe(cache.get("tea")!.price)]);
}

async function readMoved(): Promise<void> {
  using store = Store.open("shop");
  say("missing", await codeOf(() => store.peek("price")));
  readWith("unknown", { unknown: "keep" });
  const { Money } = await importFile("src/prices.js");
  readWith("resolve", { resolve: ({ name }: Name) => (name === "Money" ? Money : undefined) });
}

if (process.argv[2] === "imports") readWith("imports", { imports: ["./src/money.js"] });
else if (process.argv[2] === "moved") await readMoved();
else await write();
