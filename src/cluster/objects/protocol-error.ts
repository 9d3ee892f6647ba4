/** Another node sent something that this version does not understand. */
export class ClusterProtocolError extends Error {
  constructor(what: string) {
    super(`the message of another node is not valid: ${what}`);
  }
}
