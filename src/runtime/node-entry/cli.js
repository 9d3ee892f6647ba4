// Starts the command line on Node.js, and hands over to Bun what cannot run there. Old versions must be able to run this.
import { createRequire } from "node:module";
import { bunVersionOf, findBun } from "./find-bun.js";
import { loadEntry, OLDEST_NODE } from "./load.js";

const require = createRequire(import.meta.url);
// For `findBun` on old versions.
process.getBuiltinModule ??= require;
const { join } = require("node:path");
const root = require("node:url").fileURLToPath(new URL("../../..", import.meta.url));
const args = process.argv.slice(2);

function startBun(bun) {
  const line = [join(root, "src", "cli", "plasmid.js"), ...args];
  // `execve` keeps the PID, which service managers signal. Only old versions of Node.js continue after it.
  process.execve?.(bun, [bun, ...line], { ...process.env });
  const child = require("node:child_process").spawn(bun, line, { stdio: "inherit" });
  // A terminal sends Ctrl-C to both processes, and a second signal would kill the server.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"])
    process.on(signal, () => (signal === "SIGINT" && process.stdin.isTTY) || child.kill(signal));
  child.on("exit", (code, signal) => process.exit(code ?? 128 + require("node:os").constants.signals[signal]));
}

const command = args.find((word, i) => !word.startsWith("-") && !/^--(store|directory)$/.test(args[i - 1] ?? ""));
// On other systems Bun would not help, and the command itself says what to do.
const isServe = command === "serve" && process.platform === "linux" && ["x64", "arm64"].includes(process.arch);
// Bun cannot load the dependencies from the archives of Yarn's Plug'n'Play.
const isPnp = process.versions.pnp !== undefined;
const bun = !isPnp && (isServe || Number.parseInt(process.versions.node, 10) < OLDEST_NODE) && findBun(root);

if (bun) {
  startBun(bun);
} else if (isServe && !args.includes("--help") && !args.includes("-h")) {
  process.exitCode = 1;
  console.error(
    isPnp
      ? "plasmid serve runs on Bun, which does not support Yarn's Plug'n'Play. Set \"nodeLinker: node-modules\" in .yarnrc.yml."
      : `plasmid serve needs Bun ${bunVersionOf(root)} or newer, which is neither on the PATH nor in node_modules.
Install it with: npm install bun
Or build ./plasmid, a standalone binary that needs no runtime, with: node "${join(root, "scripts/with-bun.js")}" "${join(root, "scripts/release/executable.ts")}"`,
  );
} else {
  try {
    loadEntry("src/cli/main.ts");
  } catch (error) {
    if (error.code !== "ERR_PLASMID_PLATFORM") throw error;
    process.exitCode = 1;
    console.error(error.message);
  }
}
