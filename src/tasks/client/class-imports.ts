import { dirname } from "node:path";
import { reader } from "../../codec/automatic/reader.ts";
import { mainFile } from "../../runtime/process/process.ts";
import { valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { claimedModules, definingModules } from "../protocol/definitions.ts";
import { shareWithHandles } from "./handles.ts";

/** Lets reads from a pool's store import the modules of automatic names, and open handles. `check` throws for a file that is not allowed. */
export function importClasses(store: Store, check?: (file: string) => void): void {
  const directories = () => {
    const files = [reader.file ?? mainFile(), ...definingModules()];
    return [...new Set([...files.map(file => dirname(file)), process.cwd()])];
  };
  valuesOf(store).codec.importWith({ directories, claimedModules, check });
  shareWithHandles(store);
}
