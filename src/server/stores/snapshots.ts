import { accessSync, constants, mkdirSync } from "node:fs";
import { join } from "node:path";
import { now, startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import { load, SaveFileError } from "../../snapshot/index.ts";
import { missingText, saveFile } from "../../snapshot/save.ts";
import type { Store } from "../../store/store.ts";
import type { Log } from "../process/log.ts";
import { exposureOf } from "../process/writable-path.ts";
import { SettingsError } from "../settings/settings-error.ts";

/** Implements `--snapshot`: loads the stores at start, and saves them regularly and at stop. */
export class Snapshots {
  readonly #stores: readonly Store[];
  readonly #directory: string;
  readonly #log: Log;
  readonly #stopping = new AbortController();
  #timer: Timeout | undefined;
  #saving: Promise<unknown> | undefined;

  constructor(stores: readonly Store[], directory: string, log: Log) {
    this.#stores = stores;
    this.#directory = directory;
    this.#log = log;
  }

  /** Whoever can write a snapshot chooses what its store holds. @throws (rejects) SettingsError, and as `load` */
  async load(isTrusted: boolean): Promise<void> {
    try {
      // Otherwise the mistake would show only at the first save.
      mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
      accessSync(this.#directory, constants.W_OK);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      throw new SettingsError(`the snapshot directory ${this.#directory} cannot be written: ${code}`);
    }
    for (const file of isTrusted ? [] : this.#stores.map(store => this.#fileOf(store))) {
      const exposure = exposureOf(file);
      if (exposure !== undefined)
        throw new SettingsError(
          `the snapshot ${file} could be forged, because ${exposure}. If you trust those users, add --trust-snapshot`,
        );
    }
    for (const store of this.#stores) {
      const file = this.#fileOf(store);
      const start = now();
      const { loaded, ...counts } = await load(store, file, { once: true });
      if (loaded) this.#log.write("snapshot loaded", { store: store.name, file, ...counts, ms: msSince(start) });
    }
  }

  /** The interval counts from the end of a save, so that slow saves don't overlap. */
  saveEvery(intervalMs: number): void {
    const { signal } = this.#stopping;
    if (intervalMs === 0 || signal.aborted) return;
    this.#timer = startTimeout(() => {
      this.#saving = this.#saveAll(signal).then(() => this.saveEvery(intervalMs));
    }, intervalMs);
  }

  /** Saves for the last time. A save that is running is abandoned, because it lacks the latest changes. */
  async stop(): Promise<void> {
    this.#timer?.cancel();
    this.#stopping.abort();
    await this.#saving;
    const errors = await this.#saveAll();
    if (errors.length > 0) throw errors[0];
  }

  async #saveAll(signal?: AbortSignal): Promise<unknown[]> {
    const errors: unknown[] = [];
    for (const store of this.#stores) {
      const where = { store: store.name, file: this.#fileOf(store) };
      const start = now();
      try {
        const { objects, bytes, missing } = await saveFile(store, where.file, { signal, createsDirectory: true });
        const details = { ...where, objects, bytes, ms: msSince(start) };
        const reason = missing && missingText(store, missing);
        this.#log.write(reason ? "error" : "snapshot saved", { ...details, ...(reason && { reason }) });
        if (reason) errors.push(new SaveFileError(reason));
      } catch (error) {
        if (signal?.aborted) break;
        this.#log.write("snapshot not saved", { ...where, reason: (error as Error).message });
        errors.push(error);
      }
    }
    return errors;
  }

  #fileOf({ name }: Store): string {
    return join(this.#directory, `${encodeURIComponent(name)}.save`);
  }
}

function msSince(start: number): number {
  return Math.round(now() - start);
}
