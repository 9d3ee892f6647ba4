import { randomUUID } from "node:crypto";
import { do_not_optimize } from "mitata";
import { formatBytes } from "../../src/base/units/size-text.ts";
import type { OpenOptions, Store } from "../../src/index.ts";
import type { Batch } from "../run/slice.ts";
import type { Probe, Started, Tree } from "./probe.ts";

const SMALL = { id: 7, b: "xyz" };
const FRESH_MIB = 64;

/** Creates a probe with its own store. */
function withStore(
  about: string,
  options: OpenOptions,
  make: (store: Store, tree: Tree) => Batch,
  bytes?: number,
): Omit<Probe, "start"> & { start(tree: Tree): Started } {
  return {
    about,
    ...(bytes !== undefined && { bytes }),
    start(tree) {
      const { directory } = tree;
      const store = tree.Store.open(`probe-${randomUUID()}`, { directory, ...options });
      const batch = make(store, tree);
      return {
        batch,
        end() {
          store.close();
          tree.Store.destroy(store.name, { directory });
        },
      };
    },
  };
}

/** Creates a probe that has a new store for every batch, so that it writes to fresh pages. */
function withNewStores(about: string, make: (store: Store) => Batch): Probe {
  const probe = withStore(`${about}, in a new store`, { capacity: "1GiB" }, make, FRESH_MIB * 2 ** 20);
  return {
    ...probe,
    start(tree) {
      let current = probe.start(tree);
      return {
        batch: count => current.batch(count),
        reset() {
          current.end();
          // The last view unmaps the store, which must not happen in a timed batch.
          Bun.gc(true);
          current = probe.start(tree);
        },
        end: () => current.end(),
      };
    },
  };
}

/** A put of `bytes` bytes. Each object is freed immediately, so the next put reuses the same pages. */
function putOf(bytes: number): Probe {
  const about = `put of ${formatBytes(bytes, "short")}, freed at once`;
  const options = { capacity: Math.max(16 * 2 ** 20, bytes * 1.25) };
  return withStore(
    about,
    options,
    store => {
      const value = new Uint8Array(bytes).fill(7);
      return count => {
        for (let i = 0; i < count; i++) store.free(store.put(value));
      };
    },
    bytes,
  );
}

function getOf(bytes: number): Probe {
  const options = { capacity: Math.max(16 * 2 ** 20, bytes * 1.25) };
  return withStore(
    `get of ${formatBytes(bytes, "short")}, held`,
    options,
    store => {
      const ref = store.put(new Uint8Array(bytes).fill(7), { pin: true });
      const held = store.peek(ref);
      return count => {
        do_not_optimize(held);
        for (let i = 0; i < count; i++) do_not_optimize(store.peek(ref));
      };
    },
    bytes,
  );
}

/** The store's probes by name. */
export const STORE: Readonly<Record<string, Probe>> = {
  put: withStore("put(0), its ref dropped at once, in a store that is full", { capacity: "16MiB" }, store => {
    while (store.stats().evictedTotal === 0) for (let i = 0; i < 1_000; i++) store.put(0, { pin: false });
    return count => {
      for (let i = 0; i < count; i++) store.put(0);
    };
  }),
  "put-name": withStore(
    "put of a small object under a name, replaced each time",
    { capacity: "16MiB" },
    store => count => {
      for (let i = 0; i < count; i++) store.put(SMALL, { name: "small", replace: true });
    },
  ),
  "put-64KiB": putOf(65_536),
  "put-1MiB": putOf(2 ** 20),
  "fresh-puts": withNewStores(`${FRESH_MIB} puts of 1 MiB`, store => {
    const value = new Uint8Array(2 ** 20).fill(7);
    return count => {
      for (let i = 0; i < count * FRESH_MIB; i++) store.put(value);
    };
  }),
  "fresh-fill": withNewStores(`allocate, fill and seal of ${FRESH_MIB} MiB`, store => count => {
    for (let i = 0; i < count; i++) {
      const draft = store.allocate(Uint8Array, FRESH_MIB * 2 ** 20);
      draft.view.fill(7);
      draft.seal();
    }
  }),
  seal: withStore("allocateUnsafe and seal of 1 MiB, freed at once", { capacity: "16MiB" }, store => count => {
    for (let i = 0; i < count; i++) store.free(store.allocateUnsafe(Uint8Array, 2 ** 20).seal());
  }),
  draft: withStore("allocateUnsafe, fill and seal of 40 KB, freed at once", { capacity: "64MiB" }, store => count => {
    for (let i = 0; i < count; i++) {
      const draft = store.allocateUnsafe(Uint8Array, 40_000);
      draft.view.fill(i);
      store.free(draft.seal());
    }
  }),
  peek: withStore("peek of 10 bytes", { capacity: "16MiB" }, store => {
    const ref = store.put(SMALL);
    return count => {
      for (let i = 0; i < count; i++) do_not_optimize(store.peek(ref));
    };
  }),
  "peek-name": withStore("peek of 10 bytes by name", { capacity: "16MiB" }, store => {
    store.put(SMALL, { name: "small", pin: true });
    return count => {
      for (let i = 0; i < count; i++) do_not_optimize(store.peek("small"));
    };
  }),
  "peek-held": getOf(2 ** 20),
  get: withStore("await get of 10 bytes", { capacity: "16MiB" }, store => {
    const ref = store.put(SMALL);
    return async count => {
      for (let i = 0; i < count; i++) do_not_optimize(await store.get(ref));
    };
  }),
  "get-refs": withStore("get of a value that holds 1,000 refs", { capacity: "16MiB" }, store => {
    const list = store.put(store.putMany(Array.from({ length: 1_000 }, (_, i) => i)));
    return count => {
      for (let i = 0; i < count; i++) do_not_optimize(store.peek(list));
    };
  }),
  wait: withStore("wait on 1,000 refs that are all sealed", { capacity: "16MiB" }, store => {
    const refs = store.putMany(Array.from({ length: 1_000 }, (_, i) => i));
    return async count => {
      for (let i = 0; i < count; i++) do_not_optimize(await store.wait(refs));
    };
  }),
};
