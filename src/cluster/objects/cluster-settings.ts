/** How the server of a store takes part in a cluster. */
export interface ClusterSettings {
  /** The address of the directory: `redis://user:password@host:port/database`. */
  readonly directory: string;
  /** The cluster's name. Several clusters may share a directory. */
  readonly cluster: string;
  /** A name for people. */
  readonly name: string;
  /** The URL of this node's server for other nodes. */
  readonly address: string;
  /** The nodes of a cluster share it. */
  readonly secret: string;
  /** Certificates of other nodes that no authority has signed, in PEM. */
  readonly authority?: string;
}
