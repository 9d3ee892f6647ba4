/** The first tasks of a module that travels as a bundle. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { type ConnectedPool, Pool, task } from "../../src/tasks/index.ts";
import { withoutDirectory } from "../support/directory.ts";
import { temporaryFolder } from "../support/program.ts";
import { TestCluster, until } from "./cluster.ts";

const MIB = 2 ** 20;
const OPTIONS = ["--capacity", "16MiB", "--workers", "1"];

describe.skipIf(withoutDirectory)("a bundle", () => {
  const folder = temporaryFolder("bundles");
  let cluster: TestCluster;
  let pool: ConnectedPool;
  beforeAll(async () => {
    mkdirSync(join(folder.path, "node_modules"));
    symlinkSync(root, join(folder.path, "node_modules", "plasmid-store"));
    cluster = await TestCluster.start(1, [...OPTIONS, "--modules", folder.path]);
    await cluster.add([...OPTIONS, "--allow-code", "--resources", "gpu=1"]);
    for (const { connection } of cluster.nodes) await until(async () => (await connection.nodes()).length === 2);
    pool = await Pool.connect("main", { directory: cluster.nodes[0]!.folder.path });
  }, 60_000);
  afterAll(async () => {
    await pool?.close();
    await cluster?.[Symbol.asyncDispose]();
    folder[Symbol.dispose]();
  });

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

  test("keeps the order of tasks that are submitted while it travels", async () => {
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
