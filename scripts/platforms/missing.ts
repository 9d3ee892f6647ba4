import { describeMissing, type Program } from "../tools/programs.ts";

/** A tool that a platform needs is missing. Its tests are skipped. */
export class MissingError extends Error {}

/** @throws MissingError if the program is not installed */
export async function requireProgram(program: Program): Promise<void> {
  const [missing] = await describeMissing([program]);
  if (missing !== undefined) throw new MissingError(missing);
}
