/** Tasks that report the OpenTelemetry trace in which they run. */
import { AsyncLocalStorage } from "node:async_hooks";
import { appendFileSync, existsSync } from "node:fs";
import { type Context, context, propagation, ROOT_CONTEXT, trace } from "@opentelemetry/api";
import { actor, Pool, propagateContext, task } from "./package.ts";

// An OpenTelemetry SDK would register these two.
const active = new AsyncLocalStorage<Context>();
context.setGlobalContextManager({
  active: () => active.getStore() ?? ROOT_CONTEXT,
  with: (given, run, self, ...args) => active.run(given, () => run.apply(self, args)),
  bind: (_, target) => target,
  enable() {
    return this;
  },
  disable() {
    return this;
  },
});
propagation.setGlobalPropagator({
  fields: () => ["traceparent"],
  inject(from, carrier, setter) {
    const span = trace.getSpanContext(from);
    if (span !== undefined) setter.set(carrier, "traceparent", `00-${span.traceId}-${span.spanId}-01`);
  },
  extract(into, carrier, getter) {
    const [, traceId, spanId] = String(getter.get(carrier, "traceparent") ?? "").split("-");
    return traceId ? trace.setSpanContext(into, { traceId, spanId: spanId!, traceFlags: 1, isRemote: true }) : into;
  },
});

/** Carries the active trace into tasks. */
export function propagateTraces(): Disposable {
  return propagateContext("opentelemetry", {
    capture() {
      const carrier = {};
      propagation.inject(context.active(), carrier);
      return carrier;
    },
    restore: (carrier, run) => context.with(propagation.extract(ROOT_CONTEXT, carrier), run),
  });
}

// The process that runs the specs registers it only for the tests that need it.
if (process.env.PLASMID_TASK_WORKER !== undefined) propagateTraces();

/** Calls `work` in a span of this trace. */
export function inTrace<T>(traceId: string, work: () => T): T {
  return context.with(trace.setSpanContext(ROOT_CONTEXT, { traceId, spanId: "1".repeat(16), traceFlags: 1 }), work);
}

export const traceId = task(import.meta, "traceId", async (..._ignored: unknown[]) => {
  await Bun.sleep(1);
  return trace.getSpanContext(context.active())?.traceId;
});
export const nested = task(import.meta, "nested", () => Pool.current.run(traceId));
export const argumentCount = task(import.meta, "argumentCount", (...args: unknown[]) => args.length);
export const streamed = task(import.meta, "streamed", async function* () {
  for (let i = 0; i < 2; i++) yield await traceId.run();
});
/** Fails in its first run, by an error or with `dies` by the death of its process. */
export const retried = task(
  import.meta,
  "retried",
  (file: string, dies: boolean) => {
    if (existsSync(file)) return traceId.run();
    appendFileSync(file, "x");
    if (dies) process.kill(process.pid, "SIGKILL");
    throw new Error("not yet");
  },
  { idempotent: true, retryOn: () => true },
);
export const Traced = actor(
  import.meta,
  "Traced",
  class {
    traceId = () => traceId.run();
  },
);
