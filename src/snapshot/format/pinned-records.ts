import type { ObjectHeader, StructureHeader } from "./save-format.ts";

/** Whether a record is needed even if nothing contains it: a pinned object, a counter or a channel. */
export function isPinned(header: ObjectHeader | StructureHeader): boolean {
  return "structure" in header || header.pinnedByName === true || (header.pins ?? 0) > 0;
}

/**
 * The pinned records of a file, and the objects that they contain. They are loaded first. Otherwise evictable objects
 * would fill the store, and the pinned ones would fragment the heap until a large one no longer fits.
 */
export class PinnedRecords {
  /** The number of all records, and of those that are pinned or contained in a pinned one. */
  total = 0;
  count = 0;
  /** For objects that several records may contain: maps the object's number in the file to a dense index from 0. */
  readonly shared = new Map<number, number>();
  /** One bit for each object, by number. */
  #bits = new Uint8Array(1024);
  /** The contents of objects whose containers may still follow in the file. */
  readonly #contents = new Map<number, readonly number[]>();
  readonly #soleContents = new Map<number, readonly number[]>();

  /** Call it for each record in order. `objects` is the number of objects before it. */
  add(header: ObjectHeader | StructureHeader, objects: number): void {
    this.total++;
    const { contains, isContained, sole } = header as ObjectHeader;
    if (isContained && !sole) this.shared.set(objects, this.shared.size);
    if (isContained && contains) (sole ? this.#soleContents : this.#contents).set(objects, contains);
    if (isPinned(header)) {
      this.count++;
      if ("inband" in header) this.#set(objects);
      for (const left = contains?.slice() ?? []; left.length > 0;) {
        const child = left.pop()!;
        if (this.has(child)) continue;
        this.#set(child);
        this.count++;
        for (const next of this.#soleContents.get(child) ?? this.#contents.get(child) ?? []) left.push(next);
      }
    }
    if (!isContained && this.#soleContents.size > 0) this.#soleContents.clear();
  }

  has(object: number): boolean {
    return ((this.#bits[object >>> 3] ?? 0) & (1 << (object & 7))) !== 0;
  }

  #set(object: number): void {
    const at = object >>> 3;
    if (at >= this.#bits.length) this.#bits = new Uint8Array(this.#bits.buffer.transfer(2 * at));
    this.#bits[at]! |= 1 << (object & 7);
  }
}
