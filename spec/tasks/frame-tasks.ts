/** Tasks and an actor that get refs to large arrays. */
import type { ObjectRef } from "../../src/index.ts";
import { actor, Pool, task } from "./package.ts";

type Frame = ObjectRef<Uint8Array>;

export const firstOf = task(import.meta, "firstOf", (frame: Uint8Array) => frame[0]);
export const firstInside = task(
  import.meta,
  "firstInside",
  async ([ref]: Frame[]) => (await Pool.current.get(ref!))[0],
);
export const passOn = task(import.meta, "passOn", ([ref]: Frame[]) => Pool.current.run(firstOf, ref!));
export const textOf = task(import.meta, "textOf", ([ref]: Frame[]) => String(ref));
export const textInSubtask = task(import.meta, "textInSubtask", (refs: Frame[]) => Pool.current.run(textOf, refs));
export const giveBack = task(import.meta, "giveBack", (refs: Frame[]) => refs);
export const putInside = task(import.meta, "putInside", (refs: Frame[]) => {
  const { store } = Pool.current;
  store.free(store.put(refs));
});

export const Reader = actor(
  import.meta,
  "Reader",
  class {
    #kept: Frame | undefined;

    firstOf(frame: Uint8Array) {
      return frame[0];
    }

    keep([ref]: Frame[]) {
      this.#kept = ref;
    }

    releaseAsText() {
      using ref = this.#kept!;
      return String(ref);
    }
  },
);
