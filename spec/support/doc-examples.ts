import ts from "typescript-5.9";
import { publicSymbols } from "../../scripts/api/docstrings.ts";
import { setupOf, TASK_DEFINITIONS, TASK_POOL } from "../../scripts/api/example-setup.ts";
import { examplesIn } from "../../scripts/api/examples.ts";

/** Returns a program that runs each example of the entries, and ends with an error that names the examples that fail. */
export function exampleProgram(entries: readonly { name: string; specifier: string; declarations: string }[]): string {
  const imports = new Set<string>();
  const runs: string[] = [];
  for (const { name, specifier, declarations } of entries) {
    const isType = (node: ts.Node) => ts.isInterfaceDeclaration(node) || ts.isTypeAliasDeclaration(node);
    const names = publicSymbols(declarations).map(({ name, nodes }) => (nodes.every(isType) ? `type ${name}` : name));
    imports.add(`import { ${names.join(", ")} } from "${specifier}";`);
    for (const { symbol, code } of examplesIn(declarations)) {
      const isImport = (line: string) => /^import .* from "[^"]+";$/.test(line);
      const lines = code.split("\n");
      for (const line of lines.filter(isImport)) imports.add(line);
      const thrown = /\/\/ throws an? (\w+)/.exec(code)?.[1];
      runs.push(`await run(${JSON.stringify(symbol)}, ${JSON.stringify(thrown)}, async () => {
  ${setupOf(name, code).join("\n")}
  {
    ${lines.filter(line => !isImport(line)).join("\n    ")}
  }
});`);
    }
  }
  const hasTasks = entries.some(({ name }) => name === "tasks");
  // Each example starts without stores, except for those of a shared pool or node.
  return `${[...imports].join("\n")}
import { Store as Stores } from "plasmid-store";
${hasTasks ? TASK_DEFINITIONS : ""}
const failures: string[] = [];
console.log = console.error = console.table = () => {};
if (import.meta.main) await main();
async function run(symbol: string, thrown: string | undefined, example: () => Promise<void>): Promise<void> {
  const shared = Stores.list();
  const found = await example().then(() => undefined, (error: Error) => error);
  if (found?.name !== thrown) failures.push(\`\${symbol}: \${found ?? "no error"}\`);
  for (const name of Stores.list()) if (!shared.includes(name)) Stores.destroy(name);
}
async function main(): Promise<void> {
${hasTasks ? TASK_POOL : ""}
${runs.join("\n")}
  if (failures.length > 0) throw new Error(failures.join("\\n"));
}
`;
}
