/** The manual's recipe, with the real SDK and its batching processor. */

import { expect, test } from "bun:test";
import { runText, well } from "../../support/program.ts";
import { snippetsOf } from "../../support/snippets.ts";
import { timeoutsEnv } from "../../support/timeouts.ts";

const RECIPE = snippetsOf("docs/reference/tracing.md").find(({ text }) => text.includes("opentelemetry"))!.text;

/** Like a network exporter, it needs the event loop, and `forceFlush` waits for the exports that have begun. */
const EXPORTER = `{
  pending: [],
  export(spans, done) {
    this.pending.push(Bun.sleep(50).then(() => {
      for (const { name, status, events, parentSpanContext } of spans) {
        const exceptions = events.map(({ attributes }) => attributes["exception.message"]);
        console.write(JSON.stringify([name, status.code, exceptions, parentSpanContext?.spanId]) + "\\n");
      }
      done({ code: 0 });
    }));
  },
  forceFlush() { return Promise.all(this.pending); },
  async shutdown() {},
}`;

const program = (workers: number) => `${RECIPE.replace("new ConsoleSpanExporter()", EXPORTER)}
  import { actor, Pool, task } from "plasmid-store/tasks";
  const fine = task(import.meta, "fine", () => 1);
  const throws = task(import.meta, "throws", () => { throw new RangeError("at once"); });
  const rejects = task(import.meta, "rejects", async () => { await Bun.sleep(1); throw "later"; });
  const unstorable = task(import.meta, "unstorable", () => new WeakMap());
  const yields = task(import.meta, "yields", function* () { yield 1; });
  const breaks = task(import.meta, "breaks", async function* () { yield 1; throw new Error("midway"); });
  const Actor = actor(import.meta, "Actor", class { fails() { throw new Error("in a method"); } });
  if (import.meta.main) {
    const pool = await Pool.open("spans", { capacity: "4MiB", lifetime: "last-close", workers: ${workers} });
    const calls = await trace.getTracer("test").startActiveSpan("request", async span => {
      console.log(span.spanContext().spanId);
      return await Promise.allSettled([
        ...[fine, throws, rejects, unstorable].map(called => pool.run(called)),
        ...[yields, breaks].map(called => Array.fromAsync(called.submit())),
        Actor.create({ name: "actor" }).then(created => created.fails()),
      ]);
    });
    console.log(calls.map(({ status }) => status[0]).join(""));
    await pool.close();
  }`;

const [UNSET, ERROR] = [0, 2];

test.each([0, 1])("closing a pool with %d workers exports all spans, and failed ones are marked", async workers => {
  const env = { ...process.env, ...timeoutsEnv({ stopHookMs: 30_000 }) };
  // The batches would otherwise go out by themselves on a slow machine.
  const text = program(workers).replace("{ exporter }", "{ exporter, scheduledDelayMillis: 600_000 }");
  const { stdout, ...ended } = await runText(text, undefined, env);
  expect(ended).toEqual(well);
  const [parent, statuses, ...spans] = stdout.trim().split("\n");
  expect(statuses).toBe("frrrfrr");
  expect(spans.sort().map(line => JSON.parse(line))).toEqual([
    ["Actor.fails", ERROR, ["in a method"], parent],
    ["breaks", ERROR, ["midway"], parent],
    ["fine", UNSET, [], parent],
    ["rejects", ERROR, ["later"], parent],
    ["throws", ERROR, ["at once"], parent],
    ["unstorable", ERROR, [expect.stringContaining("WeakMap")], parent],
    ["yields", UNSET, [], parent],
  ]);
});
