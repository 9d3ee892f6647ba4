/**
 * The package for the task modules of the specs, imported by its name as users do. A server follows the relative imports
 * of a task module every second to notice edits, so an import of `src` would make it parse the whole package each time.
 */
import * as codecByName from "plasmid-store/codec";
import * as tasksByName from "plasmid-store/tasks";
import type * as codec from "../../src/codec/index.ts";
import type * as tasks from "../../src/tasks/index.ts";

// At run time these are the same modules. Only the published types differ from those of the sources.
export const { capture } = codecByName as unknown as typeof codec;
export const { actor, onWorkerStop, Pool, propagateContext, task, taskContext } =
  tasksByName as unknown as typeof tasks;
