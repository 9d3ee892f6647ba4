import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, realpathSync, renameSync, rmSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join, relative, sep } from "node:path";
import { PlatformError } from "../base/errors.ts";
import { now } from "../runtime/time/clock.ts";
import { sha256Hasher } from "../runtime/values/hash.ts";
import { coreInMemory } from "./memory-file.ts";
import { cacheDirectories, openTemporaryCache } from "./private-directory.ts";

/**
 * Flags for every compiler. _FORTIFY_SOURCE is omitted because it needs glibc functions, and the same library must run
 * on musl.
 */
export const FLAGS = [
  "-O2",
  "-std=c11",
  "-D_GNU_SOURCE",
  "-fPIC",
  "-fvisibility=hidden",
  "-fstack-protector-strong",
  "-pthread",
];

/**
 * Relocations are read-only after loading, and the stack is not executable. The library is never unloaded, which
 * Node.js would do when a Worker ends, although the core's threads and signal handlers are still in use.
 */
export const LINK_FLAGS = ["-Wl,-z,now", "-Wl,-z,relro", "-Wl,-z,noexecstack", "-Wl,-z,nodelete"];

/** The Debian, Fedora and Alpine packages of a C compiler. */
export const COMPILER_PACKAGES = { apt: "gcc libc6-dev", dnf: "gcc glibc-devel", apk: "gcc musl-dev" } as const;

/**
 * Compiles the files in parallel and links them. It is a shell script because `Store.open` cannot await subprocesses.
 * Its input has three fields per file: number, path, and progress text. Status 255 stops xargs at the first error.
 */
const SCRIPT = `set -e
xargs -0 -P "$JOBS" -n 3 sh -c 'printf %s "$2"; $COMPILER -I"$SOURCES" -I"$SOURCES/include" -c "$SOURCES/$1" -o "$0.o" >&2 || exit 255'
exec $COMPILER $LINK_FLAGS -shared -s -o libplasmid.so ./*.o`;

const MAX_OUTPUT_BYTES = 64 << 20;

/** The WebAssembly build uses the sources in this directory instead of the rest of `platform/`. */
const WASM = "platform/wasm/";

/** Lists the core's sources and headers for Linux or WebAssembly, in a stable order. */
export function coreSources(sources: string, system: "linux" | "wasm" = "linux"): string[] {
  const files = readdirSync(sources, { recursive: true, withFileTypes: true }).filter(entry => entry.isFile());
  return files
    .map(({ parentPath, name }) => join(parentPath, name))
    .filter(
      path =>
        path.endsWith(".h") || (path.endsWith(".c") && isFor(system, relative(sources, path).replaceAll(sep, "/"))),
    )
    .sort();
}

function isFor(system: "linux" | "wasm", file: string): boolean {
  return system === "linux" ? !file.startsWith(WASM) : file.startsWith(WASM) || !/^(platform|node)\//.test(file);
}

/**
 * Compiles the core from the package's sources, once per user and version. This takes a few seconds, and reports
 * progress on standard error.
 *
 * @param sources the package's `csrc` directory
 * @returns the path of the library
 * @throws PlatformError if there is no compiler or no directory for the library, or if compilation fails
 */
export function compiledCore(sources: string, target: string, environment = process.env): string {
  const hash = sha256Hasher().update([...FLAGS, ...LINK_FLAGS].join());
  for (const path of coreSources(sources)) hash.update(relative(sources, path)).update(readFileSync(path));
  const name = `${target}-${hash.digest("hex").slice(0, 32)}.so`;
  const libraryIn = (directory: string): string => {
    const library = join(directory, name);
    return existsSync(library) ? library : compile(sources, target, library, environment);
  };
  const [directory] = cacheDirectories("core", environment);
  if (directory !== undefined) return libraryIn(directory);
  using opened = openTemporaryCache();
  const inMemory = opened && coreInMemory(readFileSync(libraryIn(opened.path)));
  if (inMemory !== undefined) return inMemory;
  throw new PlatformError(
    `the package has no core for ${target}, and there is no private directory for a compiled one`,
    {},
    "Set XDG_CACHE_HOME to a directory that only you can write to.",
  );
}

/** Returns the progress text for file `index`. A terminal gets one line that updates; a log gets a line every 25%. */
function progressText(index: number, count: number): string {
  const line = `plasmid: compiling its core (first use only): ${Math.floor((100 * index) / count)}%`;
  if (process.stderr.isTTY) return `\r${line}`;
  return index % Math.ceil(count / 4) === 0 ? `${line}\n` : "";
}

function isInstalled(program: string): boolean {
  return (process.env.PATH ?? "").split(":").some(directory => existsSync(join(directory, program)));
}

function compile(sources: string, target: string, library: string, environment: NodeJS.ProcessEnv): string {
  const compiler = environment.CC || ["cc", "gcc", "clang"].find(isInstalled);
  if (compiler === undefined) {
    const { apt, dnf, apk } = COMPILER_PACKAGES;
    throw new PlatformError(
      `the package has no core for ${target}, and there is no C compiler to build it`,
      {},
      `Install a compiler: apt-get install ${apt}, dnf install ${dnf}, or apk add ${apk}.`,
    );
  }
  const started = now();
  const out = mkdtempSync(`${library}.`);
  try {
    const files = coreSources(sources).filter(path => path.endsWith(".c"));
    const jobs = files.map((path, i) => `${i}\0${relative(sources, path)}\0${progressText(i, files.length)}\0`);
    const { status, signal, stderr, error } = spawnSync("sh", ["-c", SCRIPT], {
      cwd: out,
      env: {
        ...environment,
        COMPILER: [compiler, ...FLAGS].join(" "),
        LINK_FLAGS: LINK_FLAGS.join(" "),
        JOBS: String(availableParallelism()),
        SOURCES: sources,
        // The usual directory may be read-only, or let other users replace the compiler's intermediate files.
        TMPDIR: out,
      },
      input: jobs.join(""),
      // Progress goes to standard error, because standard output belongs to the application.
      stdio: ["pipe", 2, "pipe"],
      maxBuffer: MAX_OUTPUT_BYTES,
    });
    if (process.stderr.isTTY) process.stderr.write("\r\x1b[K");
    if (signal && !error) {
      throw new PlatformError(
        `the build of the core for ${target} was interrupted by ${signal}`,
        {},
        "It takes longer than a test's usual timeout. Open a store once outside of the tests, or raise the timeout.",
      );
    }
    if (status !== 0) {
      const why = String(error ?? stderr)
        .trim()
        .split("\n")
        .slice(-20)
        .join("\n");
      throw new PlatformError(
        `${compiler} cannot build the core for ${target}:\n${why}`,
        {},
        "Install the headers of the C library, or set CC to another compiler.",
      );
    }
    // Another process may have built it concurrently. The files are equivalent, so either may win.
    renameSync(join(out, "libplasmid.so"), library);
  } finally {
    rmSync(out, { recursive: true, force: true });
  }
  const seconds = ((now() - started) / 1000).toFixed(0);
  const cached = realpathSync(library);
  process.stderr.write(`plasmid: compiled its core for ${target} in ${seconds} s, and cached it as ${cached}\n`);
  return library;
}
