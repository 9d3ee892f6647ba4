/** Empty tasks that take the result of another, compared with single ones. A quick run leaves Node.js out. */
import { Child } from "../run/child.ts";
import { RUNTIMES } from "../run/frames.ts";
import { nodeChildren } from "../run/node-child.ts";
import { against, report } from "../run/report.ts";
import type { Shape } from "./children/node-dependent.ts";

for (const runtime of RUNTIMES) {
  await using child = runtime === "Bun" ? new Child("node-dependent") : (await nodeChildren())("node-dependent");
  const { run, submit, pair, link } = await child.receive<Record<Shape, number[]>>();
  const row = (what: string, us: number[], limit: string, limits: number[]) =>
    report({ what: `${what}, ${runtime}`, ...against(limit, "µs", us, limits) });
  row("pool.get(f.submit())", submit, "pool.run(f)", run);
  row("pool.get(g.submit(f.submit()))", pair, "pool.get(f.submit())", submit);
  row("each link of a chain of 1,000", link, "pool.run(f)", run);
}
