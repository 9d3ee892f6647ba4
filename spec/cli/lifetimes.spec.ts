import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { SharedMap } from "../../src/collections/index.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { evictByFilling } from "../support/filler.ts";
import { temporaryFolder } from "../support/program.ts";
import { output, run } from "./plasmid.ts";

cleanUpAfterEach();

test.each([
  [[], true],
  [["--no-pin"], false],
])(
  "every object that a command names stays, unless it opts out: %j",
  async (option, stays) => {
    using folder = temporaryFolder("lifetimes");
    const file = join(folder.path, "bytes");
    writeFileSync(file, new Uint8Array(100_000));
    const store = freshStore();
    const plasmid = (args: string[], input?: string) => output([...args, "--store", store.name, ...option], input);
    // The command decides, whatever the previous version had.
    for (const name of ["merged", "removed"])
      store.put(SharedMap.from({ a: 1, b: 2 }), { name, pin: !stays && "name" })[Symbol.dispose]();
    await Promise.all([
      plasmid(["put", "file", file]).then(() => plasmid(["cp", "file", "--to", store.name, "--as", "copy"])),
      plasmid(["put", "value", "--json"], "[1]"),
      plasmid(["put", "merged", "--key", "id", "--merge"], '{"id":"c"}'),
      plasmid(["rm", "removed", "--key", "a"]),
    ]);
    const names = ["file", "copy", "value", "merged", "removed"];
    expect(names.filter(name => store.contains(name))).toEqual(names);
    evictByFilling(store);
    expect(names.filter(name => store.contains(name))).toEqual(stays ? names : []);
  },
  60_000,
);

test("cp pins a copy without a name and prints its ref, and its contents go with it", async () => {
  const [from, to] = [freshStore(), freshStore()];
  using ref = from.put([from.put("inner")]);
  const text = (await output(["cp", String(ref), "--store", from.name, "--to", to.name])).trim();
  expect(to.stats()).toMatchObject({ objects: 2, evictable: 0 });
  await output(["unpin", text, "--store", to.name]);
  expect(to.stats().objects).toBe(0);
});

test("--no-pin is refused where it would do nothing", async () => {
  const at = ["--no-pin", "--store", freshStore().name];
  const ran = await Promise.all([run(["rm", "x", ...at]), run(["put", "x", "--pin-name", ...at], "x")]);
  for (const result of ran) expect(result).toMatchObject({ code: 2, err: expect.stringContaining("--no-pin") });
});
