import { expect, test } from "bun:test";
import { type ObjectInfo, type PutOptions, type Store, StoreFullError, TableFullError } from "../../src/index.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { cleanUpAfterEach, collected, directory, freshStore, repetitions, withSegment } from "./fresh.ts";
import { type Body, type Child, startProcess } from "./process.ts";

cleanUpAfterEach();

const ACTORS = 3;
const SPARE = 2;
const PRESS_BYTES = 64 * 1024;

/** The value is `{ text, bytes }`, with `length` bytes of `fill`. Its message contains only small byte arrays. */
interface Shape {
  text: string;
  length: number;
  fill: number;
}

type ObjectAct = "read" | "keep" | "pin" | "unpin" | "free";

type Request =
  | { act: "open"; name: string }
  | { act: "put"; shape: Shape; name?: string; replace?: boolean; pin?: PutOptions["pin"] }
  | { act: ObjectAct; ref: string }
  | { act: "read name"; name: string }
  | { act: "drop" | "close" };

/** The result: the new ref, the shape that was read, whether the object was freed, or the error's code. */
interface Answer {
  code?: string;
  ref?: string;
  shape?: Shape & { uniform: boolean };
  freed?: boolean;
}

/** Executes requests on one store after another. It keeps only the refs that it made or was asked to keep. */
const actor: Body<[string]> = async ({ plasmid, say, hear }, directory) => {
  type Request = {
    act: string;
    name?: string;
    ref?: string;
    shape?: Shape;
    replace?: boolean;
    pin?: PutOptions["pin"];
  };
  type Value = { text: string; bytes: Uint8Array };
  let store: Store | undefined;
  const kept = new Map<string, InstanceType<typeof plasmid.ObjectRef>>();
  const shapeOf = ({ text, bytes }: Value) => {
    const fill = bytes[0]!;
    return { text, length: bytes.length, fill, uniform: bytes.every(byte => byte === fill) };
  };
  const close = () => {
    kept.clear();
    store?.close();
    store = undefined;
  };
  const does = ({ act, name, ref, shape, ...options }: Request): unknown => {
    if (act === "close") return close();
    if (act === "open") {
      close();
      store = plasmid.Store.open(name!, { directory, mustExist: true });
      return;
    }
    if (act === "drop") {
      kept.clear();
      return Bun.gc(true);
    }
    if (act === "read name") {
      const value = store!.peek<Value>(name!);
      return value && { shape: shapeOf(value) };
    }
    if (act === "put") {
      const value = { text: shape!.text, bytes: new Uint8Array(shape!.length).fill(shape!.fill) };
      const made = store!.put(value, { ...options, ...(name === undefined ? {} : { name }) });
      kept.set(made.toString(), made);
      return { ref: made.toString() };
    }
    const target = kept.get(ref!) ?? plasmid.ObjectRef.parse<Value>(ref!);
    if (act === "read") return { shape: shapeOf(store!.peek(target) as Value) };
    if (act === "keep") kept.set(ref!, store!.parse(ref!));
    else if (act === "pin") store!.pin(target);
    else if (act === "unpin") store!.unpin(target);
    else return { freed: store!.free(target) };
  };
  say("here");
  for (let line = await hear(); line !== undefined; line = await hear()) {
    const { id, ...request } = JSON.parse(line);
    try {
      say({ id, ...(does(request) ?? {}) });
    } catch (error) {
      const { code } = error as { code?: string };
      if (code === undefined) throw error;
      say({ id, code });
    }
  }
};

/** The processes of the test. Some act, and spare ones replace those that are killed. They outlive the stores. */
class Cast {
  readonly acting: Child[] = [];
  readonly #spare: Child[] = [];
  #id = 0;

  constructor() {
    for (let i = 0; i < ACTORS + SPARE; i++) this.#spare.push(startProcess(actor, directory));
  }

  /** Lets every actor open the store. Resets the actors that a failed run left in another state. */
  async begin(store: string): Promise<void> {
    while (this.acting.length < ACTORS) this.acting.push(await this.#next());
    for (const who of this.acting.keys()) await this.ask(who, { act: "open", name: store });
  }

  async ask(who: number, request: Request): Promise<Answer> {
    const id = this.send(who, request);
    for (;;) {
      const answer = await this.acting[who]!.json<Answer & { id: number }>();
      if (answer.id === id) return answer;
    }
  }

  send(who: number, request: Request): number {
    const id = this.#id++;
    this.acting[who]!.send(JSON.stringify({ id, ...request }));
    return id;
  }

  /** Kills a process, and replaces it by one that has no store open. */
  async kill(who: number): Promise<void> {
    await this.acting[who]!.kill();
    this.acting[who] = await this.#next();
  }

  async #next(): Promise<Child> {
    this.#spare.push(startProcess(actor, directory));
    const child = this.#spare.shift()!;
    expect(await child.line()).toBe("here");
    return child;
  }
}

