/** A class or a function. */
export type Callable = ((...args: never[]) => unknown) | (abstract new (...args: never[]) => unknown);

/** The name of a class or function in messages: its registered name, or its name among the exports of a module. */
export interface Name {
  readonly name: string;
  /** The registered specifier of the module; null for a name from `register`. */
  readonly module: string | null;
}
