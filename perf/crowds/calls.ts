import { Channel } from "../../src/channel/index.ts";
import { Counter, Lock } from "../../src/sync/index.ts";
import { Pool } from "../../src/tasks/index.ts";
import { openLimiter } from "./crowds.ts";
import { Echo, firstByte, identity, type Scene } from "./scene.ts";

/** Prepares a call, and returns the function that makes it once. */
export type Prepare = (scene: Scene) => Call | Promise<Call>;
export type Call = (i: number) => unknown;

const FRAME = new Uint8Array(1 << 20).fill(1);
/** Large enough to be read in place, and too small for the copy that is chosen by timing. */
const ARRAY = FRAME.slice(0, 1 << 16);
const PINNED = { pin: "name", replace: true } as const;

/** Calls whose instructions can be counted: they involve no other process, and no rare step is most of their cost. */
export const LOCAL_CALLS = {
  put:
    ({ store }) =>
    i =>
      store.free(store.put(i)),
  "put under a name":
    ({ store }) =>
    i =>
      store.put(i, { name: "replaced", replace: true })[Symbol.dispose](),
  "get of a name"({ store }) {
    store.put(1, { name: "present", ...PINNED });
    return () => store.get("present");
  },
  "get that waits":
    ({ store }) =>
    async i => {
      const got = store.get(`awaited ${i}`);
      using ref = store.put(i, { name: `awaited ${i}` });
      await got;
      store.free(ref);
    },
  "wait for a draft":
    ({ store }) =>
    async () => {
      const draft = store.allocateUnsafe(Uint8Array, 8);
      const sealed = store.wait([draft.ref]);
      using ref = draft.seal();
      await sealed;
      store.free(ref);
    },
  follow({ store }) {
    const follower = store.follow("followed");
    return i => {
      const next = follower.next();
      store.put(i, { name: "followed", ...PINNED })[Symbol.dispose]();
      return next;
    };
  },
  update:
    ({ store }) =>
    i =>
      store.update("updated", () => i),
  "pin and unpin"({ store }) {
    const ref = store.put(1);
    return () => {
      store.pin(ref);
      store.unpin(ref);
    };
  },
  "export and adopt"({ store }) {
    const ref = store.put(1);
    return () => store.parse(ref.export({ ttl: "1m" }), { adopt: true })[Symbol.dispose]();
  },
  stats:
    ({ store }) =>
    () =>
      store.stats(),
  "array by lease":
    ({ store }) =>
    () => {
      using ref = store.put(ARRAY);
      store.lease(ref).use(array => array[0]);
      store.free(ref);
    },
  message({ store }) {
    const channel = Channel.open<number>(store, "messages");
    const messages = channel[Symbol.asyncIterator]();
    return i => Promise.all([messages.next(), channel.send(i)]);
  },
  "channel's life":
    ({ store }) =>
    async i => {
      const channel = Channel.open<number>(store, `brief ${i}`, { capacity: 16 });
      await Promise.all([channel[Symbol.asyncIterator]().next(), channel.send(i)]);
      channel.close();
      Channel.destroy(store, `brief ${i}`);
    },
  lock:
    ({ store }) =>
    async () =>
      (await Lock.acquire(store, "free")).release(),
  "lock that waits":
    ({ store, other }) =>
    async () => {
      const first = await Lock.acquire(other, "contended");
      const second = Lock.acquire(store, "contended");
      first.release();
      (await second).release();
    },
  counter({ store }) {
    const counter = new Counter(store, "counted");
    return () => counter.add();
  },
  "rate limit"({ store }) {
    const limiter = openLimiter(store);
    return () => limiter.take("key");
  },
  "cache hit"({ cache }) {
    cache.set("hit", 1, { tags: ["hits"] });
    return () => cache.get("hit");
  },
  "cache miss":
    ({ cache }) =>
    async i => {
      await cache.getOrSet("miss", () => i, { tags: ["misses"] });
      cache.deleteByTag("misses");
    },
} satisfies Record<string, Prepare>;

export const CALLS = {
  ...LOCAL_CALLS,
  "frame by get":
    ({ store }) =>
    async () => {
      store.put(FRAME, { name: "frame" });
      await store.get("frame");
      store.free("frame");
    },
  "frame by channel"({ store }) {
    const channel = Channel.open<Uint8Array>(store, "frames");
    const frames = channel[Symbol.asyncIterator]();
    return () => channel.send(FRAME).then(() => frames.next());
  },
  "frame by task": () => () => Pool.current.run(firstByte, FRAME),
  task: () => i => Pool.current.get(identity.submit(i)),
  async "actor call"() {
    const echo = await Echo.create();
    return i => echo.echo(i);
  },
} satisfies Record<string, Prepare>;

export type CallName = keyof typeof CALLS;
