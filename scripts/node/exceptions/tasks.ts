/** The specs of tasks and actors that do not apply to Node.js, with the reasons. */
import type { ExceptedFiles, ExceptedTests } from "../../test/exceptions.ts";

export const DIRECTORIES: readonly string[] = ["tasks"];

/** Specs of other directories. In those of `cluster`, the test's process is a client of the servers. */
export const OTHER_SPECS: readonly string[] = [
  "spec/cluster/objects/follow-anywhere.spec.ts",
  "spec/cluster/objects/objects.spec.ts",
  "spec/options/unknown.spec.ts",
  "spec/options/wrong-arguments.spec.ts",
];

const STATE_MACHINE = "it tests a pure state machine, which uses nothing of the runtime";
const BUN_BUNDLE = "it runs the output of Bun.build";

export const FILES: ExceptedFiles = {
  "spec/tasks/code/code-version.spec.ts": "only the server computes the versions of modules",
  "spec/tasks/process/environment.spec.ts": "it tests Bun's flags; spec/node/tasks.spec.ts tests those of Node.js",
  "spec/tasks/state-machine/holding.spec.ts": STATE_MACHINE,
  "spec/tasks/code/hot.spec.ts": "it tests bun --hot",
  "spec/tasks/scheduler/memory.spec.ts":
    "V8 enlarges its young generation under load, by more than what counts as a leak",
  "spec/tasks/link/operators.spec.ts": "it tests the server's routes and the CLI",
  "spec/tasks/scheduler/plan.spec.ts": STATE_MACHINE,
  "spec/tasks/state-machine/graphs.spec.ts": STATE_MACHINE,
  "spec/tasks/state-machine/sharing.spec.ts": STATE_MACHINE,
  "spec/tasks/state-machine/simulation.spec.ts": STATE_MACHINE,
};

export const TESTS: ExceptedTests = {
  "spec/tasks/actors/actor-deployment.spec.ts": [
    ["a client on Node.js does not compare its own release with that of an actor", "is shown as outdated"],
  ],
  "spec/tasks/scheduler/live-data.spec.ts": [
    ["it waits for Bun's periodic collection in an idle worker, which V8 may never run", "a result outlives its ref"],
  ],
  "spec/tasks/code/namesakes.spec.ts": [[BUN_BUNDLE, "in a bundle", "of a minified bundle"]],
  "spec/tasks/link/server.spec.ts": [["it tests the server with Bun.connect", "an invalid message closes"]],
  "spec/tasks/process/start.spec.ts": [
    ["it replaces Bun.spawn", "spawns its worker before", "workers that it has spawned"],
  ],
  "spec/tasks/process/worker-program.spec.ts": [
    [BUN_BUNDLE, "a bundle that contains the package"],
    ["it tests bun --hot", "each reload"],
    ["it runs a copy of the TypeScript sources", "a directory with any name", "its own copy of the package"],
  ],
};
