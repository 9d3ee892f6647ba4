import { expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { decode, encode, OpaqueName } from "../../../src/codec/index.ts";
import { SharedList, SharedMap } from "../../../src/collections/index.ts";
import { readEncoded } from "../../../src/formats/encoded-input.ts";
import { Store } from "../../../src/index.ts";
import { ascending, Money, PaymentError } from "../../codec/automatic/exported.ts";
import { ServeProcess, TestFolder } from "../serve.ts";

setDefaultTimeout(120_000);

const AUTOMATIC = { automaticNames: true };
const TYPE = "application/x-plasmid";

const upload = (server: ServeProcess, value: unknown, query = "replace&pin") =>
  server.fetch(`/v1/stores/main/objects/v?${query}`, {
    method: "PUT",
    headers: { "content-type": TYPE },
    body: encode(value, AUTOMATIC),
  });

/** A value in each place where an upload can have it, with the way to read it back. */
const placesOf = (value: unknown): [unknown, (stored: never) => unknown][] => [
  [value, stored => stored],
  // The server leaves a large body to a converter.
  [[value, "x".repeat(100_000)], stored => stored[0]],
  [SharedMap.from([["k", value]], { sorted: true }), (stored: SharedMap) => stored.sorted && stored.get("k")],
  [SharedList.from([SharedList.from([value])]), (stored: SharedList<SharedList>) => stored.at(0)!.at(0)],
];

test("uploads can't choose classes", async () => {
  using folder = new TestFolder();
  await using server = await ServeProcess.start(folder.path, ["--capacity", "16MiB"]);
  using store = Store.open("main", { directory: folder.path });
  for (const value of [new Money(1), ascending, Float32Array])
    for (const [body] of placesOf(value)) {
      const response = await upload(server, body);
      expect([response.status, await response.text()]).toEqual([400, expect.stringContaining("--allow-classes")]);
    }
  for (const [body, read] of placesOf(new PaymentError(new Money(1)))) {
    expect((await upload(server, body)).ok).toBe(true);
    const error = read(await store.get("v")) as PaymentError;
    expect([error.constructor, error.status, error.amount]).toStrictEqual([Error, 402, { cents: 1 }]);
  }
  store.put(SharedMap.from([["own", new Money(1)]]), { name: "v", replace: true, pin: true });
  expect((await upload(server, new Money(1), "entry=k")).status).toBe(400);
  expect((await upload(server, new PaymentError(), "entry=k")).ok).toBe(true);
  const map = await store.get<SharedMap<string, object>>("v");
  expect([map.get("own")!.constructor, map.get("k")!.constructor]).toEqual([Money, Error]);
});

test("a name in a collection is found in UTF-16 at any offset, and the search is bounded", () => {
  const list = SharedList.from([new OpaqueName("ascending", "auto:shop/m?\ud800")]);
  for (const padding of ["", "x"])
    expect(() => readEncoded(encode([padding, list]), "no")).toThrow("the message names");
  let nested: SharedList = SharedList.from(["auto:"]);
  for (let depth = 0; depth < 9; depth++) {
    const reduced = Reflect.get(nested, Symbol.for("plasmid.reduce")).call(nested);
    nested = SharedList.from([Array.from({ length: 10 }, () => ({ [Symbol.for("plasmid.reduce")]: () => reduced }))]);
  }
  expect(() => readEncoded(encode(nested), "no")).toThrow("repeat their bytes");
});

test("with --allow-classes they can, and downloads keep the names", async () => {
  using folder = new TestFolder();
  await using server = await ServeProcess.start(folder.path, ["--capacity", "16MiB", "--allow-classes"]);
  using store = Store.open("main", { directory: folder.path });
  for (const value of [new Money(1), new PaymentError()])
    for (const [body, read] of placesOf(value)) {
      expect((await upload(server, body)).ok).toBe(true);
      const bytes = await (await server.fetch("/v1/stores/main/objects/v", { headers: { accept: TYPE } })).bytes();
      for (const stored of [await store.get("v"), decode(bytes, AUTOMATIC)])
        expect(read(stored as never)).toBeInstanceOf(value.constructor);
    }
});

test("plasmid put has the same flag", async () => {
  using folder = new TestFolder();
  using store = Store.open("main", { directory: folder.path, capacity: "16MiB" });
  const put = (...flags: string[]) =>
    Bun.spawnSync(
      [
        process.execPath,
        join(root, "src/cli/main.ts"),
        "put",
        "v",
        "--encoded",
        "--pin",
        "--store",
        "main",
        "--directory",
        folder.path,
        ...flags,
      ],
      { stdin: encode(new Money(1), AUTOMATIC) },
    );
  expect(put().stderr.toString()).toContain("add --allow-classes");
  expect(put("--allow-classes").exitCode).toBe(0);
  expect(await store.get("v")).toBeInstanceOf(Money);
});
