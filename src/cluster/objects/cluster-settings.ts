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
  /** Shared by all nodes of the cluster. */
  readonly secret: string;
  /** Additional trusted certificates in PEM, for peers with self-signed ones. */
  readonly authority?: string;
}
