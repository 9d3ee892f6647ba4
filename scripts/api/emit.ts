import { readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, relative, resolve } from "node:path";
import ts from "typescript-5.9";
import { run } from "../command.ts";
import { root } from "../paths.ts";

/** An entry of the package: a subpath in `exports`. */
export interface Entry {
  /** The import specifier, such as `plasmid-store/codec`. */
  specifier: string;
  /** The base name of its generated files, such as `codec` or `index`. */
  name: string;
  /** The source file, relative to the checkout. */
  source: string;
}

/** The emitted type declarations of the package's modules. */
export interface Declarations {
  checker: ts.TypeChecker;
  /** Returns the declaration file for a source file. */
  file(source: string): ts.SourceFile;
  /** Returns the source file of a declaration, or undefined if it is from another package. */
  sourceOf(node: ts.Node): string | undefined;
}

/** The entries of package.json that are modules. */
export function packageEntries(): Entry[] {
  const { name: packageName, exports } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as {
    name: string;
    exports: Record<string, string | { bun: string }>;
  };
  return Object.entries(exports).flatMap(([subpath, target]) => {
    if (typeof target === "string") {
      if (!target.endsWith(".ts")) return [];
      throw new Error(`${subpath} in the exports of package.json needs the conditions types, bun and default.`);
    }
    const name = subpath === "." ? "index" : subpath.slice(2);
    return [{ specifier: join(packageName, subpath), name, source: join(target.bun).replace(/\.js$/, ".ts") }];
  });
}

const FLAGS = [
  ...["--ignoreConfig", "--declaration", "--emitDeclarationOnly", "--strict", "--skipLibCheck"],
  ...["--target", "esnext", "--lib", "esnext", "--types", "bun", "--module", "preserve"],
  ...["--moduleResolution", "bundler", "--allowImportingTsExtensions", "--resolveJsonModule", "--rootDir", root],
];

/** Emits the declarations of all modules that the entries need. */
export async function emitDeclarations(entries: readonly Entry[]): Promise<Declarations> {
  const directory = await mkdtemp(join(tmpdir(), "plasmid-types-"));
  try {
    const sources = entries.map(({ source }) => join(root, source));
    const tsc = join(root, "node_modules", "typescript", "bin", "tsc");
    const { code, output } = await run([process.execPath, tsc, ...FLAGS, "--outDir", directory, ...sources]);
    if (code !== 0) throw new Error(`The declarations cannot be emitted:\n${output}`);
    return read(directory, entries);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

// Loads the emitted declarations with TypeScript 5.9. Version 7 emits them ten times faster, but has no API yet.
function read(directory: string, entries: readonly Entry[]): Declarations {
  const pathOf = (source: string) => join(directory, source.replace(/\.ts$/, ".d.ts"));
  const options: ts.CompilerOptions = { noLib: true, types: [], target: ts.ScriptTarget.ESNext };
  const host = ts.createCompilerHost(options, true);
  host.readFile = path => expandErrorClasses(readFileSync(path, "utf8"));
  host.resolveModuleNameLiterals = (names, importer) =>
    names.map(({ text }) => {
      if (!text.startsWith(".")) return { resolvedModule: undefined };
      const resolvedFileName = resolve(importer, "..", text.replace(/\.ts$/, ".d.ts"));
      return { resolvedModule: { resolvedFileName, extension: ts.Extension.Dts } };
    });
  const program = ts.createProgram(
    entries.map(({ source }) => pathOf(source)),
    options,
    host,
  );
  const checker = program.getTypeChecker();
  return {
    checker,
    file: source => program.getSourceFile(pathOf(source))!,
    sourceOf: node => {
      const path = relative(directory, node.getSourceFile().fileName);
      return path.startsWith("..") ? undefined : path.replace(/\.d\.ts$/, ".ts");
    },
  };
}

/** Declares the errors that extend `withCode(…)` as plain classes, which read better in editors and in the reference. */
function expandErrorClasses(declarations: string): string {
  return declarations.replaceAll(/class (\w+) extends \1_base \{/g, (whole, name) => {
    const code = new RegExp(`const ${name}_base: CodedErrorClass<("\\w+")>`).exec(declarations)?.[1];
    const members = `readonly code: ${code};\nconstructor(what: string, context?: FailureContext, advice?: string);`;
    return code === undefined ? whole : `class ${name} extends StoreError {\n${members}`;
  });
}
