import { compile, nestedScope, type ScopeHandle } from "./factory.ts";

/**
 * The variables that functions close over. They are encoded in two parts: first the names, so that functions can be
 * created in the scope, then the values (`bindings`), which may contain those functions.
 */
export class Environment {
  readonly bindings: Bindings = new Bindings(this);

  constructor(
    readonly captures: () => object,
    readonly outer: Environment | null,
  ) {}

  /** Returns the variables' current values. */
  read(): Readonly<Record<string, unknown>> {
    return this.captures() as Record<string, unknown>;
  }

  /** Returns the variable names. Omits `this` unless it is an object; decoded functions get a default `this`. */
  names(): string[] {
    const values = this.read();
    return Object.keys(values).filter(name => name !== "this" || isObject(values.this));
  }

  /** Returns the innermost environment that declares `name`, or null. */
  find(name: string): Environment | null {
    if (Object.hasOwn(this.read(), name)) return this;
    return this.outer?.find(name) ?? null;
  }
}

/** The values of an environment's variables. */
export class Bindings {
  constructor(readonly environment: Environment) {}
}

/** A decoded environment, backed by a real JavaScript scope. */
export class BuiltEnvironment extends Environment {
  private handle: ScopeHandle | null = null;
  private readonly named: readonly string[];

  constructor(names: readonly string[], outer: BuiltEnvironment | null) {
    super(() => this.open().read(), outer);
    this.named = names;
  }

  override names(): string[] {
    return [...this.named];
  }

  /**
   * Evaluates a function's source in this scope. The first function is compiled with the scope; later ones use eval.
   *
   * @throws SyntaxError, or any error thrown by a class body
   */
  build(text: string, strict: boolean): unknown {
    if (this.handle === null && this.outer === null) {
      const { handle, first } = compile(this.named, text, strict);
      this.handle = handle;
      return first;
    }
    return this.open().evaluate(text, strict);
  }

  assign(values: readonly unknown[]): void {
    this.open().assign(values);
  }

  private open(): ScopeHandle {
    this.handle ??=
      this.outer === null
        ? compile(this.named, "null", true).handle
        : nestedScope(this.named, this.outer as BuiltEnvironment);
    return this.handle;
  }
}

export function isObject(value: unknown): value is object {
  return (typeof value === "object" && value !== null) || typeof value === "function";
}
