/** `verify:soak` sets this. Without it, the most expensive tests run as a sample, because `verify` has 20 minutes. */
export const isLong = process.env.PLASMID_TEST_LONG !== undefined;
