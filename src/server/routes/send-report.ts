import type { Release } from "../../base/budget.ts";
import type { ServerCall } from "../context.ts";
import { jsonOf, SMALL_BODY_BYTES, sendLargeJson } from "../http/send.ts";
import { requestSignal } from "./call.ts";

type Build<T> = (signal: AbortSignal) => T | Promise<T>;

/** Sends a value whose JSON may be large. `build` is called again if the response has to wait for memory. */
export function sendReport(call: ServerCall, build: Build<unknown>): Promise<void> {
  return sendReportText(call, async signal => jsonOf(await build(signal)));
}

/** Like `sendReport`, for JSON that is already serialized. */
export async function sendReportText(call: ServerCall, build: Build<Uint8Array>): Promise<void> {
  const { response, context } = call;
  const { copies } = context.bodies;
  const signal = requestSignal(call);
  let release: Release | undefined;
  try {
    let body: Uint8Array | undefined = await build(signal);
    const bytes = body.length > SMALL_BODY_BYTES ? body.length : 0;
    release = copies.tryTake(bytes);
    if (release === undefined) {
      // Drop the body while waiting for the memory budget, so that it can be garbage collected. It is rebuilt below.
      body = undefined;
      release = await copies.take(bytes, signal);
      body = await build(signal);
    }
    await sendLargeJson(response, body, context.stalls);
  } finally {
    release?.();
  }
}
