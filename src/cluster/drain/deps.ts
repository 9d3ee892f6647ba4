import type { Store } from "../../store/store.ts";
import type { Directory } from "../directory/directory.ts";
import type { MovedObjects } from "../objects/moves/moved-objects.ts";
import type { PublishedNames } from "../objects/names/published-names.ts";
import type { Peers } from "../objects/peers/peers.ts";
import type { ExportedObjects } from "../objects/references/exported-objects.ts";
import type { ObjectReader } from "../objects/serving/object-reader.ts";

/** The components of `NodeService` that take part in a drain, on either side. */
export interface NodeDeps {
  readonly number: string;
  readonly messages: Store;
  readonly directory: Pick<Directory, "update">;
  readonly peers: Peers;
  readonly exported: Pick<ExportedObjects, "neededBy">;
  readonly moved: MovedObjects;
  readonly reader: Pick<ObjectReader, "describe">;
  readonly names: PublishedNames;
}
