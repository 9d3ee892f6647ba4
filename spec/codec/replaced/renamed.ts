// Replaces classes of the engine's by subclasses with another name, before the codec loads. Prints the classes whose objects do not come back.

type Class = new (...args: unknown[]) => object;
const globals = globalThis as unknown as Record<string, Class>;
const ARGUMENTS = {
  Map: [[1, 2]],
  Set: [1],
  RegExp: "a+",
  TypeError: "no",
  ArrayBuffer: 3,
  Float64Array: [1.5],
  String: "ab",
  Number: 3,
  Boolean: true,
  Error: "no",
};
const engine = Object.fromEntries([...Object.keys(ARGUMENTS), "SharedArrayBuffer"].map(name => [name, globals[name]!]));

for (const [name, type] of Object.entries(engine)) globals[name] = class Traced extends type {};

const { decode, encode } = await import("../../../src/codec/index.ts");

for (const classes of [globals, engine]) {
  for (const [name, argument] of Object.entries(ARGUMENTS)) {
    const back = decode(encode(new classes[name]!(argument))) as object;
    const expected = new engine[name]!(argument);
    if (!Bun.deepEquals(Object.setPrototypeOf(back, engine[name]!.prototype), expected)) console.log(name, back);
  }
  const shared: SharedArrayBuffer[] = [];
  const buffer = new classes.SharedArrayBuffer!(4);
  decode(encode(buffer, { shared }), { shared });
  if (shared[0] !== buffer) console.log("SharedArrayBuffer", shared);
}
