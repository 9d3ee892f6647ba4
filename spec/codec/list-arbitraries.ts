import fc from "../support/fast-check.ts";
import { generator } from "./corpus.ts";
import { holed } from "./values.ts";

/** Creates one value. The values of a maker are of one kind, or a mix of a few. */
type Maker = () => unknown;

const ODD = [null, undefined, true, -0, 0.5, 2 ** 31, 1e15, "", "\ud800", "x".repeat(255), 7n];

/**
 * Long lists that are nearly uniform, as functions that build the same list each time. With `isGraph`, some of their
 * objects occur twice, or contain each other or the list.
 */
export const longLists: fc.Arbitrary<(isGraph: boolean) => unknown[]> = fc
  .tuple(fc.noBias(fc.integer({ min: 1 })), fc.integer({ min: 64, max: 300 }))
  .map(([seed, count]) =>
    Object.assign((isGraph: boolean) => build(generator(seed), count, isGraph), {
      [fc.toStringMethod]: () => `seed ${seed}, ${count} elements`,
    }),
  );

function build(random: () => number, count: number, isGraph: boolean): unknown[] {
  const below = (limit: number) => (random() >>> 4) % limit;
  const pick = <T>(values: readonly T[]) => values[below(values.length)]!;
  const root: unknown[] = [];
  const objects: object[] = [root];
  const track = (object: object) => objects[objects.push(object) - 1];

  function scalars(): Maker {
    const range = pick([3, 200, 40_000, 3e6]);
    return pick([
      () => below(range),
      () => below(range) - (range >> 1),
      () => below(range) / 4,
      () => `é${below(range)}`,
      () => `n${below(range)}`,
      () => track(new Date(below(range) * 1000)),
    ]);
  }

  function containers(depth: number): Maker {
    const parts = Array.from({ length: 1 + below(3) }, () => maker(depth + 1));
    const keys = parts.map((_, k) => pick(["a", "b"]) + k);
    return pick([
      () => track(parts.map(part => part())),
      () => track(Array.from({ length: below(4) }, parts[0]!)),
      () => track(Object.fromEntries(parts.map((part, k) => [keys[k], part()]))),
    ]);
  }

  function maker(depth: number): Maker {
    const usual = depth < 3 && below(depth + 1) === 0 ? containers(depth) : scalars();
    if (below(3) === 0) return usual;
    const rarity = pick([2, 5, 100]);
    const other = pick([
      () => maker(depth),
      () => () => pick(ODD),
      () => () => null,
      () => () => holed(2, { 1: 5 }),
      () => () => (isGraph ? pick(objects) : null),
    ])();
    return () => (below(rarity) === 0 ? other() : usual());
  }

  const element = maker(0);
  for (let i = 0; i < count; i++) root.push(element());
  // So far, objects refer only to earlier ones.
  for (let links = isGraph ? pick([0, 1, 30]) : 0; links > 0; links--) {
    const from = pick(objects) as Record<string, unknown>;
    const keys = Object.keys(from);
    if (keys.length > 0) from[pick(keys)] = pick(objects);
  }
  return root;
}
