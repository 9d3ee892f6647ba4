/**
 * Reads the examples of the manual from its pages; sandbox.ts runs them. The conventions:
 *
 * - Each section is one example. `<!-- test: continued -->` below a heading joins the section to the previous one.
 * - `ts` and `python` blocks are complete programs. In them, `// => text` or `# => text` is expected output.
 * - A first line such as `// worker.ts` saves the block as a file, for this section and the later ones of the page. If
 *   another block imports or starts that file, it does not also run by itself.
 * - A `console` block is a terminal session: `$ command`, followed by expected output, in which `…` matches anything. A
 *   command that ends with `&` keeps running; `kill %1` stops the first of them, and `kill $(jobs -p); wait` all.
 * - Commands are written for Node.js. On Bun, `bun` runs in place of `node` and `npx`, as the README tells its users.
 * - A program whose first line mentions the "first machine" or "second machine" runs on that node of a cluster.
 * - The files on `FRAMEWORKS_PAGE` need their frameworks, so spec/frameworks/ and spec/unstorage/nitro.spec.ts run them.
 * - `sh` blocks hold commands that a test cannot run. They are only parsed.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";

const PROGRAMS = ["ts", "python"];
const DATA = ["", "text", "toml", "json", "yaml", "ini", "http", "dockerfile", "diff", "mermaid", "c", "nginx"];

export const FRAMEWORKS_PAGE = "docs/guides/frameworks.md";

/** A fenced block. */
export interface Snippet {
  /** `README.md:12`, the line of the fence. */
  place: string;
  /** The text after the three backticks. */
  language: string;
  text: string;
  /** The file name in its first line. */
  file: string | undefined;
}

export interface Section {
  /** The files that exist while it runs: its own, and those of earlier sections. */
  files: Map<string, Snippet>;
  /** The programs and terminal sessions to run, in order. */
  steps: Snippet[];
}

/** Sections that share stores and processes. */
export interface Example {
  title: string;
  sections: Section[];
}

/** Whether a block would escape the tests: its language is unknown, or it is a program that is marked as data. */
export function isExempt({ language, text }: Snippet): boolean {
  if (DATA.includes(language)) return /from "plasmid-store|from plasmid_store/.test(text);
  return ![...PROGRAMS, "console", "sh"].includes(language);
}

/** The pages that are written by hand. The examples of the generated reference are tested as docstrings. */
export function manualPages(): string[] {
  const pages = [...new Bun.Glob("docs/**/*.md").scanSync(root)].filter(
    page => !read(page).startsWith("<!-- Generated"),
  );
  return ["README.md", ...pages.sort()];
}

interface Part {
  heading: string;
  isContinued: boolean;
  snippets: Snippet[];
}

function partsOf(page: string, markdown: string): Part[] {
  const parts: Part[] = [{ heading: "", isContinued: false, snippets: [] }];
  let fence: { line: number; indent: number; mark: string; language: string; lines: string[] } | undefined;
  for (const [index, line] of markdown.split("\n").entries()) {
    if (fence === undefined) {
      const [, indent, mark, language] = /^([\s>]*)(`{3,}|~{3,})([^`]*)$/.exec(line) ?? [];
      const heading = /^#+ (.*)$/.exec(line)?.[1];
      if (mark) fence = { line: index + 1, indent: indent!.length, mark, language: language!.trim(), lines: [] };
      else if (heading) parts.push({ heading, isContinued: false, snippets: [] });
      else if (line === "<!-- test: continued -->") parts.at(-1)!.isContinued = true;
    } else if (line.slice(fence.indent).trim() === fence.mark) {
      const file = /^(?:\/\/|#) ([\w./+-]+\.(?:ts|js|py|toml|json|yaml))(?::|$)/.exec(fence.lines[0] ?? "")?.[1];
      const { language, lines } = fence;
      parts.at(-1)!.snippets.push({ place: `${page}:${fence.line}`, language, text: lines.join("\n"), file });
      fence = undefined;
    } else {
      fence.lines.push(line.slice(fence.indent));
    }
  }
  if (fence !== undefined) throw new Error(`${page}:${fence.line}: the block is never closed`);
  return parts;
}

function read(page: string): string {
  return readFileSync(join(root, page), "utf8");
}

export function snippetsOf(page: string, markdown = read(page)): Snippet[] {
  return partsOf(page, markdown).flatMap(part => part.snippets);
}

