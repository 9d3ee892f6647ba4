import { nextTurn } from "../../runtime/time/clock.ts";
import type { Script } from "./connection.ts";
import { ADD, BATCH, LIST, READ, REMOVE, RESTORE } from "./scripts.ts";

/** Number of its own withdrawals that a node remembers. */
const MAX_WITHDRAWALS = 10_000;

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

/** What a server passes to its successor about the names that it no longer has. */
export interface NameHistory {
  /** Its latest withdrawals, oldest first. */
  readonly withdrawn: readonly (readonly [field: string, version: number])[];
  /** The highest version that the server saw. Names up to this version count as withdrawn unless it passed them on. */
  readonly version: number;
  /** Name fields that may still be wrong in the directory, because a publication that timed out can arrive late. */
  readonly unsettled?: readonly string[];
}

/** Prefixes of name fields. They differ so that an object and an actor can share a name. */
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
  /**
   * The last version of each name that this node no longer has, oldest first. After a rollback, they are written
   * again, so that older bindings of other nodes, which this node had replaced, don't come back.
   */
  readonly #withdrawn: Map<string, number>;
  /** Only names above this version are adopted from the directory. The previous server passed on older live ones. */
  readonly #passedOnVersion: number;
  /** These names are not adopted either, whatever their version. */
  readonly #passedOnUnsettled: ReadonlySet<string>;
  /** Number of `publish` calls in progress for each name. `settle` does not write these names meanwhile. */
  readonly #busy = new Map<string, number>();
  /** Fields whose state in the directory may differ from the local state. */
  readonly #dirty = new Set<string>();
  /** Copies that the previous server had listed, and that this one has not confirmed yet. */
  readonly #adoptedCopies = new Set<string>();
  readonly #onLost: (name: string) => void;

  constructor(
    names: readonly PublishedName[] | undefined,
    history: NameHistory | undefined,
    onLost: (name: string) => void,
  ) {
    for (const { name, ref, version } of names ?? []) this.#names.set(objectField(name), { ref, version });
    this.#withdrawn = new Map(history?.withdrawn);
    this.#passedOnVersion = history?.version ?? (names === undefined ? 0 : Number.POSITIVE_INFINITY);
    this.#passedOnUnsettled = new Set(history?.unsettled);
    this.#onLost = onLost;
  }

  get hasNames(): boolean {
    return this.#names.size > 0;
  }

  get withdrawn(): NameHistory["withdrawn"] {
    return [...this.#withdrawn];
  }

  /** Excludes the names that are being published, because that may still succeed. */
  get unsettled(): string[] {
    return [...this.#dirty].filter(field => field.startsWith(OBJECT) && !this.#busy.has(field));
  }

  get objectNames(): PublishedName[] {
    const objects = this.#names.entries().filter(([field]) => field.startsWith(OBJECT));
    return Array.from(objects, ([field, published]) => ({ name: readField(field).name, ...published }));
  }

  /**
   * Marks all fields as dirty, because the directory may lack some, or still list some that were removed. A new server
   * first adopts the names that its predecessor did not pass on, for example because it crashed.
   */
  async reconcile(send: Send, isNewServer: boolean): Promise<void> {
    for (const name of this.#names.keys()) this.#dirty.add(name);
    for (const id of this.#copies) this.#dirty.add(copyField(id));
    for (const name of this.#withdrawn.keys()) this.#dirty.add(name);
    let cursor = "0";
    do {
      const [next, listed] = (await send(LIST, [cursor])) as [string, string[]];
      for (const field of listed) {
        if (isNewServer && field.startsWith(COPY)) this.#adoptedCopies.add(field);
        else if (field !== "") this.#dirty.add(field);
      }
      if (isNewServer) await this.#adopt(listed, send);
      cursor = next;
    } while (cursor !== "0");
  }

  async #adopt(fields: readonly string[], send: Send): Promise<void> {
    const names = fields.filter(field => field.startsWith(OBJECT));
    for (let from = 0; from < names.length; from += BATCH) {
      const found = (await send(READ, names.slice(from, from + BATCH))) as [string, number, string][];
      for (const [name, version, ref] of found) {
        if (version > this.#passedOnVersion && !this.#passedOnUnsettled.has(name)) this.#set(name, { ref, version });
        if (this.#names.get(name)?.version === version) this.#dirty.delete(name);
      }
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
      this.#set(name, { ref, version: await work() });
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
    const own = this.#names.get(name);
    if (own === undefined) return false;
    this.#names.delete(name);
    this.#withdrawn.set(name, own.version);
    if (this.#withdrawn.size > MAX_WITHDRAWALS) this.#withdrawn.delete(this.#withdrawn.keys().next().value!);
    return true;
  }

  /** Marks all actor names for removal from the directory. */
  releaseActors(): void {
    for (const name of this.#names.keys()) if (name.startsWith(ACTOR)) this.unpublish(name);
  }

  #set(name: string, published: Published): void {
    this.#names.set(name, published);
    this.#withdrawn.delete(name);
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
      // This also removes it from the directory, where a concurrent write may have restored it.
      this.unpublish(name);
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
      else removed.push(field, String(this.#withdrawn.get(field) ?? 0));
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
