import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import type { ListSource } from "../protocol/arguments.ts";
import type { CallError } from "../protocol/errors.ts";
import type { PackedList } from "../protocol/map-items.ts";
import type { TaskCall } from "../protocol/task-call.ts";
import type { RefsOfCall } from "./task.ts";

/** Validated options of a map. */
export interface MapSettings {
  /** The name of the task or method. */
  readonly name: string;
  readonly args: readonly unknown[];
  readonly chunk: number;
  readonly batch: number | undefined;
  readonly timeoutMs: number | undefined;
  readonly signal: AbortSignal | undefined;
  readonly onError: ((error: never, item: never) => unknown) | undefined;
  /** The source is an array, a Set or a Map. */
  readonly isCollection: boolean;
  /** The caller keeps all results, so it gains nothing from an early one. */
  readonly isCollected: boolean;
  readonly isOrdered: boolean;
  readonly yieldsRefs: boolean;
}

/** One call of a map. */
export interface MapRequest {
  readonly list: ListSource;
  /** The items as the caller has passed them. The call waits for those that are refs. */
  readonly items: readonly unknown[];
  /** Cancels the call for as long as it waits to be sent. */
  readonly signal: AbortSignal;
  /** Is filled once the call has been sent. */
  readonly results: ObjectRef[];
}

/** What differs between a map of a task and one of a method. */
export interface MapTarget {
  /** How many calls can run at once, across all nodes. */
  workers(): number;
  /** Builds the argument list to store for these items. */
  listOf(items: readonly unknown[], packing?: PackedList): readonly unknown[];
  /** With "run", the result is a `BareRef`. Returns a promise only if the call must wait to be sent. */
  submit(request: MapRequest, kind: "run" | "map", onEnd?: TaskCall["onEnd"]): RefsOfCall | Promise<RefsOfCall>;
  /** Whether an error with this `task` is about one of these calls, and not about a call that the function has made. */
  isNamed(task: string): boolean;
  readonly isGenerator: boolean;
  /** False if a timeout or `retryOn` must apply to each item alone, or a crash could make an item run twice. */
  readonly allowsChunks: boolean;
  /** The items must run in order, one at a time. */
  readonly isSequential: boolean;
}

/** The pool operations that a map needs. Disposal releases what all calls share. */
export interface MapPool extends MapTarget, Disposable {
  readonly store: Store;
  /** Sends a call as `pool.run` does, and resolves to its value. `read` gets a result that is in the store. */
  run(request: MapRequest, read: (result: ObjectRef) => Promise<unknown>): Promise<unknown>;
  flush(): void;
  /** Makes `close` wait for `work`. */
  track(work: Promise<void>): void;
  /** Records the error that ends the map. See `LastFailure`. */
  noteFailure(error: unknown): void;
  /** See `PoolClient.reportFailedItem`. */
  reportFailedItem(result: ObjectRef, index: number, error: CallError): void;
  /** `isForced` kills the workers of tasks that ignore it. */
  cancel(results: readonly ObjectRef[], isForced: boolean): void;
}
