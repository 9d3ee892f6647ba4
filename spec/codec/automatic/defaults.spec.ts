import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { EACH, Project } from "./project.ts";

setDefaultTimeout(120_000);

const project = new Project({
  "model.js": `
    export class Cart { static EMPTY = new Cart(); items = []; }
    export class Basket { items = []; }
    export const NO_BASKET = new Basket();
    export class Stock extends Map { static NONE = new Stock(); }
    export class Period { static FIRST = new Period(); limits = Object.freeze({ from: Object.freeze(new Date(0)) }); }
    export class Tally { static ZERO = new Tally(); count = 0; }

    export class Rule { static ANY = new Rule(); pattern = /a/; tags = Object.freeze(["a"]); self = this; }
    export class Sealed { static ONE = Object.freeze(new Sealed()); items = []; }
    export class Layout { static DEFAULT = new Layout(); columns = []; }
    export class Role { static ADMIN = new Role(); static GUEST = new Role(); rights = []; layout = Layout.DEFAULT; }
    export class Grant { static NONE = new Grant(); role = Role.GUEST; }
    export class Level { marks = []; }
    export const LOW = new Level(), HIGH = new Level();
    export class Mode { static FAST = new Mode(); flags = []; }
    export const SLOW = new Mode();
    export class Shape { points = []; }
    export class Dot extends Shape {}
    export class Line extends Shape {}
    Object.assign(Shape, { DOT: new Dot(), LINE: new Line() });`,
});

const SETUP = `
  import { Cache } from "plasmid-store/cache";
  import { SharedMap } from "plasmid-store/collections";
  import * as m from "./model.js";
  const options = { capacity: "16MiB", lifetime: "last-close" };
  using store = Store.open("shop", options);
  using fresh = Cache.open("fresh", options);
  using shared = Cache.open("shared", { ...options, decoded: "shared" });
  const put = (name, value) => store.put(value, { name, replace: true, pin: "name" });
  const warned = async () => (await new Promise(setImmediate), warnings.map(text => /LOSSY_VALUE The constant (\\S+) .*Object.freeze/.exec(text)?.[1] ?? text));`;

