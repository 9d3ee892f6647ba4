// Uses what this release added to pools: overflow, `keepAlive`, arrays of refs, and classes that a worker imports itself.
import { mkdirSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { PlasmidError } from "plasmid-store";
import { actor, isWorker, Pool, task } from "plasmid-store/tasks";

const say = (what: string, value: unknown) => console.log(`${what}: ${JSON.stringify(value)}`);
const MIB = 2 ** 20;

interface Money {
  plus(cents: number): Money;
  check(): void;
  cents: number;
}

const filled = task(import.meta, "filled", (bytes: number) => new Uint8Array(bytes).fill(7));
const length = task(import.meta, "length", (bytes: Uint8Array) => bytes.length);
const addFee = task(import.meta, "addFee", (money: Money) => money.plus(30));
const check = task(import.meta, "check", (money: Money) => money.check());
class Till {
  open() {
    return "open";
  }
}
const Tills = actor(import.meta, "Tills", Till);

if (!isWorker) {
  mkdirSync("tmp");
  process.env.TMPDIR = resolve("tmp");
  const warnings = new Set<unknown>();
  process.emitWarning = (_, ...details: unknown[]) => void warnings.add(JSON.stringify(details).match(/PLASMID_\w+/)?.[0]);
  writeFileSync("package.json", JSON.stringify({ name: "shop", type: "module" }));
  writeFileSync(
    "money.js",
    `export class PaymentError extends Error {}
    export class Money {
      constructor(cents) { this.cents = cents; }
      plus(cents) { return new Money(this.cents + cents); }
      check() { throw new PaymentError("declined"); }
    }`,
  );
  const { Money, PaymentError } = await import(pathToFileURL("money.js").href);
  const options = { workers: 1, capacity: "4MiB", lifetime: "last-close" } as const;
  {
    await using pool = await Pool.open("strict", { ...options, overflow: false });
    say("overflow: false", await pool.run(length, new Uint8Array(5 * MIB)).catch((error: PlasmidError) => error.code));
  }

  // This pool is never closed.
  const pool = await Pool.open("tasks", { ...options, keepAlive: false });
  const total = await pool.run(addFee, new Money(700));
  say("instance", [total instanceof Money, total.cents]);
  say("error", await pool.run(check, total).catch((error: Error) => error.cause instanceof PaymentError));

  const same: number[] = await pool.get([1, 2].map(bytes => length.submit(new Uint8Array(bytes))));
  const [count, bytes]: readonly [number, Uint8Array] = await pool.get([length.submit(new Uint8Array(3)), filled.submit(1)]);
  say("get", [same, count, [...bytes]]);

  {
    await using till = await Tills.create({ cpus: 0 });
    say("actor", [await till.open(), typeof Reflect.get(till, "onModuleInit")]);
  }

  say("an argument overflows", [await pool.run(length, new Uint8Array(5 * MIB)), [...warnings]]);
  const result = await pool.run(filled, 5 * MIB);
  say("a result overflows", [result.length, result.at(-1)]);
  pool.run(length, new Uint8Array(9)).then(value => say("keepAlive", value));
}
