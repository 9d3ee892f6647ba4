import { afterAll, expect, test } from "bun:test";
import { join } from "node:path";
import { Definitions } from "../../../src/tasks/protocol/definitions.ts";
import { ServeProcess } from "../../server/serve.ts";
import { AppFolder, report } from "../app-folder.ts";

const IMPORT = 'import { actor, Pool, task, taskContext } from "plasmid-store/tasks";';

const sender = (name: string) => `${IMPORT}
  const label = String("${name}");
  export const Sender = actor(import.meta, "Sender", class { send() { return label; } fail() { throw 1; } });`;

const lazy = (name: string) => `${IMPORT}
  export const work = task(import.meta, "work", () => "${name} " + taskContext().task);`;

const app = new AppFolder({
  "mail.ts": sender("mail"),
  "sms.ts": sender("sms"),
  "first.ts": lazy("first"),
  "second.ts": lazy("second"),
  "only-app.ts": lazy("only-app"),
  "main.ts": `${IMPORT}
    import { Sender as Mail } from "./mail.ts";
    import { Sender as Sms } from "./sms.ts";
    const create = label => actor(import.meta, "Made", class { send() { return label; } });
    const One = create("one");
    const Two = create("two");
    const asTask = task(import.meta, "Sender", () => "task");
    const send = async Type => { await using one = await Type.create(); return await one.send(); };
    const nested = task(import.meta, "nested", async (work, Type) => [await Pool.current.get(work.submit()), await send(Type)]);

    const loaders = [() => import("./first.ts"), () => import("./second.ts")];
    if (import.meta.main) loaders.reverse().unshift(() => import("./only-app.ts"));
    const works = [];
    for (const load of loaders) { works.push((await load()).work); await Bun.sleep(2); }

    if (import.meta.main) {
      const options = { workers: Number(process.argv[2]), capacity: "16MiB", lifetime: "last-close" };
      await using pool = await (process.argv[2] === "server" ? Pool.connect("main") : Pool.open("namesakes", options));
      const refusal = error => /several definitions of "\\w+"/.exec(error.message)?.[0] + " " + error.task;
      await using mail = await Mail.create();
      ${report(`{
        actors: [await mail.send(), await send(Sms), await send(One)],
        late: await send(create("late")).catch(refusal),
        tasks: await Promise.all([asTask, ...works].map(one => pool.get(one.submit()).catch(refusal))),
        nested: await pool.get(nested.submit(works[2], Two)),
        names: [Sms.name, works[1].name, await mail.fail().catch(error => error.message.split(" failed")[0])],
      }`)}
    }`,
});
afterAll(() => app[Symbol.dispose]());

async function bundle(outdir: string, minify: boolean): Promise<string> {
  const entrypoints = [join(app.path, "main.ts")];
  const external = ["plasmid-store"];
  await Bun.build({ entrypoints, outdir: join(app.path, outdir), target: "bun", external, minify });
  return join(outdir, "main.js");
}

const expected = (onlyApp: string) => ({
  actors: ["mail", "sms", "one"],
  late: 'several definitions of "Made" Made',
  tasks: ["task", onlyApp, "second work", "first work"],
  nested: ["first work", "two"],
  names: ["Sender", "work", 'task "Sender.fail"'],
});
const REFUSED = 'several definitions of "work" work';

test("in a bundle, tasks with the same name each run their own code, or are refused if the worker lacks it", async () => {
  expect((await app.run([await bundle("plain", false), "1"])).result).toEqual(expected(REFUSED));
}, 60_000);

test("an inline pool runs every task of a minified bundle", async () => {
  expect((await app.run([await bundle("inline", true), "0"])).result).toEqual(expected("only-app work"));
}, 60_000);

test("a server's workers distinguish tasks with the same name in a bundle", async () => {
  const args = ["--capacity", "16MiB", "--workers", "1", "--modules", app.path];
  await using _server = await ServeProcess.start(app.stores.path, args);
  expect((await app.run([await bundle("served", true), "server"])).result).toEqual(expected(REFUSED));
}, 60_000);

/** Defines a function in a registry, and returns its identity. */
function define(definitions: Definitions<unknown>, code: () => unknown, meta = import.meta): { key: string } {
  let result = { key: "" };
  definitions.add(meta, "f", code, identity => {
    result = identity;
    return code;
  });
  return result;
}

test("a repeated definition that captures nothing keeps its plain name", () => {
  const definitions = new Definitions();
  const keys = [1, 2].map(() => define(definitions, () => Math.random()));
  expect(keys.map(({ key }) => key)).toEqual(["f", "f"]);
});

test("a variable with the name of a global counts as captured", () => {
  const definitions = new Definitions<() => string>();
  const identities = ["one", "two"].map(URL => define(definitions, () => URL));
  expect(identities.map(({ key }) => definitions.find(import.meta.path, key)?.())).toEqual(["one", "two"]);
});

test("a module that is evaluated again replaces its definitions", () => {
  const definitions = new Definitions();
  const evaluation = () => Object.create({ path: "/a.ts" }) as ImportMeta;
  const next = () => 2;
  define(definitions, () => 1, evaluation());
  expect(define(definitions, next, evaluation()).key).toBe("f");
  expect(definitions.find("/a.ts", "f")).toBe(next);
});

test("a plain name is refused where it is ambiguous", () => {
  const definitions = new Definitions();
  for (const code of [() => 1, () => 2]) define(definitions, code);
  expect(definitions.find(import.meta.path, "f")).toBeUndefined();
});

test("a factory that is called indefinitely retains its first and its latest definitions", () => {
  const definitions = new Definitions<() => number>();
  const identities = Array.from({ length: 1002 }, (_, i) => define(definitions, () => i));
  const found = [0, 1, 2, 3, 1001].map(i => definitions.find(import.meta.path, identities[i]!.key)?.());
  expect(found).toEqual([0, undefined, undefined, 3, 1001]);
});