/** The expected state of an object. It must exist while it is pinned, or a living process keeps it. */
interface Truth {
  ref: string;
  shape: Shape;
  fate: "there" | "freed" | "gone";
  pins: number;
  isPinnedByName: boolean;
  keepers: Set<number>;
  /** It has lost its name to a newer version, or was put with neither a name nor `pin: false`. */
  isTransient: boolean;
}

const isPinned = ({ pins, isPinnedByName }: Truth) => pins > 0 || isPinnedByName;
const isHeld = (truth: Truth) => isPinned(truth) || truth.keepers.size > 0;

/** True for a transient object that nothing holds. The store removes it without waiting for eviction. */
const isDoomed = (truth: Truth) => truth.fate === "there" && truth.isTransient && !isHeld(truth);

class Model {
  readonly objects: Truth[] = [];
  readonly names = new Map<string, Truth>();
  /** Whether the store has been full. Until then, it evicts nothing. */
  wasPressed = false;

  made(ref: string, shape: Shape, { name, pin }: PutRequest, keepers: number[]): void {
    const truth: Truth = {
      ref,
      shape,
      fate: "there",
      pins: pin === true ? 1 : 0,
      isPinnedByName: name !== undefined && (pin ?? "name") === "name",
      keepers: new Set(keepers),
      isTransient: name === undefined && pin !== false,
    };
    this.objects.push(truth);
    if (name === undefined) return;
    const previous = this.names.get(name);
    if (previous !== undefined) Object.assign(previous, { isTransient: true, isPinnedByName: false });
    this.names.set(name, truth);
  }

  ended(truth: Truth, fate: "freed" | "gone"): void {
    truth.fate = fate;
    for (const [name, bound] of this.names) if (bound === truth) this.names.delete(name);
  }

  /** Records that a process keeps no object, because it dropped its refs, closed the store or died. */
  keepsNothing(who: number): void {
    for (const { keepers } of this.objects) keepers.delete(who);
  }
}

interface Real {
  store: Store;
  cast: Cast;
}

type PutRequest = Extract<Request, { act: "put" }>;
type Command = fc.AsyncCommand<Model, Real>;

const CODES = { freed: "ERR_PLASMID_FREED", gone: "ERR_PLASMID_LOST" } as const;

/** Returns the sealed objects by their refs. */
function sealed(store: Store): Map<string, ObjectInfo> {
  return new Map([...store.objects()].filter(({ state }) => state === "sealed").map(info => [info.ref, info]));
}

/** Compares the store with the model. An object that nothing holds may be gone, and must not come back. */
function compare(model: Model, store: Store): void {
  store.check();
  const rows = sealed(store);
  for (const truth of model.objects) {
    const row = rows.get(truth.ref);
    rows.delete(truth.ref);
    const mayBeGone = isDoomed(truth) || (model.wasPressed && truth.fate === "there" && !isHeld(truth));
    if (mayBeGone && row === undefined) model.ended(truth, "gone");
    const there = truth.fate === "there";
    expect({ ref: truth.ref, there: row !== undefined }).toEqual({ ref: truth.ref, there });
    if (row === undefined) continue;
    const name = [...model.names].find(([, bound]) => bound === truth)?.[0];
    expect({ name: row.name, pins: row.pins }).toEqual({ name, pins: truth.pins + +truth.isPinnedByName });
    expect(row.handles).toBeGreaterThanOrEqual(truth.keepers.size);
  }
  expect([...rows.keys()]).toEqual([]);
}

/** A step. The store must match the model after it. */
function step(
  text: string,
  what: (model: Model, real: Real) => Promise<void> | void,
  when: (model: Model) => boolean = () => true,
): Command {
  return {
    check: when,
    run: async (model, real) => {
      await what(model, real);
      compare(model, real.store);
    },
    toString: () => text,
  };
}

/** Fills the store with drafts, which evicts all that it can, and aborts them. Returns their number. */
function press(store: Store, fillsGaps = false): number {
  const drafts = untilFull(() => store.allocateUnsafe(Uint8Array, PRESS_BYTES));
  // A put spares the objects in gaps that are too short for it, so fill those with the smallest objects.
  for (const ref of fillsGaps ? untilFull(() => store.put(0)) : []) {
    store.free(ref);
    ref[Symbol.dispose]();
  }
  for (const draft of drafts) draft.abort();
  return drafts.length;
}

