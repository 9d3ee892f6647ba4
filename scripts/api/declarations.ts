import ts from "typescript-5.9";
import type { Entry } from "./emit.ts";
import { type EntryApi, type PublicApi, statementOf } from "./model.ts";

/** Global types that a consumer's `lib` and `types` settings may omit, each with the line that provides it. */
const GLOBALS: [name: RegExp, reference: string][] = [
  [/\b(Async)?Disposable\b/, '/// <reference lib="esnext.disposable" />'],
  [/\bFloat16Array\b/, '/// <reference lib="esnext.float16" />'],
  // Merges with the full declaration from Bun, Node.js or the DOM.
  [/\bAbortSignal\b/, "declare global { interface AbortSignal {} }"],
];

/** Returns the unformatted source of an entry's declaration file. */
export function declarationsOf(entry: EntryApi, { hidden }: PublicApi): string {
  const own = [
    ...entry.exported.flatMap(({ nodes }) => nodes.map(node => textOf(node, hidden, true))),
    ...entry.local.flatMap(({ nodes }) => nodes.map(node => textOf(node, hidden, false))),
  ];
  const code = own.join("\n").replaceAll(/\/\*\*.*?\*\//gs, "");
  const parts: string[] = [];
  for (const isReexported of [false, true]) {
    for (const from of new Set(entry.foreign.map(name => name.from))) {
      // `export … from` does not bind the name in this file.
      const isNeeded = ({ name, reexported }: { name: string; reexported: boolean }) =>
        reexported === isReexported || (!isReexported && new RegExp(`\\b${name}\\b`).test(code));
      const names = entry.foreign.filter(name => name.from === from && isNeeded(name));
      if (names.length === 0) continue;
      const list = names.map(({ name }) => name).join(", ");
      parts.push(`${isReexported ? "export" : "import type"} { ${list} } from "./${from.name}.js";`);
    }
  }
  parts.push(...own);
  // Without this, a declaration file exports everything it declares.
  parts.push("export {};");
  const text = parts.join("\n\n");
  const references = GLOBALS.filter(([name]) => name.test(text)).map(([, reference]) => reference);
  const notice = `// The public API of ${entry.specifier}, written by \`bun run types\`.`;
  return `${notice}\n${references.join("\n")}\n\n${text}\n`;
}

/**
 * Returns the stub module that is resolved for an entry without the `bun` export condition: in other runtimes, and in
 * tools such as Vite, which may run on Bun. It exports the entry's value `names`, because consumers would otherwise
 * fail with a missing-export error instead of a helpful one.
 */
export function substituteOf({ source }: Entry, names: readonly string[]): string {
  const values = names.length === 0 ? "" : `export const { ${names.join(", ")} } = `;
  return `// Programs load this file where nobody knows that Bun runs them. \`bun run types\` writes it.
import { load } from "./needs-bun.js";

${values}load("../${source}");
`;
}

/**
 * Returns the source of the module whose `load` function loads an entry in Bun, and throws an explanation elsewhere.
 */
export function loaderOf(bun: string): string {
  return `// \`bun run types\` writes this file.
const runtime =
  typeof Deno === "object" ? \`Deno \${Deno.version.deno}\`
  : typeof process === "object" ? \`Node.js \${process.versions.node}\`
  : "another runtime";

const needsBun = \`plasmid-store needs Bun ${bun} or newer, but this is \${runtime}: install Bun with "npm install --global bun".\`;

const isBundled = 'This program was bundled for another runtime than Bun. Use "bun build --target bun", or leave plasmid-store out of the bundle.';

export function load(source) {
  if (typeof Bun !== "object") throw new Error(needsBun);
  // If this code was bundled, the sources are no longer next to it.
  if (!import.meta.url.endsWith("/types/needs-bun.js")) throw new Error(isBundled);
  return process.getBuiltinModule("node:module").createRequire(import.meta.url)(source);
}
`;
}

interface Edit {
  start: number;
  end: number;
  text: string;
}

/** Returns a declaration's source with its docstring, without the hidden parts. */
export function textOf(declaration: ts.Declaration, hidden: ReadonlySet<ts.Node>, isExported: boolean): string {
  const statement = statementOf(declaration);
  const edits: Edit[] = [];
  const replace = (node: ts.Node, text: string) => edits.push({ start: node.getFullStart(), end: node.end, text });
  const modifiers = ts.canHaveModifiers(statement) ? (ts.getModifiers(statement) ?? []) : [];
  const exporting = modifiers.find(modifier => modifier.kind === ts.SyntaxKind.ExportKeyword);
  if (exporting !== undefined && !isExported) edits.push({ start: exporting.getStart(), end: exporting.end, text: "" });

  let isMarked = false;
  const visit = (node: ts.Node): void => {
    if (ts.isHeritageClause(node) && node.types.some(type => hidden.has(type))) {
      const kept = node.types.filter(type => !hidden.has(type)).map(type => type.getText());
      const keyword = ts.tokenToString(node.token);
      replace(node, kept.length === 0 ? "" : ` ${keyword} ${kept.join(", ")}`);
    } else if (ts.isConstructorDeclaration(node) && hidden.has(node)) {
      // A `never` parameter makes the constructor uncallable. A protected constructor would also forbid
      // `InstanceType<typeof Class>`.
      replace(node, "\n/** @internal */\nconstructor(internal: never);");
    } else if (hidden.has(node)) {
      // Keep one private member as a brand, so that TypeScript rejects structurally identical objects.
      const isMark = !isMarked && ts.isPropertyDeclaration(node);
      isMarked ||= isMark;
      replace(node, isMark ? "\n#private;" : "");
    } else {
      ts.forEachChild(node, visit);
    }
  };
  visit(statement);

  const start = statement.getFullStart();
  let text = statement.getFullText();
  for (const edit of edits.sort((a, b) => b.start - a.start)) {
    text = text.slice(0, edit.start - start) + edit.text + text.slice(edit.end - start);
  }
  return text.trim();
}
