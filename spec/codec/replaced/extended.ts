// Replaces most classes of the engine's by ones that extend them, and Date by a function, before the codec loads. Prints what does not come
// back as itself, of objects of both.

type Class = new (...args: unknown[]) => object;
const globals = globalThis as unknown as Record<string, Class>;
const NAMES = "Map RegExp ArrayBuffer Uint8Array Float64Array DataView Boolean WeakMap Blob URLSearchParams".split(" ");
const engine = Object.fromEntries([...NAMES, "Date"].map(name => [name, globals[name]!]));

for (const name of NAMES) globals[name] = { [name]: class extends (engine[name]!) {} }[name]!;

// Each Date notes its class, as those of some fake timers do.
const EngineDate = engine.Date!;
globals.Date = function FakeDate(...args: unknown[]) {
  return Object.assign(new EngineDate(...args), { constructor: EngineDate });
} as unknown as Class;
globals.Date.prototype = EngineDate.prototype;

/** As Bun and Node.js print it. */
const OWN_CONSTRUCTOR = /\s*constructor:.*\n| \{ constructor: .*? \}|\s/g;

const { decode, encode } = await import("../../../src/codec/index.ts");

for (const classes of [globals, engine]) {
  const made = (name: string, ...args: unknown[]) => new classes[name]!(...args);
  const values = {
    map: made("Map", [[1, made("Map")]]),
    regexp: made("RegExp", "a+", "gi"),
    buffer: made("ArrayBuffer", 3),
    bytes: made("Uint8Array", [1, 2]),
    numbers: made("Float64Array", [1.5]),
    view: made("DataView", new engine.ArrayBuffer!(2)),
    boolean: made("Boolean", false),
    query: made("URLSearchParams", "a=1"),
    date: made("Date", 77),
    dates: Array.from({ length: 70 }, (_, i) => made("Date", i)),
  };
  for (const [name, value] of Object.entries(values)) {
    const back = decode(encode(decode(encode([value])))) as [object];
    const [expected, found] = [value, back[0]].map(one => Bun.inspect(one).replaceAll(OWN_CONSTRUCTOR, ""));
    if (found !== expected) console.log(name, found);
  }
}
