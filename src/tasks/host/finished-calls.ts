import { BareRef } from "../../object/bare-ref.ts";
import { InlineRef } from "../../object/inline-ref.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { type GatedStore, refsOf } from "../../store/access.ts";
import { isPending, isStored } from "../protocol/arguments.ts";
import type { TaskHost } from "./task-host.ts";

/**
 * Drops the host's refs to the arguments and results of calls that have finished, but are not reported yet. A caller in
 * the host's thread can see a result before the report arrives, and a put that blocks the thread cannot wait for that.
 */
export function releaseFinishedCalls({ scheduler, actorRegistry }: TaskHost, store: GatedStore): void {
  const refs = refsOf(store);
  // The caller has the same ref objects for the results, so only a collection can release those.
  const weaken = (ref: ObjectRef) => (ref.handle === null ? ref : refs.borrow(ref));
  const releaseArguments = (call: { readonly args: ObjectRef }) => {
    const { args } = call;
    if (args instanceof InlineRef) return call;
    if (args instanceof BareRef) refs.forget(args.token);
    else if (args.handle !== null) refs.release([args]);
    return Object.assign(call, { args: refs.borrow(args) });
  };
  // A result can also be gone because its caller has freed it early. Only a `BareRef` is always read first.
  const hasFinished = (result: ObjectRef) =>
    result instanceof BareRef ? !isPending(store, result) : result.watcher?.hasEnded || isStored(store, result);
  scheduler.takeReplies();
  for (const host of actorRegistry.hosts) host.takeReplies();
  for (const { jobs } of scheduler.state.workers.values())
    for (const { call, reply } of jobs.values()) {
      if (reply === undefined && !hasFinished(call.results[0]!)) continue;
      releaseArguments(call);
      // In place, because the stack may still point to the array.
      Object.assign(call.results, call.results.map(weaken));
    }
  for (const { request, hasReplied } of actorRegistry.sentCalls())
    if (hasReplied || hasFinished(request.result))
      Object.assign(releaseArguments(request), { result: weaken(request.result) });
}
