import { describe, expect, test } from "bun:test";
import { ChildProcess } from "node:child_process";
import cluster from "node:cluster";
import { createSocket } from "node:dgram";
import { EventEmitter, EventEmitterAsyncResource, once } from "node:events";
import { watch, watchFile } from "node:fs";
import { Agent, createServer, IncomingMessage, OutgoingMessage } from "node:http";
import { Server, Socket } from "node:net";
import { createInterface } from "node:readline";
import { PassThrough, Readable, Stream, Writable } from "node:stream";
import { isDeepStrictEqual } from "node:util";
import { createGzip } from "node:zlib";
import { type Callable, decode, encode, encodeAsync, inspectSerializability } from "../../../src/codec/index.ts";
import { SharedMap } from "../../../src/collections/index.ts";
import { encodeIn } from "../in-format.ts";
import { name, unnameAfterEach } from "../named.ts";
import { encodeError } from "../refused.ts";

unnameAfterEach();

class Job extends EventEmitter {
  log: unknown[] = [];
}

const ROUTES: Record<string, (job: Job) => Job> = {
  "a message": job => decode(encode(job)) as Job,
  "format 1": job => decode(encodeIn(1, job)) as Job,
  "a long list": job => (decode(encode([...Array.from({ length: 99 }, () => new Job()), job])) as Job[])[99]!,
  "a collection": job => SharedMap.from([["job", job]]).get("job")!,
  "a reader without the class": job => {
    const kept = decode(
      encode(job).map((byte, i, all) => (byte === 0x4a && all[i + 1] === 0x6f ? 0x52 : byte)),
      {
        unknown: "keep",
      },
    );
    return decode(encode(kept), { resolve: () => Job }) as Job;
  },
};

describe.each(Object.entries(ROUTES))("an emitter that passes through %s", (_, copy) => {
  test("equals the original, and works", () => {
    name("Job", Job);
    const original = new Job().setMaxListeners(3);
    const job = copy(original);
    expect(isDeepStrictEqual(job, original)).toBe(true);
    const record = (value: unknown) => job.log.push(value);
    job.on("a", record).once("b", record).on("c", record);
    for (const event of ["a", "a", "b", "b"]) job.emit(event, event);
    expect(job.off("a", record).emit("a")).toBe(false);
    expect(job.removeAllListeners().emit("c")).toBe(false);
    expect([job.log, job.getMaxListeners()]).toEqual([["a", "a", "b"], 3]);
  });

  test("still captures rejections", async () => {
    name("Job", Job);
    const job = copy(new Job({ captureRejections: true }));
    job.on("a", () => Promise.reject("late")).emit("a");
    expect(await once(job, "error")).toEqual(["late"]);
  });

  test("keeps registered listeners, which may remove themselves", () => {
    name("Job", Job);
    const leave = name("leave", function leave(this: Job) {
      this.off("a", leave).log.push("leave");
    });
    const stay = name("stay", function (this: Job) {
      this.log.push("stay");
    });
    const job = copy(new Job().on("a", leave).on("a", stay));
    job.emit("a");
    job.emit("a");
    expect(job.log).toEqual(["leave", "stay", "stay"]);
  });
});

test.each([false, true])(
  "an emitter needs only a name, and loses nothing (captureRejections: %p)",
  captureRejections => {
    const job = new Job({ captureRejections });
    expect(encodeError(job).message).toContain('call register("Job", Job)');
    name("Job", Job);
    expect(inspectSerializability(job, { stream: null })).toMatchObject({ failures: [] });
  },
);

test("EventEmitter itself is a class like any other", () => {
  expect(encodeError(new EventEmitter()).message).toContain('register("EventEmitter"');
  const copy = decode(encode(new EventEmitter(), { code: true }), { code: true }) as EventEmitter;
  expect(copy.on("a", () => {}).emit("a")).toBe(true);
});

test("a listener or `emit` that can't be encoded is refused with its path", () => {
  name("Job", Job);
  const listener = () => {};
  expect(encodeError({ job: new Job().on("done", listener) }).path).toBe("$.job._events.done");
  expect(encodeError(new Job().once("done", listener).on("done", listener)).path).toBe("$._events.done[0]");
  expect(encodeError(Object.assign(new Job({ captureRejections: true }), { emit: listener })).path).toBe("$.emit");
});

test.each(["shapeMode", "kCapture", "events.emitting", "sensitiveHeaders", "partialAtimeNs", "kHandle", "state"])(
  "the application's own Symbol(%p) is not mistaken for the runtime's",
  async description => {
    name("Job", Job);
    for (const owner of [new Job(), {}, [], new Blob([])]) {
      const value = Object.assign(owner, { [Symbol(description)]: 1 });
      await expect(encodeAsync(value)).rejects.toThrow(`Symbol(${description}) can't be encoded`);
    }
  },
);

const RESOURCES: Record<string, () => object> = {
  Stream: () => new Stream(),
  Readable: () => new Readable(),
  Writable: () => new Writable(),
  PassThrough: () => new PassThrough(),
  Gzip: () => createGzip(),
  Socket: () => new Socket(),
  Server: () => new Server(),
  "a UDP socket": () => createSocket("udp4"),
  Agent: () => new Agent(),
  IncomingMessage: () => new IncomingMessage(new Socket()),
  OutgoingMessage: () => new OutgoingMessage(),
  "an HTTP server": () => createServer(),
  "a cluster worker": () => new (cluster as unknown as { Worker: new () => object }).Worker(),
  StatWatcher: () => watchFile(import.meta.filename, { persistent: false }, () => {}),
  ChildProcess: () => new ChildProcess(),
  FSWatcher: () => watch(import.meta.dirname, { persistent: false }),
  "a readline interface": () => createInterface({ input: new PassThrough() }),
  EventEmitterAsyncResource: () => new EventEmitterAsyncResource({ name: "job" }),
};

test.each(Object.entries(RESOURCES))(
  "%s is refused, even without listeners and with all its classes named",
  (_, create) => {
    const resource = create() as EventEmitter & { close?(): void };
    const parts = [resource, ...Object.values(resource)].filter(part => typeof part === "object" && part?.constructor);
    for (const [i, { constructor: type }] of parts.entries())
      if (type !== Object && type !== Array) name(`Class${i}`, type as Callable);
    resource.removeAllListeners();
    encodeError(resource);
    resource.on("error", () => {}).close?.();
  },
);
