import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { hostname } from "node:os";
import { getCACertificates } from "node:tls";
import { parseDirectoryUrl } from "../cluster/directory/url.ts";
import { NodeService } from "../cluster/node-service.ts";
import { taskRecordOf } from "../cluster/tasks/task-node.ts";
import type { Converted } from "../copy/convert.ts";
import type { ObjectRef } from "../object/ref.ts";
import { directoryOf } from "../store/admin/directory.ts";
import type { Listener } from "./http/listeners.ts";
import { Tokens } from "./http/tokens.ts";
import type { Log } from "./process/log.ts";
import { amountsOf, type ServeSettings } from "./settings/resolve.ts";
import { SettingsError } from "./settings/settings-error.ts";

/** Joins the configured cluster. Other nodes connect to `listener`. @throws SettingsError, DirectoryUnavailableError */
export async function joinCluster(
  settings: ServeSettings,
  listener: Listener,
  convert: (store: string, ref: ObjectRef, format: number) => Promise<Converted>,
  log: Log,
): Promise<NodeService> {
  const { cluster, clusterName, clusterCa, clusterCert, clusterKey, nodeName, advertise, tokenFile } = settings;
  const { nodeSecret } = new Tokens(tokenFile!);
  if (nodeSecret === undefined) {
    throw new SettingsError(
      `${tokenFile} has no secret for the cluster: add a line "node SECRET", the same on all nodes`,
    );
  }
  const [scheme, bound] = listener.address.split("//") as [string, string];
  const address = `${scheme}//${advertise ?? bound}`;
  // An IPv6 address with a zone is not a valid URL, and means nothing on another machine.
  if (/\/\/(0\.0\.0\.0|\[::\])/.test(address) || !URL.canParse(address)) {
    throw new SettingsError(`other nodes cannot reach ${address}: pass --advertise HOST:PORT`);
  }
  if (bound.startsWith("0.0.0.0:") && advertise?.startsWith("["))
    log.write("warning", {
      reason: `${bound} accepts only IPv4, but ${advertise} is advertised: listen on [::] instead`,
    });
  const url = parseDirectoryUrl(cluster!);
  if ("warning" in url) log.write("warning", { reason: url.warning });
  const [store] = settings.stores as [string];
  return await NodeService.start(
    store,
    settings.directory,
    {
      directory: cluster!,
      cluster: clusterName,
      name: nodeName ?? hostname(),
      address,
      place: Bun.hash(
        [hostname(), new URL(address).hostname, nodeName, directoryOf(settings), store].join("\0"),
      ).toString(16),
      nodeTimeoutMs: settings.nodeTimeout && settings.nodeTimeout * 1000,
      logEvent: (event, details) => log.write(event, details),
      convertInThread: (ref, format) => convert(store, ref, format),
      secret: nodeSecret,
      restartGraceMs: Math.ceil(settings.restartGrace * 1000),
      ...(clusterCa !== undefined && { authority: readAuthorities(clusterCa) }),
      ...(clusterCert !== undefined && { certificate: checkCertificate(clusterCert, clusterKey!) }),
      tasks: taskRecordOf(nodeSecret, settings.workers, amountsOf(settings.resources)),
    },
    (what, reason) => log.write(what, { reason: String(reason) }),
  );
}

/** Returns the file's certificates and the system's, because a TLS client that is given any trusts only those. */
function readAuthorities(file: string): string {
  const own = readPem("the certificate of --cluster-ca", file, text => text);
  const system = [...getCACertificates("default"), ...getCACertificates("system")];
  // The two lists mostly overlap, but break their lines differently.
  const distinct = new Map(system.map(pem => [pem.replace(/\s/g, ""), pem]));
  return [own, ...distinct.values()].join("\n");
}

function checkCertificate(certFile: string, keyFile: string): { certFile: string; keyFile: string } {
  const certificate = readPem("the certificate of --cluster-cert", certFile, text => new X509Certificate(text));
  const key = readPem("the key of --cluster-key", keyFile, text => createPrivateKey(text));
  if (!certificate.checkPrivateKey(key)) throw new SettingsError(`${keyFile} is not the key of ${certFile}`);
  return { certFile, keyFile };
}

function readPem<T>(what: string, file: string, parse: (text: string) => T): T {
  try {
    return parse(readFileSync(file, "utf8"));
  } catch (error) {
    throw new SettingsError(`${what} cannot be read: ${(error as Error).message}`);
  }
}
