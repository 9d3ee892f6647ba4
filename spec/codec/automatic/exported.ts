/** What values.spec.ts stores without registering it. */
export class Money {
  cents: number;
  constructor(cents: number) {
    this.cents = cents;
  }
  static compare(a: Money, b: Money): number {
    return a.cents - b.cents;
  }
  get euros(): number {
    return this.cents / 100;
  }
}

export class Tally extends Map<string, number> {}

export const ascending = (a: number, b: number): number => a - b;

export const calls: unknown[] = [];
export function launch(target: unknown): object {
  calls.push(target);
  return {};
}
export class Launcher {
  constructor(target: unknown) {
    calls.push(target);
  }
}

const REDUCE = Symbol.for("plasmid.reduce");

export class Secret {
  #value: number;
  how: string;
  constructor(value: number, how = "class") {
    this.#value = value;
    this.how = how;
  }
  static of(value: number): Secret {
    return new Secret(value, "static");
  }
  get value(): number {
    return this.#value;
  }
  [REDUCE](): unknown[] {
    if (this.how === "static") return [Secret.of, [this.#value]];
    return this.how === "function" ? [restoreSecret, [this.#value]] : [Secret, [this.#value]];
  }
}
export function restoreSecret(value: number): Secret {
  return new Secret(value, "function");
}

export class PaymentError extends Error {
  amount: unknown;
  constructor(amount?: unknown) {
    super("declined");
    this.amount = amount;
  }
  get status(): number {
    return 402;
  }
  describe(): string {
    return `${this.status} ${this.message}`;
  }
}
export class RefundError extends Error {}
export class SealedError extends Error {
  #detail = 1;
  toJSON(): number {
    return this.#detail;
  }
}

export class Role {
  static ADMIN = new Role("admin");
  static GUEST = Object.freeze(new Role("guest"));
  static fallback = new Role("fallback");
  name: string;
  next: Role | undefined;
  constructor(name: string) {
    this.name = name;
  }
}
Role.ADMIN.next = Role.fallback;
Role.fallback.next = Role.ADMIN;
export const OWNER = new Role("owner");
export const Roles = { EDITOR: new Role("editor") };
export const current = new Role("current");

export class Color {
  static RED = new Color(0xf00);
  static BLUE = new Color(0x00f);
  #rgb: number;
  constructor(rgb: number) {
    this.#rgb = rgb;
  }
  get rgb(): number {
    return this.#rgb;
  }
}

export function Legacy(this: { n: number }) {
  this.n = 2;
}
Legacy.prototype = {
  double(this: { n: number }): number {
    return this.n * 2;
  },
};

export class Texture {
  handle = 7;
  dispose(): void {}
}
export class Ticket {
  isOpen = true;
  close(): void {
    this.isOpen = false;
  }
}

const TOMBSTONE = {};
export class Slots {
  slots: object[] = [TOMBSTONE];
  isFree(index: number): boolean {
    return this.slots[index] === TOMBSTONE;
  }
}

const labels = new WeakMap<object, string>();
export class Labelled {
  id = 1;
  label(text?: string): string | undefined {
    if (text !== undefined) labels.set(this, text);
    return labels.get(this);
  }
}

export class Stepper {
  n = 0;
  #step(): number {
    return ++this.n;
  }
  next(): number {
    return this.#step();
  }
}

export class Index {
  constructor(state: unknown) {
    Object.defineProperty(this, "state", { value: state });
  }
}

const FACTOR = 3;
export class Scaled {
  n = 2;
  get value(): number {
    return this.n * FACTOR;
  }
}

export class Job {
  launch = "now";
  static of(): Job {
    return new Job();
  }
  [REDUCE](): unknown[] {
    return [Job.of, [this.launch, launch, this.launch]];
  }
}

const descending = (a: number, b: number): number => b - a;
export let order = ascending;
export function reverseOrder(): void {
  order = descending;
}

export class Settings {
  static DEFAULT = new Settings();
  static instance = new Settings();
  part: unknown = null;
}
export class Session {
  static current = new Session();
  user = "";
}
