// The index of exports is built on demand. A name must not depend on what was loaded or encoded first.
import { expect, setDefaultTimeout, test } from "bun:test";
import { EACH, Project } from "./project.ts";

setDefaultTimeout(120_000);

const project = new Project({
  "point.js": "export class Point {}",
  "shapes.js": `export { Point } from "./point.js"; export default function () {}`,
  "line.js": "export class Line {}",
  "api.js": `// The class Line is public.\nexport { Line as Segment } from "./line.js";`,
  "chunk.js": "class Order {} const log = new Map(); export { Order as O, log as l };",
  "models.js": `export { O as Order } from "./chunk.js";`,
});

const namesAfter = (files: string[], classes: string) => `
  import { encode } from "plasmid-store/codec";
  const all = {};
  for (const file of ${JSON.stringify(files)}) Object.assign(all, await import("./" + file + ".js"));
  const moduleOf = type => /auto:[^/]*\\/(point|shapes|line|api|chunk|models)/.exec(Buffer.from(encode(type, { automaticNames: true })))[1];
  await print(Object.fromEntries("${classes}".split(" ").map(name => [name, moduleOf(all[name])])));`;

test.each([...EACH])("a class has one name in any order of imports and puts, on %s", async runtime => {
  const files = ["shapes", "point", "api", "line", "models", "chunk"];
  for (const [order, classes] of [
    [files, "Point Line Order"],
    [files.toReversed(), "Order Line Point"],
  ] as const)
    expect(await project.run(runtime, namesAfter(order, classes))).toEqual({
      Point: "point",
      Line: "api",
      Order: "models",
    });
});
