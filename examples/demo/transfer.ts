/** The costs of passing the columns to a waiting process. */
export interface Transfer {
  /** How long the sender was busy. */
  sendMs: number;
  /** The time from the start of the send until the receiver had the columns. */
  arriveMs: number;
  /** The time that each additional receiver would need to obtain the columns. */
  extraReceiverMs: number;
  /** Private memory allocated by the receiver. */
  privateBytes: number;
  /** The sum of the delays as computed by the receiver. */
  delayMinutes: number;
}
