import * as is from "../../rpc/schema.ts";
import type { JobOptions } from "../protocol/job-options.ts";
import type { ActorAddress, ClientRequests, RefWords, SubmitMessage } from "../protocol/messages.ts";

/** Maximum results per call. Each takes an entry in the store. */
const MAX_RESULTS = 10_000;

const isRef = (value: unknown): value is RefWords =>
  Array.isArray(value) && value.length === 5 && value.every(word => word === (word | 0));

export const isJobOptions = is.object<JobOptions>({
  idempotent: is.boolean,
  retries: is.count,
  timeoutMs: is.optional(is.count),
  cpus: is.optional(is.count),
  resources: is.optional(is.record(is.where(is.number, amount => amount > 0))),
});

const isSubmit = is.object<SubmitMessage & { isGuest?: undefined }>({
  // Only the server may set these two.
  file: is.absent,
  isGuest: is.absent,
  module: is.string,
  task: is.string,
  code: is.optional(is.boolean),
  each: is.optional(is.boolean),
  stream: is.optional(is.boolean),
  consumes: is.optional(is.boolean),
  args: isRef,
  results: is.array(isRef, 1, MAX_RESULTS),
  options: isJobOptions,
  needs: is.optional(is.array(isRef)),
  near: is.optional(isRef),
  parent: is.optional(is.count),
});

const isActorAddress = is.object<ActorAddress>({ number: is.count, node: is.optional(is.string) });

/** Validates a message that a client has sent to a server. */
export const isClientRequest = is.tagged<ClientRequests>({
  submit: is.object({ submit: is.array(isSubmit) }),
  cancel: is.object({ cancel: isRef }),
  gate: is.object({ gate: is.string, goesOn: is.boolean }),
  // Only the host's own child processes may send this.
  printed: is.oneOf(),
  createActor: is.object({
    createActor: is.object({
      module: is.string,
      type: is.string,
      // The host validates the rules.
      rules: is.record(is.anything),
      args: isRef,
      parent: is.optional(is.count),
      answer: isRef,
    }),
  }),
  findActor: is.object({ findActor: is.string, answer: isRef }),
  trace: is.object({ trace: is.oneOf(true), answer: isRef }),
  callActor: is.object({
    callActor: is.object({ actor: isActorAddress, method: is.string, args: isRef, result: isRef }),
  }),
  endActor: is.object({ endActor: isActorAddress, answer: isRef }),
});
