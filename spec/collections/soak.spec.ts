import { expect, test } from "bun:test";
import { join } from "node:path";
import { cleanUpAfterEach, collected, directory, freshStore } from "../store/fresh.ts";
import { Child } from "../store/process.ts";
import { randomFrom, SEED } from "../support/random.ts";
import { check, type Ledger, NAME, newLedger } from "./soak-program.ts";

/** The seconds that the test lasts. `verify:soak` sets 20. */
const SECONDS = Number(process.env.PLASMID_VERSIONS_SOAK_SECONDS ?? 5);
const UPDATERS = ["update", "updateAsync", "update"];
const READERS = ["current", "follow", "get"];

cleanUpAfterEach();

/** A process of soak-program.ts. It exits by itself only if it finds a fault. */
class User {
  readonly id: number;
  /** For an updater, the number of its acknowledged updates. */
  steps = 0;
  readonly #child: Child;
  readonly #ended: Promise<void>;
  #hasEnded = false;

  constructor(store: string, role: string, id: number) {
    this.id = id;
    this.#child = new Child([
      process.execPath,
      join(import.meta.dir, "soak-program.ts"),
      store,
      directory,
      role,
      `${id}`,
    ]);
    this.#ended = this.#listen();
  }

  async #listen(): Promise<void> {
    try {
      for (;;) this.steps = Number(await this.#child.line());
    } catch {
      this.#hasEnded = true;
    }
  }

  async nextStep(): Promise<void> {
    for (const { steps } = this; this.steps === steps && !this.#hasEnded;) await Bun.sleep(1);
    expect(this.#hasEnded).toBe(false);
  }

  async kill(): Promise<void> {
    await this.#child.kill();
    await this.#ended;
    expect(await this.#child.exited).toBe(128 + 9);
  }
}

test(
  `versions are whole and no update is lost in ${SECONDS} s of kills (PLASMID_TEST_SEED=${SEED})`,
  async () => {
    const store = freshStore({ capacity: "16MiB" });
    store.put(newLedger(), { name: NAME, pin: "name" })[Symbol.dispose]();
    const random = randomFrom(SEED);
    const start = (role: string) => new User(store.name, role, 1 + random(2 ** 30));
    const readers = READERS.map(start);
    const updaters = UPDATERS.map(start);
    const killed: User[] = [];
    for (const end = performance.now() + SECONDS * 1000; killed.length === 0 || performance.now() < end;) {
      const i = random(updaters.length);
      await updaters[i]!.nextStep();
      await Bun.sleep(random(150));
      await updaters[i]!.kill();
      killed.push(updaters[i]!);
      updaters[i] = start(UPDATERS[i]!);
    }
    await Promise.all([...readers, ...updaters].map(user => user.nextStep()));
    for (const user of [...readers, ...updaters]) await user.kill();

    store.lease<Ledger>(NAME).use(ledger => {
      check(ledger);
      // An updater may have been killed between an update and its acknowledgement.
      const unacknowledged = [...killed, ...updaters].map(({ id, steps }) => (ledger.counts[id] ?? 0) - steps);
      expect(unacknowledged.filter(count => count !== 0 && count !== 1)).toEqual([]);
    });
    const { core, at } = store.internals.segment;
    core.plasmid_reap(at);
    const parts = () => store.objects().find(({ name }) => name === NAME)!.references;
    expect(await collected(() => store.stats().objects === 1 + parts())).toBe(true);
    store.free(NAME);
    expect(await collected(() => store.stats().objects === 0)).toBe(true);
    store.check();
  },
  (SECONDS + 120) * 1000,
);
