import { nextTurn } from "../../base/clock.ts";
import type { Script } from "./connection.ts";
import { ADD, REMOVE, RESTORE } from "./scripts.ts";

/** Maximum fields per command. A script takes at most about 8,000 arguments, and blocks Redis while it runs. */
const BATCH = 500;

/** Sends a script to the directory. */
export type Send = (script: Script, args: readonly string[]) => Promise<unknown>;

interface Published {
  readonly ref: string;
  readonly version: number;
}

/** The name of an object, as a server passes it on to the next server of its store. */
export interface PublishedName extends Published {
  readonly name: string;
}

/** A name or copy that the directory has kept for this node. Only a name has a version and a ref. */
export type AdoptedField = readonly [field: string, version: number, ref: string];

/** Prefixes of name fields in a node's hash. They differ so that an object and an actor can share a name. */
const OBJECT = "name:";
const ACTOR = "actor:";

export const objectField = (name: string): string => `${OBJECT}${name}`;

/** Returns the hash field for an actor name. JSON encoding preserves lone surrogates, which UTF-8 cannot hold. */
export const actorField = (name: string): string => `${ACTOR}${JSON.stringify(name)}`;

export function readField(field: string): { name: string; isActor: boolean } {
  const isActor = field.startsWith(ACTOR);
  return { name: isActor ? JSON.parse(field.slice(ACTOR.length)) : field.slice(OBJECT.length), isActor };
}

const COPY = "copy:";
const copyField = (id: string) => `${COPY}${id}`;

/**
 * The names and copies this node has published, kept so they can be rewritten after data loss. Names are stored as hash
 * fields.
 */
export class Entries {
  readonly #names = new Map<string, Published>();
  readonly #copies = new Set<string>();
  /** Number of `publish` calls in progress for each name. `settle` does not write these names meanwhile. */
  readonly #busy = new Map<string, number>();
  /** Fields whose state in the directory may differ from the local state. */
  readonly #dirty = new Set<string>();
  /** Copies that the previous server had listed, and that this one has not confirmed yet. */
  readonly #adoptedCopies = new Set<string>();
  readonly #onLost: (name: string) => void;

  constructor(names: readonly PublishedName[], onLost: (name: string) => void) {
    for (const { name, ref, version } of names) this.#names.set(objectField(name), { ref, version });
    this.#onLost = onLost;
  }

  get objectNames(): PublishedName[] {
    const objects = this.#names.entries().filter(([field]) => field.startsWith(OBJECT));
    return Array.from(objects, ([field, published]) => ({ name: readField(field).name, ...published }));
  }

  /** Takes over the entries of the previous server. They are more recent than the names given to the constructor. */
  adopt(fields: readonly AdoptedField[]): void {
    this.#names.clear();
    for (const [field, version, ref] of fields) {
      if (field.startsWith(COPY)) this.#adoptedCopies.add(field);
      else this.#names.set(field, { ref, version });
    }
  }

  /** Marks for removal the adopted copies that this server has not added itself. */
  releaseAdoptedCopies(): void {
    for (const field of this.#adoptedCopies) if (!this.#copies.has(field.slice(COPY.length))) this.#dirty.add(field);
    this.#adoptedCopies.clear();
  }

  /** Publishes a name by running `work`. If `work` fails after it wrote to Redis, `settle` undoes that write. */
  async publish(name: string, ref: string, work: () => Promise<number>): Promise<void> {
    this.#busy.set(name, (this.#busy.get(name) ?? 0) + 1);
    try {
      this.#names.set(name, { ref, version: await work() });
    } catch (error) {
      this.#dirty.add(name);
      throw error;
    } finally {
      const others = this.#busy.get(name)! - 1;
      if (others > 0) this.#busy.set(name, others);
      else this.#busy.delete(name);
    }
  }

  /** Marks a name for removal from the directory. Returns whether this node had published it. */
  unpublish(name: string): boolean {
    this.#dirty.add(name);
    return this.#names.delete(name);
  }

  /** Drops names that other nodes have taken over. Each entry is "VERSION NAME", with the version this node had. */
  async lose(entries: readonly string[]): Promise<void> {
    if (entries.length === 0) return;
    // Wait one event loop turn, so that a reply already received for a `publish` of these names is handled first.
    await nextTurn();
    for (const entry of entries) {
      const space = entry.indexOf(" ");
      const name = entry.slice(space + 1);
      const own = this.#names.get(name);
      if (own === undefined || own.version > Number(entry.slice(0, space))) continue;
      this.#names.delete(name);
      // Queue the name for removal from the directory, because a concurrent write may have restored it there.
      this.#dirty.add(name);
      queueMicrotask(() => this.#onLost(name));
    }
  }

  setCopies(ids: Iterable<string>, isHere: boolean): void {
    for (const id of ids) {
      if (isHere) this.#copies.add(id);
      else this.#copies.delete(id);
      this.#dirty.add(copyField(id));
    }
  }

  /** Marks every entry for rewriting, because the directory may have lost them all. */
  markAllDirty(): void {
    for (const name of this.#names.keys()) this.#dirty.add(name);
    for (const id of this.#copies) this.#dirty.add(copyField(id));
  }

  /** Writes all dirty fields to the directory. After a failure, the next call writes the rest. */
  async settle(send: Send): Promise<void> {
    for (;;) {
      const fields = this.#nextBatch();
      if (fields.length === 0) return;
      try {
        await this.#write(fields, send);
      } catch (error) {
        for (const field of fields) this.#dirty.add(field);
        throw error;
      }
    }
  }

  #nextBatch(): string[] {
    const fields: string[] = [];
    for (const field of this.#dirty) {
      if (fields.length === BATCH) break;
      if (this.#busy.has(field)) continue;
      this.#dirty.delete(field);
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
    if (removed.length > 0) work.push(send(REMOVE, removed));
    if (names.length > 0) {
      const restored = send(RESTORE, names);
      work.push(restored.then(refused => this.lose(refused as string[])));
    }
    await Promise.all(work);
  }
}
