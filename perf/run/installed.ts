/** A peer's package is missing. Its rows report that, and the other peers are still measured. */
export class NotInstalled extends Error {
  constructor(name: string) {
    super(`${name} is not installed`);
  }
}

/** Imports the package of a peer. @throws NotInstalled if it is missing */
export async function installed<T>(name: string, load: () => Promise<T>): Promise<T> {
  try {
    return await load();
  } catch (error) {
    if ((error as { code?: string }).code === "ERR_MODULE_NOT_FOUND") throw new NotInstalled(name);
    throw error;
  }
}
