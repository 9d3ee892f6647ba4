import { expect } from "bun:test";
import { pythonTest, runPython } from "./python.ts";

pythonTest("the modules have no import cycle, including imports under TYPE_CHECKING or in functions", async () => {
  const program = `
import ast, graphlib, pathlib, plasmid_store

def imports(path):
    for node in ast.walk(ast.parse(path.read_text())):
        if isinstance(node, ast.ImportFrom) and node.level:
            yield from [node.module] if node.module else (alias.name for alias in node.names)

graph = {path.stem: set(imports(path)) for path in pathlib.Path(plasmid_store.__file__).parent.glob("*.py")}
print(list(graphlib.TopologicalSorter(graph).static_order())[-1])  # raises CycleError, which lists the cycle`;
  expect(await runPython(program)).toBe("__init__");
});
