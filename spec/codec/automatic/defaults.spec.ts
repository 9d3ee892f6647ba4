import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { EACH, Project } from "./project.ts";

setDefaultTimeout(120_000);

const project = new Project({
  "model.js": `
    export class Cart { static EMPTY = new Cart(); items = []; }
    export class Basket { items = []; }
    export const NO_BASKET = new Basket();
    export class Stock extends Map { static NONE = new Stock(); }
    export class Tally { static ZERO = Object.freeze(new Tally()); count = 0; }
    export class Metrics { hits = 0; }
    export const METRICS = new Metrics();

    export class Rule { static ANY = new Rule(); static ALL = new Rule(); pattern = /a/; tags = Object.freeze(["a"]); self = this; }
    export class Sealed { static ONE = Object.freeze(new Sealed()); static TWO = Object.freeze(new Sealed()); items = []; }
    export class Layout { static DEFAULT = new Layout(); columns = []; }
    export class Role { static ADMIN = new Role(); static GUEST = new Role(); rights = []; layout = Layout.DEFAULT; }
    export class Grant { static NONE = Object.freeze(new Grant()); role = Role.GUEST; metrics = METRICS; }
    export class Level { marks = []; }
    export const LOW = new Level(), HIGH = new Level();
    export class Mode { static FAST = new Mode(); flags = []; }
    export const SLOW = new Mode();
    export class Shape { points = []; }
    export class Dot extends Shape {}
    export class Line extends Shape {}
    Object.assign(Shape, { DOT: new Dot(), LINE: new Line() });
    export class Plan {
      static FREE = new Plan();
      static PAID = new Plan();
      limits = new Map([["seats", { max: 1 }]]);
      tags = new Set();
      since = new Date(0);
      url = new URL("https://example.com/?a=1");
    }
    export class Color { static RED = new Color(); static BLUE = new Color(); #hex = 1; names = []; }
    class Wire { sent = 0; pending = Promise.resolve(); }
    export class Sink { static A = new Sink(); static B = new Sink(); #id = 1; names = []; wire = new Wire(); }
    export class Part {
      static BYTES = new Part(Uint8Array.of(1));
      static PATTERN = new Part(/a/g);
      static MAP = new Part(Object.freeze(new Map()));
      constructor(part) { this.parts = [part]; }
    }`,
  "status.js": statuses("open"),
});

function statuses(label: string): string {
  return `
    export class Status {
      static OPEN = new Status("open");
      static CLOSED = new Status("closed");
      declared;
      empty = null;
      constructor(name) { this.name = name; }
      get title() { return [(this.cached ??= this.name.toUpperCase()), (this.declared ??= [1]), (this.empty ??= 2)]; }
    }
    Status.OPEN.next = Status.CLOSED;
    Status.CLOSED.next = Status.OPEN;
    export class Step { seen = null; get title() { if (this.seen === null) this.seen = new Set(); this.seen.add(Math.random()); return "step"; } }
    Object.assign(Step, { FIRST: new Step(), LAST: new Step() });
    Object.assign(Step.FIRST, { next: Step.LAST }).next.next = Step.FIRST;
    export class Secret { static A = new Secret(); static B = new Secret(); #id = 1; get title() { return (this.cached ??= this.#id); } }
    export class Fixed { static OPEN = Object.freeze(new Fixed()); static CLOSED = Object.freeze(new Fixed()); label = "${label}"; tags = ["${label}"]; }
    export const EXPORTED = Object.freeze(new Fixed());
    export class Loose { static OPEN = new Loose(); static CLOSED = new Loose(); label = "${label}"; }`;
}

const SETUP = `
  import { Cache } from "plasmid-store/cache";
  import { SharedMap } from "plasmid-store/collections";
  import * as m from "./model.js";
  const options = { capacity: "16MiB", lifetime: "last-close" };
  using store = Store.open("shop", options);
  using fresh = Cache.open("fresh", options);
  using shared = Cache.open("shared", { ...options, decoded: "shared" });
  const put = (name, value) => store.put(value, { name, replace: true, pin: "name" });
  const throws = change => { try { change(); } catch (error) { return error instanceof TypeError; } return false; };`;

