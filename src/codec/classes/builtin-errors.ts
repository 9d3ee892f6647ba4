import * as errors from "../../base/errors.ts";
import type { CallSite } from "../../runtime/context/call-site.ts";
import { DecodeError, EncodeError } from "../wire/errors.ts";
import type { Callable } from "./callable.ts";
import { registerAt } from "./names.ts";

// This package's errors are always registered, so that a failed task can send its error to a waiting process.

// A fixed call site lets this module be reloaded. The real one needs a stack trace, which loads the source maps.
const site: CallSite = { module: "plasmid-store", position: "errors", turn: 0 };
for (const [name, value] of Object.entries({ ...errors, DecodeError, EncodeError })) {
  if (typeof value === "function" && value.prototype instanceof Error)
    registerAt(`plasmid.${name}`, value as Callable, () => site);
}
