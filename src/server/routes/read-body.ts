import type { Release } from "../../base/budget.ts";
import { timeoutSignal } from "../../base/clock.ts";
import type { ServerContext } from "../context.ts";
import { copyPart, eachPart, lengthOf, readBody } from "../http/body.ts";
import { HttpError } from "../http/http-error.ts";
import type { Call } from "../http/router.ts";
import { BODY_BUDGET_TIMEOUT_MS } from "../timeouts.ts";
import { goneOf } from "./call.ts";

/**
 * Reads a body of up to `max-body` into memory. A long one holds a share of the budget until `use` settles. `use` may wait for a share of
 * another size with `resize`.
 *
 * @throws HttpError
 */
export async function withWholeBody<T>(
  call: Call<ServerContext>,
  use: (body: Uint8Array, resize: (bytes: number) => Promise<void>) => Promise<T>,
): Promise<T> {
  const { request, context } = call;
  const { maxBody } = context.settings;
  let release: Release | undefined;
  const resize = async (bytes: number) => {
    release?.();
    release = await shareOf(call, bytes);
  };
  try {
    const body = await readBody(request, maxBody, context.stalls, () => resize(lengthOf(request) ?? maxBody));
    return await use(body, resize);
  } finally {
    release?.();
  }
}

/** Waits for a share of the memory for request bodies. @throws HttpError */
export function shareOf(call: Call<ServerContext>, bytes: number): Promise<Release> {
  const signal = AbortSignal.any([goneOf(call), timeoutSignal(BODY_BUDGET_TIMEOUT_MS)]);
  return call.context.bodies.reads.take(bytes, signal).catch(() => {
    throw new HttpError(503, "ERR_PLASMID_BUSY", "other long bodies take all memory for them: send it again later");
  });
}

/** Copies a body into an array of its announced length. @throws HttpError */
export function copyBody({ request, context }: Call<ServerContext>, to: Uint8Array): Promise<void> {
  let at = 0;
  return eachPart(request, context.stalls, part => {
    at = copyPart(part, to, at);
  });
}
