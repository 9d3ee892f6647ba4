/** Errors of HTTP clients, validators and tasks. */
import assert from "node:assert";
import { createServer } from "node:http";
import { inspect } from "node:util";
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

/**
 * The result of `Promise.allSettled` with a failure. `details` reads the properties that must survive as well, and
 * `type` loads the class that the error must still have.
 */
export function rejection(fail: () => unknown, details?: (error: Untyped) => unknown, type?: () => Untyped): Row {
  return {
    load: type,
    create: () => Promise.allSettled([1, Promise.try(fail)]),
    use([first, { status, reason }]) {
      assert.equal(status, "rejected");
      if (details) assert.notEqual(details(reason), undefined, `no details in ${reason}`);
      if (type) assert(reason instanceof type(), `${reason} has lost its class`);
      // What a logger calls must not throw. Its output depends on the runtime.
      assert(String(reason) && JSON.stringify(reason) && inspect(reason));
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

// Bun replaces the bare name "undici" with a module of its own.
const undici = () => load("undici/index.js");
const AxiosError = () => load("axios").AxiosError;
const axiosDetails = (error: Untyped) => [
  load("axios").isAxiosError(error),
  error.toJSON().code,
  error.toJSON().config.url,
];

export class QuotaError extends Error {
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
  // On Node.js, the default dispatcher may be that of `fetch`, whose classes no module exports.
  "undici error after a reset": rejection(
    reset(url => undici().request(url, { dispatcher: new (undici().Agent)() })),
    error => error.code,
    () => undici().errors.SocketError,
  ),
  "axios error for status 500": rejection(
    status500(axios),
    error => [error.status, error.response.data, axiosDetails(error)],
    AxiosError,
  ),
  "axios error for a reader without axios": {
    ...rejection(status500(axios), error => [error.isAxiosError, error.status, error.response.data]),
    needsNewProcesses: true,
  },
  "axios error after a reset": rejection(reset(axios), axiosDetails, AxiosError),
  "got error for status 500": rejection(
    status500(got),
    error => error.timings.start,
    () => load("got").HTTPError,
  ),
  "got error after a reset": rejection(
    reset(got),
    error => error.timings.start,
    () => load("got").RequestError,
  ),
  "ky error for status 500": rejection(
    status500(ky),
    error => [error.data, load("ky").isHTTPError(error)],
    () => load("ky").HTTPError,
  ),
  "ky error after a reset": rejection(reset(ky)),
  "AggregateError of Promise.any": rejection(
    status500(url => Promise.any([axios(url), ky(url)])),
    error => error.errors.map(describe),
  ),
  "zod error": rejection(
    () => ageSchema("zod").parse(INVALID),
    error => [error.issues, load("zod").flattenError(error), load("zod").prettifyError(error)],
  ),
  "zod 3 error": rejection(
    () => ageSchema("zod/v3").parse(INVALID),
    error => [error.issues, error.flatten(), error.format(), error.isEmpty, String(error)],
    () => load("zod/v3").ZodError,
  ),
  "zod safeParse() result": {
    create: () => ageSchema("zod").safeParse(INVALID),
    use: ({ success, error }) => [success, error.name, error.message, error.issues[0].path],
  },
  "yup error": rejection(
    () => ageSchema("yup").validate(INVALID, { abortEarly: false }),
    error => [error.inner[0].path, error.errors, load("yup").ValidationError.isError(error.inner[0])],
    () => load("yup").ValidationError,
  ),
  "joi error": rejection(
    () => ageSchema("joi").validateAsync(INVALID),
    error => [error.details, load("joi").isError(error), error.annotate(true)],
    () => load("joi").ValidationError,
  ),
  "ajv error": rejection(
    () => new (load("ajv").Ajv)().compile({ $async: true, type: "number" })("old"),
    error => error.errors,
    () => load("ajv").ValidationError,
  ),
  "valibot error": rejection(
    () => load("valibot").parse(ageSchema("valibot"), INVALID),
    error => [error.issues, load("valibot").isValiError(error), load("valibot").flatten(error.issues)],
    () => load("valibot").ValiError,
  ),
  "Fastify error": rejection(
    () => load("fastify")({ bodyLimit: "none" }),
    error => [error.statusCode, String(error)],
    () => load("fastify").errorCodes.FST_ERR_ROUTE_BODY_LIMIT_OPTION_NOT_INT,
  ),
  "Koa error": rejection(
    () => new (load("koa"))().context.throw(404, "no such user"),
    error => [error.status, error.expose],
    () => load("koa").HttpError,
  ),
  TaskError: rejection(
    () => Pool.current.run(exceedQuota),
    error => [error.cause.code, error.cause instanceof QuotaError],
  ),
};
