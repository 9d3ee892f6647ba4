import { describe, expect, test } from "bun:test";
import assert, { AssertionError } from "node:assert";
import { Dirent, readdirSync, Stats, statSync } from "node:fs";
import { decode, deregisterSerializer, encode, registerSerializer } from "../../../src/codec/index.ts";
import { name, unnameAfterEach } from "../named.ts";
import { decodeError, encodeError } from "../refused.ts";

unnameAfterEach();

/** Node's types declare the constructor private. */
const StatsClass = Stats as unknown as new () => Stats;
const REDUCE = Symbol.for("plasmid.reduce");

function thrownBy(work: () => unknown): Error {
  try {
    work();
  } catch (error) {
    return error as Error;
  }
  throw new Error("nothing was thrown");
}

for (const options of [undefined, { code: true }]) {
  describe(`objects of Node.js and Bun classes, ${options === undefined ? "as data" : "with code"}`, () => {
    const round = <T>(value: T): T => decode(encode(value, options), options) as T;

    test("Stats keep their class, times and kind of file, with numbers or BigInts", () => {
      const stats = statSync(import.meta.dir);
      const exact = statSync(import.meta.path, { bigint: true });
      void stats.mtime;
      const [one, two] = round([Object.freeze(stats), exact] as const);
      expect([one instanceof Stats, Object.isExtensible(one), one.isDirectory(), one.isFile()]).toEqual([
        true,
        true,
        true,
        false,
      ]);
      expect([two.constructor, two.isDirectory(), two.isFile()]).toEqual([exact.constructor, false, true]);
      expect([one.mtime, two.mtimeNs, two.ctime]).toEqual([stats.mtime, exact.mtimeNs, exact.ctime]);
    });

    test("a Dirent keeps its kind of file and its own properties", () => {
      const entries = Array.from(
        { length: 8 },
        (_, kind) => new (Dirent as unknown as new (...args: unknown[]) => Dirent)("a", kind, "/b"),
      );
      entries.push(...readdirSync("/dev", { withFileTypes: true }).slice(0, 5));
      Object.assign(entries[1]!, { seen: true });
      const kinds = (entry: Dirent) => [
        entry.isFile(),
        entry.isDirectory(),
        entry.isSymbolicLink(),
        entry.isFIFO(),
        entry.isSocket(),
        entry.isCharacterDevice(),
        entry.isBlockDevice(),
      ];
      const back = round(entries);
      expect(back).toStrictEqual(entries);
      expect(back.map(kinds)).toEqual(entries.map(kinds));
      expect(back[0]).toBeInstanceOf(Dirent);
    });

    test("an AssertionError keeps its class, message, stack and details", () => {
      const error = thrownBy(() => assert.deepStrictEqual({ a: 1 }, { a: 2 })) as AssertionError;
      const back = round(error);
      expect(back).toBeInstanceOf(AssertionError);
      expect([back.message, back.stack, back.code, back.actual, back.operator]).toEqual([
        error.message,
        error.stack,
        error.code,
        { a: 1 },
        "deepStrictEqual",
      ]);
    });

    test("a result of Bun.sql keeps its rows and details, and an error keeps its class", async () => {
      await using sql = new Bun.SQL("sqlite://:memory:");
      const rows = await sql`select 1 as a, 'x' as b`;
      const back = round(rows);
      expect([back.constructor, back.length, back[0], back.count, back.command]).toEqual([
        Array,
        1,
        { a: 1, b: "x" },
        1,
        "SELECT",
      ]);
      const error = await sql`selec 1`.catch((error: unknown) => error);
      expect(round(error)).toBeInstanceOf(Bun.SQL.SQLiteError);
    });
  });
}

test("a registered serializer for Stats replaces the codec's own", () => {
  registerSerializer(StatsClass, {
    serialize: stats => stats.size,
    deserialize: size => Object.assign(new (class {})(), { size }) as Stats,
  });
  try {
    const bytes = encode(statSync(import.meta.path));
    expect(Buffer.from(bytes).includes("node:fs")).toBe(false);
    expect(Object.keys(decode(bytes) as object)).toEqual(["size"]);
  } finally {
    deregisterSerializer(StatsClass);
  }
});

test("a message can't call the constructor of AssertionError, which may take long", () => {
  class Attack {
    [REDUCE]() {
      return [AssertionError, [{ actual: "a", expected: "b", operator: "strictEqual" }]];
    }
  }
  expect(decodeError(encode(new Attack())).message).toContain("invalid contents for extension type");
});

test("a subclass of Dirent is refused", () => {
  class Entry extends Dirent {}
  name("Entry", Entry);
  expect(encodeError(new (Entry as unknown as new (...args: unknown[]) => Dirent)("a", 1, "/")).message).toContain(
    "Dirent",
  );
});
