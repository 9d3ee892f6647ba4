import { createHash } from "node:crypto";
import type { ServerCall, ServerRoute } from "../context.ts";
import { HttpError } from "../http/http-error.ts";
import sources from "./sources.js";

const TYPES: Record<string, string> = {
  html: "text/html",
  css: "text/css",
  ts: "text/javascript",
  js: "text/javascript",
};

/** Import map for uPlot. The path is relative, so the page also works behind a proxy with a path prefix. */
const IMPORTS = JSON.stringify({ imports: { uplot: "./page/uplot.js" } });

/** Content Security Policy: load only the page's own files, and never turn strings into HTML or scripts. */
const POLICY = [
  "default-src 'none'",
  `script-src 'self' 'sha256-${createHash("sha256").update(IMPORTS).digest("base64")}'`,
  "style-src 'self'",
  "connect-src 'self'",
  "img-src data:",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
].join("; ");

const cache = new Map<string, Buffer>();

/** Returns a file as served to the browser. TypeScript is transpiled on first request. */
function fileOf(name: string): Buffer {
  if (!Object.hasOwn(sources, name)) throw new HttpError(404, "ERR_PLASMID_ROUTE", "the page has no such file");
  // Rewrite imports from src/base/units, because the browser loads those modules from the same directory as the others.
  const source = sources[name]!.replaceAll('"../../../base/units/', '"./');
  const isTyped = name.endsWith(".ts");
  const text = isTyped ? new Bun.Transpiler({ loader: "ts", target: "browser" }).transformSync(source) : source;
  return Buffer.from(text.replace("{{imports}}", IMPORTS));
}

function send({ response }: ServerCall, name: string): void {
  const body = cache.getOrInsertComputed(name, fileOf);
  response.writeHead(200, {
    "content-type": `${TYPES[name.split(".").at(-1)!]}; charset=utf-8`,
    "content-length": body.length,
    "cache-control": "no-cache",
    "content-security-policy": POLICY,
    "referrer-policy": "no-referrer",
    "cross-origin-opener-policy": "same-origin",
  });
  response.end(body);
}

/** The web UI. These files contain no store data: the page fetches it from the API with the user's token. */
export const PAGE_ROUTES: readonly ServerRoute[] = [
  {
    method: "GET",
    path: "/",
    about: "The web UI. Store data is only shown with a token.",
    access: null,
    gives: ["text/html"],
    answers: { 200: "the page" },
    handle: call => send(call, "page.html"),
  },
  {
    method: "GET",
    path: "/page/{file}",
    about: "A script or stylesheet of the web UI.",
    access: null,
    gives: ["text/javascript", "text/css"],
    answers: { 200: "the file" },
    handle: call => send(call, call.path.file!),
  },
];
