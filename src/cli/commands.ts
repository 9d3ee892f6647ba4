import type { Command } from "commander";

/** All commands, in help order. Loaded lazily, because each pulls in its own part of the library. */
export const COMMANDS: Readonly<Record<string, () => Promise<Command>>> = {
  ls: async () => (await import("./commands/ls.ts")).ls,
  get: async () => (await import("./commands/get.ts")).get,
  put: async () => (await import("./commands/put.ts")).put,
  rm: async () => (await import("./commands/rm.ts")).rm,
  pin: async () => (await import("./commands/pin.ts")).pin,
  unpin: async () => (await import("./commands/unpin.ts")).unpin,
  touch: async () => (await import("./commands/touch.ts")).touch,
  cp: async () => (await import("./commands/cp.ts")).cp,
  wait: async () => (await import("./commands/wait.ts")).wait,
  watch: async () => (await import("./commands/watch.ts")).watch,
  stat: async () => (await import("./commands/stat.ts")).stat,
  top: async () => (await import("./commands/top.ts")).top,
  holders: async () => (await import("./commands/holders.ts")).holders,
  channels: async () => (await import("./commands/channels.ts")).channels,
  save: async () => (await import("./commands/save.ts")).saveCommand,
  load: async () => (await import("./commands/load.ts")).loadCommand,
  resize: async () => (await import("./commands/resize.ts")).resize,
  fsck: async () => (await import("./commands/fsck.ts")).fsck,
  sweep: async () => (await import("./commands/sweep.ts")).sweep,
  destroy: async () => (await import("./commands/destroy.ts")).destroy,
  inspect: async () => (await import("./commands/inspect.ts")).inspect,
  bench: async () => (await import("./commands/bench.ts")).bench,
  serve: async () => {
    // SIGHUP (reload settings) would kill the process while the server loads. Ignore it: the settings are not read yet.
    process.on("SIGHUP", () => {});
    return (await import("./commands/serve.ts")).serve;
  },
  ping: async () => (await import("./commands/ping.ts")).ping,
  nodes: async () => (await import("./commands/nodes.ts")).nodes,
  locate: async () => (await import("./commands/locate.ts")).locate,
  drain: async () => (await import("./commands/drain.ts")).drain,
  tasks: async () => (await import("./commands/tasks.ts")).tasks,
  actors: async () => (await import("./commands/actors.ts")).actors,
  completion: async () => (await import("./commands/completion.ts")).completion,
};