describe.each(EACH)("constants on %s", runtime => {
  test("a lone one that is not frozen is read as a copy, and never touched", async () => {
    const program = `${SETUP}
      const defaults = [m.Cart.EMPTY, m.NO_BASKET, m.Stock.NONE, m.METRICS];
      put("all", defaults);
      for (const cache of [fresh, shared]) cache.set("all", defaults);
      const reads = [await store.get("all"), fresh.get("all"), shared.get("all"), SharedMap.from([[1, defaults]]).get(1)];
      for (const user of ["ada", "bob"]) {
        fresh.set(user, m.Cart.EMPTY);
        fresh.update(user, cart => (cart.items.push(user), cart));
      }
      put("holder", [m.Grant.NONE, m.Role.ADMIN]);
      await store.get("holder");
      m.Layout.DEFAULT.columns.push(m.METRICS.hits++);
      await print({
        leaked: reads.flat().filter(value => defaults.includes(value)),
        classes: [...new Set(reads.flat().map(value => value.constructor.name))],
        frozen: [...defaults, m.Cart.EMPTY.items].filter(Object.isFrozen),
        items: [fresh.get("ada").items, fresh.get("bob").items, m.Cart.EMPTY.items],
        warnings,
      });`;
    expect(await project.run(runtime, program)).toEqual({
      leaked: [],
      classes: ["Cart", "Basket", "Stock", "Metrics"],
      frozen: [],
      items: [["ada"], ["bob"], []],
      warnings: [],
    });
  });

  test("an update reads one like any other read, and cannot change it", async () => {
    const program = `${SETUP}
      const { ZERO } = m.Tally;
      const seen = [];
      const bump = value => (seen.push(value.tally === ZERO), value.tally.count++, value);
      const inMap = map => map.with([["a", bump(map.get("a"))]]);
      put("v", { tally: ZERO });
      put("map", SharedMap.from([["a", { tally: ZERO }]]));
      for (const cache of [fresh, shared]) cache.set("v", { tally: ZERO });
      const errors = [];
      for (const update of [
        () => store.update("v", bump),
        () => store.updateAsync("v", async old => bump(await old)),
        () => store.update("map", inMap),
        () => fresh.update("v", bump),
        () => shared.update("v", bump),
      ]) await Promise.try(update).catch(error => errors.push(error.name));
      store.update("v", old => ({ ...old, visits: 1 }));
      await print([errors, seen, ZERO.count, (await store.get("v")).tally === ZERO, warnings]);`;
    expect(await project.run(runtime, program)).toEqual([Array(5).fill("TypeError"), Array(5).fill(true), 0, true, []]);
  });

  test("the others keep their identity by every route, and their first read makes them deeply read-only", async () => {
    const program = `${SETUP}
      const all = [m.Sealed.ONE, m.Role.ADMIN, m.LOW, m.Mode.FAST, m.SLOW, m.Shape.DOT, m.Tally.ZERO, m.Rule.ANY, m.Grant.NONE, m.Plan.FREE, m.Color.RED];
      const lost = read => all.flatMap((value, i) => (read[i] === value ? [] : [value.constructor.name]));
      const { limits, tags, since, url } = m.Plan.FREE;
      const parts = [m.Sealed.ONE.items, m.Role.ADMIN.rights, m.LOW.marks, limits.get("seats"), m.Color.RED.names];
      put("all", all);
      const frozenEarly = parts.filter(Object.isFrozen);
      const results = [await store.get("all"), await Store.open("shop", { unknown: "keep" }).get("all"), store.current("all").value];
      // From here on, the frozen constants are written.
      for (const cache of [fresh, shared]) results.push(await cache.getOrSet("all", () => all), cache.get("all"));
      store.update("all", old => (results.push(old), old));
      results.push(await store.get("all"), store.current("all").value, SharedMap.from([[1, all]]).get(1));
      const withCode = Store.open("shop", { code: true });
      const sent = await withCode.get(withCode.put(m.Plan.FREE));
      const changes = [() => limits.clear(), () => tags.add(1), () => since.setTime(1), () => (url.hash = "a"), () => url.searchParams.sort(), () => (m.Plan.FREE.tags = 1), () => delete m.LOW.marks];
      await print([frozenEarly, results.flatMap(lost), parts.filter(part => !Object.isFrozen(part)), changes.map(throws), sent === m.Plan.FREE, warnings]);`;
    expect(await project.run(runtime, program)).toEqual([[], [], [], Array(7).fill(true), true, []]);
  });

  test("one with a part that cannot be frozen keeps its identity, and that part keeps working", async () => {
    const program = `${SETUP}
      const all = [m.Part.BYTES, m.Part.PATTERN, m.Part.MAP];
      put("all", all);
      const read = await store.get("all");
      await print([read.map((one, i) => one === all[i]), all.map(one => Object.isFrozen(one.parts)), m.Part.PATTERN.parts[0].test("a")]);`;
    expect(await project.run(runtime, program)).toEqual([[true, true, true], [true, true, true], true]);
  });

  test("one that is stored by name is read-only, except for the resources that it holds", async () => {
    const program = `${SETUP}
      put("v", m.Sink.A);
      const sink = await store.get("v");
      await print([sink === m.Sink.A, throws(() => (sink.names = [])), ...[sink.names, sink.wire].map(Object.isFrozen)]);`;
    expect(await project.run(runtime, program)).toEqual([true, true, true, false]);
  });

  test.each([
    ["nobody", "", ""],
    ["the writer", "all.map(one => one.title);", ""],
    ["the reader", "", "all.map(one => one.title);"],
    ["both", "all.map(one => one.title);", "all.map(one => one.title);"],
  ])("a member of an enum keeps its identity and its memo works, if %s has filled that", async (_, writer, reader) => {
    const start = `import * as s from "./status.js"; const all = [s.Status.OPEN, s.Status.CLOSED, s.Step.FIRST, s.Step.LAST, s.Secret.A];`;
    await project.run(runtime, `${start} ${writer} save(all);`);
    const program = `${start} ${reader}
      const same = async () => (await load()).every((one, i) => one === all[i]);
      await print([await same(), all.map(one => one.title).flat(2), await same(), Reflect.set(all[0], "name", "other")]);`;
    const titles = ["OPEN", 1, 2, "CLOSED", 1, 2, "step", "step", 1];
    expect(await project.run(runtime, program)).toEqual([true, titles, true, false]);
  });

  test("after a deploy has changed their contents, frozen members of an enum keep their identity, and others are copies", async () => {
    const start = `import * as s from "./deployed.js"; const all = [s.Fixed.OPEN, s.EXPORTED, s.Loose.OPEN];`;
    project.write({ "deployed.js": statuses("before") });
    await project.run(runtime, `${start} save(all);`);
    project.write({ "deployed.js": statuses("after") });
    const program = `${start}
      const read = await load();
      await print([read.map((one, i) => [one === all[i], one.label]), Object.isFrozen(all[0].tags), Reflect.set(all[2], "label", 1)]);`;
    expect(await project.run(runtime, program)).toEqual([
      [
        [true, "after"],
        [false, "before"],
        [false, "before"],
      ],
      true,
      true,
    ]);
  });

  test("a reader that has written nothing sees which exports have siblings", async () => {
    await project.run(runtime, `import { LOW, NO_BASKET, SLOW } from "./model.js"; save([LOW, SLOW, NO_BASKET]);`);
    const program = `import { LOW, NO_BASKET, SLOW } from "./model.js";
      await print((await load()).map(value => [LOW, SLOW, NO_BASKET].includes(value)));`;
    expect(await project.run(runtime, program)).toEqual([true, true, false]);
  });
});
