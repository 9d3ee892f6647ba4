import * as errors from "../../base/errors.ts";
import { callSite } from "../../engine/call-site.ts";
import { DecodeError, EncodeError } from "../wire/errors.ts";
import type { Callable } from "./callable.ts";
import { registerAt } from "./names.ts";

// This package's errors are always registered, so that a failed task can send its error to a waiting process.

// Capture the call site once; a stack trace per class would double this module's load time.
const site = callSite();
for (const [name, value] of Object.entries({ ...errors, DecodeError, EncodeError })) {
  if (typeof value === "function" && value.prototype instanceof Error)
    registerAt(`plasmid.${name}`, value as Callable, () => site);
}
