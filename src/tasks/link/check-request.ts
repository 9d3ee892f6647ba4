import { InvalidArgumentError } from "../../base/errors.ts";
import type { JobOptions } from "../protocol/job-options.ts";
import type { ActorAddress, ActorRequest, FromClient, RefWords, SubmitMessage } from "../protocol/messages.ts";

type Fields = Readonly<Record<string, unknown>>;

/** A call has few results. Each needs an entry of the store. */
const MOST_RESULTS = 10_000;

/** Checks a message from another program. @throws InvalidArgumentError if it is no request */
export function checkRequest(message: unknown): FromClient {
  if (isFields(message)) {
    const { submit, cancel, gate, goesOn, createActor, findActor, callActor, endActor, trace, answer } = message;
    if (Array.isArray(submit) && submit.every(isSubmit)) return { submit };
    if (isWords(cancel)) return { cancel };
    if (typeof gate === "string" && typeof goesOn === "boolean") return { gate, goesOn };
    if (isActorRequest(createActor)) return { createActor };
    if (typeof findActor === "string" && isWords(answer)) return { findActor, answer };
    if (isAddress(endActor) && isWords(answer)) return { endActor, answer };
    if (trace === true && isWords(answer)) return { trace, answer };
    if (isFields(callActor)) {
      const { actor, method, args, result } = callActor;
      if (isAddress(actor) && typeof method === "string" && isWords(args) && isWords(result))
        return { callActor: { actor, method, args, result } };
    }
  }
  throw new InvalidArgumentError("a program has sent something that is no request for tasks");
}

function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null;
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function isWords(value: unknown): value is RefWords {
  return Array.isArray(value) && value.length === 5 && value.every(word => word === (word | 0));
}

function isSubmit(value: unknown): value is SubmitMessage {
  if (!isFields(value)) return false;
  const { module, task, code, each, stream, consumes, file, args, results, options, needs, near, parent } = value;
  return (
    // Only the server decides about these.
    file === undefined &&
    value.isGuest === undefined &&
    typeof module === "string" &&
    typeof task === "string" &&
    [code, each, stream, consumes].every(flag => flag === undefined || typeof flag === "boolean") &&
    isWords(args) &&
    Array.isArray(results) &&
    results.length >= 1 &&
    results.length <= MOST_RESULTS &&
    results.every(isWords) &&
    isJobOptions(options) &&
    (needs === undefined || (Array.isArray(needs) && needs.every(isWords))) &&
    (near === undefined || isWords(near)) &&
    (parent === undefined || isCount(parent))
  );
}

/** Whether a message from another program has these options. */
export function isJobOptions(value: unknown): value is JobOptions {
  if (!isFields(value)) return false;
  const { idempotent, retries, timeoutMs, cpus, resources } = value;
  return (
    typeof idempotent === "boolean" &&
    isCount(retries) &&
    (timeoutMs === undefined || isCount(timeoutMs)) &&
    (cpus === undefined || isCount(cpus)) &&
    (resources === undefined ||
      (isFields(resources) && Object.values(resources).every(amount => typeof amount === "number" && amount > 0)))
  );
}

function isActorRequest(value: unknown): value is ActorRequest {
  if (!isFields(value)) return false;
  const { module, type, rules, args, parent, answer } = value;
  // The host checks the rules themselves.
  return (
    typeof module === "string" &&
    typeof type === "string" &&
    isFields(rules) &&
    isWords(args) &&
    isWords(answer) &&
    (parent === undefined || isCount(parent))
  );
}

function isAddress(value: unknown): value is ActorAddress {
  return isFields(value) && isCount(value.number) && (value.node === undefined || typeof value.node === "string");
}
