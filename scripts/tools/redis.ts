/**
 * The Redis or Valkey server for the tests of the cluster: the setting PLASMID_TEST_DIRECTORY, or the first one on the path. Returns null
 * without any; the tests are skipped then.
 */
export function directoryProgram(): string | null {
  return process.env.PLASMID_TEST_DIRECTORY ?? Bun.which("valkey-server") ?? Bun.which("redis-server");
}
