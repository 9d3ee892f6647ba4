import type { ObjectRef } from "../../object/ref.ts";
import { storeOfRef } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { Failure, type FailureData } from "../protocol/failure.ts";
import type { FromClient, SubmitMessage } from "../protocol/messages.ts";
import { rejectResults } from "../protocol/reject-results.ts";

interface RequestRefs {
  /** The pending objects into which the host or a worker writes the outcome. */
  readonly results: readonly ObjectRef[];
  /** What else must stay in the store until the host retains it, beginning with the argument list. */
  readonly inputs: readonly ObjectRef[];
}

export interface TaskRequest extends RequestRefs {
  readonly call: SubmitMessage;
  /** How often the server has crashed while it had this call. */
  readonly crashes?: number;
}

interface OtherRequest extends RequestRefs {
  readonly call?: undefined;
  readonly message: FromClient;
}

/** A request that expects a reply from the host: a task call, an actor call or a query. */
export type Request = TaskRequest | OtherRequest;

/** The store in which a request was made. Its pool may have switched to a recreated one since. */
export function storeOf({ results }: Request): Store {
  return storeOfRef(results[0]!)!;
}

/** Fails a request from the client's side. `describe` builds the message around the request's name. */
export function rejectRequest(request: Request, kind: FailureData["kind"], describe: (what: string) => string): void {
  const task = request.call?.task ?? "unknown";
  const message = describe(request.call === undefined ? "the call" : `task "${task}"`);
  rejectResults(storeOf(request), request.results, new Failure({ kind, message, task, pid: 0 }));
}
