/** Errors of HTTP clients, validators and tasks. */
import assert from "node:assert";
import { createServer } from "node:http";
import { Pool, task } from "plasmid-store/tasks";
import { withServer } from "../loopback.ts";
import { load, type Row, type Rows, type Untyped } from "../row.ts";

function describe(error: Untyped): unknown {
  if (!(error instanceof Error)) return error;
  // On Bun, some errors have no stack.
  const {
    name,
    message,
    code,
    stack = Error.prototype.toString.call(error),
    cause,
  } = error as Error & { code?: unknown };
  return { isError: true, name, message, code, cause: describe(cause), stack };
}

/** The result of `Promise.allSettled` with a failure. `details` reads the properties that must survive as well. */
export function rejection(fail: () => unknown, details?: (error: Untyped) => unknown): Row {
  return {
    create: () => Promise.allSettled([1, Promise.try(fail)]),
    use([first, { status, reason }]) {
      assert.equal(status, "rejected");
      if (details) assert.notEqual(details(reason), undefined, `no details in ${reason}`);
      return [first.value, details?.(reason), describe(reason)];
    },
  };
}

type Client = (url: string) => Promise<unknown>;

const status500 = (client: Client) => () =>
  withServer(
    createServer((_, response) => response.writeHead(500).end("down")),
    client,
  );
const reset = (client: Client) => () =>
  withServer(
    createServer(request => request.socket.destroy()),
    client,
  );

const axios: Client = url => load("axios").get(url, { proxy: false });
const got: Client = url => load("got").default(url, { retry: { limit: 0 } });
const ky: Client = url => load("ky").default(url, { retry: 0 });

class QuotaError extends Error {
  override name = "QuotaError";
  code = "E_QUOTA";
}

const exceedQuota = task(import.meta, "exceedQuota", () => {
  throw new QuotaError("over quota", { cause: new RangeError("11 of 10") });
});

const INVALID = { age: "old" };
const ageSchema = (library: string) => load(library).object({ age: load(library).number() });

export const ERRORS: Rows = {
  "fetch error after a reset": rejection(reset(fetch)),
  "fetch error after an abort": rejection(reset(url => fetch(url, { signal: AbortSignal.abort() }))),
  // Bun replaces the bare name "undici" with a module of its own.
  "undici error after a reset": rejection(
    reset(url => load("undici/index.js").request(url)),
    error => error.code,
  ),
  "axios error for status 500": rejection(status500(axios), error => [error.status, error.response.data]),
  "axios error after a reset": rejection(reset(axios), error => error.isAxiosError),
  "got error for status 500": rejection(status500(got), error => error.timings.start),
  "got error after a reset": rejection(reset(got), error => error.timings.start),
  "ky error for status 500": rejection(status500(ky), error => error.data),
  "ky error after a reset": rejection(reset(ky)),
  "AggregateError of Promise.any": rejection(
    status500(url => Promise.any([axios(url), ky(url)])),
    error => error.errors.map(describe),
  ),
  "zod error": rejection(
    () => ageSchema("zod").parse(INVALID),
    error => error.issues,
  ),
  "zod 3 error": rejection(
    () => ageSchema("zod/v3").parse(INVALID),
    error => error.issues,
  ),
  "zod safeParse() result": {
    create: () => ageSchema("zod").safeParse(INVALID),
    use: ({ success, error }) => [success, error.name, error.message, error.issues[0].path],
  },
  "yup error": rejection(
    () => ageSchema("yup").validate(INVALID, { abortEarly: false }),
    error => [error.inner[0].path, error.errors],
  ),
  "joi error": rejection(
    () => ageSchema("joi").validateAsync(INVALID),
    error => error.details,
  ),
  "ajv error": rejection(
    () => new (load("ajv").Ajv)().compile({ $async: true, type: "number" })("old"),
    error => error.errors,
  ),
  "valibot error": rejection(
    () => load("valibot").parse(ageSchema("valibot"), INVALID),
    error => error.issues,
  ),
  "Fastify error": rejection(
    () => load("fastify")({ bodyLimit: "none" }),
    error => error.statusCode,
  ),
  "Koa error": rejection(
    () => new (load("koa"))().context.throw(404, "no such user"),
    error => error.status,
  ),
  TaskError: rejection(
    () => Pool.current.run(exceedQuota),
    error => error.cause.code,
  ),
};
