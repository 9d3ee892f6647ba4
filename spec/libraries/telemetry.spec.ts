// Telemetry packages patch the module loader, in which automatic names are looked up.
import { beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../scripts/command.ts";
import { EACH, Project, RUNTIMES } from "../codec/automatic/project.ts";

setDefaultTimeout(300_000);

/** Neither sends anything. Without a DSN, Sentry would not patch the loader. */
const PRELOADS = {
  sentry: `import { init } from "@sentry/node";
    // On Bun, it always prints this advice.
    const { warn } = console;
    console.warn = (...all) => String(all[0]).startsWith("[Sentry] No diagnostics-channel") || warn(...all);
    const transport = () => ({ send: async () => ({}), flush: async () => true });
    init({ dsn: "http://key@sentry.invalid/1", transport, tracesSampleRate: 1, spotlight: false });`,
  opentelemetry: `import { register } from "node:module";
    import { HttpInstrumentation } from "@opentelemetry/instrumentation-http";
    if (!process.isBun) register("@opentelemetry/instrumentation/hook.mjs", import.meta.url);
    new HttpInstrumentation();`,
};

const project = new Project({
  ...Object.fromEntries(Object.entries(PRELOADS).map(([name, text]) => [`telemetry/${name}.js`, text])),
  "money.js": `export class Money { cents = 1; } export class Declined extends Error {} export const order = (a, b) => a - b;`,
  "tasks.js": `import { task } from "plasmid-store/tasks"; export const echo = task(import.meta, "echo", value => value);`,
});

beforeAll(async () => {
  const cwd = join(project.path, "telemetry");
  cpSync(join(import.meta.dir, "telemetry"), cwd, { recursive: true });
  const install = await run([process.execPath, "install", "--frozen-lockfile", "--ignore-scripts"], { cwd });
  if (install.code !== 0) throw new Error(install.output);
});

const PROGRAM = `
  import { encode } from "plasmid-store/codec"; import { Pool } from "plasmid-store/tasks"; import { echo } from "./tasks.js";
  import { Declined, Money, order } from "./money.js";
  await using pool = await Pool.open("pool", { workers: 1, capacity: "16MiB" });
  const [price, error, compare] = await pool.run(echo, [new Money(), new Declined(), order]);
  const message = Buffer.from(encode(price, { automaticNames: true }));
  await print({
    classes: [price instanceof Money, error instanceof Declined, compare === order],
    module: /auto:[a-z/]+/.exec(message)[0],
    warnings: warnings.filter(text => text.startsWith("PLASMID")),
  });`;

for (const runtime of EACH)
  test.each(Object.keys(PRELOADS))(`classes have their names beside %s on ${runtime}`, async name => {
    // OpenTelemetry's hook needs `register`, which Node.js deprecates.
    const flags = runtime === "bun" ? ["--preload"] : ["--disable-warning=DEP0205", "--import"];
    const preload = [...flags, `./telemetry/${name}.js`];
    expect(await project.run([...RUNTIMES[runtime], ...preload], PROGRAM)).toEqual({
      classes: [true, true, true],
      module: "auto:shop/money",
      warnings: [],
    });
  });
