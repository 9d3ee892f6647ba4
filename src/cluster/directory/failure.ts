import { DirectoryUnavailableError } from "../../base/errors.ts";

/** The first word of a server's error, and its meaning here. */
const REASONS: Record<string, string> = {
  LOADING: "is still loading its data",
  READONLY: "is a replica, which accepts no writes",
  OOM: "has reached its maxmemory",
  MISCONF: "cannot save its data to disk, and accepts no writes",
  NOREPLICAS: "has too few replicas to accept writes",
  MASTERDOWN: "is a replica that has lost its primary",
  BUSY: "is busy with a script of another program",
  NOAUTH: "needs a user and a password in its URL",
  WRONGPASS: "refuses the user or the password of its URL",
  NOPERM: "does not permit the commands that a cluster needs: see its ACL",
  WRONGTYPE: "has keys of another program under the prefix of this cluster",
};

/** The word that begins a server's error; undefined for a failure of the connection. */
export function replyCode(error: unknown): string | undefined {
  const { code, message = "" } = error as { code?: string; message?: string };
  if (code !== "ERR_REDIS_SERVER_ERROR" && code !== "ERR_REDIS_AUTHENTICATION_FAILED") return undefined;
  // Redis reports a command that a script may not run as a general error.
  if (message.includes("ACL failure in script")) return "NOPERM";
  return /^[A-Z]+/.exec(message)?.[0] ?? "ERR";
}

/**
 * The error for a caller. The original one is left out, because a server's text may repeat a command with its password.
 *
 * @param place the server's address, without user and password
 */
export function directoryError(error: unknown, place: string): DirectoryUnavailableError {
  if (error instanceof DirectoryUnavailableError) return error;
  const code = replyCode(error);
  if (code === undefined) return new DirectoryUnavailableError(`the directory at ${place} cannot be reached`);
  return new DirectoryUnavailableError(`the directory at ${place} ${REASONS[code] ?? "fails"} (${code})`);
}
