/**
 * A message table is an interface that maps each tag to the type of its message. There is no separate tag field on the
 * wire: a message's tag is the name of one of its keys.
 */
export type MessageTable<Table> = { [Tag in keyof Table]: Record<Tag, unknown> };

/** The union of a table's messages. */
export type Message<Table extends MessageTable<Table>> = Readonly<Table[keyof Table]>;

/** A handler for each message type in `Table`. All are required, so the compiler catches a missing one. */
export type Handlers<Table, Args extends unknown[] = [], Result = void> = {
  readonly [Tag in keyof Table]: (message: Table[Tag], ...args: Args) => Result;
};

/** The handler for messages that a receiver has no use for. */
export function ignore(): void {}

/**
 * Returns a function that passes a message to the handler for its tag, along with any further arguments. Messages that
 * are not in the table (`Other`) go to `fallback`.
 */
export function dispatcher<Table extends MessageTable<Table>, Args extends unknown[] = [], Other = never>(
  handlers: Handlers<Table, Args>,
  fallback: (message: Other, ...args: Args) => void = ignore,
): (message: Message<Table> | Other, ...args: Args) => void {
  const byTag = new Map<string, (message: never, ...args: Args) => void>(Object.entries(handlers));
  return (message, ...args) => (lookUpTag(byTag, message as object) ?? fallback)(message as never, ...args);
}

/** Returns the entry for the first key of `message` that is a tag. */
export function lookUpTag<Entry>(byTag: ReadonlyMap<string, Entry>, message: object): Entry | undefined {
  for (const key in message) {
    const entry = byTag.get(key);
    if (entry !== undefined) return entry;
  }
  return undefined;
}
