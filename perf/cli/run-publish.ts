import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { type Command, call, integerOption, UsageError } from "./command.ts";
import { suiteCommand } from "./run-suite.ts";
import { Session } from "./session.ts";

const HELP = `bun perf publish [--pictures] [--seconds N]

Regenerates every figure and picture in the documentation from one run. It needs an idle machine, Chromium and
redis-server. The steps are:

1. \`bun perf --published\` measures, and saves build/perf/run.json.
2. \`bun perf --readme\` writes perf/published.json, the README's table, the page of results and the charts.
3. Chromium takes screenshots of the dashboard's history, and of the page of a server under a sample workload.

Nothing is published if a benchmark fails. A regression is published, and makes the exit code 1.

  --pictures   only step 3
  --seconds N  how long the workload runs before the screenshots (default 180)
  --json       print JSON lines`;

export const publishCommand: Command = {
  about: "measure, and regenerate all figures and pictures in the documentation",
  help: HELP,
  names: { max: 0 },
  options: { pictures: { type: "boolean" }, seconds: { type: "string" }, json: { type: "boolean" } },
  async run(own) {
    const seconds = integerOption(own, "seconds", 180);
    const json = own.options.json ? ["--json"] : [];
    // Imported here, so that the other commands load neither Playwright nor the server.
    const { findChromium } = await import("../pictures/browser.ts");
    const { dashboardPicture, serverPictures } = await import("../pictures/pictures.ts");
    if (findChromium() === undefined) throw new UsageError("the screenshots need chromium on the PATH");

    let code = 0;
    if (!own.options.pictures) {
      if (Bun.which("redis-server") === null) throw new UsageError("the comparisons need redis-server on the PATH");
      code = await call(suiteCommand, ["--published", ...json]);
      await call(suiteCommand, ["--readme", ...json]);
    }

    using session = new Session();
    console.error(`taking screenshots, after ${seconds} s of a sample workload`);
    const pictures = {
      ...(await dashboardPicture()),
      ...(await serverPictures(session.directories, seconds, session.signal)),
    };
    for (const [path, png] of Object.entries(pictures)) writeFileSync(join(root, path), png);
    const files = Object.keys(pictures).map(path => join(root, path));
    console.log(own.options.json ? JSON.stringify({ files }) : files.join("\n"));
    return code;
  },
};
