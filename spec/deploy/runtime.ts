/** A container runtime made of namespaces and mounts: images, volumes, users and a read-only root. */
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { isAllowed, OWN_PIDS } from "../containers/container.ts";
import { TestFolder } from "../server/serve.ts";
import { type Host, hasNamespaces } from "../support/network.ts";
import { until } from "../support/until.ts";

/** Skips tests that need containers. They need root, and must be allowed to create namespaces and mounts. */
export const withoutContainers = process.getuid!() !== 0 || !isAllowed(OWN_PIDS) || !hasNamespaces();

export interface Mount {
  source: string;
  target: string;
  /** Such as "ro" or "noexec". */
  options?: string;
}

export interface ContainerOptions {
  mounts?: readonly Mount[];
  env?: Record<string, string>;
  /** The network namespace. By default, the container has no network. */
  host?: Host;
  /** Default 1000, as in the Dockerfile. */
  user?: number;
  /** A supplementary group, like `fsGroup`. */
  group?: number | undefined;
}

const IMAGE = ["/usr", "/bin", "/lib", "/lib64", "/etc/alternatives", "/dev/null", "/dev/urandom"].filter(existsSync);

/** Returns the shell commands that build a container's file system in the working directory. */
function mountScript(mounts: readonly Mount[]): string[] {
  const bind = ({ source, target, options = "rw" }: Mount) => {
    const [from, to, parent] = [source, `.${target}`, `.${dirname(target)}`].map(Bun.$.escape);
    const create = statSync(source).isDirectory() ? `mkdir -p ${to}` : `mkdir -p ${parent}; touch ${to}`;
    // Remount, or the mount would inherit the flags of the host's file system.
    return `${create}; mount --bind ${from} ${to}; mount -o remount,bind,exec,${options} ${to}`;
  };
  return [
    "mkdir -p proc tmp dev/shm",
    "mount -t proc proc proc",
    "mount -t tmpfs -o size=64m,noexec shm dev/shm",
    ...IMAGE.map(path => bind({ source: path, target: path, options: "ro" })),
    "mount -t tmpfs -o mode=755 programs usr/local/bin",
    ...mounts.map(bind),
    "mount -o remount,ro .",
  ];
}

/** A process with its own pids, a read-only root, no home directory and no privileges. */
export class Container implements AsyncDisposable {
  readonly #child: Bun.Subprocess<"ignore", "pipe", "pipe">;
  readonly #read: Promise<unknown>;
  /** Standard output and standard error so far. */
  output = "";

  constructor(root: string, command: readonly string[], options: ContainerOptions) {
    const { mounts = [], env = {}, host, user = 1000, group = user } = options;
    const variables = Object.entries({ PATH: "/usr/local/bin:/usr/bin:/bin", HOME: "/", ...env });
    const script = ["set -e", "umask 022", 'mount -t tmpfs -o mode=755 root "$0"', 'cd "$0"', ...mountScript(mounts)];
    this.#child = Bun.spawn(
      [
        ...(host?.launcher ?? ["unshare", "--net"]),
        ...[...OWN_PIDS, "sh", "-c", [...script, 'exec unshare --root=. "$@"'].join("\n"), root],
        ...["setpriv", `--reuid=${user}`, `--regid=${user}`, `--groups=${group}`, "--pdeathsig=KILL"],
        ...["env", "-i", ...variables.map(([name, value]) => `${name}=${value}`), ...command],
      ],
      { stdio: ["ignore", "pipe", "pipe"] },
    );
    this.#read = Promise.all(
      [this.#child.stdout, this.#child.stderr].map(async stream => {
        for await (const text of stream.pipeThrough(new TextDecoderStream())) this.output += text;
      }),
    );
  }

  /** Waits until the output contains the text. */
  async printed(text: string): Promise<void> {
    await until(() => this.output.includes(text) || this.#child.exitCode !== null);
    if (!this.output.includes(text)) throw new Error(`the container exited: ${(await this.exited()).output}`);
  }

  async exited(): Promise<{ code: number; output: string }> {
    await this.#read;
    return { code: await this.#child.exited, output: this.output.trim() };
  }

  /** The pid that the container's pid 1 has on the host. */
  get pid(): number {
    const { pid } = this.#child;
    return Number(/\d+/.exec(readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8"))![0]);
  }

  signal(name: NodeJS.Signals): void {
    process.kill(this.pid, name);
  }

  /** Sends SIGTERM, and returns the exit code. */
  async stop(): Promise<number> {
    this.signal("SIGTERM");
    return (await this.exited()).code;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.exited();
  }
}

/** Starts containers and creates volumes, and removes them all at the end. */
export class Runtime implements AsyncDisposable {
  readonly #folder = new TestFolder();
  readonly #root = join(this.#folder.path, "root");
  readonly #containers: Container[] = [];
  readonly #image: readonly Mount[];

  /** `image`: files that every container has. */
  constructor(image: readonly Mount[]) {
    this.#image = image;
    mkdirSync(this.#root);
  }

  /** Creates a directory that root owns. */
  volume(mode: number): string {
    const path = mkdtempSync(join(this.#folder.path, "volume-"));
    chmodSync(path, mode);
    return path;
  }

  start(command: readonly string[], options: ContainerOptions = {}): Container {
    const mounts = [...this.#image, ...(options.mounts ?? [])];
    const container = new Container(this.#root, command, { ...options, mounts });
    this.#containers.push(container);
    return container;
  }

  /** Runs a command that must succeed, and returns its output. */
  async run(command: readonly string[], options: ContainerOptions = {}): Promise<string> {
    const { code, output } = await this.start(command, options).exited();
    if (code !== 0) throw new Error(`${command.join(" ")} exited with ${code}: ${output}`);
    return output;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const container of this.#containers) await container[Symbol.asyncDispose]();
    this.#folder[Symbol.dispose]();
  }
}
