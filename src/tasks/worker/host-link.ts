import type { FromWorker } from "../protocol/messages.ts";

/** How a process that runs tasks or an actor reaches its host. See `MessageLink`. */
export interface HostLink {
  send(message: FromWorker): void;
  /** Returns false if the result must be stored instead. */
  reply(call: number, value: string): boolean;
  wake(): void;
  /** Call when the last call has finished. */
  onIdle(): void;
}
