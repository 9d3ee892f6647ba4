import { EventEmitter } from "node:events";
import { actor, task } from "../../src/tasks/index.ts";

class Base {
  inherited(): string {
    return "inherited";
  }
}

export const Plain = actor(
  import.meta,
  "Plain",
  class extends Base {
    declare late: () => string;
    field = () => "field";
    load(): void {
      this.late = () => "late";
    }
    onModuleDestroy(): string {
      return "hook";
    }
  },
);

export const Extensible = actor(
  import.meta,
  "Extensible",
  class extends EventEmitter {
    load(name: string): void {
      Object.assign(this, { [name]: () => name });
    }
  },
);

export const Patched = actor(
  import.meta,
  "Patched",
  class Patchable {
    load(name: string): void {
      Object.assign(Patchable.prototype, { [name]: () => name });
    }
  },
);

export const Forwarding = actor(
  import.meta,
  "Forwarding",
  class {
    constructor() {
      // biome-ignore lint/correctness/noConstructorReturn: such an actor has methods that no list can have
      return new Proxy({}, { get: (_, name) => (name === "any" ? () => name : undefined) });
    }
  },
);

export const typesOf = task(import.meta, "typesOf", (handle: object, names: string[]) =>
  names.map(name => typeof Reflect.get(handle, name)),
);
