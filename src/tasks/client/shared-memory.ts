import { warnOnce } from "../../base/arguments.ts";
import { sharedCopies } from "../../codec/types/views.ts";

const WARNING =
  "An argument of a task or actor has a SharedArrayBuffer, but the worker gets a copy, so neither side sees the other's writes. " +
  "Return the result, or use a Counter of plasmid-store/sync. If the worker only reads it, pass array.slice().";

/** Call before arguments are encoded, and pass the result to `warnOfSharedMemory` afterwards. */
export const sharedMemoryMark = (): number => sharedCopies.count;

/** Warns if the arguments have memory that the caller may expect to stay shared. */
export function warnOfSharedMemory(mark: number): void {
  if (sharedCopies.count !== mark) warnOnce(WARNING, undefined, "PLASMID_LOSSY_VALUE");
}
