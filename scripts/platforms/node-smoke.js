// Uses each part of the addon once. It fails, or prints a warning, if the core does not work with this Node.js.
import assert from "node:assert/strict";
import { Store } from "plasmid-store";

const { dlopen } = process;
let addon;
process.dlopen = (module, ...rest) => {
  dlopen(module, ...rest);
  addon = module.exports;
};

using store = Store.open(`smoke-${process.pid}`, { capacity: "16MiB", lifetime: "last-close" });
assert.equal(addon.countNames(Object.assign([1, 2], { name: 3 })), 2);
// `BARE_OBJECT`, plus the number of properties.
assert.equal(addon.readHiddenClass({ a: 1, b: 2, c: 3 }), 2 + 3);
assert.equal(typeof addon.summarize({}), "number");
assert.equal(typeof addon.promptBuffer, "function");

// More than the store holds, without a turn of the event loop.
for (let i = 0; i < 40; i++) {
  store.put(new Float64Array(1 << 17).fill(i), { name: "array", replace: true })[Symbol.dispose]();
  store.lease("array").use(array => assert.equal(array.at(-1), i));
}

const later = store.get("later");
setTimeout(() => store.put({ made: new Date(7) }, { name: "later" }));
assert.deepEqual(await later, { made: new Date(7) });
console.log("works");
