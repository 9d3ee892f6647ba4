import type { Release } from "../../base/budget.ts";
import type { ServerContext } from "../context.ts";
import type { Call } from "../http/router.ts";
import { jsonOf, SMALL, sendLongJson } from "../http/send.ts";
import { endOf } from "./call.ts";

type Make<T> = (ended: AbortSignal) => T | Promise<T>;

/** Sends a value whose JSON may be long. `make` runs again if the response has to wait for memory. */
export function sendReport(call: Call<ServerContext>, make: Make<unknown>): Promise<void> {
  return sendReportText(call, async ended => jsonOf(await make(ended)));
}

/** As `sendReport`, for the bytes of a JSON text. */
export async function sendReportText(call: Call<ServerContext>, make: Make<Uint8Array>): Promise<void> {
  const { response, context } = call;
  const { copies } = context.bodies;
  const ended = endOf(call);
  let release: Release | undefined;
  try {
    let body: Uint8Array | undefined = await make(ended);
    const bytes = body.length > SMALL ? body.length : 0;
    release = copies.tryTake(bytes);
    if (release === undefined) {
      // A waiting request must not keep its body.
      body = undefined;
      release = await copies.take(bytes, ended);
      body = await make(ended);
    }
    await sendLongJson(response, body, context.stalls);
  } finally {
    release?.();
  }
}
