import * as errors from "../base/errors.ts";
import { Code } from "./code.ts";
import { symbols } from "./symbols.ts";

type Make = new (what: string, context?: errors.FailureContext) => errors.StoreError;

const CLASSES: Record<number, Make> = {
  [Code.INVALID]: errors.InvalidArgumentError,
  [Code.NOT_FOUND]: errors.ObjectNotFoundError,
  [Code.TIMED_OUT]: errors.TimedOutError,
  [Code.ABORTED]: errors.AbortedError,
  [Code.NAME_TAKEN]: errors.NameTakenError,
  [Code.NOT_SEALED]: errors.NotSealedError,
  [Code.ALREADY_SEALED]: errors.AlreadySealedError,
  [Code.DRAFT_BUSY]: errors.DraftBusyError,
  [Code.FREED]: errors.FreedError,
  [Code.LOST]: errors.ObjectLostError,
  [Code.STORE_FULL]: errors.StoreFullError,
  [Code.TABLE_FULL]: errors.TableFullError,
  [Code.CLIENTS_FULL]: errors.ClientsFullError,
  [Code.LOCK_TIMEOUT]: errors.LockTimeoutError,
  [Code.BAD_SEGMENT]: errors.BadSegmentError,
  [Code.VERSION]: errors.VersionError,
  [Code.DESTROYED]: errors.StoreDestroyedError,
  [Code.CLOSED]: errors.StoreClosedError,
  [Code.PLATFORM]: errors.PlatformError,
  [Code.NO_SPACE]: errors.NoSpaceError,
  [Code.SYSTEM]: errors.SystemError,
  [Code.CAPACITY]: errors.CapacityError,
  [Code.NO_STORE]: errors.StoreNotFoundError,
  [Code.BAD_NAME]: errors.BadNameError,
  [Code.FORKED]: errors.ForkedError,
  [Code.CORRUPT]: errors.CorruptError,
  [Code.NO_MEMORY]: errors.OutOfMemoryError,
  [Code.NOT_PINNED]: errors.NotPinnedError,
  [Code.NOT_DRAFT]: errors.NotDraftError,
  [Code.SPILL_LIMIT]: errors.SpillError,
  [Code.SPILL]: errors.SpillError,
  [Code.SPILL_OPTIONS]: errors.SpillOptionsError,
  [Code.SUBSCRIPTIONS_FULL]: errors.SubscriptionsFullError,
  [Code.NODE_UNAVAILABLE]: errors.NodeUnavailableError,
  [Code.DIRECTORY_UNAVAILABLE]: errors.DirectoryUnavailableError,
  [Code.NO_VIEW]: errors.OutOfMemoryError, // only for drafts, which cannot be copies
};

// The core leaves no detail for these codes: a detail would be that of an earlier call.
const WITHOUT_DETAIL = new Set<number>([
  Code.NOT_FOUND,
  Code.TIMED_OUT,
  Code.ABORTED,
  Code.FREED,
  Code.LOST,
  Code.NOT_SEALED,
  Code.DRAFT_BUSY,
]);

/** The remedies of system errors, by the text in which the core names them. */
const ADVICE: readonly [errno: string, advice: string][] = [
  ["(errno 24)", "A store has five descriptors: close some, or raise the limit with ulimit -n."],
  ["(errno 27)", "Raise the limit on the length of files with ulimit -f, or give the store less capacity."],
  ["(errno 30)", "Give the option directory, or the variable PLASMID_DIRECTORY, a folder that can be written to."],
];

/** The error of a cause that has its own remedy. */
function knownFailure(code: number, detail: string, context: errors.FailureContext): errors.StoreError | undefined {
  if (code === Code.NAME_TAKEN && detail.includes(" by a draft ")) {
    const advice = "Seal or abort the draft, or wait until its process has ended.";
    return new errors.NameTakenError(detail, context, advice);
  }
  const advice = code === Code.SYSTEM ? ADVICE.find(([errno]) => detail.includes(errno))?.[1] : undefined;
  return advice === undefined ? undefined : new errors.SystemError(detail, context, advice);
}

/**
 * Returns the error for a negative code of the core. Its text is the detail of the call that just failed, or the message of the code.
 * `detailed`: the call has left a detail.
 */
export function failure(
  code: number,
  context: errors.FailureContext = {},
  detailed = !WITHOUT_DETAIL.has(code),
): errors.StoreError {
  const core = symbols();
  const detail = detailed ? String(core.plasmid_detail()) : "";
  const Class = CLASSES[code] ?? errors.SystemError;
  return (
    knownFailure(code, detail, context) ??
    new Class(detail === "" ? String(core.plasmid_error_message(code)) : detail, context)
  );
}
