/**
 * The version of a module: a hash of all the code that it can load, or of the executable that contains it. It ignores
 * paths and times, so copies of one release have the same version.
 */

import { closeSync, fstatSync, openSync, readFileSync, readSync, statSync } from "node:fs";
import { warnOnce } from "../../base/warnings.ts";
import { type Graph, scanGraph } from "../../runtime/modules/module-graph.ts";
import { parseBunFlags } from "../../runtime/process/bun-flags.ts";
import { sha256 } from "../../runtime/values/hash.ts";
import { randomUuid } from "../../runtime/values/random.ts";
import { EMBEDDED_ROOT, ownBundle } from "../process/bundle.ts";
import type { ClientExecutable } from "../protocol/messages.ts";
import { MODULE_SCAN_TIMEOUT_MS } from "../timeouts.ts";
import { areCurrent, stampOf } from "./stamp.ts";

const MAX_SCAN_BYTES = 256 << 20;

const graphs = new Map<string, Graph>();

/** Returns the version of a module as it is now, or "" if it cannot be read. */
export function versionOf(module: string): string {
  return module.startsWith(EMBEDDED_ROOT) ? "" : graphOf(module).version;
}

/** Returns a module's cached graph. Rescans if a file has changed or, with `isThorough`, if an import was missing. */
export function graphOf(module: string, isThorough = false): Graph {
  return cachedGraph(module, isThorough, () => {
    const graph = scanGraph(module, false, stampOf);
    return graph.isComplete ? graph : (scanInNewProcess(module) ?? withUniqueVersion(module, graph));
  });
}

/** Like `graphOf`, for a compiled program. Its modules share one version. */
export function executableGraphOf(file: string): Graph {
  return cachedGraph(file, true, () => {
    const stamp = stampOf(file);
    const hash = hashOfExecutable(file);
    return { version: `.${hash}`, files: [[file, stamp, hash]], imports: {}, isComplete: hash !== "" };
  });
}

/** Describes the compiled program that this process runs, even if its file has been replaced. */
export function describeOwnExecutable(): ClientExecutable {
  const { file } = ownBundle()!;
  return { version: executableGraphOf(file).version, builtAt: statSync(file).mtimeMs };
}

function cachedGraph(file: string, isThorough: boolean, scan: () => Graph): Graph {
  const known = graphs.get(file);
  if (known !== undefined && (known.isComplete || !isThorough) && areCurrent(known.files)) return known;
  const graph = scan();
  graphs.set(file, graph);
  return graph;
}

/** Frees the memory of a module that is no longer in use. */
export function forgetGraph(module: string): void {
  graphs.delete(module);
}

function scanInNewProcess(module: string): Graph | undefined {
  const script = `process.stdout.write(JSON.stringify((${scanGraph})(${JSON.stringify(module)}, true, ${stampOf})))`;
  // The child process resolves imports like a worker, but runs no preloads and installs no packages.
  const flags = parseBunFlags(process.execArgv).shared.filter(flag => !/^(--config|-c|--install|-i)\b/.test(flag));
  const { stdout, status } = process
    .getBuiltinModule("node:child_process")
    .spawnSync(process.execPath, [...flags, "--config=/dev/null", "--no-install", "--no-env-file", "-e", script], {
      env: { BUN_BE_BUN: "1", NODE_PATH: process.env.NODE_PATH, NODE_ENV: process.env.NODE_ENV },
      timeout: MODULE_SCAN_TIMEOUT_MS,
      maxBuffer: MAX_SCAN_BYTES,
    });
  return status === 0 ? JSON.parse(stdout.toString()) : undefined;
}

/** Code that could not be read completely must not pass for the same as any other, on a worker or another node. */
function withUniqueVersion(module: string, graph: Graph): Graph {
  const what = `The imports of ${module} cannot be resolved, because a process for that failed`;
  warnOnce("PLASMID_IMPORTS_NOT_SCANNED", `${what}. Until that works, each new client replaces the workers.`);
  return { ...graph, version: `${graph.version}.${sha256(randomUuid())}` };
}

// Hashes only the embedded program if possible. The rest is Bun itself, which is large and depends on the platform.
function hashOfExecutable(file: string): string {
  try {
    const descriptor = openSync(file, "r");
    using _file = { [Symbol.dispose]: () => closeSync(descriptor) };
    return sha256(sectionOf(descriptor, ".bun") ?? readFileSync(descriptor));
  } catch {
    return "";
  }
}

/** Reads a section of a 64-bit ELF file. */
function sectionOf(descriptor: number, name: string): Buffer | undefined {
  const { size } = fstatSync(descriptor);
  const read = (at: number | bigint, length: number | bigint) => {
    const bytes = Buffer.alloc(Math.max(0, Math.min(Number(length), size - Number(at))));
    readSync(descriptor, bytes, 0, bytes.length, Number(at));
    return bytes;
  };
  const header = read(0, 64);
  const [entryBytes, count, namesIndex] = [58, 60, 62].map(at => header.readUInt16LE(at)) as [number, number, number];
  const table = read(header.readBigUInt64LE(40), entryBytes * count);
  const contentOf = (index: number) =>
    read(table.readBigUInt64LE(index * entryBytes + 24), table.readBigUInt64LE(index * entryBytes + 32));
  const nameAt = count === 0 ? -1 : contentOf(namesIndex).indexOf(`${name}\0`);
  for (let index = 0; index < count; index++)
    if (table.readUInt32LE(index * entryBytes) === nameAt) return contentOf(index);
  return undefined;
}
