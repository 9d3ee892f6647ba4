import { run, tail } from "../command.ts";

/** Installs packages of conda-forge into a folder of their own. Returns the reason if that is impossible, and otherwise nothing. */
export async function installFromConda(specs: string | readonly string[], folder: string): Promise<string | undefined> {
  const micromamba = Bun.which("micromamba");
  if (micromamba === null) return "micromamba, which could install it, is missing";
  const wanted = [specs].flat();
  const { code, output } = await run([micromamba, "create", "-y", "-q", "-p", folder, "-c", "conda-forge", ...wanted]);
  return code === 0 ? undefined : `micromamba cannot install ${wanted.join(" ")}:\n${tail(output, 20)}`;
}
