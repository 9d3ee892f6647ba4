import { nextTurn } from "../../base/clock.ts";
import type { Script } from "./connection.ts";
import { LIFE_MS } from "./members.ts";
import { ADD, REMOVE, RESTORE } from "./scripts.ts";

/** Fields in one command. A script can take about 8,000 arguments, and blocks the directory while it runs. */
const BATCH = 500;

/** Sends a script to the directory. */
export type Send = (script: Script, args: readonly string[]) => Promise<unknown>;

interface Published {
  readonly ref: string;
  readonly version: number;
}

const COPY = "copy:";
const copyField = (id: string) => `${COPY}${id}`;

/** What this node has published, so that a directory that lost it gets it again. Each name is a field: see `fields.ts`. */
export class Entries {
  readonly #names = new Map<string, Published>();
  readonly #copies = new Set<string>();
  /** The names with a call in progress, which decides about them. */
  readonly #busy = new Map<string, number>();
  /** The fields that the directory may have in another state than this node. */
  readonly #doubtful = new Set<string>();
  readonly #onLost: (name: string) => void;

  constructor(onLost: (name: string) => void) {
    this.#onLost = onLost;
  }

  /** Publishes a name by `work`. After a failure the directory may have it nevertheless, and loses it later. */
  async publish(name: string, ref: string, work: () => Promise<number>): Promise<void> {
    this.#busy.set(name, (this.#busy.get(name) ?? 0) + 1);
    try {
      this.#names.set(name, { ref, version: await work() });
    } catch (error) {
      this.#doubtful.add(name);
      throw error;
    } finally {
      const others = this.#busy.get(name)! - 1;
      if (others > 0) this.#busy.set(name, others);
      else this.#busy.delete(name);
    }
  }

  /** Returns whether this node had published the name. */
  unpublish(name: string): boolean {
    this.#doubtful.add(name);
    return this.#names.delete(name);
  }

  /** Other nodes have taken names. Each entry is the version that this node had, a space, and the name. */
  async lose(entries: readonly string[]): Promise<void> {
    if (entries.length === 0) return;
    // The reply to a publish() of this node may have come at the same time. It counts first, and so does its caller.
    await nextTurn();
    for (const entry of entries) {
      const space = entry.indexOf(" ");
      const name = entry.slice(space + 1);
      const own = this.#names.get(name);
      if (own === undefined || own.version > Number(entry.slice(0, space))) continue;
      this.#names.delete(name);
      // A write in between may have restored it.
      this.#doubtful.add(name);
      queueMicrotask(() => this.#onLost(name));
    }
  }

  setCopies(ids: Iterable<string>, isHere: boolean): void {
    for (const id of ids) {
      if (isHere) this.#copies.add(id);
      else this.#copies.delete(id);
      this.#doubtful.add(copyField(id));
    }
  }

  /** The directory may have lost everything. */
  doubtAll(): void {
    for (const name of this.#names.keys()) this.#doubtful.add(name);
    for (const id of this.#copies) this.#doubtful.add(copyField(id));
  }

  /** Brings the directory to the state of this node. After a failure, a later call does the rest. */
  async settle(send: Send): Promise<void> {
    for (;;) {
      const fields = this.#nextBatch();
      if (fields.length === 0) return;
      try {
        await this.#write(fields, send);
      } catch (error) {
        for (const field of fields) this.#doubtful.add(field);
        throw error;
      }
    }
  }

  #nextBatch(): string[] {
    const fields: string[] = [];
    for (const field of this.#doubtful) {
      if (fields.length === BATCH) break;
      if (this.#busy.has(field)) continue;
      this.#doubtful.delete(field);
      fields.push(field);
    }
    return fields;
  }

  async #write(fields: readonly string[], send: Send): Promise<void> {
    const [names, added, removed]: [string[], string[], string[]] = [[], [], []];
    for (const field of fields) {
      const published = this.#names.get(field);
      if (published !== undefined) names.push(field, String(published.version), published.ref);
      else if (field.startsWith(COPY) && this.#copies.has(field.slice(COPY.length))) added.push(field);
      else removed.push(field);
    }
    const work: Promise<unknown>[] = [];
    if (added.length > 0) work.push(send(ADD, added));
    if (removed.length > 0) work.push(send(REMOVE, [String(LIFE_MS), ...removed]));
    if (names.length > 0) {
      const restored = send(RESTORE, [String(LIFE_MS), ...names]);
      work.push(restored.then(refused => this.lose(refused as string[])));
    }
    await Promise.all(work);
  }
}
