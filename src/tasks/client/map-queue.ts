import type { ObjectRef } from "../../object/ref.ts";
import type { MapCall, Output } from "./map-call.ts";
import type { MapSettings } from "./map-pool.ts";
import type { Load } from "./map-window.ts";

/** The calls of a map, and the queue in which their outputs wait for the reader. */
export class MapQueue implements Load {
  running = 0;
  resultBytes = 0;
  /** The running calls whose items were pending at the last check. */
  readonly blocked = new Set<MapCall>();
  readonly #settings: MapSettings;
  /** The calls that may still add to the queue, oldest first. In an ordered map, only `#first` does so now. */
  readonly #calls = new Set<MapCall>();
  #first: MapCall | undefined;
  /** The number of other calls that have outputs in the queue. */
  #unreadCalls = 0;
  /** The queue. The reader takes from the end of `#front`, which is the reverse of an earlier `#back`. */
  #front: Output[] = [];
  #back: Output[] = [];

  constructor(settings: MapSettings) {
    this.#settings = settings;
  }

  get held(): number {
    return this.#calls.size + this.#unreadCalls;
  }

  get stalled(): number {
    return this.blocked.size + this.#calls.size - this.running;
  }

  add(call: MapCall): void {
    this.#calls.add(call);
    if (this.#settings.isOrdered) this.#first ??= call;
    this.running++;
  }

  /** Whether the reader gets the outputs of this call without waiting for another. */
  isDue(call: MapCall): boolean {
    return call === this.#first || !this.#settings.isOrdered;
  }

  emit(output: Output): void {
    const { call } = output;
    call.unread++;
    call.bytes += output.bytes;
    this.resultBytes += output.bytes;
    if (call.state !== "running") this.#drop(output);
    else (this.isDue(call) ? this.#back : call.early).push(output);
  }

  finish(call: MapCall): void {
    call.state = "finished";
    this.running--;
    this.blocked.delete(call);
    if (!this.#settings.isOrdered) this.#remove(call);
    while (this.#first?.state === "finished") {
      this.#remove(this.#first);
      this.#first = this.#calls.values().next().value;
      for (const output of this.#first?.early.splice(0) ?? []) this.#back.push(output);
    }
  }

  peek(): Output | undefined {
    if (this.#front.length === 0 && this.#back.length > 0)
      [this.#front, this.#back] = [this.#back.reverse(), this.#front];
    return this.#front.at(-1);
  }

  /** Removes what `peek` has returned. */
  take(): Output {
    const output = this.#front.pop()!;
    this.#forget(output);
    return output;
  }

  /**
   * Removes the calls whose number is above `last`, and returns the results to cancel. The newest comes first, because
   * cancelling the oldest would free a worker to start the next one.
   */
  cutAfter(last: number): ObjectRef[] {
    const results: ObjectRef[] = [];
    for (const call of [...this.#calls].filter(({ number }) => number > last).reverse()) {
      for (const output of call.early.splice(0)) this.#drop(output);
      this.#remove(call);
      if (call.state !== "running") continue;
      this.running--;
      this.blocked.delete(call);
      results.push(...call.cancel());
    }
    return results;
  }

  /** Drops the outputs that the reader could take. */
  clear(): void {
    for (const output of [...this.#front.splice(0), ...this.#back.splice(0)]) this.#drop(output);
  }

  #remove(call: MapCall): void {
    this.#calls.delete(call);
    if (call === this.#first) this.#first = undefined;
    call.isOnlyUnread = call.unread > 0;
    if (call.isOnlyUnread) this.#unreadCalls++;
  }

  #forget({ call, bytes }: Output): void {
    this.resultBytes -= bytes;
    if (--call.unread > 0 || !call.isOnlyUnread) return;
    call.isOnlyUnread = false;
    this.#unreadCalls--;
  }

  #drop(output: Output): void {
    this.#forget(output);
    output.failed?.holds?.[Symbol.dispose]();
    if (this.#settings.yieldsRefs && !output.isError) (output.value as ObjectRef)[Symbol.dispose]();
  }
}
