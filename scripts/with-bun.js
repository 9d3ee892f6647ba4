// `node scripts/with-bun.js ARGUMENT…` runs Bun with these arguments. If none is installed, npm downloads it into its cache.
import { spawnSync } from "node:child_process";
import { delimiter, dirname } from "node:path";
import { bunVersionOf, findBun } from "../src/runtime/node-entry/find-bun.js";

const root = dirname(import.meta.dirname);
const version = bunVersionOf(root);

function download() {
  const install = [
    "exec",
    "--yes",
    "--loglevel=warn",
    "--ignore-scripts",
    "--include=optional",
    `--package=bun@${version}`,
  ];
  const { stdout } = spawnSync("npm", [...install, "--", "node", "--print", "process.env.PATH"], {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "inherit"],
  });
  return findBun(root, stdout?.trim());
}

// Under `bun run`, that Bun need not be on the PATH.
const runner = dirname(process.env.npm_execpath ?? process.execPath);
const bun = findBun(root, `${runner}${delimiter}${process.env.PATH}`) ?? download();
if (bun === undefined) {
  console.error(`npm could not download Bun ${version} for this machine. Put it, or a newer one, on the PATH.`);
  process.exit(1);
}
// The scripts that it runs call `bun` too.
const env = { ...process.env, PATH: `${dirname(bun)}${delimiter}${process.env.PATH}` };
process.execve(bun, [bun, ...process.argv.slice(2)], env);
