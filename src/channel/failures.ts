import { isCount } from "../base/arguments.ts";
import { attempt } from "../base/attempt.ts";
import { StoreError } from "../base/errors.ts";
import { errorChainText } from "../base/text/error-chain.ts";
import { CHANNEL_FAILURE_ROWS } from "../native/layout.ts";
import { withBriefLockWaits } from "../native/lock-waits.ts";
import type { ObjectRef } from "../object/ref.ts";
import { inspect } from "../runtime/values/values.ts";
import { valuesOf } from "../store/access.ts";
import { type SharedStructure, StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";
import { bundleOf } from "./bundle.ts";
import type { ChannelCalls } from "./calls.ts";

/** Why a message is in a dead-letter channel. */
export interface Failure {
  /** The name of the channel in which it failed. */
  source: string;
  /** The number of times it was delivered there. */
  attempts: number;
  /** The last error, like `"TypeError: no address"`. Undefined if there was none, or the store had no space for it. */
  error: string | undefined;
  /** If it was an `Error`, its stack trace and properties, followed by those of its causes. */
  stack: string | undefined;
  /** When it failed. Undefined if the store had no space for that. */
  at: Date | undefined;
}

/** Longer strings are truncated. Even if JSON escapes every character, a failure stays below 64 KiB. */
const MAX_ERROR_LENGTH = 2000;
const MAX_STACK_LENGTH = 8000;

/** Encodes a failure as JSON. `error` is the thrown value, and `at` is in Unix milliseconds. */
export function encodeFailure(source: string, attempts: number, error?: unknown, at?: number): Uint8Array {
  return Buffer.from(JSON.stringify({ source, attempts, ...describe(error), at }));
}

function describe(error: unknown): { error?: string; stack?: string | undefined } {
  if (error === undefined) return {};
  try {
    const text =
      error instanceof Error || typeof error === "string" ? String(error) : inspect(error, { compact: true });
    const stack = error instanceof Error ? errorChainText(error, MAX_STACK_LENGTH) : undefined;
    return { error: text.slice(0, MAX_ERROR_LENGTH), stack };
  } catch {
    return { error: "an error that cannot be converted to a string" };
  }
}

/** Returns undefined if the bytes are not a failure. */
export function decodeFailure(bytes: Uint8Array): Failure | undefined {
  const { source, attempts, error, stack, at } = attempt(() => JSON.parse(new TextDecoder().decode(bytes))) ?? {};
  if (typeof source !== "string" || !isCount(attempts)) return undefined;
  const stringOf = (value: unknown) => (typeof value === "string" ? value : undefined);
  const date = isCount(at) ? new Date(at) : undefined;
  return { source, attempts, error: stringOf(error), stack: stringOf(stack), at: date };
}

/** Stores a failure and opens its table, as far as that is possible without waiting for space or a stuck lock. */
export function tryPutFailure(store: Store, table: FailureTable, failure: Uint8Array): ObjectRef | undefined {
  try {
    return withBriefLockWaits(() => {
      table.open({ creates: true });
      const message = { inband: bundleOf([failure]), buffers: [], references: [] };
      return valuesOf(store).writer.tryPut(message);
    });
  } catch (error) {
    if (error instanceof StoreError) return undefined;
    throw error;
  }
}

const SECTION_LAYOUT = { isPersistent: true, isOptional: true, isPassive: true };

/**
 * Keeps a channel's failure table in memory, where the core can use it: see csrc/object/structures/channel_failures.h.
 * Messages matter more than their failures, so a table that cannot be opened is no error.
 */
export class FailureTable implements Disposable {
  readonly #channel: ChannelCalls;
  /** The sections of the table, by the last row that each covers. */
  readonly #sections = new Map<number, SharedStructure>();

  constructor(channel: ChannelCalls) {
    this.#channel = channel;
  }

  /** Opens the sections that the channel needs now. Never waits for space. */
  open({ creates }: { creates: boolean }): this {
    const { structures, name, rows } = this.#channel;
    for (let start = 0, end = CHANNEL_FAILURE_ROWS; start < rows; start = end, end *= 2) {
      try {
        const open = this.#sections.get(end);
        if (open !== undefined && !structures.exists(open)) this.#close(end);
        const settings = String(end).padStart(5, "0");
        const layout = { ...SECTION_LAYOUT, bytes: creates ? 8 : 0, references: end - start, settings };
        const section = this.#sections.get(end) ?? structures.open(StructureKind.failures, name, layout);
        if (section !== undefined) this.#sections.set(end, section);
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
      }
    }
    return this;
  }

  /** Whether `open` found or created any section. */
  get isOpen(): boolean {
    return this.#sections.size > 0;
  }

  /** Frees the table and its failures. */
  destroy(): void {
    this.open({ creates: false });
    for (const { ref } of this.#sections.values()) this.#channel.segment.byRef.free(ref);
    this[Symbol.dispose]();
  }

  [Symbol.dispose](): void {
    for (const end of this.#sections.keys()) this.#close(end);
  }

  #close(end: number): void {
    this.#channel.structures.close(this.#sections.get(end));
    this.#sections.delete(end);
  }
}
