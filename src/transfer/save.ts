import { FreedError, ObjectLostError, ObjectNotFoundError } from "../base/errors.ts";
import { ENVELOPE_FORMAT } from "../codec/wire/constants.ts";
import { formatOf } from "../codec/wire/header.ts";
import type { EncodedValue } from "../object/item.ts";
import type { ObjectRef } from "../object/ref.ts";
import type { ObjectInfo } from "../store/admin/object-info.ts";
import type { Store } from "../store/store.ts";
import type { ByteWriter } from "./bytes.ts";
import { type CopiedObject, idOf, ObjectCopier } from "./copy-objects.ts";
import {
  Checksum,
  type EndHeader,
  encodeHeader,
  type ObjectHeader,
  START,
  type StoreHeader,
  wordOf,
} from "./save-format.ts";

export interface Saved {
  objects: number;
  bytes: number;
  /** Number of objects skipped because they are unnamed, unpinned and not contained in a saved object. */
  left: number;
}

type Binding = Pick<ObjectHeader, "name" | "pins" | "pinnedByName">;

/**
 * Writes a store's objects with their names, pins and refs. `store` must have been opened with `openMessages`. Messages
 * of a later `format` are converted. `cacheState` is called after the last object, and returns `EndHeader.cache`.
 */
export async function saveStore(
  store: Store,
  to: ByteWriter,
  format = ENVELOPE_FORMAT,
  cacheState?: () => unknown,
): Promise<Saved> {
  const saver = new Saver(store, to, format);
  const { capacity, maxObjects } = store.stats();
  await to.write(START);
  await saver.record({ store: store.name, capacity, maxObjects });
  const reachable = (info: ObjectInfo) =>
    (info.state === "sealed" || info.state === "spilled") &&
    // Skip locks, channels and other shared structures: their state only makes sense for running processes.
    info.structure === undefined &&
    (info.name !== undefined || info.pinned.forGood);
  // Collect the names and pins of contained objects first, because these may be written early, with their container.
  for (const info of store.objects()) if (info.contained > 0 && reachable(info)) saver.remember(info);
  let seen = 0;
  for (const info of store.objects()) {
    seen++;
    if (reachable(info)) await saver.save(info);
  }
  const cache = cacheState?.();
  await saver.record({ objects: saver.count, ...(cache !== undefined && { cache }) });
  await to.flush();
  return { objects: saver.count, bytes: to.position, left: Math.max(0, seen - saver.count) };
}

class Saver {
  count = 0;
  readonly #store: Store;
  readonly #to: ByteWriter;
  readonly #copier: ObjectCopier<number>;
  readonly #bindings = new Map<string, Binding>();

  constructor(store: Store, to: ByteWriter, format: number) {
    this.#store = store;
    this.#to = to;
    this.#copier = new ObjectCopier(store, { format, sharesParts: true }, object => this.#write(object));
  }

  remember(info: ObjectInfo): void {
    this.#bindings.set(idOf(info.ref), this.#bindingOf(info));
  }

  async save(info: ObjectInfo): Promise<void> {
    const id = idOf(info.ref);
    const isContained = info.contained > 0;
    try {
      if (!isContained) this.#bindings.set(id, this.#bindingOf(info));
      await this.#copier.copy(this.#store.parse(info.ref), isContained, info.references === 0);
    } catch (error) {
      // The object has been removed since it was listed, or contains one that was freed.
      if (!(error instanceof FreedError || error instanceof ObjectLostError || error instanceof ObjectNotFoundError))
        throw error;
    } finally {
      if (!isContained) this.#bindings.delete(id);
    }
  }

  async record(header: StoreHeader | ObjectHeader | EndHeader, message?: EncodedValue): Promise<void> {
    const bytes = encodeHeader(header, message && formatOf(message.inband));
    const sum = new Checksum();
    for (const part of [wordOf(bytes.length), bytes, ...(message ? [message.inband, ...message.buffers] : [])]) {
      sum.add(part);
      await this.#to.write(part);
    }
    await this.#to.write(wordOf(sum.value));
  }

  async #write({ ref, message, contained, isContained }: CopiedObject<number>): Promise<number> {
    await this.record(
      {
        ...this.#bindings.get(idOf(ref)),
        ...(isContained && { isContained }),
        ...(contained.length > 0 && { contains: contained }),
        inband: message.inband.length,
        buffers: message.buffers.map(buffer => buffer.length),
      },
      message,
    );
    return this.count++;
  }

  #bindingOf({ ref, name, pins: all, pinned }: ObjectInfo): Binding {
    // If there are several pins, some may be temporary. Only permanent ones are saved.
    const permanent = all > 1 ? this.#pinsOf(this.#store.parse(ref)) : all;
    const pins = pinned.forGood ? permanent - (pinned.byName ? 1 : 0) : 0;
    return {
      ...(name !== undefined && { name }),
      ...(pins > 0 && { pins }),
      ...(pinned.byName && { pinnedByName: true }),
    };
  }

  /** Counts the pins that no process owns. */
  #pinsOf(ref: ObjectRef): number {
    return this.#store.holders(ref).find(({ pid, kind }) => pid === 0 && kind === "pin")?.count ?? 0;
  }
}
