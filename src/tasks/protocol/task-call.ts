import type { ObjectRef } from "../../object/ref.ts";
import type { JobOptions } from "./job-options.ts";
import type { NamedTask } from "./messages.ts";

/** A call of a task, as a pool hands it on. */
export interface TaskCall extends NamedTask {
  /**
   * The list of parameters. Like the results, it lives as long as the job, so that the worker's death loses nothing. Only a result that waits
   * for space ends it before: see `UsedParameters`.
   */
  readonly args: ObjectRef;
  /**
   * The promised results. The worker makes the first one last, so that it tells whether the task is done. A generator has two: its end, and
   * its first cell.
   */
  readonly results: readonly ObjectRef[];
  readonly options: JobOptions;
  /** There are refs or streams among the parameters, so the end of the task may make space in the store. */
  readonly consumes?: boolean;
  /** Another node has sent the call, and frees its parameters. It needs them for another run if it never hears of the result. */
  readonly isGuest?: boolean;
  /** The task is a generator. */
  readonly stream?: boolean;
  /**
   * In a cluster, or with `resources`: the refs among the parameters. They decide where the task runs, and it takes its resources after their
   * arrival. Only `args` keeps their objects, because the result may need their space.
   */
  readonly needs?: readonly ObjectRef[];
  /** In a cluster: the task runs where this object is, instead. */
  readonly near?: ObjectRef;
}
