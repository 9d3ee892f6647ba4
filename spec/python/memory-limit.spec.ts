import { expect } from "bun:test";
import { fakeSystem, HIGH_LIMITS } from "../support/fake-system.ts";
import { pythonTest, runPython } from "./python.ts";

pythonTest("the memory limit is the smallest memory.max or memory.high of a group and its parents", async () => {
  using systems = new DisposableStack();
  const paths = HIGH_LIMITS.map(files => systems.use(fakeSystem(files)).path);
  const program = `
from plasmid_store._directory import memory_limit
print(*(memory_limit(system) >> 20 for system in sys.argv[1:]))`;
  expect(await runPython(program, ...paths)).toBe("20 20 20 20");
});
