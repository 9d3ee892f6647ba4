// The values in the recorded stores. fill.ts writes them, and the specs expect them.

/** The objects of the store `closed` by name, all pinned. Four are together larger than its memory, and one is larger by itself. */
export function contents(): Record<string, unknown> {
  const text = "naïve café 日本語 😀";
  const large = (fill: number, bytes: number) => new Uint8Array(bytes).fill(fill);
  return {
    plain: { a: 1, b: [true, null, -0.5], text, when: new Date(77), big: 2n ** 70n },
    rich: new Map<unknown, unknown>([
      [text, new Set([1, "2"])],
      [3, /x/gi],
    ]),
    nothing: undefined,
    floats: Float64Array.from({ length: 5000 }, (_, i) => i / 3),
    "spilled/0": large(10, 300_000),
    "spilled/1": { x: large(11, 300_000), text },
    "spilled/2": large(12, 300_000),
    "spilled/3": large(13, 300_000),
    oversize: large(14, 1_500_000),
  };
}

/** Names of the store `killed` that nothing keeps, from the one that goes first on. */
export const CACHE = ["cache/0", "cache/2", "cache/4", "cache/5", "cache/1", "cache/3"] as const;

/** The messages that wait in the channel `jobs`, in order. The small ones share an object, and the large one is read in place. */
export function queuedMessages(): unknown[] {
  return ["leased by the dead", { id: 1 }, new Map([["id", 2n]]), new Float64Array(10_000).fill(3), "last"];
}

/** Too long for the name of an object, so its entry has a hashed name. */
export const LONG_KEY = "k".repeat(2000);
