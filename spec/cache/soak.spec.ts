import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { randomFrom, SEED } from "../support/random.ts";
import { cleanUpAfterEach, directory, freshCache } from "./caches.ts";
import { FILE_BYTES, KEYS } from "./soak-user.ts";

cleanUpAfterEach();

const SECONDS = Number(process.env.PLASMID_CACHE_SOAK_SECONDS ?? 5);
const PROCESSES = 4;

/** A process that uses the cache. Each line of its output is a fault, except "ready" and the number of steps. */
class User {
  readonly #process: Bun.Subprocess<"pipe", "pipe", "inherit">;
  readonly #lines: Promise<string[]>;
  isReady = false;

  constructor(name: string, file: string, seed: number) {
    const script = join(import.meta.dir, "soak-user.ts");
    this.#process = Bun.spawn([process.execPath, script, name, directory, file, String(seed)], {
      stdin: "pipe",
      stdout: "pipe",
      stderr: "inherit",
    });
    this.#lines = this.#read();
  }

  async #read(): Promise<string[]> {
    let text = "";
    for await (const part of this.#process.stdout.pipeThrough(new TextDecoderStream())) {
      text += part;
      this.isReady = true;
    }
    return text.split("\n").filter(line => line !== "" && line !== "ready");
  }

  async kill(): Promise<string[]> {
    this.#process.kill("SIGKILL");
    await this.#process.exited;
    return this.#lines;
  }

  /** Stops the process for a while, as a busy machine does. */
  async pause(ms: number): Promise<void> {
    this.#process.kill("SIGSTOP");
    await Bun.sleep(ms);
    this.#process.kill("SIGCONT");
  }

  async end(): Promise<string[]> {
    this.#process.stdin.write("\n");
    this.#process.stdin.end();
    return this.#lines;
  }
}

test(
  `deleted values never reappear and no key gets stuck while processes are killed for ${SECONDS} s`,
  async () => {
    const seed = SEED % 100_000;
    const random = randomFrom(seed);
    const cache = freshCache({ capacity: "4MiB" });
    const file = join(directory, "database");
    writeFileSync(file, new Uint8Array(FILE_BYTES));
    let next = seed;
    const start = () => new User(cache.name, file, next++);
    const users = Array.from({ length: PROCESSES }, start);
    const faults: string[] = [];
    let kills = 0;
    for (const end = Date.now() + SECONDS * 1000; kills <= SECONDS / 2 || Date.now() < end;) {
      await Bun.sleep(20 + random(150));
      const i = random(PROCESSES);
      if (!users[i]!.isReady) continue;
      if (random(4) === 0) {
        await users[i]!.pause(random(50));
        continue;
      }
      faults.push(...(await users[i]!.kill()));
      users[i] = start();
      kills++;
    }
    while (users.some(user => !user.isReady)) await Bun.sleep(10);
    const last = (await Promise.all(users.map(user => user.end()))).flat();
    const steps = last.filter(line => line.startsWith("steps "));
    faults.push(...last.filter(line => !steps.includes(line)));
    expect({ seed, faults }).toEqual({ seed, faults: [] });
    expect(steps).toHaveLength(PROCESSES);
    for (let key = 0; key < KEYS; key++) expect(await cache.getOrSet(`page/${key}`, () => 1)).toBeDefined();
  },
  SECONDS * 1000 + 60_000,
);
