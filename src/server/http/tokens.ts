import { timingSafeEqual } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { decodeText } from "../../base/text-file.ts";
import { SettingsError } from "../settings/settings-error.ts";

export type Access = "read" | "write";

interface Token {
  access: Access;
  digest: Uint8Array;
}

/**
 * A token file. Each line is `read TOKEN`, `write TOKEN` or, for a cluster, `node SECRET`. Blank lines and lines
 * starting with # are ignored.
 */
export class Tokens {
  readonly #tokens: Token[] = [];
  /** The cluster's shared secret: the `node` line, or else the first write token. */
  readonly nodeSecret: string | undefined;

  /** @throws SettingsError if other users can read the file, or a line is malformed */
  constructor(file: string) {
    let text: string;
    try {
      if ((statSync(file).mode & 0o077) !== 0)
        throw new SettingsError(`other users can read the token file ${file}: run chmod 600 ${file}`);
      text = decodeText(readFileSync(file));
    } catch (error) {
      if (error instanceof SettingsError) throw error;
      throw new SettingsError(`the token file ${file} cannot be read: ${(error as Error).message}`);
    }
    const secrets = new Map<string, string>();
    for (const [i, line] of text.split("\n").entries()) {
      if (/^\s*(#|$)/.test(line)) continue;
      const match = /^\s*(read|write|node)\s+(\S{16,})\s*$/.exec(line);
      if (match === null)
        throw new SettingsError(
          `${file}:${i + 1}: write "read TOKEN", "write TOKEN" or "node SECRET", with at least 16 characters`,
        );
      const [, kind, token] = match as unknown as [string, string, string];
      if (!secrets.has(kind)) secrets.set(kind, token);
      if (kind !== "node") this.#tokens.push({ access: kind as Access, digest: digestOf(token) });
    }
    this.nodeSecret = secrets.get("node") ?? secrets.get("write");
    if (this.#tokens.length === 0)
      throw new SettingsError(`the token file ${file} has no token: add a line "read TOKEN" or "write TOKEN"`);
  }

  /** Returns the access that a token grants, using a constant-time comparison. */
  accessOf(token: string): Access | undefined {
    const digest = digestOf(token);
    let access: Access | undefined;
    for (const known of this.#tokens) if (timingSafeEqual(known.digest, digest)) access = known.access;
    return access;
  }
}

function digestOf(token: string): Uint8Array {
  const digest = new Uint8Array(32);
  Bun.SHA256.hash(token, digest);
  return digest;
}
