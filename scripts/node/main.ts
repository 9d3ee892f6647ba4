/** `bun run verify:node [VERSION] [FILTER…]`: the specs whose paths contain a filter, on one version of Node.js. */
import { commandArguments, runCommand } from "../test/steps.ts";
import { NEWEST_NODE } from "./install.ts";
import { nodeSpecs, runSpecsOnNode } from "./specs.ts";

const filters = commandArguments();
const version = /^\d+\.\d+\.\d+$/.test(filters[0] ?? "") ? filters.shift()! : NEWEST_NODE;
const specs = nodeSpecs().filter(spec => filters.length === 0 || filters.some(filter => spec.includes(filter)));

await runCommand("node", ["redis-server"], report =>
  report.step(`node: specs on ${version}`, () => runSpecsOnNode(version, specs)),
);
