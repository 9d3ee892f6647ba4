import { dirname } from "node:path";

/**
 * The directory of this package, unless it is part of an application's bundle. The tarball's pre-bundled code is at the
 * same depth as this file.
 */
export const PACKAGE_ROOT: string = dirname(dirname(import.meta.dir));
