import { readFileSync } from "node:fs";
import { join } from "node:path";
import { unescape as unescapeUrl } from "node:querystring";
import { hidePassword } from "../../base/text/hide-password.ts";
import { printable } from "../../base/text/printable.ts";
import { decodeText } from "../../base/text/text-file.ts";
import { fetchFromSocket } from "../../runtime/http/fetch.ts";
import { now, timeoutSignal } from "../../runtime/time/clock.ts";
import { directoryOf } from "../../store/admin/directory.ts";
import {
  type CommonOptions,
  command,
  DIRECTORY_OPTION,
  Failure,
  JSON_OPTION,
  time,
  UsageError,
} from "../shared/command.ts";
import { print, printJson } from "../shared/output.ts";

interface Options extends CommonOptions {
  socket?: string;
  url?: string;
  tokenFile?: string;
  timeout?: number;
}

export const ping = command("ping", {
  usage: "[OPTION...]",
  summary: "check whether a server is ready",
  about:
    "Checks whether a server accepts requests, and exits with 1 if not. Useful as a health check in containers " +
    "and scripts.",
  examples: ["plasmid ping", "plasmid ping --url http://127.0.0.1:8080 --token-file tokens"],
})
  .option("--socket <PATH>", "Unix socket of the server (default: serve.sock in the store directory)")
  .option("--url <URL>", "address of the server, if it listens on TCP")
  .option("--token-file <FILE>", "the server's token file, or a file containing just a token")
  .option("--timeout <TIME>", "how long to wait for a response (default: 5s)", time("--timeout"))
  .option(...DIRECTORY_OPTION)
  .option(...JSON_OPTION)
  .action(async (options: Options) => {
    const since = now();
    const { address, status } = await probe(options);
    const ready = status === 200;
    const ms = Math.round(now() - since);
    if (options.json) printJson({ ready, address, ms });
    else if (ready) print(`${printable(address)} is ready (${ms} ms)`);
    else throw new Failure(`${address} is not ready: it responded with status ${status}`);
    if (!ready) process.exitCode = 1;
  });

async function probe(options: Options): Promise<{ address: string; status: number }> {
  const { socket, url, tokenFile, directory, timeout = 5000 } = options;
  if (socket !== undefined && url !== undefined) throw new UsageError("ping needs --socket or --url, not both");
  if (url !== undefined && !/^https?:$/.test(URL.parse(url)?.protocol ?? ""))
    throw new UsageError(`--url needs an address such as http://127.0.0.1:8080, not "${hidePassword(url)}"`);
  const unix = url === undefined ? (socket ?? join(directoryOf({ directory }), "serve.sock")) : undefined;
  const address = url === undefined ? `unix:${unix}` : hidePassword(url);
  let headers = tokenFile === undefined ? undefined : { authorization: `Bearer ${readToken(tokenFile)}` };
  try {
    const signal = timeoutSignal(timeout);
    // With a token, use an authenticated route so that the token is verified too.
    const path = headers === undefined ? "/readyz" : "/v1/stores";
    const target = new URL(url ?? "http://localhost");
    // Keep the path prefix of a reverse proxy, but not a route that was pasted along with the address.
    target.pathname = target.pathname.replace(/\/(?:healthz|readyz|metrics|v1(?:\/.*)?)?$/, "") + path;
    // Node.js refuses a URL with credentials, and its error would show them.
    const credentials = Buffer.from(unescapeUrl(`${target.username}:${target.password}`)).toString("base64");
    if (target.username || target.password) headers ??= { authorization: `Basic ${credentials}` };
    target.username = target.password = "";
    const init = { method: "GET", headers, signal, redirect: "manual", isBackground: false } as const;
    const { status } = await (unix === undefined ? fetch(target, init) : fetchFromSocket(path, { ...init, unix }));
    return { address, status };
  } catch (error) {
    throw new Failure(`${address} does not answer: ${reasonOf(error as NodeJS.ErrnoException)}`);
  }
}

function reasonOf({ name, code, message, cause }: NodeJS.ErrnoException): string {
  // Node.js wraps the reason.
  if (cause instanceof Error) return reasonOf(cause);
  if (name === "TimeoutError") return "timed out; use a longer --timeout";
  // Replace fetch's message for a failed connection, which wrongly suggests a typo in the URL.
  const isClosed = ["ENOENT", "ECONNREFUSED", "ConnectionRefused", "FailedToOpenSocket"].includes(code ?? "");
  return isClosed ? "no server is listening there. `plasmid serve STORE` starts one" : message;
}

/** Returns the first token in a token file. */
function readToken(file: string): string {
  for (const line of decodeText(readFileSync(file)).split("\n")) {
    const match = /^\s*(?:(?:read|write)\s+)?([^\s#]\S*)\s*$/.exec(line);
    if (match === null) continue;
    // Validate the token here, because fetch's error about an invalid header would reveal the token.
    if (/[^!-\xff]/.test(match[1]!)) throw new Failure(`the token in ${file} has a character that HTTP does not allow`);
    return match[1]!;
  }
  throw new Failure(`${file} has no token`);
}
