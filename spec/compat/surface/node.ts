// `node node.ts CHECKOUT` prints the exports that both `import` and `require` find on Node.js.
import { createRequire } from "node:module";
import { join } from "node:path";
import { exportsOf } from "./exports.ts";

const checkout = process.argv[2]!;
// A package can require itself by name, which resolves the subpath as it does for an application.
const require = createRequire(join(checkout, "package.json"));
const required = new Set(await exportsOf(checkout, "node", subpath => require(join("plasmid-store", subpath))));
console.log(JSON.stringify((await exportsOf(checkout, "node")).filter(fact => required.has(fact))));
