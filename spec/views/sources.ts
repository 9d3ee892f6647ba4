/** Each way to get a view. */
import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import * as flechette from "@uwdata/flechette";
import { type CurrentOptions, DraftBusyError, type ObjectRef, type Store } from "plasmid-store";
import { useArrow } from "plasmid-store/arrow";
import { SharedList, SharedMap } from "plasmid-store/collections";
import { Tensor } from "plasmid-store/tensor";
import { type Bytes, KiB, MiB, type Scene, VIEW_BYTES } from "./scene.ts";

useArrow(flechette);

export interface Cell {
  readonly scene: Scene;
  readonly name: string;
  readonly bytes: Bytes;
  /** Gives the view to the consumer. */
  send(view: Bytes): void;
}

/** What the application holds besides the view. */
export interface Held {
  /** Reads the same object as another caller would. */
  again?(): Bytes;
  /** Releases, retires, seals or aborts. */
  end?(): unknown;
}

export interface Source {
  open(cell: Cell): Held | Promise<Held>;
  length?: number;
  /** Whether all callers are documented to get the same value, so that a second caller's view is the first one's. */
  isShared?: boolean;
}

/** Objects are not pinned, so only their views keep them from eviction. */
export function publish({ scene, name }: Pick<Cell, "scene" | "name">, value: unknown, store = scene.store): void {
  store.put(value, { name, replace: true, pin: false })[Symbol.dispose]();
}

/** How the bytes are stored in a value, and found in it. */
export interface Shape<T> {
  wrap(bytes: Bytes, store: Store): T;
  unwrap(value: T): Bytes;
}

export const ARRAY: Shape<Bytes> = { wrap: bytes => bytes, unwrap: value => value };
export const RECORD: Shape<{ head: Bytes; body: Bytes }> = {
  wrap: body => ({ head: new Uint8Array(32 * KiB), body }),
  unwrap: ({ body }) => body,
};
export const MAP: Shape<SharedMap<string, Bytes | number>> = {
  wrap: bytes => SharedMap.from<string, Bytes | number>([["large", bytes], ...smallEntries()]),
  unwrap: map => map.get("large") as Bytes,
};
/** The large value is in a part that the version shares with the one before it. */
export const LAYERED_MAP: typeof MAP = {
  wrap(bytes, store) {
    const ref: ObjectRef<ReturnType<typeof MAP.wrap>> = store.put(MAP.wrap(bytes, store));
    const base = store.getSync(ref);
    ref[Symbol.dispose]();
    return base.with([["added", 1]]);
  },
  unwrap: MAP.unwrap,
};
const LIST: Shape<SharedList<Bytes>> = { wrap: bytes => SharedList.from([bytes]), unwrap: list => list.at(0)! };
export const TENSOR: Shape<Tensor<Bytes>> = {
  wrap: bytes => new Tensor(bytes, [bytes.length]),
  unwrap: ({ data }) => data,
};
const TABLE: Shape<flechette.Table> = {
  wrap: column => flechette.tableFromArrays({ column }),
  unwrap: table => table.getChild("column").toArray() as Bytes,
};

function smallEntries(): [string, number][] {
  return Array.from({ length: 32 }, (_, i) => [`key ${i}`, i]);
}

const RETIRING = { retireAfter: 1 };
/** Timers of one duration fire in order, so this one follows the retirement. */
const retirement = () => setTimeout(RETIRING.retireAfter);

/** `reader` stores the bytes, and returns a function that reads them. */
function reading(reader: (cell: Cell) => () => Bytes, traits?: Omit<Source, "open">): Source {
  return {
    ...traits,
    open(cell) {
      const again = reader(cell);
      cell.send(again());
      return { again };
    },
  };
}

function getSync<T>({ wrap, unwrap }: Shape<T>): Source {
  return reading(cell => {
    publish(cell, wrap(cell.bytes, cell.scene.store));
    return () => unwrap(cell.scene.store.getSync<T>(cell.name));
  });
}

/** Both callers read one collection. */
function collection<T>({ wrap, unwrap }: Shape<T>): Source {
  return reading(cell => {
    publish(cell, wrap(cell.bytes, cell.scene.store));
    const value = cell.scene.store.getSync<T>(cell.name);
    return () => unwrap(value);
  });
}

/** The second caller uses a plain get. */
function stored(open: (cell: Cell, store: Store) => Held["end"] | Promise<Held["end"]>): Source {
  return {
    async open(cell) {
      const { store } = cell.scene;
      publish(cell, cell.bytes);
      return { end: await open(cell, store), again: () => store.getSync<Bytes>(cell.name) };
    },
  };
}

function current<T>({ wrap, unwrap }: Shape<T>, options?: CurrentOptions): Source {
  return {
    isShared: unwrap !== MAP.unwrap,
    async open(cell) {
      publish(cell, wrap(cell.bytes, cell.scene.store));
      const latest = await cell.scene.store.current<T>(cell.name, options).ready;
      cell.send(unwrap(latest.value));
      return {
        again: () => unwrap(latest.value),
        async end() {
          publish(cell, "next");
          assert.equal(latest.value, "next");
          await retirement();
        },
      };
    },
  };
}

function cached(cache: "cache" | "sharedCache"): Source {
  const reader = ({ scene, name, bytes }: Cell) => {
    scene[cache].set(name, bytes);
    return () => scene[cache].get(name)!;
  };
  return reading(reader, { isShared: cache === "sharedCache" });
}

