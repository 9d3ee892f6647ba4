/** The application's own code, which a deploy changes: one class, in a module that may move or go away. */
import { realpathSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { temporaryFolder } from "../../support/program.ts";

export interface Money {
  readonly cents: number;
}

/** Where the class is. A deploy to an earlier place is a rollback. */
export type Place = "money" | "billing";

let count = 0;

export class Application implements Disposable {
  place: Place | undefined;
  Money: (new (cents: number) => Money) | undefined;
  readonly #folder = temporaryFolder("application");
  readonly #path = realpathSync(this.#folder.path);
  readonly #require = createRequire(join(this.#path, "main.cjs"));

  constructor() {
    writeFileSync(join(this.#path, "package.json"), JSON.stringify({ name: `shop-${++count}` }));
    this.deploy("money");
  }

  /** Without a place, it removes the class. CommonJS modules can be unloaded on both runtimes. */
  deploy(place: Place | undefined): void {
    const fileOf = (name: Place) => join(this.#path, `${name}.cjs`);
    if (this.place !== undefined) {
      delete this.#require.cache[fileOf(this.place)];
      rmSync(fileOf(this.place));
    }
    this.place = place;
    if (place !== undefined)
      writeFileSync(fileOf(place), "exports.Money = class Money { constructor(cents) { this.cents = cents; } };");
    this.Money = place && this.#require(fileOf(place)).Money;
  }

  [Symbol.dispose](): void {
    this.deploy(undefined);
    this.#folder[Symbol.dispose]();
  }
}
