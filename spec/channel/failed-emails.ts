import { Channel } from "../../src/channel/index.ts";
import type { Store } from "../../src/index.ts";
import { until } from "../support/until.ts";

/** Makes each value fail in the channel "emails", so that it becomes a dead letter in "failed". */
export async function failEmails(store: Store, values: readonly unknown[], error: Error): Promise<void> {
  using emails = Channel.open(store, "emails");
  using failed = Channel.open(store, "failed");
  const wanted = failed.length + values.length;
  await emails.sendMany(values);
  const stop = new AbortController();
  const work = () => Promise.reject(error);
  const loop = emails.each(work, { maxAttempts: 1, deadLetter: "failed", onError() {}, signal: stop.signal });
  await until(() => failed.length === wanted);
  stop.abort();
  await loop.catch(() => {});
}
