import { hash, timingSafeEqual } from "node:crypto";
import { readFileSync, type Stats, statSync } from "node:fs";
import { decodeText } from "../../base/text/text-file.ts";
import { SettingsError } from "../settings/settings-error.ts";

export type Access = "read" | "write";

interface Token {
  access: Access;
  digest: Uint8Array;
}

/**
 * A token file. Each line is `read TOKEN`, `write TOKEN` or, for a cluster, `node SECRET`. Blank lines and lines
 * starting with # are ignored. A file with nothing but a secret, as secret managers write it, holds a write token.
 */
export class Tokens {
  readonly #tokens: Token[] = [];
  /** The cluster's shared secret: the `node` line. */
  readonly nodeSecret: string | undefined;

  /** @throws SettingsError if other users can read the file, a line is malformed, or the node secret is also a token */
  constructor(file: string) {
    const lines = [...readSecretFile(file).split("\n").entries()].filter(([, line]) => !/^\s*(#|$)/.test(line));
    for (const [i, line] of lines) {
      const match = /^(?:(read|write|node)\s+)?(\S{16,})$/.exec(line.trim());
      // Among other lines, a missing kind is more likely a mistake, which must not grant write access.
      if (match === null || (match[1] === undefined && lines.length > 1))
        throw new SettingsError(
          `${file}:${i + 1}: write "read TOKEN", "write TOKEN" or "node SECRET", with at least 16 characters. ` +
            "The first word is optional if the file has only one token",
        );
      const [, kind = "write", token] = match as unknown as [string, string | undefined, string];
      if (kind === "node") this.nodeSecret ??= token;
      else this.#tokens.push({ access: kind as Access, digest: hash("sha256", token, "buffer") });
    }
    // Whoever has the secret can read every object as a node, even after the token has been revoked.
    if (this.nodeSecret !== undefined && this.accessOf(this.nodeSecret) !== undefined)
      throw new SettingsError(`the node secret in ${file} is also a token: give it a random value of its own`);
    if (this.#tokens.length === 0)
      throw new SettingsError(`the token file ${file} has no token: add a line "read TOKEN" or "write TOKEN"`);
  }

  /** Returns the access that a token grants, using a constant-time comparison. */
  accessOf(token: string): Access | undefined {
    const digest = hash("sha256", token, "buffer");
    let access: Access | undefined;
    for (const known of this.#tokens) if (timingSafeEqual(known.digest, digest)) access = known.access;
    return access;
  }
}

function readSecretFile(file: string): string {
  try {
    if (!isExposed(statSync(file))) return decodeText(readFileSync(file));
  } catch (error) {
    throw new SettingsError(`the token file ${file} cannot be read: ${(error as Error).message}`);
  }
  throw new SettingsError(
    `other users can read the token file ${file}: run chmod 600 ${file}. ` +
      "For a Kubernetes Secret, set defaultMode: 0440 on the volume and fsGroup on the pod",
  );
}

/**
 * Whether a file's mode is too permissive for a secret. Its group may read it if that is evidently deliberate: root owns
 * the file, or it is read-only. This is how Kubernetes (`fsGroup`) and administrators hand a secret to a service.
 */
function isExposed({ uid, mode }: Stats): boolean {
  const isProvisioned = uid === 0 || (mode & 0o200) === 0;
  return (mode & (isProvisioned ? 0o037 : 0o077)) !== 0;
}
