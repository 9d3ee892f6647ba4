export const IMPORT = 'import { actor, Pool, task } from "plasmid-store/tasks";';

export const OPEN = 'await Pool.open("bundled", { workers: 1, capacity: "16MiB", lifetime: "last-close" })';

/** An application to bundle. The entry point `guarded.ts` takes the argument "open" or "connect". */
export const BUNDLED_APP = {
  "jobs.ts": `${IMPORT}
    import { register } from "plasmid-store/codec";
    export class Point { constructor(x) { this.x = x; } }
    register("Point", Point);
    export const scale = task(import.meta, "scale", point => new Point(point.x * factor));
    export const opens = task(import.meta, "opens", () => Pool.open("other").catch(error => error.code));
    export const Site = actor(import.meta, "Site", class {
      server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response("served") });
      async visit() { return await (await fetch(this.server.url)).text(); }
      async scale(x) { return (await Pool.current.run(scale, new Point(x))).x; }
    });
    const factor = await Bun.sleep(20).then(() => 2);`,
  "guarded.ts": `${IMPORT}
    import { opens, Point, scale, Site } from "./jobs.ts";
    const nested = task(import.meta, "nested", async x => {
      process.stdout.write("in a task\\n");
      const point = await Pool.current.run(scale, new Point(x));
      return [point instanceof Point, point.x, process.pid];
    });
    const args = task(import.meta, "args", () => process.argv.slice(2));
    if (import.meta.main) {
      console.log("starting");
      await using pool = process.argv[2] === "connect" ? await Pool.connect("main", { logs: false }) : ${OPEN};
      using server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response() });
      await using site = await Site.create();
      console.log(JSON.stringify([await site.visit(), await site.scale(4), await pool.run(opens), await pool.run(args)]));
      const [isPoint, x, pid] = await pool.run(nested, 21);
      console.log(JSON.stringify([isPoint, x, pid !== process.pid]));
    }`,
};

/** What `guarded.ts` prints. A server's workers have no arguments, and print to the server's output. */
export function bundledOutput(mode: "open" | "connect"): string {
  const first = JSON.stringify(["served", 8, "ERR_PLASMID_INVALID", mode === "open" ? [mode] : []]);
  return `starting\n${first}\n${mode === "open" ? "in a task\n" : ""}[true,42,true]\n`;
}
