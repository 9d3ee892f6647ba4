/** A program of a node, which a test runs with another clock. It answers each message with the result of a call. */
import { connect } from "../../src/cluster/index.ts";

const node = await connect("main", { directory: process.argv[2]! });
const { store } = node;

const calls = {
  now: () => Date.now(),
  get: (text: string) => store.get(store.parse(text)),
  lookUp: (name: string) => node.get(name, { anywhere: true }),
  publish: async (name: string) => String(await store.putAsync(name, { name, pin: "name", anywhere: true })),
  export: (ttlMs: number) => store.put(new Uint8Array(3_000_000).fill(7)).export({ ttl: ttlMs }),
  /** Keeps an object of another node, and does not fetch it. */
  keep: (text: string) => store.pin(store.parse(text)),
};

export type Calls = typeof calls;

process.on("message", async ([name, argument]: [keyof Calls, never]) => process.send!([await calls[name](argument)]));
process.on("disconnect", () => process.exit());
