/** The first tasks of a module that travels as a bundle. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { type ConnectedPool, Pool, type Task, task } from "../../../src/tasks/index.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { temporaryFolder } from "../../support/program.ts";
import { echo, place, relay } from "../bundled.ts";
import { TestCluster, type TestNode, workerOf } from "../cluster.ts";

const MIB = 2 ** 20;
const OPTIONS = ["--capacity", "16MiB", "--workers", "1"];

let folder: ReturnType<typeof temporaryFolder>;
let cluster: TestCluster;
let first: TestNode;
let other: TestNode;
let pool: ConnectedPool;
beforeAll(async () => {
  if (withoutDirectory) return;
  folder = temporaryFolder("bundles");
  mkdirSync(join(folder.path, "node_modules"));
  symlinkSync(root, join(folder.path, "node_modules", "plasmid-store"));
  cluster = await TestCluster.start(1, [...OPTIONS, "--modules", folder.path, "--modules", join(root, "spec")]);
  [first] = cluster.nodes as [TestNode];
  other = await cluster.add([...OPTIONS, "--allow-code", "--resources", "gpu=1"]);
  await cluster.untilComplete();
  pool = await Pool.connect("main", { directory: first.folder.path });
}, 60_000);
afterAll(async () => {
  await pool?.close();
  await cluster?.[Symbol.asyncDispose]();
  folder?.[Symbol.dispose]();
});

test.skipIf(withoutDirectory)(
  "a node without a module receives it as a bundle if the node accepts code",
  async () => {
    const near = pool.store.parse(String(other.store.put(new Uint8Array(100_000), { pin: true })));
    // The types of the package and of its sources are not the same.
    const placed = place as unknown as Task<[string], [number, string]>;
    expect(await pool.get(placed.with({ near }).submit("a"))).toEqual([await workerOf(other), "a in a bundle"]);
    // Workers use either the module itself or its bundle, and never both.
    expect(await pool.get(placed.submit("b"))).toEqual([await workerOf(first), "b in a bundle"]);
    const [said, stack] = await pool.get((echo as unknown as Task<[string], string[]>).with({ near }).submit("c"));
    expect(said).toBe("c in a bundle");
    expect(stack).toContain(`(${join(import.meta.dir, "../bundled.ts")}:`);
    // An actor of the bundle submits its tasks, and creates its actors.
    const relayed = (relay as unknown as Task<[string], string>).with({ near }).submit("e");
    expect(await pool.get(relayed)).toBe("e in a bundle in a bundle");
    await Bun.write(join(folder.path, "node_modules/@some/addon/index.js"), 'require("./binding.node");');
    await Bun.write(join(folder.path, "node_modules/@some/addon/binding.node"), "machine code");
    const path = join(folder.path, "module.ts");
    await Bun.write(path, 'import "@some/addon";');
    const native = task({ path } as ImportMeta, "native", () => 0, { resources: { gpu: 1 } });
    await expect(pool.get(native.submit())).rejects.toThrow(
      /^Node .+ needs native code, which cannot be sent to another node: @some\/addon\./,
    );
    const missing = placed.with({ resources: { tpu: 1 } }).submit("d");
    await expect(pool.get(missing)).rejects.toThrow('needs 1 of "tpu", which no live node has');
  },
  60_000,
);

describe.skipIf(withoutDirectory)("a bundle", () => {
  /** A task of a new module with a text of so many bytes. Only the other node can run it. It appends its number to `file`. */
  async function newTask(name: string, bytes: number) {
    const [path, file] = [`${name}.ts`, name].map(part => join(folder.path, part)) as [string, string];
    await Bun.write(
      path,
      `import { task } from "plasmid-store/tasks"; import { appendFileSync } from "node:fs";
      const text = "${"x".repeat(bytes)}";
      task(import.meta, "note", i => { appendFileSync(${JSON.stringify(file)}, i + "\\n"); return text.length; });`,
    );
    return { file, note: task({ path } as ImportMeta, "note", (_: number) => 0, { resources: { gpu: 1 } }) };
  }

  test("is stored once for many tasks", async () => {
    const { note } = await newTask("many", MIB / 2);
    const lengths = await pool.store.get(Array.from({ length: 100 }, (_, i) => note.submit(i)));
    expect(new Set(lengths)).toEqual(new Set([MIB / 2]));
    expect(pool.store.stats().used).toBeLessThan(3 * MIB);
  });

  test("keeps the order of tasks that are submitted while it is being transferred", async () => {
    const { note, file } = await newTask("order", 100);
    const refs = [];
    for (let i = 0; i < 100; i++) {
      refs.push(note.submit(i));
      await Bun.sleep(1);
    }
    await pool.store.get(refs);
    expect(readFileSync(file, "utf8")).toBe(refs.map((_, i) => `${i}\n`).join(""));
  });

  test("waits for space in the store", async () => {
    const { note } = await newTask("full", MIB);
    const draft = await pool.store.allocateAsync(Uint8Array, 15 * MIB);
    const length = note.submit(0);
    await Bun.sleep(1000);
    draft.abort();
    expect(await pool.get(length)).toBe(MIB);
  });
});
