/** The factor by which the runner has extended the default test timeout, for example in an emulator. At least 1. */
export const SLOWNESS = Number(process.env.PLASMID_TEST_SLOWNESS ?? 1);
