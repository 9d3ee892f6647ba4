import { expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { run } from "../scripts/command.ts";
import { root } from "../scripts/paths.ts";

function filesIn(...patterns: string[]): string[] {
  return patterns.flatMap(pattern => [...new Bun.Glob(pattern).scanSync(root)]);
}

function read(path: string): string {
  return readFileSync(join(root, path), "utf8");
}

function proseOf(page: string): string {
  return read(page).replaceAll(/^ *```.*?^ *```/gms, "");
}

/** Returns the anchors of a page, as GitHub derives them from its headings. */
function anchorsOf(page: string): Set<string> {
  const anchors = new Set<string>();
  for (const [, heading] of proseOf(page).matchAll(/^#+ (.+)$/gm)) {
    const base = heading!
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-");
    let anchor = base;
    for (let copy = 1; anchors.has(anchor); copy++) anchor = `${base}-${copy}`;
    anchors.add(anchor);
  }
  return anchors;
}

interface Link {
  from: string;
  /** Relative to the root of the checkout. */
  to: string;
  anchor: string | undefined;
}

/** Returns the relative links and images of a page, in Markdown or HTML. */
function linksOf(page: string): Link[] {
  const links = proseOf(page).matchAll(/(?:\]\(|\b(?:src|href)="|^\[[^\]]+\]: )(?!\w+:)([^)\s#"]*)(?:#([^)\s"]*))?/gm);
  return [...links].map(([, file, anchor]) => ({ from: page, to: file ? join(dirname(page), file) : page, anchor }));
}

/** Returns the pages of the manual that a source file names. */
function mentionsIn(from: string, text = read(from)): Link[] {
  const mentions = text.matchAll(/(?<![\w/])(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g);
  return [...mentions].map(([, to, anchor]) => ({ from, to: to!, anchor }));
}

function broken(links: readonly Link[], exists = (path: string) => existsSync(join(root, path))): string[] {
  return links
    .filter(({ to, anchor }) => !exists(to) || (anchor !== undefined && !anchorsOf(to).has(anchor)))
    .map(({ from, to, anchor }) => `${from}: ${to}${anchor === undefined ? "" : `#${anchor}`}`);
}

test("every link between pages leads to an existing page and heading", () => {
  const pages = filesIn("*.md", "{docs,src,csrc,deploy,examples}/**/*.md", "{python,perf}/*.md");
  expect(pages.length).toBeGreaterThan(0);
  expect(broken(pages.flatMap(linksOf))).toEqual([]);
});

test("every page that a comment or a message names exists", () => {
  const sources = filesIn("{src,csrc,scripts,perf,examples,python}/**/*.{ts,c,h,lua,py}", "deploy/**");
  const mentions = sources.flatMap(path => mentionsIn(path));
  expect(mentions.length).toBeGreaterThan(0);
  expect(broken(mentions)).toEqual([]);
});

test("the package contains everything that its pages, docstrings and messages refer to", async () => {
  const { output } = await run([process.execPath, "pm", "pack", "--dry-run", "--ignore-scripts"]);
  const packed = [...output.matchAll(/^packed \S+ (.+)$/gm)].map(([, path]) => path!);
  expect(packed).toContain("docs/reference/api/store.md");
  const links = packed.flatMap(path => {
    if (path.endsWith(".md")) return linksOf(path);
    if (/^(types|deploy|examples)\//.test(path)) return mentionsIn(path);
    // Comments in the sources are for contributors, and may refer to docs/internals/.
    return /^src\/.*\.ts$/.test(path) ? mentionsIn(path, read(path).replace(/^\s*(\/\/|\/?\*).*$/gm, "")) : [];
  });
  const isPacked = (target: string) => packed.some(path => path === target || path.startsWith(join(target, "/")));
  expect(broken(links, isPacked)).toEqual([]);
});

test("every page of the manual can be reached from the README", () => {
  const reached = new Set(["README.md"]);
  for (const page of reached) {
    for (const { to } of linksOf(page)) if (to.endsWith(".md")) reached.add(to);
  }
  expect(filesIn("docs/**/*.md").filter(page => !reached.has(page) && !page.includes("/internals/"))).toEqual([]);
});
