import { expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { findArrowPython, findPython } from "../../scripts/tools/python.ts";
import { directory } from "../store/fresh.ts";
import { Child } from "../store/process.ts";
import { LONG_HANG_MS, outputOf } from "../support/child-output.ts";

/** The interpreter; undefined if none has numpy. */
export const python = findPython("numpy");

/** A test that needs Python. Without one that has numpy it is skipped. */
export const pythonTest = test.skipIf(python === undefined);

const arrowPython = findArrowPython();

/** A test that needs pyarrow, pandas, polars or DuckDB. Its programs run with the argument `WITH_ARROW`. */
export const arrowTest = test.skipIf(arrowPython === undefined);
export const WITH_ARROW = { python: arrowPython };

const PROLOGUE = `
import sys
import numpy as np
from plasmid_store import *

def say(line):
    print(line, flush=True)

name, *arguments = sys.argv[1:] or [None]
`;

/** The arguments of a program, and perhaps its standard input, another interpreter or a longer timeout. */
type Given = readonly (string | { stdin?: string; python?: string; timeoutMs?: number })[];

/** The command and environment of a Python program that finds the package of this checkout and the stores of this test. */
function command(program: string, given: Given): [string[], Record<string, string | undefined>] {
  // The threads of numpy's BLAS spin after the import.
  const env = {
    ...process.env,
    PYTHONPATH: join(root, "python"),
    PLASMID_DIRECTORY: directory,
    OPENBLAS_NUM_THREADS: "1",
  };
  const interpreter = given.find(one => typeof one !== "string")?.python ?? python!;
  return [[interpreter, "-c", PROLOGUE + program, ...given.filter(one => typeof one === "string")], env];
}

/** Starts a Python program, whose arguments are the name of a store, and others. It uses `say` to send a line. */
export function startPython(program: string, ...given: Given): Child {
  return new Child(...command(program, given));
}

/** Runs such a program to its end, which must be a success, and returns its output. */
export async function runPython(program: string, ...given: Given): Promise<string> {
  const ended = await endPython(program, ...given);
  expect({ code: ended.code, stderr: ended.stderr }).toEqual({ code: 0, stderr: "" });
  return ended.stdout;
}

/** Runs such a program to its end, and returns how it ended. */
export async function endPython(program: string, ...given: Given) {
  const [words, env] = command(program, given);
  const input = given.find(one => typeof one !== "string")?.stdin;
  const stdin = input === undefined ? "ignore" : Buffer.from(input);
  const child = Bun.spawn(words, { env, stdin, stdout: "pipe", stderr: "pipe" });
  const { stdout, stderr } = await outputOf(
    child,
    given.find(one => typeof one !== "string")?.timeoutMs ?? LONG_HANG_MS,
  );
  return { code: child.exitCode, signal: child.signalCode, stdout: stdout.trim(), stderr };
}
