/** Timeouts and intervals that specs have to wait for. The others are constants of their modules. */
export const DEFAULT_TIMEOUTS = {
  /** A node that has not renewed its directory entry for this long is dead. The directory's own clock measures it. */
  nodeLifeMs: 3000,
  /** Interval between two renewals of a node's directory entry. */
  renewalMs: 1000,
  /**
   * A node that has been missing from the directory for this long is gone: its objects are lost, and its references end.
   * With the two values above, a server has at least 3 s to restart, and a node is gone at most 5 s after its death.
   */
  nodeGoneMs: 1000,
  /** Timeout of the login to another node. */
  loginMs: 5000,
  /** Timeout of one request for objects of another node. */
  fetchAnswerMs: 2500,
  /** How long a fetch retries a silent node that the directory still lists. */
  fetchSilenceMs: 5000,
  /** How long a fetched object waits for space in the store. */
  fetchSpaceMs: 10_000,
  /** How long a task keeps its place in the order. Its answer or its arguments may need the tasks behind it, or never come. */
  taskOrderMs: 1000,
  /** How long a server caches the version of a task module before it checks the files again. */
  moduleVersionMs: 1000,
  /** How long a task that may run again holds its arguments while its result waits for space, which they may be taking up. */
  keptArgumentsMs: 5000,
};

export type Timeouts = typeof DEFAULT_TIMEOUTS;

/**
 * The values of this process. Specs override some with a JSON object in PLASMID_TEST_TIMEOUTS, which also reaches the
 * workers of a server. It is not a setting for users: all nodes of a cluster must agree on these values.
 */
export const timeouts: Readonly<Timeouts> = {
  ...DEFAULT_TIMEOUTS,
  ...JSON.parse(process.env.PLASMID_TEST_TIMEOUTS || "{}"),
};
