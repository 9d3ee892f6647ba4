import { readFileSync } from "node:fs";
import { join } from "node:path";

/** Skips tests that need a certificate. */
export const withoutOpenssl = Bun.which("openssl") === null;

/** Makes a certificate for this machine's own names, which only those trust who know its text. */
export function selfSigned(folder: string): { key: string; certificate: string; text: string } {
  const [key, certificate] = [join(folder, "key.pem"), join(folder, "certificate.pem")];
  const request = ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2"];
  const names = ["-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1"];
  const { exitCode, stderr } = Bun.spawnSync(["openssl", ...request, ...names, "-keyout", key, "-out", certificate]);
  if (exitCode !== 0) throw new Error(`openssl failed: ${stderr}`);
  return { key, certificate, text: readFileSync(certificate, "utf8") };
}
