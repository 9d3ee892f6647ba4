/** Parses the parts of Bun's command line that matter for starting workers. */

const names = (list: string): ReadonlySet<string> => new Set(list.trim().split(/\s+/));

/** Flags that take a value and are passed on to workers, because they affect how modules are loaded or run. */
const SHARED_WITH_VALUE = names(`
  --conditions --console-depth --define -d --disable-warning --dns-result-order --drop --extension-order --feature
  --install --jsx-factory --jsx-fragment --jsx-import-source --jsx-runtime --loader -l --main-fields
  --max-http-header-size --port --redirect-warnings --title --tsconfig-override --unhandled-rejections --user-agent
`);

/** Flags that are passed on to workers and never consume the next word. Any value is attached with `=`. */
const SHARED = names(`
  --config -c --experimental-http2-fetch --experimental-http3-fetch --experimental-stream-iter --expose-gc -i
  --ignore-dce-annotations --insecure-http-parser --jsx-side-effects --no-addons --no-deprecation --no-ffi-cc
  --no-install --no-macros --no-warnings --pending-deprecation --prefer-latest --prefer-offline --preserve-symlinks
  --smol --stack-trace-limit --throw-deprecation --tls-max-v1.2 --tls-max-v1.3 --tls-min-v1.0 --tls-min-v1.1
  --tls-min-v1.2 --tls-min-v1.3 --trace-deprecation --trace-warnings --use-bundled-ca --use-openssl-ca
  --use-system-ca --zero-fill-buffers
`);

/** The order in which Bun runs preloaded modules: `--preload` first, then `--require`, then `--import`. */
const PRELOAD_RANKS: ReadonlyMap<string, number> = new Map([
  ["--preload", 0],
  ["-r", 0],
  ["--require", 1],
  ["--import", 2],
]);

/** Flags that workers don't get, listed so that the parser does not mistake their value for a flag or the script. */
const OTHERS_WITH_VALUE = names("--cwd --env-file --eval -e --print -p --test-name-pattern -t");

export interface BunFlags {
  /**
   * The flags passed on to workers. Excludes unknown flags and those specific to one process or its entry point, such
   * as `--inspect`, `--watch`, `--cpu-prof` and `--eval`.
   */
  readonly shared: string[];
  /** The specifiers of preloaded modules. */
  readonly preloads: string[];
  /** The words that are not flags: the subcommand, the script and its arguments. */
  readonly positionals: string[];
}

export function parseBunFlags(words: readonly string[]): BunFlags {
  const shared: string[] = [];
  const preloads: string[][] = [[], [], []];
  const positionals: string[] = [];
  for (let i = 0; i < words.length; i++) {
    const word = words[i]!;
    const [, name, attached] = /^(--[^=]+|-[^-])=?(.+)?/s.exec(word) ?? [];
    if (name === undefined) {
      positionals.push(word);
      continue;
    }
    const takesNext = word === name && [SHARED_WITH_VALUE, PRELOAD_RANKS, OTHERS_WITH_VALUE].some(set => set.has(name));
    const value = takesNext ? words[++i] : attached;
    if (takesNext && value === undefined) break;
    const rank = PRELOAD_RANKS.get(name);
    if (rank !== undefined) preloads[rank]!.push(value ?? "");
    else if (SHARED.has(name) || SHARED_WITH_VALUE.has(name)) shared.push(word, ...(takesNext ? [value!] : []));
  }
  return { shared, preloads: preloads.flat(), positionals };
}
