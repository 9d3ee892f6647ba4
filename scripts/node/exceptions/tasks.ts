/** The specs of tasks and actors that do not apply to Node.js, with the reasons. */
import type { ExceptedFiles, ExceptedTests } from "../../test/exceptions.ts";

export const DIRECTORIES: readonly string[] = ["tasks"];

export const FILES: ExceptedFiles = {};

export const TESTS: ExceptedTests = {};
