import { root } from "../paths.ts";
import { removePrebundled } from "./prebundle.ts";

// Left in a checkout, these files would hide later changes to the sources.
removePrebundled(root);
