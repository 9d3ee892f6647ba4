// Loads the bundle of the specs from bytecode. Unlike NODE_COMPILE_CACHE, that includes the functions which run at the
// start of every process. Running this file writes the bytecode.
const { existsSync, readFileSync, renameSync, writeFileSync } = require("node:fs");
const { createRequire } = require("node:module");
const { constants, Script } = require("node:vm");

const directory = process.env.PLASMID_TEST_NODE_CODE;
const filename = `${directory}/plasmid.cjs`;
const bytecode = `${directory}/bytecode/${process.version}`;

const script = new Script(
  `(function (module, require, __dirname, __filename) {${readFileSync(filename, "latin1")}\n})`,
  {
    filename,
    cachedData: existsSync(bytecode) ? readFileSync(bytecode) : undefined,
    importModuleDynamically: constants.USE_MAIN_CONTEXT_DEFAULT_LOADER,
  },
);
script.runInThisContext()(module, createRequire(filename), directory, filename);

if (require.main === module) {
  for (const source of ["src/index.ts", "src/tasks/index.ts", "src/tasks/worker/run-worker.ts"])
    module.exports[source]();
  writeFileSync(`${bytecode}.${process.pid}`, script.createCachedData());
  renameSync(`${bytecode}.${process.pid}`, bytecode);
}
