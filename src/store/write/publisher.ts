import { InvalidArgumentError } from "../../base/errors.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { ClusterNames } from "../cluster-client/cluster-names.ts";
import type { PutOptions } from "../options.ts";
import type { Refs } from "../refs.ts";

export const NO_CLUSTER_ADVICE = 'use the store of connect() from "plasmid-store/cluster", or of Pool.connect()';

/** Publishes the name of one object after its put. */
interface Publication {
  /** Publishes in the background. A synchronous put can only report failure as a warning. */
  inBackground(ref: ObjectRef): void;
  now<R extends ObjectRef>(ref: R): Promise<R>;
}

/** @throws InvalidArgumentError if the object has no name, or the store belongs to no cluster */
export function publisherOf(
  home: { readonly clusterNames: ClusterNames | undefined; readonly name: string; readonly refs: Refs },
  { name, replace = false }: PutOptions,
): Publication {
  const { clusterNames, name: store } = home;
  if (name === undefined)
    throw new InvalidArgumentError("`anywhere` requires a name", { store }, "pass the `name` option");
  if (clusterNames === undefined)
    throw new InvalidArgumentError("only a node of a cluster can publish names", { store }, NO_CLUSTER_ADVICE);
  // Other nodes resolve the name to the replaced version until the directory has the new one, so keep it until then.
  const replaced = replace ? home.refs.find(name) : undefined;
  const publish = (ref: ObjectRef) =>
    clusterNames.publish(name, ref, replace).finally(() => replaced?.[Symbol.dispose]());
  return {
    inBackground(ref) {
      publish(ref).catch(error =>
        process.emitWarning(`the name ${JSON.stringify(name)} is only known on this node: ${error.message}`, {
          code: "PLASMID_NOT_PUBLISHED",
        }),
      );
    },
    async now(ref) {
      try {
        await publish(ref);
      } catch (error) {
        // Free the local name, so that the put can be retried.
        if (!replace) home.refs.free(ref);
        throw error;
      }
      return ref;
    },
  };
}
