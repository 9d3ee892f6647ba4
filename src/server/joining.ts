import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { hostname } from "node:os";
import { getCACertificates } from "node:tls";
import { Directory } from "../cluster/directory/directory.ts";
import { NodeService } from "../cluster/node-service.ts";
import type { ClusterSettings } from "../cluster/settings.ts";
import { taskRecordOf } from "../cluster/tasks/task-node.ts";
import { directoryOf } from "../store/admin/directory.ts";
import type { Listener } from "./http/listeners.ts";
import { Tokens } from "./http/tokens.ts";
import type { Log } from "./process/log.ts";
import { amountsOf, type ServeSettings } from "./settings/resolve.ts";
import { SettingsError } from "./settings/settings-error.ts";

/**
 * Refuses to start without a secret, or beside nodes with another sharing number. Call it before the store is
 * opened, because that takes it over from the previous release.
 *
 * @throws (rejects) SettingsError, VersionError, DirectoryUnavailableError
 */
export async function checkCanJoin(settings: ServeSettings): Promise<void> {
  const { cluster, clusterName, advertise, listen, tlsCert } = settings;
  nodeSecretOf(settings);
  const address = `${tlsCert === undefined ? "http" : "https"}://${advertise ?? listen}`;
  const { authority: ca, certificate: client } = readTlsFiles(settings);
  await Directory.checkSharing({ url: cluster!, tls: { ca, client } }, clusterName, address);
}

/** Joins the configured cluster. Other nodes connect to `listener`. @throws SettingsError, DirectoryUnavailableError */
export async function joinCluster(settings: ServeSettings, listener: Listener, log: Log): Promise<NodeService> {
  const { cluster, clusterName, nodeName, advertise } = settings;
  const nodeSecret = nodeSecretOf(settings);
  const [scheme, bound] = listener.address.split("//") as [string, string];
  const address = `${scheme}//${advertise ?? bound}`;
  // An IPv6 address with a zone is not a valid URL, and means nothing on another machine.
  if (/\/\/(0\.0\.0\.0|\[::\])/.test(address) || !URL.canParse(address)) {
    throw new SettingsError(`other nodes cannot reach ${address}: pass --advertise HOST:PORT`);
  }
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
      secret: nodeSecret,
      restartGraceMs: Math.ceil(settings.restartGrace * 1000),
      ...readTlsFiles(settings),
      tasks: taskRecordOf(nodeSecret, settings.workers, amountsOf(settings.resources)),
    },
    (what, reason) => log.write(what, { reason: String(reason) }),
  );
}

/** @throws SettingsError */
function nodeSecretOf({ tokenFile }: ServeSettings): string {
  const { nodeSecret } = new Tokens(tokenFile!);
  if (nodeSecret !== undefined) return nodeSecret;
  throw new SettingsError(
    `${tokenFile} has no secret for the cluster: add a line "node SECRET", with the same random value on all nodes`,
  );
}

function readTlsFiles({
  clusterCa,
  clusterCert,
  clusterKey,
}: ServeSettings): Pick<ClusterSettings, "authority" | "certificate"> {
  return {
    ...(clusterCa !== undefined && { authority: readAuthorities(clusterCa) }),
    ...(clusterCert !== undefined && { certificate: checkCertificate(clusterCert, clusterKey!) }),
  };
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
