import * as errors from "../base/errors.ts";
import { Code } from "./code.ts";
import { symbols } from "./symbols.ts";

type ErrorClass = new (what: string, context?: errors.FailureContext, advice?: string) => errors.StoreError;

/** Maps each error code that has no class of its own to the code whose class it uses. */
const ALIASES: Record<string, string> = { SPILL_LIMIT: "SPILL", NO_VIEW: "NO_MEMORY", CONFLICT: "NAME_TAKEN" };

/** The errors that stand for `Code.CONFLICT`, whose class and `code` don't show that. */
const conflicts = new WeakSet<object>();

let classes: Map<string, ErrorClass> | undefined;

/** Returns the class whose `code` is `ERR_PLASMID_<name>`, for a name in PLASMID_ERRORS. */
function classOf(name: string): ErrorClass {
  // `code` is an instance property, so each class is instantiated once, on the first failure.
  classes ??= new Map(
    Object.values<unknown>(errors)
      .filter(
        (value): value is ErrorClass => typeof value === "function" && value.prototype instanceof errors.StoreError,
      )
      .map(Class => [new Class("").code, Class]),
  );
  return classes.get(`ERR_PLASMID_${ALIASES[name] ?? name}`) ?? errors.SystemError;
}

// The core sets no message for these codes, so `plasmid_detail` would return that of an earlier failure.
const WITHOUT_DETAIL = new Set<number>([
  Code.NOT_FOUND,
  Code.TIMED_OUT,
  Code.ABORTED,
  Code.FREED,
  Code.LOST,
  Code.NOT_SEALED,
  Code.DRAFT_BUSY,
]);

/** Advice for failures that share an error code, by `plasmid_cause`: PLASMID_CAUSE_DRAFT, EMFILE, EFBIG and EROFS. */
const ADVICE: readonly [code: number, cause: number, advice: string][] = [
  [Code.NAME_TAKEN, -1, "Seal or abort the draft, or wait until its process has exited."],
  [Code.VERSION, 0, ""], // the core's message has the advice
  [Code.SYSTEM, 24, "Each store uses five file descriptors: close some, or raise the limit with ulimit -n."],
  [Code.SYSTEM, 27, "Raise the file size limit with ulimit -f, or reduce the store's capacity."],
  [Code.SYSTEM, 30, "Set the directory option or PLASMID_DIRECTORY to a writable directory."],
];

/**
 * Builds the error for a negative result code.
 *
 * @param detailed use the failed call's detail as the message, instead of the code's generic message
 */
export function failure(
  code: number,
  context: errors.FailureContext = {},
  detailed = !WITHOUT_DETAIL.has(code),
): errors.StoreError {
  const core = symbols();
  const detail = detailed ? String(core.plasmid_detail()) : "";
  const Class = classOf(String(core.plasmid_error_name(code)));
  const advice = ADVICE.find(([known, cause]) => detailed && known === code && cause === core.plasmid_cause())?.[2];
  const error = new Class(detail === "" ? String(core.plasmid_error_message(code)) : detail, context, advice);
  if (code === Code.CONFLICT) conflicts.add(error);
  return error;
}

/** Whether a put failed because of its condition, and not because a draft has reserved the name. */
export function isConflict(error: unknown): boolean {
  return conflicts.has(error as object);
}

/** Whether a read failed because its object was freed or evicted. */
export function isGone(error: unknown): error is errors.FreedError | errors.ObjectLostError {
  return error instanceof errors.FreedError || error instanceof errors.ObjectLostError;
}

/** Whether a write failed for lack of heap space, table slots or file system space. */
export function isFull(error: unknown): boolean {
  return [errors.StoreFullError, errors.TableFullError, errors.NoSpaceError].some(Class => error instanceof Class);
}

/** Like `isFull`, but also true if spilling failed to make room. */
export function lacksRoom(error: unknown): boolean {
  return isFull(error) || error instanceof errors.SpillError;
}

/** Whether `code` is a shortage that reclaiming space may be able to fix. */
export function isOutOfSpace(code: number): boolean {
  return code === Code.STORE_FULL || code === Code.TABLE_FULL || code === Code.NO_SPACE || code === Code.SPILL_LIMIT;
}
