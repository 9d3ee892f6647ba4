import { expect, test } from "bun:test";
import {
  type Draft,
  FreedError,
  NameTakenError,
  NotPinnedError,
  type ObjectRef,
  type PutOptions,
  type Store,
} from "../../src/index.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { cleanUpAfterEach, freshStore, repetitions } from "./fresh.ts";

cleanUpAfterEach();

/** The expected state of an object. */
interface Truth {
  ref: ObjectRef;
  value: unknown;
  freed: boolean;
  /** The counted pins, and how many of them were added by ref. An update leaves those with the old version. */
  pins: number;
  pinsByRef: number;
  isPinnedByName: boolean;
  /** Whether it stays without a name or holder. The store is too large to evict it. */
  isEvictable: boolean;
  isDisposed: boolean;
  /** Whether a view may hold it until the next collections. */
  isViewed: boolean;
}

type Lifetime = Pick<PutOptions, "name" | "pin">;

interface OpenDraft extends Lifetime {
  draft: Draft<Uint8Array<ArrayBuffer>>;
}

class Model {
  objects: Truth[] = [];
  readonly names = new Map<string, Truth>();
  readonly drafts: OpenDraft[] = [];

  add(ref: ObjectRef, value: unknown, { name, pin }: Lifetime): Truth {
    const truth: Truth = {
      ref,
      value,
      freed: false,
      pins: pin === true ? 1 : 0,
      pinsByRef: 0,
      isPinnedByName: name !== undefined && (pin ?? "name") === "name",
      isEvictable: name === undefined && pin === false,
      isDisposed: false,
      isViewed: false,
    };
    this.objects.push(truth);
    if (name === undefined) return truth;
    const old = this.names.get(name);
    if (old !== undefined) old.isPinnedByName = false;
    this.names.set(name, truth);
    return truth;
  }

  /** Forgets and returns the objects that nothing holds any more. */
  takeUnheld(): Truth[] {
    const named = new Set(this.names.values());
    const stays = (truth: Truth) => !truth.freed && (truth.pins > 0 || truth.isEvictable || named.has(truth));
    const unheld = this.objects.filter(truth => truth.isDisposed && !stays(truth));
    this.objects = this.objects.filter(truth => !unheld.includes(truth));
    return unheld;
  }

  reserved(name: string): boolean {
    return this.names.has(name) || this.drafts.some(draft => draft.name === name);
  }
}

type Command = fc.Command<Model, Store>;

/** A step. `what` applies it to the store and to the model. */
function step(text: string, what: (model: Model, store: Store) => void, when?: (model: Model) => boolean): Command {
  return {
    check: model => when?.(model) ?? true,
    run: (model, store) => {
      what(model, store);
      for (const { ref, isViewed } of model.takeUnheld()) if (!isViewed) expect(store.contains(ref)).toBe(false);
      const infos = new Map(store.objects().map(info => [info.ref, info]));
      for (const { ref, freed, pins, isPinnedByName: byName } of model.objects)
        if (!freed) expect(infos.get(`${ref}`)).toMatchObject({ pins: pins + +byName, pinned: { byName } });
    },
    toString: () => text,
  };
}

function pick<T>(list: readonly T[], n: number): T {
  return list[n % list.length]!;
}

const nameOf = fc.constantFrom("a", "b", "c/d", "é");
const anyValue = fc.oneof(
  // Bun.deepEquals treats two invalid dates, or two arrays with NaN in them, as different.
  fc
    .anything({ withMap: true, withSet: true, withBigInt: true, withDate: true })
    .filter(value => Bun.deepEquals(value, structuredClone(value))),
  fc.nat({ max: 70_000 }).map(bytes => new Uint8Array(bytes).fill(bytes)),
);
const index = fc.nat();
const anyPin = fc.constantFrom(undefined, false, true);
const named = fc.record({ name: nameOf, pin: fc.constantFrom(undefined, false, true, "name" as const) });
const anyLifetime: fc.Arbitrary<Lifetime> = fc.oneof(named, fc.record({ pin: anyPin }));

function view(truth: Truth | undefined): void {
  if (truth?.value instanceof Uint8Array) truth.isViewed = true;
}

