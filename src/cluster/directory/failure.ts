import { DirectoryUnavailableError } from "../../base/errors.ts";

/** Explanations by Redis error code. */
const REASONS: Record<string, string> = {
  LOADING: "is still loading its data",
  READONLY: "is a replica, which accepts no writes",
  OOM: "has reached its maxmemory",
  MISCONF: "cannot save its data to disk, and accepts no writes",
  NOREPLICAS: "has too few replicas to accept writes",
  MASTERDOWN: "is a replica that has lost its primary",
  BUSY: "is busy with another client's script",
  NOAUTH: "needs a user and a password in its URL",
  WRONGPASS: "rejected the user or password in its URL",
  NOPERM: "does not permit the commands that a cluster needs: see its ACL",
  WRONGTYPE: "has unrelated keys under this cluster's prefix",
};

/** The Redis error code (the first word of the reply), or undefined for a connection failure. */
export function replyCode(error: unknown): string | undefined {
  const { code, message = "" } = error as { code?: string; message?: string };
  if (code !== "ERR_REDIS_SERVER_ERROR" && code !== "ERR_REDIS_AUTHENTICATION_FAILED") return undefined;
  // Redis reports an ACL violation inside a script as a generic error.
  if (message.includes("ACL failure in script")) return "NOPERM";
  return /^[A-Z]+/.exec(message)?.[0] ?? "ERR";
}

/**
 * Converts a Redis error for callers. It has no `cause`, because Redis may echo a command including its password.
 *
 * @param address the server's address, without credentials
 */
export function directoryError(error: unknown, address: string): DirectoryUnavailableError {
  if (error instanceof DirectoryUnavailableError) return error;
  const code = replyCode(error);
  if (code === undefined) return new DirectoryUnavailableError(`the directory at ${address} cannot be reached`);
  return new DirectoryUnavailableError(`the directory at ${address} ${REASONS[code] ?? "returned an error"} (${code})`);
}