describe.each(EACH)("constants on %s", runtime => {
  test("a lone one that holds a mutable object is read as a copy", async () => {
    const program = `${SETUP}
      const defaults = [m.Cart.EMPTY, m.NO_BASKET, m.Stock.NONE, m.Period.FIRST];
      put("all", defaults);
      for (const cache of [fresh, shared]) cache.set("all", defaults);
      const reads = [await store.get("all"), fresh.get("all"), shared.get("all"), SharedMap.from([[1, defaults]]).get(1)];
      for (const user of ["ada", "bob"]) {
        fresh.set(user, m.Cart.EMPTY);
        fresh.update(user, cart => (cart.items.push(user), cart));
      }
      await print({
        leaked: reads.flat().filter(value => defaults.includes(value)),
        classes: [...new Set(reads.flat().map(value => value.constructor.name))],
        frozen: [...defaults, m.Cart.EMPTY.items].filter(Object.isFrozen),
        items: [fresh.get("ada").items, fresh.get("bob").items, m.Cart.EMPTY.items],
        warned: await warned(),
      });`;
    expect(await project.run(runtime, program)).toEqual({
      leaked: [],
      classes: ["Cart", "Basket", "Stock", "Period"],
      frozen: [],
      items: [["ada"], ["bob"], []],
      warned: ["Cart.EMPTY", "NO_BASKET", "Stock.NONE", "Period.FIRST"],
    });
  });

  test("every update gets a copy of a lone one, and stores the constant again if it leaves that alone", async () => {
    const program = `${SETUP}
      const { ZERO } = m.Tally;
      const bump = value => (value.changed.count++, value);
      const value = { changed: ZERO, large: new Uint8Array(1 << 16) };
      const inMap = map => map.with([["a", bump(map.get("a"))]]);
      const later = change => async old => (await new Promise(setImmediate), change(old));
      const results = [];
      for (const update of [() => store.update("v", bump), () => store.updateAsync("v", later(bump))]) {
        put("v", value);
        await update();
        results.push(await store.get("v"));
      }
      for (const update of [() => store.update("v", inMap), () => store.updateAsync("v", later(inMap))]) {
        put("v", SharedMap.from([["a", value], ["b", value]]));
        await update();
        results.push((await store.get("v")).get("a"));
      }
      for (const cache of [fresh, shared]) {
        cache.set("v", value);
        cache.get("v");
        cache.update("v", bump);
        results.push(cache.get("v"));
      }
      using small = Store.open("small", { ...options, capacity: "2MiB", spill: { directories: [process.cwd()] } });
      small.put(value, { name: "v", pin: "name" });
      for (let i = 0; i < 40; i++) await small.putAsync(new Uint8Array(1 << 16), { name: "" + i, pin: "name" });
      const wasSpilled = small.objects().find(({ name }) => name === "v").state === "spilled";
      results.push(await small.updateAsync("v", bump));

      const kept = [(await store.get("v")).get("b").changed];
      put("user", { tally: ZERO, visits: 0 });
      shared.set("other", ZERO);
      store.update("user", user => (kept.push(shared.get("other")), { ...user, visits: 1 }));
      const { promise, resolve } = Promise.withResolvers();
      await store.updateAsync("v", async map => (promise.then(() => kept.push(map.get("b").changed)), map));
      await (resolve(), promise);
      kept.push((await store.get("user")).tally);
      await print([results.map(one => one.changed.count), ZERO.count, wasSpilled, kept.map(one => one === ZERO), await warned()]);`;
    expect(await project.run(runtime, program)).toEqual([
      Array(7).fill(1),
      0,
      true,
      Array(4).fill(true),
      ["Tally.ZERO"],
    ]);
  });

  test("the others keep their identity, are not frozen by a cache, and warn only if an update modifies them", async () => {
    const program = `${SETUP}
      const fixed = [m.Sealed.ONE, m.Role.ADMIN, m.LOW, m.Mode.FAST, m.SLOW, m.Shape.DOT];
      const all = [...fixed, m.Tally.ZERO, m.Rule.ANY, m.Grant.NONE];
      const lost = (read, written) => written.flatMap((value, i) => (read[i] === value ? [] : [value.constructor.name]));
      put("all", all);
      put("fixed", fixed);
      const results = [await store.get("all"), await Store.open("shop", { unknown: "keep" }).get("all")];
      for (const cache of [fresh, shared]) results.push(await cache.getOrSet("all", () => all), cache.get("all"));
      let inUpdate;
      store.update("fixed", old => (inUpdate = old));
      const frozen = [...all.slice(1), m.Sealed.ONE.items, m.Role.ADMIN.rights, m.Layout.DEFAULT].filter(Object.isFrozen);
      put("part", [m.Role.ADMIN, m.Role.ADMIN.rights]);
      store.update("part", old => (old[1].push("copied"), old));
      const early = await warned();
      store.update("fixed", old => (old[0].items.push(1), old));
      await print([results.flatMap(read => lost(read, all)), lost(inUpdate, fixed), frozen, early, await warned()]);`;
    const modified = expect.stringContaining("Sealed.ONE was modified");
    expect(await project.run(runtime, program)).toEqual([[], [], [], [], [modified]]);
  });

  test("a reader that has written nothing sees which exports have siblings", async () => {
    await project.run(runtime, `import { LOW, NO_BASKET, SLOW } from "./model.js"; save([LOW, SLOW, NO_BASKET]);`);
    const program = `import { LOW, NO_BASKET, SLOW } from "./model.js";
      await print((await load()).map(value => [LOW, SLOW, NO_BASKET].includes(value)));`;
    expect(await project.run(runtime, program)).toEqual([true, true, false]);
  });
});