const commands = [
  anyValue.map(value =>
    step(`put ${fc.stringify(value).slice(0, 60)}`, (model, store) => void model.add(store.put(value), value, {})),
  ),
  fc.tuple(anyValue, anyLifetime, fc.boolean()).map(([value, { name, pin }, replace]) => {
    const options = name === undefined ? { pin } : { name, pin, replace };
    return step(`put ${JSON.stringify(options)}`, (model, store) => {
      const isTaken = name !== undefined && model.reserved(name) && !(replace && model.names.has(name));
      if (isTaken) expect(() => store.put(value, options)).toThrow(NameTakenError);
      else model.add(store.put(value, options), value, options);
    });
  }),
  fc.tuple(anyValue, named).map(([given, { name, pin }]) =>
    step(
      `update "${name}" with pin: ${pin}`,
      (model, store) => {
        const value = given ?? null;
        const old = model.names.get(name);
        const inherits = old !== undefined && (old.pins > 0 || old.isPinnedByName);
        const wasPinnedByName = old?.isPinnedByName;
        store.update(name, () => value, { pin });
        const next = model.add(store.find(name)!, value, { name, pin });
        for (const truth of [old, next]) view(truth);
        if (!inherits) return;
        next.pins = Math.max(0, old.pins - old.pinsByRef);
        old.pins -= next.pins;
        next.isPinnedByName = pin !== false && (wasPinnedByName || next.pins === 0);
      },
      model => !model.drafts.some(draft => draft.name === name),
    ),
  ),
  fc.tuple(fc.array(anyValue, { maxLength: 5 }), anyPin).map(([values, pin]) =>
    step(`putMany ${values.length} with pin: ${pin}`, (model, store) => {
      for (const [i, ref] of store.putMany(values, { pin }).entries()) model.add(ref, values[i], { pin });
    }),
  ),
  fc.array(index, { minLength: 1, maxLength: 5 }).map(indexes =>
    step(
      `dispose of ${indexes}`,
      model => {
        for (const truth of indexes.map(i => pick(model.objects, i))) {
          truth.ref[Symbol.dispose]();
          truth.isDisposed = true;
        }
      },
      model => model.objects.length > 0,
    ),
  ),
  fc.array(index, { minLength: 1, maxLength: 400 }).map(indexes =>
    step(
      `put a container of ${indexes.length}`,
      (model, store) => {
        const refs = indexes.map(i => pick(model.objects, i));
        if (refs.some(({ freed }) => freed)) {
          expect(() => store.put(refs.map(({ ref }) => ref))).toThrow(FreedError);
          return;
        }
        using ref = store.put(refs.map(({ ref }) => ref));
        const back = store.peek(ref)!;
        expect(back.every((ref, i) => ref.equals(refs[i]!.ref))).toBe(true);
        for (const each of back) each[Symbol.dispose]();
      },
      model => model.objects.length > 0,
    ),
  ),
  index.map(i =>
    step(
      `read ${i}`,
      (model, store) => {
        const truth = pick(model.objects, i);
        expect(store.contains(truth.ref)).toBe(!truth.freed);
        if (truth.freed) {
          expect(() => store.peek(truth.ref)).toThrow(FreedError);
          expect(() => store.lease(truth.ref)).toThrow(FreedError);
          return;
        }
        view(truth);
        expect(store.peek(truth.ref)).toEqual(truth.value);
        using lease = store.lease(truth.ref);
        expect(lease.value).toEqual(truth.value);
        expect(store.getSync([truth.ref, truth.ref])).toEqual([truth.value, truth.value]);
      },
      model => model.objects.length > 0,
    ),
  ),
  nameOf.map(name =>
    step(`read "${name}"`, (model, store) => {
      const truth = model.names.get(name);
      expect(store.contains(name)).toBe(truth !== undefined);
      expect(store.peek(name)).toEqual(truth?.value);
      view(truth);
      using ref = store.find(name);
      expect(ref?.equals(truth!.ref)).toBe(truth === undefined ? undefined : true);
    }),
  ),
  index.map(i =>
    step(
      `free ${i}`,
      (model, store) => {
        const truth = pick(model.objects, i);
        expect(store.free(truth.ref)).toBe(!truth.freed);
        truth.freed = true;
        for (const [name, bound] of model.names) if (bound === truth) model.names.delete(name);
      },
      model => model.objects.length > 0,
    ),
  ),
  nameOf.map(name =>
    step(`free "${name}"`, (model, store) => {
      const truth = model.names.get(name);
      expect(store.free(name)).toBe(truth !== undefined);
      if (truth !== undefined) truth.freed = true;
      model.names.delete(name);
    }),
  ),
  fc.tuple(index, fc.boolean()).map(([i, add]) =>
    step(
      `${add ? "pin" : "unpin"} ${i}`,
      (model, store) => {
        const truth = pick(model.objects, i);
        const call = () => (add ? store.pin(truth.ref) : store.unpin(truth.ref));
        if (truth.freed) expect(call).toThrow(FreedError);
        else if (!add && truth.pins === 0 && !truth.isPinnedByName) expect(call).toThrow(NotPinnedError);
        else {
          call();
          if (add) truth.pinsByRef = Math.min(truth.pinsByRef, truth.pins) + 1;
          if (add || truth.pins > 0) truth.pins += add ? 1 : -1;
          else truth.isPinnedByName = false;
        }
      },
      model => model.objects.length > 0,
    ),
  ),
  fc.tuple(fc.nat({ max: 100_000 }), anyLifetime).map(([length, { name, pin }]) =>
    step(`allocate ${length} ${JSON.stringify({ name, pin })}`, (model, store) => {
      if (name !== undefined && model.reserved(name)) {
        expect(() => store.allocate(Uint8Array, length, { name, pin })).toThrow(NameTakenError);
        return;
      }
      const draft = store.allocate(Uint8Array, length, { name, pin });
      draft.view.fill(length);
      model.drafts.push({ draft, name, pin });
    }),
  ),
  fc.tuple(index, fc.boolean()).map(([i, seal]) =>
    step(
      `${seal ? "seal" : "abort"} ${i}`,
      model => {
        const [{ draft, ...lifetime }] = model.drafts.splice(i % model.drafts.length, 1) as [OpenDraft];
        const value = draft.view.slice();
        if (!seal) {
          draft.abort();
          return;
        }
        model.add(draft.seal(), value, lifetime).isViewed = true;
      },
      model => model.drafts.length > 0,
    ),
  ),
  fc.constant(step("collect", () => Bun.gc(true))),
  fc.constant(step("check", (_, store) => store.check())),
];

test("after any sequence of calls, a store has the objects, names and pins of a simple model", async () => {
  const runs = repetitions(scaled(10, 60));
  await fc.assert(
    fc.property(fc.commands(commands, { maxCommands: 80, size: "max" }), steps => {
      const store = freshStore({ capacity: "64MiB" });
      const model = new Model();
      fc.modelRun(() => ({ model, real: store }), steps);
      store.check();
      store.close();
    }),
    { numRuns: runs },
  );
}, 120_000);
