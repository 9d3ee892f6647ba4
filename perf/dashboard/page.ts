import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { DashboardData } from "./data.ts";

const HERE = import.meta.dir;

/** Builds the dashboard as one HTML file that embeds uPlot, the client script and the data, so it works offline. */
export async function pageOf(data: DashboardData): Promise<string> {
  const program = await bundle();
  const css = readFileSync(Bun.resolveSync("uplot/dist/uPlot.min.css", HERE), "utf8");
  const parts: Record<string, string> = {
    style: css + readFileSync(join(HERE, "style.css"), "utf8"),
    data: embeddable(JSON.stringify(data)),
    program: program.replaceAll("</script", "<\\/script"),
  };
  return readFileSync(join(HERE, "page.html"), "utf8").replace(/\{\{(\w+)\}\}/g, (_, name: string) => parts[name]!);
}

async function bundle(): Promise<string> {
  const entry = join(HERE, "client", "main.ts");
  const { outputs } = await Bun.build({ entrypoints: [entry], target: "browser", format: "iife", minify: true });
  return await outputs[0]!.text();
}

/** Escapes `<` so that the JSON cannot close its script element. */
function embeddable(json: string): string {
  return json.replaceAll("<", "\\u003c");
}
