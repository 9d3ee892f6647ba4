/** Callbacks that run when this process exits: normally, after an error, or on a signal. */

const callbacks: (() => void)[] = [];
const signals = { SIGHUP: 1, SIGINT: 2, SIGQUIT: 3, SIGTERM: 15 } as const;

/** Registers an exit callback. Callbacks run in reverse order of registration. */
export function onExit(callback: () => void): void {
  callbacks.push(callback);
}

/** Installs the exit and signal handlers. Call it before creating anything that needs cleanup. */
export function installCleanup(onSignal: (name: string) => void): void {
  process.on("exit", () => {
    for (let callback = callbacks.pop(); callback; callback = callbacks.pop()) {
      try {
        callback();
      } catch (error) {
        process.exitCode = 1;
        console.error("cleanup failed:", error instanceof Error ? error.message : error);
      }
    }
  });
  for (const [name, number] of Object.entries(signals)) {
    process.on(name, () => {
      onSignal(name);
      process.exit(128 + number);
    });
  }
}
