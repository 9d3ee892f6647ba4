/** Thrown if a competing library is missing. Benchmarks report it as not installed, and still measure the others. */
export class NotInstalled extends Error {
  constructor(name: string) {
    super(`${name} is not installed`);
  }
}

/** Imports a library that Plasmid is compared with. @throws NotInstalled if it is missing */
export async function installed<T>(name: string, load: () => Promise<T>): Promise<T> {
  try {
    return await load();
  } catch (error) {
    if ((error as { code?: string }).code === "ERR_MODULE_NOT_FOUND") throw new NotInstalled(name);
    throw error;
  }
}
