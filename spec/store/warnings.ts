/** Calls `open`. Returns its result, and the warnings about options that were not adopted. */
export async function notAdopted<T>(open: () => T): Promise<[result: T, warnings: string[]]> {
  const warnings: string[] = [];
  const listener = (warning: Error & { code?: string }) => {
    if (warning.code === "PLASMID_NOT_ADOPTED") warnings.push(warning.message);
  };
  process.on("warning", listener);
  try {
    const result = open();
    await new Promise(resolve => process.nextTick(resolve));
    return [result, warnings];
  } finally {
    process.off("warning", listener);
  }
}
