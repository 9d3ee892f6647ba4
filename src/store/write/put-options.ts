import { showValue, warnOnce } from "../../base/arguments.ts";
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
}

const utf8 = new TextEncoder();

/** Converts options to bits of `ItemFlag`. */
export function flagsOf(options: PutOptions | undefined): number {
  if (options === undefined) return 0;
  return (options.replace ? ItemFlag.REPLACE : 0) | (options.pin ? pinFlagOf(options) : 0);
}

function pinFlagOf({ pin, name }: PutOptions): number {
  if (pin === "name" && name !== undefined) return ItemFlag.PIN_NAME;
  if (pin !== true) {
    const advice = 'Use true, or "name" for a named object.';
    warnOnce(
      "pin",
      () => `pin is ${showValue(pin)}, which is treated as true: the object stays until unpin(). ${advice}`,
    );
  }
  return ItemFlag.PIN;
}

export function nameOf(options: PutOptions | undefined): Uint8Array | undefined {
  return options?.name === undefined ? undefined : utf8.encode(checkObjectName(options.name));
}
