// A name is stable across builds and deploys, or its first write warns.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { EACH, Project } from "./project.ts";

setDefaultTimeout(120_000);

const WRITTEN = "export class Money {}";
const LISTED = "class Money {}\nexport { Money };";
const MERGED = `// lib/money.js\n${LISTED}`;
const COMMON_JS = "class Money {}\nexports.Money = Money;";

const UNSTABLE = {
  "dist/chunk-VARXITHX.js": MERGED,
  "dist/chunk-7KQ2M4ZD.js": WRITTEN,
  "dist/server-qzvnkhtr.js": MERGED,
  "dist/money-payments.js": "class t{}export{t as Money};",
  "dist/money-B-x_9kQz.js": `${LISTED}\n//# sourceMappingURL=money-B-x_9kQz.js.map`,
  "dist/money-Cqazxvjy.js": LISTED,
  "dist/D5jWOaqm.js": LISTED,
  "dist/money-BcqjF1ai.cjs": COMMON_JS,
  "dist/main.1a745c43.cjs": COMMON_JS,
  "dist/money-1.2.3.js": WRITTEN,
  "dist/numbered.js": "class Money {}\nexport { Money as Money$1 };",
  "dist/shortened.js": "class t{}export{t};",
  ".output/server/chunks/money.mjs": LISTED,
  "releases/20270104032100/money.js": WRITTEN,
  "releases/42/src/money.js": WRITTEN,
  "dist/1.4.2/money.js": WRITTEN,
  "build-17/money.js": WRITTEN,
  "shop-9360dce/money.js": WRITTEN,
  "node_modules/split/dist/chunk-BVTJVUF5.js": MERGED,
};

const STABLE = {
  "src/user-settings.js": LISTED,
  "src/shop-payments.js": LISTED,
  "src/Entities.js": LISTED,
  "src/ApiTypes.js": LISTED,
  "src/APP_DEFAULTS.js": WRITTEN,
  "src/order.lineItems.js": WRITTEN,
  "src/types-v1alpha1.js": WRITTEN,
  "src/hash-secp256k1.cjs": COMMON_JS,
  "src/chunk.js": LISTED,
  "src/chunks/money.js": WRITTEN,
  "src/releases/v2/money.js": WRITTEN,
  "src/schemas/1.0.0/money.js": WRITTEN,
  "src/short.js": "class V3 {}\nexport { V3 };",
  "api/2024-06-20/money.js": WRITTEN,
  "dist/v1/money.js": WRITTEN,
  "dist/entry.js": MERGED,
  "dist/minified.js": "class t{}export{t as Money};",
  "migrations/20240101120000-money.js": WRITTEN,
  "releases/20270105/money.js": WRITTEN,
  "node_modules/split/dist/index.js": `export * from "./chunk-3LNCYGQA.js";`,
  "node_modules/split/dist/chunks/1.2.3/inner.js": LISTED,
};

// The names of files in src/ are not examined, so each is also tested where a compiler would put it.
for (const [file, text] of Object.entries(STABLE))
  if (/^src\/(?:chunks\/|[^/]+$)/.test(file)) Object.assign(STABLE, { [file.replace("src/", "lib/")]: text });
Object.assign(STABLE, {
  "src/order-V2Schema.js": WRITTEN,
  "src/pdf-ISO32000.js": LISTED,
  "src/driver-ST7789VW.cjs": COMMON_JS,
});

const project = new Project({
  ...UNSTABLE,
  ...STABLE,
  "releases/20270105/package.json": { name: "release", type: "module" },
  "node_modules/split/package.json": { name: "split", version: "1.0.0", type: "module", main: "dist/index.js" },
  "node_modules/split/dist/chunk-3LNCYGQA.js": MERGED,
  "v7/money.js": WRITTEN,
  "app/shared.js": `
    import { Pool, task } from "plasmid-store/tasks";
    export class Money { cents = 1; } export class Row { n = 1; } export class Kept {}
    export class Declined extends Error {}
    export const twice = n => 2 * n, half = n => n / 2;
    export const apply = task(import.meta, "apply", (f, n) => f(n));`,
  "app/one.js": `export * from "./shared.js";`,
  "app/two.js": `import { Money } from "./shared.js"; export const price = () => new Money();`,
});

describe.each(EACH)("on %s", runtime => {
  test("only names that a build or a release has chosen warn, once each, and all are stored", async () => {
    const program = `
      const result = { warned: [], unread: [] };
      for (const file of ${JSON.stringify(Object.keys({ ...UNSTABLE, ...STABLE }))}) {
        const type = Object.values(await import("./" + file)).find(value => typeof value === "function");
        for (let i = 0; i < 2; i++) save([new type(), type]);
        if (!((await load())[0] instanceof type)) result.unread.push(file);
        await new Promise(setImmediate);
        result.warned.push(...warnings.splice(0).map(text => text.startsWith("PLASMID_UNSTABLE_NAME") ? file : text));
      }
      await print(result);`;
    expect(await project.run(runtime, program)).toEqual({ warned: Object.keys(UNSTABLE), unread: [] });
  });

  test("a numbered directory is a release if the main script is in it", async () => {
    const program = `import { Money } from "./money.js"; save(new Money()); await print(warnings);`;
    expect(await project.run(runtime, program, { directory: "v7" })).toEqual([
      expect.stringMatching(/^PLASMID_UNSTABLE_NAME Money .*shop\/v7\/money.* the directory v7 /),
    ]);
  });

  test("every kind of write from a chunk warns, except for a task's function and a registered class", async () => {
    const entrypoints = ["one", "two"].map(name => join(project.path, "app", `${name}.js`));
    const outdir = join(project.path, "out");
    await Bun.build({ entrypoints, outdir, splitting: true, target: "node", packages: "external" });
    const program = `
      import { Cache } from "plasmid-store/cache"; import { SharedList } from "plasmid-store/collections";
      import { Pool } from "plasmid-store/tasks";
      import { apply, Declined, half, Kept, Money, Row, twice } from "./out/one.js";
      register("Kept", Kept);
      await using pool = await Pool.open("pool", { workers: 1, capacity: "16MiB" });
      const results = [await pool.run(apply, twice, 2), await pool.run(apply, half, 2)];
      Cache.open("c", { capacity: "4MiB" }).set("k", new Money());
      save([SharedList.from([new Row()]), new Declined(), new Kept(), half, new Money()]);
      await new Promise(setImmediate);
      await print([results, warnings.map(text => /^\\w+ [a-z]+/i.exec(text)[0])]);`;
    expect(await project.run(runtime, program)).toEqual([
      [4, 1],
      ["Money", "Row", "Declined", "half"].map(name => `PLASMID_UNSTABLE_NAME ${name}`),
    ]);
  });
});
