/** The program of a converter process. It runs one job at a time, and exits when the server disconnects. */

import { messageFor } from "../../base/advice.ts";
import { loadArrow } from "../../formats/arrow.ts";
import { bytesIn, type Pieces } from "../../formats/pieces.ts";
import { collectIfDue } from "../../gc/thread.ts";
import { symbols } from "../../native/symbols.ts";
import { startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import { ByteReader, ByteWriter } from "../../snapshot/format/bytes.ts";
import { valuesOf } from "../../store/access.ts";
import { Store } from "../../store/store.ts";
import { watchWaitsOf } from "../../store/wait/thread-waits.ts";
import { privateMemory } from "../../tasks/worker/private-memory.ts";
import { type Job, OVER_LIMIT_EXIT_CODE, type Reply, WAITING } from "../converters/converter-messages.ts";
import { httpErrorOf } from "../http/http-error.ts";
import { MemoryLimit } from "../memory/memory-limit.ts";
import { CONVERTER_COLLECT_MS } from "../timeouts.ts";
import { removeEntries } from "./change-entries.ts";
import type { JobCall } from "./jobs.ts";
import { checkArrow } from "./put-body.ts";
import { putWhole } from "./put-records.ts";
import { render } from "./send-object.ts";

/** A converter that still uses more memory than this after a job is not reused. */
const MAX_IDLE_BYTES = 128 * 2 ** 20;

/** Sends a job's result. The output may be views of the store, so the job must retain them until this settles. */
type Send = (result: unknown, output?: Pieces) => Promise<void>;

const JOBS: Record<Job["kind"], (call: JobCall, body: Uint8Array, send: Send) => Promise<void>> = {
  put: async (call, body, send) => await send(await putWhole(call, body)),
  checkArrow: (call, body, send) => send(checkArrow(call, body)),
  removeEntries: async (call, _, send) => await send(await removeEntries(call)),
  render: (call, _, send) => render(call, send),
};

export function runConverter(serverPid: number): void {
  // A busy converter would not notice that its server was killed, and its put could replace a later one.
  symbols().plasmid_end_with(serverPid);
  const limit = new MemoryLimit(OVER_LIMIT_EXIT_CODE);
  limit.watch();
  let last: Promise<void> = loadArrow();
  let collection: Timeout | undefined;
  process.on("message", (job: Job) => {
    last = last.then(async () => {
      collection?.cancel();
      await watchWaitsOf(
        () => run(job, limit),
        change => change > 0 && process.send!(WAITING),
      );
      // An update leaves views of the old version behind, which would keep it in the store.
      collection = startTimeout(() => collectIfDue("full", "idle"), CONVERTER_COLLECT_MS);
    });
  });
  process.on("disconnect", () => process.exit());
  // A supervisor may signal all processes of the service, but the server lets running requests finish.
  for (const signal of ["SIGTERM", "SIGINT", "SIGHUP"] as const) process.on(signal, () => {});
}

const [input, output] = [new ByteReader(0), new ByteWriter(1)];

async function reply(outcome: Pick<Reply, "result" | "error">, pieces: Pieces = []): Promise<void> {
  const isSpent = privateMemory() > MAX_IDLE_BYTES;
  process.send!({ ...outcome, outputBytes: bytesIn(pieces), isSpent } satisfies Reply);
  for (const piece of pieces) await output.write(piece);
  await output.flush();
}

async function run({ kind, settings, name, request, bodyBytes, ...job }: Job, limit: MemoryLimit): Promise<void> {
  const { directory, checksum, maxBody, maxExpansion, allowClasses = false } = settings;
  try {
    // The limit is for bodies. Whatever is in the store already must remain readable.
    if (bodyBytes > 0) limit.begin(maxExpansion);
    limit.count(bodyBytes);
    const body = new Uint8Array(bodyBytes);
    if ((await input.fill(body)) < bodyBytes) process.exit();
    using store = Store.open(job.store, { directory, checksum, mustExist: true });
    valuesOf(store).codec.decoder.disallowUserCode();
    const query = new URLSearchParams(job.query);
    const call = {
      request,
      query,
      store,
      name,
      maxBody,
      allowClasses,
      signal: () => undefined,
      countInput: limit.count,
    };
    await JOBS[kind](call, body, (result, pieces) => reply({ result }, pieces));
  } catch (error) {
    const httpError = httpErrorOf(error);
    const { status, code } = httpError;
    const message = code === "ERR_PLASMID_SERVER" ? String(error) : messageFor(httpError, "http");
    await reply({ error: { status, code, message } });
  } finally {
    limit.end();
  }
}
