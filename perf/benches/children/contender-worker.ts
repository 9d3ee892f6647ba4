/**
 * A Worker of the `contention` benchmark. The first message carries its settings; each later one asks it to run a
 * workload for a fixed time.
 */
import type { Contender, WindowRequest } from "../../contention/contender.ts";
import type { ContenderSettings } from "../../contention/pool.ts";
import { contenderOf } from "./contender-of.ts";

declare const self: Worker;
let contender: Contender | undefined;
self.onmessage = ({ data }: MessageEvent<ContenderSettings | WindowRequest>) => {
  if (contender !== undefined) {
    self.postMessage(contender.runWindow(data as WindowRequest));
    return;
  }
  contender = contenderOf(data as ContenderSettings);
  self.postMessage(undefined);
};
