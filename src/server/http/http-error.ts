import { AbortedError, PlasmidError } from "../../base/errors.ts";

/** An error whose status, code and message are sent to the client. */
export class HttpError extends Error {
  constructor(
    readonly status: number,
    readonly code: string,
    message: string,
    readonly headers: Record<string, string> = {},
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}

const STATUS: Record<string, number> = {
  INVALID: 400,
  BAD_NAME: 400,
  ENCODE: 400,
  DECODE: 400,
  LINK: 401,
  NOT_FOUND: 404,
  NO_KEY: 404,
  NO_STORE: 404,
  TIMED_OUT: 404,
  NAME_TAKEN: 409,
  NOT_SEALED: 409,
  NOT_PINNED: 409,
  FREED: 410,
  LOST: 410,
  CLOSED: 503,
  DESTROYED: 503,
  LOCK_TIMEOUT: 503,
  STORE_FULL: 507,
  TABLE_FULL: 507,
  NO_SPACE: 507,
  SPILL: 507,
  SPILL_LIMIT: 507,
  NODE_UNAVAILABLE: 503,
  DIRECTORY_UNAVAILABLE: 503,
};

/** Maps any error to an HttpError. Unexpected errors get a generic message, to avoid leaking server details. */
export function httpErrorOf(error: unknown): HttpError {
  if (error instanceof HttpError) return error;
  // An abort means either shutdown or a client disconnect. Report shutdown: a disconnected client reads no response.
  if (error instanceof AbortedError) return stoppingError();
  if (error instanceof PlasmidError) {
    const status = STATUS[error.code.replace("ERR_PLASMID_", "")] ?? 500;
    return new HttpError(status, error.code, error.message, {}, { cause: error.cause });
  }
  return new HttpError(500, "ERR_PLASMID_SERVER", "internal error; see the server's log");
}

export function badRequest(message: string): HttpError {
  return new HttpError(400, "ERR_PLASMID_INVALID", message);
}

export function badBody(message: string, status = 400): HttpError {
  return new HttpError(status, "ERR_PLASMID_BODY", message);
}

export function notFound(message: string): HttpError {
  return new HttpError(404, "ERR_PLASMID_NOT_FOUND", message);
}

export function stoppingError(): HttpError {
  return new HttpError(503, "ERR_PLASMID_STOPPING", "the server is stopping");
}