function untilFull<T>(add: () => T): T[] {
  const added: T[] = [];
  try {
    for (;;) added.push(add());
  } catch (error) {
    if (!(error instanceof StoreFullError || error instanceof TableFullError)) throw error;
  }
  return added;
}

const nameOf = fc.constantFrom("a", "b", "c/d");
const who = fc.nat({ max: ACTORS - 1 });
const index = fc.nat();
const shapeOf: fc.Arbitrary<Shape> = fc.record({
  text: fc.string({ maxLength: 20 }),
  length: fc.oneof(fc.integer({ min: 1, max: 200 }), fc.integer({ min: 30_000, max: 60_000 })),
  fill: fc.nat({ max: 255 }),
});
const putOf: fc.Arbitrary<PutRequest> = fc
  .oneof(
    fc.record({
      shape: shapeOf,
      name: nameOf,
      replace: fc.boolean(),
      pin: fc.constantFrom(undefined, false, true, "name" as const),
    }),
    fc.record({ shape: shapeOf, pin: fc.constantFrom(undefined, false, true) }),
  )
  .map(put => ({ act: "put", ...put }));

const some = (model: Model) => model.objects.length > 0;
const pick = (model: Model, i: number) => model.objects[i % model.objects.length]!;

/** The error code of a call on the object; undefined if the object exists. */
function codeOf({ fate }: Truth): string | undefined {
  return fate === "there" ? undefined : CODES[fate];
}

/**
 * Sends a request about an object. A doomed object can disappear between `compare` and the request, because collected refs
 * and those of dead processes are released in the background. The next `compare` checks that it is really gone.
 */
async function askAbout(model: Model, cast: Cast, who: number, act: ObjectAct, truth: Truth): Promise<Answer> {
  const answer = await cast.ask(who, { act, ref: truth.ref });
  if (isDoomed(truth) && (answer.code === CODES.gone || answer.freed === false)) model.ended(truth, "gone");
  return answer;
}

function putStep(who: number, put: PutRequest): Command {
  return step(`${who}: ${JSON.stringify(put)}`, async (model, { cast }) => {
    const { code, ref } = await cast.ask(who, put);
    const taken = put.name !== undefined && model.names.has(put.name) && !put.replace;
    expect(code).toBe(taken ? "ERR_PLASMID_NAME_TAKEN" : undefined);
    if (ref !== undefined) model.made(ref, put.shape, put, [who]);
  });
}

function holdStep(who: number, act: "keep" | "pin" | "unpin", i: number): Command {
  return step(
    `${who}: ${act} ${i}`,
    async (model, { cast }) => {
      const truth = pick(model, i);
      const { code } = await askAbout(model, cast, who, act, truth);
      const unpinned = act === "unpin" && !isPinned(truth) ? "ERR_PLASMID_NOT_PINNED" : undefined;
      expect(code).toBe(codeOf(truth) ?? unpinned);
      if (code !== undefined) return;
      if (act === "keep") truth.keepers.add(who);
      else if (act === "pin" || truth.pins > 0) truth.pins += act === "pin" ? 1 : -1;
      else truth.isPinnedByName = false;
    },
    some,
  );
}

function dropStep(who: number): Command {
  return step(`${who}: drop all and collect`, async (model, { cast }) => {
    expect((await cast.ask(who, { act: "drop" })).code).toBeUndefined();
    model.keepsNothing(who);
  });
}

