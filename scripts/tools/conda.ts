import { run, tail } from "../command.ts";

/** Installs conda-forge packages into their own prefix. Returns an error message on failure. */
export async function installFromConda(specs: string | readonly string[], prefix: string): Promise<string | undefined> {
  const micromamba = Bun.which("micromamba");
  if (micromamba === null) return "micromamba, which could install it, is missing";
  const wanted = [specs].flat();
  const { code, output } = await run([micromamba, "create", "-y", "-q", "-p", prefix, "-c", "conda-forge", ...wanted]);
  return code === 0 ? undefined : `micromamba cannot install ${wanted.join(" ")}:\n${tail(output, 20)}`;
}
