import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import type { ClusterNode } from "../directory/node.ts";
import type { MovedObjects } from "../objects/moves/moved-objects.ts";
import type { PublishedNames } from "../objects/names/published-names.ts";
import type { Peers } from "../objects/peers/peers.ts";
import type { ObjectReader } from "../objects/serving/object-reader.ts";

/** The methods of `NodeService` that a drain uses. */
export interface LocalNode {
  readonly number: string;
  recordOf(node: string): ClusterNode | undefined;
  nameOf(node: string): string;
  announce(changes: Pick<ClusterNode, "state">): void;
  neededBy(ref: ObjectRef): string[];
  publish(name: string, text: string, replace: boolean): Promise<void>;
  unpublish(name: string): Promise<boolean>;
  lookUp(name: string): Promise<string | undefined>;
}

/** The parts of a node that take part in a drain, on either side. */
export interface NodeParts {
  readonly node: LocalNode;
  /** Opened with `openMessages`. */
  readonly store: Store;
  readonly peers: Peers;
  readonly moved: MovedObjects;
  readonly reader: ObjectReader;
  readonly published: PublishedNames;
}
