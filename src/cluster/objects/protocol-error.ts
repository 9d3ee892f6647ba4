import type { Schema } from "../../rpc/schema.ts";

/** Another node sent a message that this version does not understand. */
export class ClusterProtocolError extends Error {
  constructor(what: string) {
    super(`invalid message from another node: ${what}`);
  }
}

/** Returns a function that returns a valid message unchanged, and throws a ClusterProtocolError for any other. */
export function validator<T>(expected: string, schema: Schema<T>): (message: unknown) => T {
  return message => {
    if (schema(message)) return message;
    throw new ClusterProtocolError(`expected ${expected}`);
  };
}