const commands = [
  fc.tuple(who, putOf).map(([who, put]) => putStep(who, put)),
  fc.tuple(who, index).map(([who, i]) =>
    step(
      `${who}: read ${i}`,
      async (model, { cast }) => {
        const truth = pick(model, i);
        const { code, shape } = await askAbout(model, cast, who, "read", truth);
        expect(code).toBe(codeOf(truth));
        if (code === undefined) expect(shape).toEqual({ ...truth.shape, uniform: true });
      },
      some,
    ),
  ),
  fc.tuple(who, nameOf).map(([who, name]) =>
    step(`${who}: read "${name}"`, async (model, { cast }) => {
      const { code, shape } = await cast.ask(who, { act: "read name", name });
      const bound = model.names.get(name);
      expect(code).toBeUndefined();
      expect(shape).toEqual(bound && { ...bound.shape, uniform: true });
    }),
  ),
  ...(["keep", "pin", "unpin"] as const).map(act => fc.tuple(who, index).map(([who, i]) => holdStep(who, act, i))),
  fc.tuple(who, index).map(([who, i]) =>
    step(
      `${who}: free ${i}`,
      async (model, { cast }) => {
        const truth = pick(model, i);
        const { freed } = await askAbout(model, cast, who, "free", truth);
        expect(freed).toBe(truth.fate === "there");
        if (freed) model.ended(truth, "freed");
      },
      some,
    ),
  ),
  who.map(dropStep),
  who.map(who =>
    step(`${who}: close and reopen`, async (model, { store, cast }) => {
      expect((await cast.ask(who, { act: "close" })).code).toBeUndefined();
      model.keepsNothing(who);
      compare(model, store);
      expect((await cast.ask(who, { act: "open", name: store.name })).code).toBeUndefined();
    }),
  ),
  fc.constant(
    step("press", (model, { store }) => {
      model.wasPressed = true;
      press(store);
    }),
  ),
  who.map(who =>
    step(`kill ${who}`, async (model, { store, cast }) => {
      await cast.kill(who);
      model.keepsNothing(who);
      compare(model, store);
      expect((await cast.ask(who, { act: "open", name: store.name })).code).toBeUndefined();
    }),
  ),
  fc.tuple(who, putOf, fc.nat({ max: 300 })).map(([who, put, afterUs]) =>
    step(`kill ${who} ${afterUs} us into ${JSON.stringify(put)}`, async (model, { store, cast }) => {
      cast.send(who, put);
      Bun.sleepSync(afterUs / 1000);
      await cast.kill(who);
      model.keepsNothing(who);
      // The put happened completely or not at all. It could happen only if the name was free or `replace` was set.
      const known = new Set(model.objects.map(({ ref }) => ref));
      const made = [...sealed(store).values()].filter(({ ref }) => !known.has(ref));
      expect(made.length).toBeLessThanOrEqual(1);
      for (const { ref } of made) {
        expect(put.name === undefined || put.replace || !model.names.has(put.name)).toBe(true);
        model.made(ref, put.shape, put, []);
      }
      compare(model, store);
      expect((await cast.ask(who, { act: "open", name: store.name })).code).toBeUndefined();
    }),
  ),
];

/** Kills all processes. Transient objects go, pinned ones stay, the others can be evicted, and free() empties the store. */
async function end(model: Model, { store, cast }: Real, room: number): Promise<void> {
  for (let who = 0; who < ACTORS; who++) {
    await cast.kill(who);
    model.keepsNothing(who);
  }
  withSegment(store.name, segment => segment.core.plasmid_reap(segment.at));
  compare(model, store);
  expect(model.objects.filter(isDoomed)).toEqual([]);
  expect(store.stats().clients).toBe(1);
  for (const { leases, handles } of store.objects()) expect({ leases, handles }).toEqual({ leases: 0, handles: 0 });
  model.wasPressed = true;
  press(store, true);
  compare(model, store);
  const pinned = model.objects.filter(truth => truth.fate === "there" && isPinned(truth));
  expect([...sealed(store).keys()].sort()).toEqual(pinned.map(({ ref }) => ref).sort());
  // In a function of its own, because V8 would keep the last ref of a loop alive.
  pinned.forEach(({ ref, shape }) => {
    const target = store.parse<{ text: string; bytes: Uint8Array }>(ref);
    const expected = { text: shape.text, bytes: new Uint8Array(shape.length).fill(shape.fill) };
    expect(store.peek(target)).toEqual(expected);
    expect(store.free(target)).toBe(true);
  });
  expect(await collected(() => store.stats().objects === 0)).toBe(true);
  expect(press(store)).toBe(room);
  store.check();
}

const NEW_VERSION: PutRequest = { act: "put", shape: { text: "", length: 40_000, fill: 1 }, name: "a", replace: true };

/** The first version is still listed after the collection. The pin releases its ref, and then does not find it. */
const PIN_AFTER_COLLECTION = [putStep(0, NEW_VERSION), putStep(1, NEW_VERSION), dropStep(0), holdStep(0, "pin", 0)];

test("a store matches a model of its objects while processes use it and are killed", async () => {
  const cast = new Cast();
  await fc.assert(
    fc.property(fc.commands(commands, { maxCommands: 50, size: "max" }), async steps => {
      const store = freshStore({ capacity: "4MiB", fullTimeout: 0 });
      const room = press(store);
      await cast.begin(store.name);
      const model = new Model();
      const real = { store, cast };
      await fc.asyncModelRun(() => ({ model, real }), steps);
      await end(model, real, room);
      store.close();
    }),
    // Shrinking would restart processes until the test times out, which hides the failed assertion.
    { numRuns: 1 + repetitions(scaled(2, 12)), endOnFailure: true, examples: [[PIN_AFTER_COLLECTION]] },
  );
}, 120_000);
