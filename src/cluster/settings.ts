import type { DirectoryTls } from "./directory/dialer.ts";
import type { EventLog } from "./directory/membership-log.ts";

export type ErrorLog = (event: string, reason: unknown) => void;

/** A server's cluster configuration. */
export interface ClusterSettings {
  /** The address of the directory: `redis://user:password@host:port/database`. */
  readonly directory: string;
  /** The cluster's name. Several clusters may share a directory. */
  readonly cluster: string;
  /** This node's display name. */
  readonly name: string;
  /** The URL at which peers reach this node. */
  readonly address: string;
  /** The longest pause of this node that does not count as its death, in milliseconds. Default 10 s. */
  readonly nodeTimeoutMs?: number | undefined;
  /** Receives changes of membership and of the contact with the directory. */
  readonly logEvent: EventLog;
  /** How long others wait for this node after its server has stopped. Default: 0. */
  readonly restartGraceMs?: number;
  /** Identifies the machine and location of the store, which a new store with another id may take over. */
  readonly place?: string;
  /** Shared by all nodes of the cluster. */
  readonly secret: string;
  /** See `ClusterNode.tasks`. */
  readonly tasks?: unknown;
  /** The authorities that sign the certificates of peers and the directory, in PEM. Default: the system's. */
  readonly authority?: string;
  /** The client certificate to send to the directory. */
  readonly certificate?: DirectoryTls["client"];
}
