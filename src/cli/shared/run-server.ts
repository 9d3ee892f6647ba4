import { printableLines } from "../../base/text/printable.ts";
import { startTimeout } from "../../runtime/time/clock.ts";
import { Log } from "../../server/process/log.ts";
import { Supervisor } from "../../server/process/supervisor.ts";
import { VERSION_INFO } from "../../server/process/version.ts";
import { PlasmidServer } from "../../server/server.ts";
import { keyOf, SETTINGS } from "../../server/settings/list.ts";
import {
  type CommandLine,
  collectSettings,
  printSettings,
  resolveSettings,
  type ServeSettings,
  shownSettings,
} from "../../server/settings/resolve.ts";
import { OccupiedError, SettingsError } from "../../server/settings/settings-error.ts";
import { LOG_DRAIN_TIMEOUT_MS } from "../../server/timeouts.ts";
import { Failure, UsageError } from "./command.ts";
import { printJson, sanitized, write } from "./output.ts";

/** The action of `plasmid serve`. Only Bun can load this module. */
export async function runServer(names: string[], options: Record<string, unknown>): Promise<void> {
  try {
    const line: CommandLine = { stores: names.length > 0 ? names : undefined };
    for (const setting of SETTINGS) if (setting.name !== "stores") line[setting.name] = options[keyOf(setting)];
    if (options.json && !options.printConfig) line.log ??= "json";
    const collect = () => collectSettings(line, options.config as string | undefined, process.env);
    const given = collect();
    const resolved = resolveSettings(given);
    if (options.printConfig && options.json) return printJson(shownSettings(given));
    if (options.printConfig) return write(Buffer.from(printableLines(printSettings(given))));
    await run(resolved, () => resolveSettings(collect()));
  } catch (error) {
    if (error instanceof OccupiedError) throw new Failure(error.message);
    throw error instanceof SettingsError ? new UsageError(error.message) : error;
  }
}

/** Starts the server, and resolves once a signal has stopped it. `read` reloads the settings. */
async function run(settings: ServeSettings, read: () => ServeSettings): Promise<void> {
  const log = new Log(settings.log, (text, stream, onWritten) => process[stream].write(sanitized(text), onWritten));
  // Without a listener, writing to a closed log pipe would set the exit code to 1.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => {});
  // The runtime's own listener would print lines that are not in the log's format.
  process
    .removeAllListeners("warning")
    .on("warning", ({ message, code }: NodeJS.ErrnoException) =>
      log.write("warning", { ...(code && { code }), reason: message }),
    );
  const signal = Promise.withResolvers<string>();
  // Use `once`, so that sending the same signal again kills the process immediately.
  for (const name of ["SIGTERM", "SIGINT"] as const) process.once(name, () => signal.resolve(name));
  const supervisor = new Supervisor();
  // Act on signals only after startup has completed. Exiting halfway would leave the socket file behind.
  const starting = PlasmidServer.start(settings, log);
  const reload = async () => {
    supervisor.reloading();
    try {
      const needRestart = await (await starting).reload(read());
      log.write("reloaded", needRestart.length > 0 ? { unchangedUntilRestart: needRestart } : {});
    } catch (error) {
      log.write("not reloaded", { reason: (error as Error).message });
    }
    supervisor.ready();
  };
  let reloaded: Promise<unknown> = starting;
  process.on("SIGHUP", () => {
    reloaded = reloaded.then(reload, () => {});
  });
  const server = await starting;
  supervisor.ready();
  log.write("ready", { pid: process.pid, addresses: server.addresses, ...VERSION_INFO });
  log.write("stopping", { signal: await signal.promise });
  supervisor.stopping();
  await server.stop();
  log.write("stopped");
  // Output that nobody reads would keep the process alive.
  if (log.hasBacklog) startTimeout(() => process.exit(), LOG_DRAIN_TIMEOUT_MS).unref();
}
