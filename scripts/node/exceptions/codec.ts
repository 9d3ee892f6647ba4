/** The specs of values that do not apply to Node.js, with the reasons. */
import type { ExceptedFiles, ExceptedTests } from "../../test/exceptions.ts";

export const DIRECTORIES: readonly string[] = ["arrow", "codec", "collections", "tensor"];

export const FILES: ExceptedFiles = {};

export const TESTS: ExceptedTests = {};

/** Further exceptions for Node.js 24. */
export const TESTS_ON_OLDEST: ExceptedTests = {};
