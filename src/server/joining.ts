import { readFileSync } from "node:fs";
import { hostname } from "node:os";
import { NodeService } from "../cluster/node-service.ts";
import { Tokens } from "./http/tokens.ts";
import type { Listener } from "./listeners.ts";
import type { Log } from "./log.ts";
import type { ServeSettings } from "./settings/resolve.ts";
import { SettingsError } from "./settings/settings-error.ts";

/** Joins the configured cluster. Other nodes connect to `listener`. @throws SettingsError, DirectoryUnavailableError */
export async function joinCluster(settings: ServeSettings, listener: Listener, log: Log): Promise<NodeService> {
  const { cluster, clusterName, clusterCa, nodeName, advertise, tokenFile } = settings;
  const { nodeSecret } = new Tokens(tokenFile!);
  if (nodeSecret === undefined) {
    throw new SettingsError(
      `${tokenFile} has no secret for the cluster: add a line "node SECRET", the same on all nodes`,
    );
  }
  const scheme = new URL(listener.address).protocol;
  const address = advertise === undefined ? listener.address : `${scheme}//${advertise}`;
  if (/\/\/(0\.0\.0\.0|\[::\])/.test(address)) {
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
      secret: nodeSecret,
      ...(clusterCa !== undefined && { authority: readAuthority(clusterCa) }),
    },
    (what, reason) => log.write(what, { reason: String(reason) }),
  );
}

function readAuthority(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch (error) {
    throw new SettingsError(`the certificate of --cluster-ca cannot be read: ${(error as Error).message}`);
  }
}
