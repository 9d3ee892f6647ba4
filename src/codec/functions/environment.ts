import { isObject } from "../classes/intrinsics.ts";
import { buildStandalone, type CompiledScope, scopeSource } from "./factory.ts";
import { LINK, unlinkedImports } from "./live-imports.ts";
import { type Captures, capturesOf, outers, scopes } from "./runtime.ts";
import { sharedVariablesOf } from "./shared-variables.ts";

/**
 * The variables that functions close over. They are encoded in two parts: first the names, so that functions can be
 * created in the scope, then the values (`bindings`), which may contain those functions.
 */
export class Environment {
  readonly bindings: Bindings = new Bindings(this);
  private cells: ReadonlyMap<string, object> | undefined;
  private unlinked: ReadonlyMap<string, string> | undefined;

  constructor(
    readonly captures: () => object,
    readonly outer: Environment | null,
  ) {}

  /** Returns the variables' current values, with the links that the thunk lacks. */
  read(): Readonly<Record<string, unknown>> {
    let values = this.captures() as Record<string, unknown>;
    if (!isObject(values)) return values;
    this.unlinked ??= unlinkedImports(values);
    for (const name of this.unlinked.keys()) values = { ...values, [LINK + name]: null };
    return values;
  }

  /** Returns the expression that replaces each shared variable or reassigned import in the source of a function. */
  accesses(): Map<string, string> {
    this.read();
    const accesses = new Map(this.unlinked);
    for (const name of this.shared().keys()) accesses.set(name, `${name}.$shared`);
    return accesses;
  }

  /** Returns the variable names. Omits `this` unless it is an object; decoded functions get a default `this`. */
  names(): string[] {
    const values = this.read();
    return Object.keys(values).filter(name => name !== "this" || isObject(values.this));
  }

  /** Returns the cell of each variable that is sent in a box. Only thunks of the preload have such variables. */
  shared(): ReadonlyMap<string, object> {
    this.cells ??= sharedVariablesOf(this.captures);
    return this.cells;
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
  private handle: CompiledScope | null = null;
  private readonly named: readonly string[];

  constructor(names: readonly string[], outer: BuiltEnvironment | null) {
    super(() => this.open().read(), outer);
    this.named = names;
  }

  override names(): string[] {
    return [...this.named];
  }

  /** Its functions use boxes already, and its values may not be decoded yet. */
  override shared(): ReadonlyMap<string, object> {
    return new Map();
  }

  /**
   * Evaluates a function's source in this scope. The first function is compiled with the scope; later ones use eval.
   *
   * @throws SyntaxError, or any error thrown by a class body
   */
  build(text: string, strict: boolean): unknown {
    if (this.handle === null && this.outer === null) {
      this.handle = buildStandalone(scopeSource(this.named, text, strict), false) as CompiledScope;
      return this.handle.first;
    }
    return this.open()[strict ? "strict" : "sloppy"].call(undefined, `(${text}\n)`);
  }

  assign(values: readonly unknown[]): void {
    this.open().assign(values);
  }

  private open(): CompiledScope {
    const outer = (this.outer as BuiltEnvironment | null) ?? { build: buildStandalone };
    this.handle ??= outer.build(scopeSource(this.named), false) as CompiledScope;
    return this.handle;
  }
}

const environments = new WeakMap<Captures, Environment>();

/** Returns the cached Environment for a captures thunk. */
export function environmentOf(captures: Captures): Environment {
  return environments.getOrInsertComputed(captures, () => {
    const outer = outers.get(captures);
    return new Environment(captures, outer === undefined ? null : environmentOf(outer));
  });
}

/** Whether a value is a thunk returned by `scope`. */
export function isScope(value: unknown): value is Captures {
  return typeof value === "function" && scopes.has(value as Captures);
}

/** Returns a function's captured environment, or null if none was declared. */
export function captured(fn: Function): Environment | null {
  const captures = capturesOf.get(fn);
  return captures === undefined ? null : environmentOf(captures);
}

/** Registers a decoded environment under its own thunk, so that it can be encoded again. */
export function adopt<E extends Environment>(environment: E): E {
  environments.set(environment.captures, environment);
  scopes.add(environment.captures);
  return environment;
}
