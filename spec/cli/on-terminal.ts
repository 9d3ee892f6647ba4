import { directory } from "../store/fresh.ts";
import { COMMAND } from "./plasmid.ts";

const CTRL_C = "\u0003";

interface Session {
  variables?: Record<string, string>;
  /** `keys` are typed once the output satisfies this. */
  until?: (shown: string) => boolean;
  keys?: string;
  /** The words before the program's command line. */
  launcher?: readonly string[];
}

/** Runs the program on a terminal. Returns its exit code and its output there. */
export async function onTerminal(
  args: readonly string[],
  { variables = {}, until, keys = CTRL_C, launcher = [] }: Session = {},
): Promise<{ code: number; shown: string }> {
  let shown = "";
  let isTyped = false;
  const decoder = new TextDecoder();
  const ended = Promise.withResolvers<void>();
  // These variables turn styles off.
  const usual = { TERM: "xterm", CI: undefined, NO_COLOR: undefined, NODE_DISABLE_COLORS: undefined };
  const child = Bun.spawn([...launcher, ...COMMAND, ...args], {
    env: { ...process.env, ...usual, PLASMID_DIRECTORY: directory, ...variables },
    terminal: {
      cols: 100,
      rows: 30,
      data(terminal, bytes) {
        shown += decoder.decode(bytes, { stream: true });
        if (isTyped || !until?.(shown)) return;
        isTyped = true;
        terminal.write(keys);
      },
      exit: () => ended.resolve(),
    },
  });
  const code = await child.exited;
  child.terminal?.close();
  await ended.promise;
  return { code, shown };
}
