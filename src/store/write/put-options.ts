import { showValue } from "../../base/arguments.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { ItemFlag } from "../../native/code.ts";
import { checkObjectName } from "../name.ts";
import type { PutOptions } from "../options.ts";
import type { SpaceOptions } from "../wait/wait-options.ts";
import type { ConditionalPutOptions } from "./put-condition.ts";

export interface AsyncPut {
  readonly options: ConditionalPutOptions & SpaceOptions;
  readonly deadline: number;
  /** Whether the caller leaves the value's buffers unchanged. If not, they are copied before the put waits. */
  readonly keepsBuffers: boolean;
  /** Whether the value's collections stay readable, unless a lease or `retireAfter` ends. Default: false. */
  readonly keepsParts?: boolean;
}

const utf8 = new TextEncoder();

/** Converts options to bits of `ItemFlag`. An object that is replaced becomes transient, whatever its flags. */
export function flagsOf(options: PutOptions | undefined): number {
  if (options === undefined) return ItemFlag.TRANSIENT;
  return (options.replace ? ItemFlag.REPLACE : 0) | lifetimeOf(options);
}

function lifetimeOf({ pin, name }: PutOptions): number {
  if (pin === undefined || pin === null) return name === undefined ? ItemFlag.TRANSIENT : ItemFlag.PIN_NAME;
  if (pin === true) return ItemFlag.PIN | ItemFlag.TRANSIENT;
  if (pin === false) return 0;
  if (pin === "name" && name !== undefined) return ItemFlag.PIN_NAME;
  const what = pin === "name" ? 'pin is "name", but the object has no name' : `pin is ${showValue(pin)}`;
  throw new InvalidArgumentError(what, {}, 'use true or false, or "name" for a named object');
}

export function nameOf(options: PutOptions | undefined): Uint8Array | undefined {
  return options?.name === undefined ? undefined : utf8.encode(checkObjectName(options.name));
}
