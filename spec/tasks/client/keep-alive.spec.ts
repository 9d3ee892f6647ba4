/** Pools with `keepAlive: false`. No program here closes its pool, so one that kept its process alive would hang. */
import { afterAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ServeProcess } from "../../server/serve.ts";
import { outputOf } from "../../support/child-output.ts";
import { until } from "../../support/until.ts";
import { AppFolder } from "../app-folder.ts";

const app = new AppFolder({
  "tasks.js": `import { appendFileSync } from "node:fs";
    import { setTimeout } from "node:timers/promises";
    import { actor, task } from "plasmid-store/tasks";
    // Longer than the pool waits after a call in any case.
    export const note = task(import.meta, "note", async (file, text) => appendFileSync(file, await setTimeout(300, text)));
    export const leave = task(import.meta, "leave", (file, text) => void note.submit(file, text));
    export const Notes = actor(import.meta, "Notes", class { note = async (file, text) => appendFileSync(file, await setTimeout(300, text)); });
    export const Flusher = actor(import.meta, "Flusher", class {
      constructor(file) { this.file = file; }
      async [Symbol.asyncDispose]() { appendFileSync(this.file, await setTimeout(50, "disposed")); }
    });
    export const endless = task(import.meta, "endless", function* () { for (;;) yield 1; });`,
  // Nothing is awaited at the top level, which would keep Bun alive.
  "main.js": `import { Pool } from "plasmid-store/tasks";
    import { endless, Flusher, leave, note, Notes } from "./tasks.js";
    const [file, kind, scene] = process.argv.slice(2);
    const options = { capacity: "4MiB", lifetime: "last-close", workers: 1, keepAlive: false };
    const scenes = {
      idle() {},
      subtask: () => void leave.submit(file, "subtask"),
      async actor(pool) {
        await pool.run(note, file, "run, ");
        await (await Notes.create())[Symbol.asyncDispose]();
        globalThis.notes = await Notes.create();
        notes.call.note(file, "actor");
      },
      dispose: async () => (globalThis.flusher = await Flusher.create({ name: "flusher", args: [file] })),
      stream: () => (globalThis.stream = endless.submit()),
      close: pool => pool.run(note, file, "run").then(() => pool.close()),
    };
    (kind === "own" ? Pool.open("own", options) : Pool.connect("main", { keepAlive: false }))
      .then(scenes[scene])
      .then(() => console.log("done"));`,
  "package.json": '{ "type": "module" }',
});
const server = await ServeProcess.start(app.stores.path, ["--capacity=16MiB", "--workers=1", "--modules", app.path]);

afterAll(async () => {
  await server[Symbol.asyncDispose]();
  app[Symbol.dispose]();
});

describe.each(["own", "connected"])("a program with its %s pool exits once no call is pending", kind => {
  test.each([
    ["idle", ""],
    ["subtask", "subtask"],
    ["actor", "run, actor"],
    ["dispose", "disposed"],
    ["stream", ""],
    ["close", "run"],
  ])(
    "%s",
    async (scene, written) => {
      const file = join(app.path, `${kind}-${scene}`);
      await Bun.write(file, "");
      const child = app.spawn([process.execPath, "main.js", file, kind, scene]);
      expect(await outputOf(child)).toMatchObject({ stdout: "done\n", stderr: "" });
      // A server stops the actors of a client after its exit.
      if (kind === "connected" && scene === "dispose") await until(() => readFileSync(file, "utf8") !== "");
      expect([await child.exited, readFileSync(file, "utf8")]).toEqual([0, written]);
    },
    60_000,
  );
});
