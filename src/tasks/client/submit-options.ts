import { checkInteger, showValue } from "../../base/arguments.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { parseDuration } from "../../base/units/duration.ts";
import { isRef, type ObjectRef } from "../../object/ref.ts";
import { MAX_TIMER_MS } from "../../runtime/time/clock.ts";
import type { WaitOptions } from "../../store/wait/wait-options.ts";
import type { JobOptions } from "../protocol/messages.ts";
import { retriesOf, type SubmitOptions, type TaskSettings } from "./task.ts";

/** Rounds a timeout up to whole ms. Returns undefined if it is too long for a timer. @throws InvalidArgumentError */
export function normalizeTimeout(options: WaitOptions | undefined): number | undefined {
  if (options?.timeout === undefined) return undefined;
  const ms = parseDuration(options.timeout, "timeout");
  return ms > MAX_TIMER_MS ? undefined : Math.ceil(ms);
}

/** @throws InvalidArgumentError unless `resources` is a non-iterable object */
export function checkResources(resources: unknown): void {
  if (typeof resources === "object" && resources !== null && !(Symbol.iterator in resources)) return;
  throw new InvalidArgumentError(`resources is ${showValue(resources)}`, {}, "pass an object, such as { gpu: 1 }");
}

/** @throws InvalidArgumentError unless `signal` is an AbortSignal or undefined */
export function checkSignal(signal: unknown): void {
  if (signal === undefined || signal instanceof AbortSignal) return;
  throw new InvalidArgumentError("signal is not an AbortSignal", {}, "pass the `signal` of an AbortController");
}

/** Validates a user-supplied ref. `what` names it in the error. @throws InvalidArgumentError */
export function checkRef(ref: unknown, what: string): asserts ref is ObjectRef {
  if (isRef(ref)) return;
  const found = ref === null || typeof ref !== "object" ? String(ref) : `a ${ref.constructor?.name ?? "object"}`;
  throw new InvalidArgumentError(`${what} is ${found}`, {}, "pass a ref; for a stream, pass its `done`");
}

/** Shared by all calls with default options, to save an allocation per queued task. */
const DEFAULT_OPTIONS: JobOptions = { idempotent: false, retries: 0 };

/** Validates and merges the options of a task and of one call. @throws InvalidArgumentError */
export function jobOptionsOf(
  task: TaskSettings,
  call: SubmitOptions,
  hasSignal = call.signal !== undefined,
): JobOptions {
  const { idempotent = false } = task;
  if (call.near !== undefined) checkRef(call.near, "near");
  checkSignal(call.signal);
  const retries = retriesOf(task);
  const timeoutMs = normalizeTimeout(call);
  const cpus = call.cpus ?? task.cpus;
  const resources = call.resources ?? task.resources;
  const priority = call.priority ?? task.priority;
  const { retryDelayMs } = task;
  if (!hasSignal && (timeoutMs ?? cpus ?? resources ?? priority ?? retryDelayMs) === undefined)
    return !idempotent && retries === 0 ? DEFAULT_OPTIONS : { idempotent, retries };
  if (priority !== undefined && !Number.isFinite(priority))
    throw new InvalidArgumentError(`priority is ${showValue(priority)}`, {}, "pass a finite number; higher runs first");
  if (cpus !== undefined) checkInteger(cpus, "cpus", 0);
  if (resources !== undefined) checkResources(resources);
  for (const [name, amount] of Object.entries(resources ?? {}))
    if (!(Number.isFinite(amount) && amount > 0))
      throw new InvalidArgumentError(`the task needs ${amount} of "${name}"`, {}, "pass a positive number");
  return {
    idempotent,
    retries,
    ...(timeoutMs !== undefined && { timeoutMs }),
    ...(retryDelayMs !== undefined && { retryDelayMs }),
    ...(hasSignal && { hasSignal }),
    ...(priority !== undefined && { priority }),
    ...(cpus !== undefined && cpus !== 1 && { cpus }),
    ...(resources !== undefined && { resources: { ...resources } }),
  };
}
