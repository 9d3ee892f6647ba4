import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../../scripts/command.ts";
import { temporaryFolder } from "../../support/program.ts";

test("bun perf measures a benchmark against its limit, and the dashboard has the result", async () => {
  using saved = temporaryFolder("perf");
  const perf = (...args: string[]) =>
    run([process.execPath, "perf", ...args], { env: { PLASMID_PERF_KEPT: saved.path } });

  expect(await perf("peek-held", "--quick", "--keep")).toMatchObject({
    code: 0,
    output: expect.stringMatching(/peek of a held array of 1 MiB.*a copy/s),
  });
  const { at, rows } = JSON.parse(readFileSync(join(saved.path, "quick.json"), "utf8"));
  expect(rows).toMatchObject([{ bench: "peek-held" }]);
  expect(rows[0].ratio.median).toBeGreaterThan(0);

  expect(await perf("dashboard")).toMatchObject({ code: 0 });
  expect(readFileSync(join(saved.path, "dashboard.html"), "utf8")).toContain(at);
}, 180_000);
