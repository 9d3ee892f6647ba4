import { PACKAGE_ROOT } from "../../base/package-root.ts";

/** The path of a thread's module below src/server. scripts/release lists each as an entry point. */
export function entryPoint(name: string): string {
  return `${import.meta.path.startsWith("/$bunfs/") ? "/$bunfs/root" : `${PACKAGE_ROOT}/src`}/server/${name}.js`;
}
