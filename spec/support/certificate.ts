import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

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

/** Issues a certificate for a host name, signed by an authority from `selfSigned`. With 0 days, it expires at once. */
export function issue(authority: { key: string; certificate: string }, name: string, days = 2) {
  const [key, certificate] = ["key", "pem"].map(ending => join(dirname(authority.key), `${name}.${ending}`));
  const openssl = (args: string[], stdin?: Buffer) => {
    const { exitCode, stdout, stderr } = Bun.spawnSync(["openssl", ...args], { stdin });
    if (exitCode !== 0) throw new Error(`openssl failed: ${stderr}`);
    return stdout;
  };
  const newKey = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", key!];
  const request = openssl(["req", ...newKey, "-subj", `/CN=${name}`]);
  writeFileSync(`${certificate}.ext`, `subjectAltName=DNS:${name}`);
  const signer = ["-CA", authority.certificate, "-CAkey", authority.key, "-set_serial", "1", "-days", String(days)];
  openssl(["x509", "-req", ...signer, "-extfile", `${certificate}.ext`, "-out", certificate!], request);
  return { key: key!, certificate: certificate! };
}
