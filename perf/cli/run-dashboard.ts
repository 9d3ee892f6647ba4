import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { collect } from "../dashboard/collect.ts";
import type { DashboardData } from "../dashboard/data.ts";
import { pageOf } from "../dashboard/page.ts";
import { HISTORY } from "../history/line.ts";
import { MARKS } from "../history/marks.ts";
import { savedPath } from "../run/saved.ts";
import { type Command, integerOption, UsageError } from "./command.ts";

const HELP = `bun perf dashboard [--serve] [options]

Writes a self-contained HTML file with the verdict and rows of the last run, the last comparison, the history and the noise.

  --out PATH      output file (default build/perf/dashboard.html)
  --serve         serve it on localhost, with fresh data on every request, until Ctrl-C
  --port N        port to serve on (default: any free port)
  --history PATH  history file (default perf/history.jsonl)
  --marks PATH    marks file (default perf/marks.json)
  --json          print the data as JSON; with --serve, the URL`;

export const dashboardCommand: Command = {
  about: "chart all results in one HTML file",
  help: HELP,
  names: { max: 0, hint: "use --out PATH to name the output file" },
  options: {
    json: { type: "boolean" },
    serve: { type: "boolean" },
    port: { type: "string" },
    out: { type: "string" },
    history: { type: "string" },
    marks: { type: "string" },
  },
  async run(call) {
    const { history = HISTORY, marks = MARKS, out } = call.options as Record<string, string | undefined>;
    const data = () => collect(history, marks);
    if (call.options.serve) {
      // Fail now on unreadable files, instead of on every request.
      data();
      const server = serve(() => pageOf(data()), integerOption(call, "port", 0, 0));
      console.log(call.options.json ? JSON.stringify({ url: server.url }) : `${server.url}  (Ctrl-C to stop)`);
      await interrupted();
      await server.stop(true);
      return 0;
    }
    if (call.options.json) {
      console.log(JSON.stringify(data()));
      return 0;
    }
    console.log(await writeDashboard(data(), out));
    return 0;
  },
};

/** Writes the page, and returns its path. */
export async function writeDashboard(data: DashboardData, out = savedPath("dashboard.html")): Promise<string> {
  const file = resolve(out);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, await pageOf(data));
  return file;
}

/** Serves the dashboard page. @throws UsageError if the port is not available */
function serve(page: () => Promise<string>, port: number): Bun.Server<undefined> {
  const handle = async ({ url }: Request) => {
    if (new URL(url).pathname !== "/") return new Response("not found\n", { status: 404 });
    return new Response(await page(), { headers: { "content-type": "text/html; charset=utf-8" } });
  };
  try {
    return Bun.serve({ hostname: "127.0.0.1", port, fetch: handle });
  } catch (error) {
    throw new UsageError(`cannot listen on port ${port}: ${(error as Error).message}`);
  }
}

async function interrupted(): Promise<void> {
  const { promise, resolve: end } = Promise.withResolvers<void>();
  process.once("SIGINT", () => end()).once("SIGTERM", () => end());
  await promise;
}