function draft(length: number, ending: "seal" | "abort"): Source {
  return {
    length,
    open({ scene, bytes, send }) {
      const draft = scene.store.allocate(Uint8Array, length);
      draft.view.set(bytes);
      send(draft.view);
      const end = () => {
        try {
          draft[ending]()?.[Symbol.dispose]();
        } catch (error) {
          if (!(error instanceof DraftBusyError)) throw error;
          draft[Symbol.dispose]();
        }
      };
      return { end };
    },
  };
}

export const SOURCES: Record<string, Source> = {
  get: stored(async ({ name, send }, store) => void send(await store.get<Bytes>(name))),
  "a repeated get": stored(({ name, send }, store) => {
    const views = [store.getSync<Bytes>(name), store.getSync<Bytes>(name)];
    return void send(views[1]!);
  }),
  "getSync of a record": getSync(RECORD),
  "a Tensor": getSync(TENSOR),
  "an Arrow column": getSync(TABLE),
  "lease.value": stored(({ name, send }, store) => {
    const lease = store.lease<Bytes>(name);
    send(lease.value);
    return () => lease[Symbol.dispose]();
  }),
  "lease.use": stored(({ name, send }, store) => void store.lease<Bytes>(name).use(send)),
  "an asynchronous lease.use": stored(({ name, send }, store) => {
    const { promise, resolve } = Promise.withResolvers<void>();
    const used = store.lease<Bytes>(name).use(view => {
      send(view);
      return promise;
    });
    return () => {
      resolve();
      return used;
    };
  }),
  current: current(ARRAY),
  "current with retireAfter": current(ARRAY, RETIRING),
  "retireAfter with unsafeReuse": current(ARRAY, { ...RETIRING, unsafeReuse: true }),
  "a later version with retireAfter": {
    isShared: true,
    async open(cell) {
      // A version that soon follows another has short-lived views.
      publish(cell, "first");
      const latest = await cell.scene.store.current(cell.name, RETIRING).ready;
      return { ...(await current(ARRAY, RETIRING).open(cell)), again: () => latest.value as Bytes };
    },
  },
  "a Tensor with retireAfter": current(TENSOR, RETIRING),
  "an Arrow column with retireAfter": current(TABLE, RETIRING),
  "follow with retireAfter": stored(async (cell, store) => {
    const versions = store.follow<Bytes>(cell.name, RETIRING);
    cell.send((await versions.next()).value!);
    return async () => {
      publish(cell, "next");
      await versions.next();
      await retirement();
      await versions.return();
    };
  }),
  "a SharedMap": collection(MAP),
  "a layered SharedMap": collection(LAYERED_MAP),
  "a SharedList": collection(LIST),
  "a SharedMap with retireAfter": current(MAP, RETIRING),
  "a layered SharedMap with retireAfter": current(LAYERED_MAP, RETIRING),
  "a leased SharedMap": {
    open(cell) {
      publish(cell, MAP.wrap(cell.bytes, cell.scene.store));
      cell.scene.store.lease<ReturnType<typeof MAP.wrap>>(cell.name).use(map => cell.send(MAP.unwrap(map)));
      return {};
    },
  },
  "cache.get": cached("cache"),
  'cache.get with decoded: "shared"': cached("sharedCache"),
  "the old value of update": {
    open(cell) {
      publish(cell, cell.bytes);
      cell.scene.store.update<Bytes | null>(cell.name, old => {
        cell.send(old!);
        return null;
      });
      return {};
    },
  },
  "the old value of cache.update": {
    open({ scene: { cache }, name, bytes, send }) {
      cache.set(name, bytes);
      cache.update(name, old => {
        send(old!);
        return new Uint8Array(1);
      });
      return {};
    },
  },
  "a message": {
    async open({ scene: { channel }, bytes, send }) {
      await channel.send(bytes);
      for await (const message of channel) {
        send(message);
        break;
      }
      return {};
    },
  },
  "a leased message": {
    async open({ scene: { channel }, bytes, send }) {
      await channel.send(bytes);
      for await (const job of channel.leased()) {
        send(job.value);
        job.done();
        break;
      }
      return {};
    },
  },
  "a spilled object": reading(({ scene: { spilling }, name, bytes }) => {
    const refs: Disposable[] = [spilling.put(bytes, { name })];
    const isSpilled = () => spilling.objects().some(object => object.name === name && object.state === "spilled");
    // For smaller objects, the store may keep spilling others.
    while (!isSpilled()) {
      assert.ok(refs.length < 100, "the object is not spilled");
      refs.push(spilling.put(new Uint8Array(bytes.length)));
    }
    const first = [spilling.getSync<Bytes>(name)];
    for (const ref of refs) ref[Symbol.dispose]();
    return () => first.pop() ?? spilling.getSync<Bytes>(name);
  }),
  "an object larger than its store": reading(
    ({ scene: { spilling }, bytes }) => {
      const ref = spilling.put(bytes);
      return () => spilling.getSync(ref);
    },
    { length: 2 * MiB + KiB },
  ),
  "a large draft to seal": draft(VIEW_BYTES, "seal"),
  "a large draft to abort": draft(VIEW_BYTES, "abort"),
  // Below 256 KiB, a draft has no mapping of its own.
  "a small draft to seal": draft(250 * KiB, "seal"),
  "a small draft to abort": draft(250 * KiB, "abort"),
};

/** Shows what the runtime does without Plasmid. */
export const ORDINARY: Source = {
  open({ bytes, send }) {
    send(bytes.slice());
    return {};
  },
};

/** Like `lease.use` on Bun, with an ordinary buffer. */
export const DETACHED_AT_ONCE: Source = {
  open({ bytes, send }) {
    const view = bytes.slice();
    send(view);
    const moved = view.buffer.transfer();
    return { end: () => moved };
  },
};
