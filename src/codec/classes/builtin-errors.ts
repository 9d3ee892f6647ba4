import * as errors from "../../base/errors.ts";
import { callSite } from "../../engine/call-site.ts";
import { DecodeError, EncodeError } from "../wire/errors.ts";
import type { Callable } from "./callable.ts";
import { registerAt } from "./names.ts";

// The errors of this package always have names, so that a failed task can send its error to a waiting process.

// Reading the stack for each of them would double the time that this module takes.
const site = callSite();
for (const [name, value] of Object.entries({ ...errors, DecodeError, EncodeError })) {
  if (typeof value === "function" && value.prototype instanceof Error)
    registerAt(`plasmid.${name}`, value as Callable, () => site);
}
