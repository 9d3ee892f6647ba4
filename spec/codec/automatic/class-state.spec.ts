import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { EACH, PAIRS, Project, RUNTIMES } from "./project.ts";

setDefaultTimeout(120_000);

const project = new Project({
  "prices.ts": `
    import { capture } from "plasmid-store";
    export class Price { static FREE = Object.assign(new Price(), { tags: [] }); static vat = 0; net = 100; get gross() { return this.net * (1 + Price.vat); } }
    export class Offer extends Price {}
    export class Table { static rates = new Map([["vat", { rate: 0 }]]); get gross() { return 100 * (1 + Table.rates.get("vat").rate); } }
    export class Rule { static tax = (net) => net; get gross() { return Rule.tax(100); } }
    class Base { static vat = 0; get gross() { return 100 * (1 + Base.vat); } }
    export class Item extends Base {}
    export const settings = { vat: 0 };
    export class Fee { get gross() { return 100 * (1 + settings.vat); } }
    capture(Fee, () => ({ settings }));
    export function Legacy() {}
    Legacy.vat = 0;
    Object.defineProperty(Legacy.prototype, "gross", { get() { return 100 * (1 + this.constructor.vat); } });

    class Helper { n = 1; }
    export class Cart {
      static EMPTY = new Cart();
      static helper = new Helper();
      static label = (n) => n + " items";
      static of() { return new Cart(); }
      items = [];
      get gross() { return 100; }
    }
    export const classes = [Price, Offer, Table, Rule, Item, Fee, Legacy, Cart];
    export function raise() {
      Price.vat = Table.rates.get("vat").rate = Base.vat = settings.vat = Legacy.vat = 0.25;
      Rule.tax = net => net * 1.25;
    }`,
  "captured.js": `
    import { join } from "node:path";
    import * as rates from "./rates.js";
    import { vat } from "./rates.js";
    const round = n => Math.round(n);
    export class Direct { get gross() { return round(100 * (1 + vat)) + join("").length - 1; } }
    export class Indirect { get gross() { return rates.gross(100); } }`,
  "money.js": `
    export class Money {
      static made = 0;
      static vat = 0;
      #net;
      constructor(net = 100) { Money.made++; this.#net = net; }
      [Symbol.for("plasmid.reduce")]() { return [Money, [this.#net]]; }
      equals(other) { return this.#net === other.#net; }
      get gross() { return this.#net * (1 + Money.vat); }
    }`,
  "rates.js": `export let vat = 0; export const raise = () => (vat = 0.25); export const gross = net => net * (1 + vat);`,
});

const READ = `
  const values = await load({ code: true });
  await new Promise(setImmediate);
  await print({
    gross: values.map(value => value.gross),
    own: classes.map(type => new type().gross),
    copied: classes.filter((type, i) => values[i].constructor !== type).map(type => type.name),
    foreign: classes.filter((type, i) => !(values[i] instanceof type)).map(type => type.name),
    warned: warnings.map(text => /CLASS_COPY The static fields.* of the class (\\w+) differ/.exec(text)?.[1] ?? text),
  });`;
const SAVE = "save(classes.map(type => new type()), { code: true });";

describe.each(PAIRS)("an exported class that %s sends as code to %s", (writer, reader) => {
  const imports = `import { classes, raise } from "./prices.ts";`;

  test("is the reader's own if their state is equal", async () => {
    await project.run(writer, imports + SAVE);
    const gross = Array(8).fill(100);
    expect(await project.run(reader, imports + READ)).toEqual({
      gross,
      own: gross,
      copied: [],
      foreign: [],
      warned: [],
    });
  });

  test("is otherwise a copy with the sender's state, which can be sent back", async () => {
    await project.run(writer, `${imports} raise(); ${SAVE}`);
    const gross = [...Array(7).fill(125), 100];
    const copied = ["Price", "Offer", "Table", "Rule", "Item", "Fee", "Legacy"];
    expect(await project.run(reader, `${imports} ${READ} save(values, { code: true });`)).toEqual({
      gross,
      own: Array(8).fill(100),
      copied,
      foreign: [],
      warned: copied,
    });
    const back = await project.run(writer, `${imports} raise(); ${READ}`);
    expect(back).toEqual({ gross, own: gross, copied: [], foreign: [], warned: [] });
  });

  test("also has the variables that the preload captures", async () => {
    const run = (runtime: typeof writer, text: string) =>
      project.run(
        [...RUNTIMES[runtime], runtime === "bun" ? "--preload" : "--import", "plasmid-store/capture"],
        `import { Direct, Indirect } from "./captured.js"; import { raise } from "./rates.js";
        const classes = [Direct, Indirect]; ${text}`,
      );
    await run(writer, `raise(); ${SAVE}`);
    const copied = ["Direct", "Indirect"];
    expect(await run(reader, READ)).toEqual({
      gross: [125, 125],
      own: [100, 100],
      copied,
      foreign: [],
      warned: copied,
    });
    expect(await run(reader, `raise(); ${READ}`)).toMatchObject({ gross: [125, 125], copied: [], warned: [] });
    const uncaptured = `import { Direct, Indirect } from "./captured.js"; const classes = [Direct, Indirect]; ${READ}`;
    expect(await project.run(reader, uncaptured)).toMatchObject({ gross: [125, 125], copied, foreign: [] });
  });

  test("is the reader's own if it compares private fields, and only a counter differs", async () => {
    const imports = `import { Money } from "./money.js";`;
    const program = `${imports} const stored = await load({ code: true });
      await print([stored.gross, await failure(() => new Money().equals(stored)) === undefined, warnings]);`;
    await project.run(writer, `${imports} save(new Money(), { code: true });`);
    expect(await project.run(reader, program)).toEqual([100, true, []]);
    await project.run(writer, `${imports} Money.vat = 0.25; save(new Money(), { code: true });`);
    expect(await project.run(reader, program)).toEqual([125, false, [expect.stringContaining("are not shared")]]);
  });
});

test.each([
  ['n => n + " €"', 'n => n + "€"', "5 €"],
  ["n => n + ` €`", "n => n + `€`", "5 €"],
  ['n => n + ";"', 'n => n + ""', "5;"],
  ['n => "5 ".replace(/5 /, n)', 'n => "5 ".replace(/5/, n)', "5"],
])("a static function %s is not taken for the reader's %s", async (sent, own, expected) => {
  for (const runtime of EACH) {
    const imports = `import { Format } from "./format.js";`;
    const read = `${imports} const type = await load({ code: true }); await print([type.price(5), type === Format]);`;
    project.write({ "format.js": `export class Format { static price = ${sent}; }` });
    await project.run(runtime, `${imports} save(Format, { code: true });`);
    expect(await project.run(runtime, read)).toEqual([expected, true]);
    project.write({ "format.js": `export class Format { static price = ${own}; }` });
    expect(await project.run(runtime, read)).toEqual([expected, false]);
  }
});
