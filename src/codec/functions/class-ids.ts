// A class that is sent by value gets a permanent id. If it arrives twice or returns to its sender, it resolves to the
// same class, so `instanceof` works across messages. The idea is from cloudpickle.

const idOf = new WeakMap<object, string>();
const classOf = new Map<string, WeakRef<object>>();
const collected = new FinalizationRegistry<string>(id => {
  if (classOf.get(id)?.deref() === undefined) classOf.delete(id);
});

/** Returns a class's id, assigning one on first use. */
export function classId(type: object): string {
  let id = idOf.get(type);
  if (id === undefined) {
    id = crypto.randomUUID();
    rememberClass(id, type);
  }
  return id;
}

export function knownClass(id: string): object | undefined {
  return classOf.get(id)?.deref();
}

export function rememberClass(id: string, type: object): void {
  idOf.set(type, id);
  classOf.set(id, new WeakRef(type));
  collected.register(type, id);
}

/** Clears the id table, so that tests can simulate a second process. */
export function forgetClasses(): void {
  classOf.clear();
}