/** Returns the files that a section of a page shows, by name. */
export function filesOf(page: string, heading: string): Record<string, string> {
  const part = partsOf(page, read(page)).find(part => part.heading === heading);
  if (part === undefined) throw new Error(`${page} has no section "${heading}"`);
  return Object.fromEntries(part.snippets.flatMap(({ file, text }) => (file === undefined ? [] : [[file, text]])));
}

export function examplesOf(page: string, markdown = read(page)): Example[] {
  const parts = partsOf(page, markdown);
  const sections: Section[] = [];
  for (const { snippets } of parts) {
    const own = snippets.flatMap(snippet => (snippet.file ? [[snippet.file, snippet] as const] : []));
    const steps = snippets.filter(({ language }) => language === "console" || PROGRAMS.includes(language));
    sections.push({ files: new Map([...(sections.at(-1)?.files ?? []), ...own]), steps });
  }
  const uses = new Map(sections.flatMap(({ files, steps }) => steps.map(step => [step, usedBy(step, files)])));
  const used = new Set([...uses.values()].flat());
  for (const section of sections) section.steps = section.steps.filter(step => !used.has(step));

  // A Set also iterates over the elements that are added meanwhile.
  const reached = new Set(sections.flatMap(section => section.steps));
  for (const step of reached) for (const file of uses.get(step) ?? []) reached.add(file);
  const unreached = [...uses.keys()].find(step => !reached.has(step));
  if (unreached) throw new Error(`${unreached.place}: nothing runs ${unreached.file}`);
  const unchecked = [...used].find(file => outputOf(file).length > 0);
  if (unchecked) throw new Error(`${unchecked.place}: show this output in the block that runs ${unchecked.file}`);

  const examples: Example[] = [];
  for (const [index, { heading, isContinued }] of parts.entries()) {
    if (!isContinued) examples.push({ title: `${page}: ${heading}`, sections: [] });
    examples.at(-1)!.sections.push(sections[index]!);
  }
  return examples.filter(({ sections }) => sections.some(({ steps }) => steps.length > 0));
}

/** Returns the files that a program imports or starts, or that the commands of a session name. */
function usedBy(step: Snippet, files: ReadonlyMap<string, Snippet>): Snippet[] {
  const code =
    step.language === "console"
      ? commandsOf(step)
          .map(({ command }) => command)
          .join("\n")
      : step.text.replace(/(^|\s)(\/\/|#) .*/g, "");
  const words = new Set(code.split(/[^\w./-]+/).map(word => word.replace(/^\.\//, "")));
  const isNamed = (name: string) => words.has(name) || code.includes(`"./${name.replace(/\.ts$/, "")}"`);
  return [...files].filter(([name, file]) => file !== step && isNamed(name)).map(([, file]) => file);
}

/** Splits a terminal session into its commands, each with the output shown below it. */
export function commandsOf({ place, text }: Snippet): { command: string; output: string[] }[] {
  const [before, ...commands] = text.replaceAll("\\\n", " ").split(/^\$ /m);
  if (before !== "") throw new Error(`${place}: a console block starts with "$ command"`);
  return commands.map(part => {
    const [command, ...output] = part.split("\n");
    return { command: command!.replace(/\s+# .*/, "").trim(), output: output.filter(line => line.trim() !== "") };
  });
}

/** Returns the output that the comments of a program promise. */
export function outputOf({ text }: Snippet): string[] {
  return [...text.matchAll(/(?:\/\/|#) => (.+)/g)].map(([, line]) => line!);
}

/** Whether a block uses Bun's API, its command or its preload, or needs the server. */
export function needsBun({ text }: Snippet): boolean {
  return /\bBun\.\w|"bun:|^\$ bun |plasmid serve|plasmid-store\/capture|\b(first|second) machine\b/m.test(text);
}

/** Returns the sections of an example before the first that needs Bun. */
export function withoutBun({ title, sections }: Example): Example {
  const end = sections.findIndex(({ steps }) => steps.some(needsBun));
  return { title, sections: end < 0 ? sections : sections.slice(0, end) };
}

/** The README's example: a writer and a reader in two processes. */
export function tour(edit = (markdown: string) => markdown): Example {
  return examplesOf("README.md", edit(read("README.md")))[0]!;
}

/** The same files as modules of one process, for stores that other processes cannot open. */
export function tourInOneProcess(): Example {
  const program = 'await import("./writer.ts");\nawait import("./reader.ts"); // => EUR 8.5';
  return tour(markdown => markdown.replace(/```console\n.*?```/s, `\`\`\`ts\n${program}\n\`\`\``));
}
