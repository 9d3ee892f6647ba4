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

/** The options of a put, as the encoder and the core need them. An option that sets no flag must be a property. */
export interface PutSettings extends Record<Exclude<keyof PutOptions, "pin" | "replace">, unknown> {
  /** Bits of `ItemFlag`. */
  readonly flags: number;
  readonly name: string | undefined;
  readonly identity: boolean | undefined;
}

/** For a put without options. */
export const UNNAMED: PutSettings = { flags: ItemFlag.TRANSIENT, name: undefined, identity: undefined };

/** @throws InvalidArgumentError */
export function settingsOf(options: PutOptions | undefined): PutSettings {
  return options === undefined ? UNNAMED : { flags: flagsOf(options), name: options.name, identity: options.identity };
}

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

export function nameOf(options: Pick<PutOptions, "name"> | undefined): Uint8Array | undefined {
  return options?.name === undefined ? undefined : utf8.encode(checkObjectName(options.name));
}
