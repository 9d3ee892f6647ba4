import { dlopen } from "bun:ffi";
import { closeSync, openSync } from "node:fs";

const CLONE_NEWNET = 0x4000_0000;
const OWN_NAMESPACE = "/proc/thread-self/ns/net";

/**
 * A bridge without its own MAC address takes the lowest one of its ports. Adding a host could then cut the others off
 * from the hub until their ARP entries expire, which takes up to a minute.
 */
const HUB_MAC_ADDRESS = "02:00:00:00:00:01";

const openLibc = () =>
  dlopen("libc.so.6", {
    unshare: { args: ["i32"], returns: "i32" },
    setns: { args: ["i32", "i32"], returns: "i32" },
  }).symbols;

let system: { libc: ReturnType<typeof openLibc>; home: number } | undefined;

/** The system calls, and the namespace of the machine. They load at the first use, because that can fail. */
function systemOf(): NonNullable<typeof system> {
  system ??= { libc: openLibc(), home: openSync(OWN_NAMESPACE, "r") };
  return system;
}

function enter(namespace: number): void {
  if (systemOf().libc.setns(namespace, CLONE_NEWNET) !== 0) throw new Error("setns is refused");
}

/**
 * A network namespace without a name. Only a descriptor of this process and the programs in it keep it alive. So no two tests can collide,
 * and a killed test leaves none behind.
 */
export class Host implements Disposable {
  readonly address: string;
  readonly #descriptor: number;

  constructor(address: string) {
    this.address = address;
    const { libc, home } = systemOf();
    if (libc.unshare(CLONE_NEWNET) !== 0) throw new Error("this process may not make a network namespace");
    try {
      this.#descriptor = openSync(OWN_NAMESPACE, "r");
    } finally {
      enter(home);
    }
  }

  get path(): string {
    return `/proc/${process.pid}/fd/${this.#descriptor}`;
  }

  /** The address as it appears in a URL. */
  get hostname(): string {
    return this.address.includes(":") ? `[${this.address}]` : this.address;
  }

  /** The words before a command that runs on this host. The program keeps its process id, and ends with this process. */
  get launcher(): string[] {
    return ["nsenter", `--net=${this.path}`, "setpriv", "--pdeathsig", "KILL"];
  }

  /** Runs commands of `ip` on this host. */
  ip(...commands: string[]): void {
    const stdin = Buffer.from(`${commands.join("\n")}\n`);
    const { exitCode, stderr } = Bun.spawnSync([...this.launcher, "ip", "-batch", "-"], { stdin });
    if (exitCode !== 0) throw new Error(`ip fails: ${stderr.toString().trim()}`);
  }

  /** Makes a socket of `node:net` on this host. A socket stays in the namespace in which its thread has made it. */
  open<T>(make: () => T): T {
    const { home } = systemOf();
    // `node:net` makes some sockets at once, and others in the next tick.
    process.nextTick(enter, this.#descriptor);
    enter(this.#descriptor);
    try {
      return make();
    } finally {
      enter(home);
      process.nextTick(enter, home);
    }
  }

  [Symbol.dispose](): void {
    closeSync(this.#descriptor);
  }
}

/** Hosts with a cable each to one switch. The machine's own namespace gets no link, address or route. */
export class TestNetwork implements Disposable {
  /** The host that has the switch. */
  readonly hub: Host;
  readonly #prefix: string;
  readonly #hosts: Host[] = [];

  constructor(family: "IPv4" | "IPv6" = "IPv4") {
    this.#prefix = family === "IPv4" ? "198.18.0." : "fd00:10:244::";
    this.hub = new Host(`${this.#prefix}1`);
    try {
      this.hub.ip(`link add name switch address ${HUB_MAC_ADDRESS} type bridge`, ...setUp("switch", this.hub));
    } catch (error) {
      this.hub[Symbol.dispose]();
      throw error;
    }
  }

  add(): Host {
    const host = new Host(`${this.#prefix}${this.#hosts.length + 2}`);
    this.#hosts.push(host);
    const port = this.#portOf(host);
    this.hub.ip(
      `link add name ${port} type veth peer name cable netns ${host.path}`,
      `link set dev ${port} master switch up`,
    );
    host.ip(...setUp("cable", host));
    return host;
  }

  /** Takes the link of a host down. Its packets are lost in both directions, and no connection gets a reset. */
  unplug(host: Host): void {
    this.hub.ip(`link set dev ${this.#portOf(host)} down`);
  }

  plug(host: Host): void {
    this.hub.ip(`link set dev ${this.#portOf(host)} up`);
  }

  [Symbol.dispose](): void {
    for (const host of [...this.#hosts, this.hub]) host[Symbol.dispose]();
  }

  #portOf(host: Host): string {
    return `port${this.#hosts.indexOf(host)}`;
  }
}

function setUp(device: string, { address }: Host): string[] {
  // Duplicate address detection would make an IPv6 address unusable for a second.
  const subnet = address.includes(":") ? "64 nodad" : "24";
  return [`address add ${address}/${subnet} dev ${device}`, `link set dev ${device} up`, "link set dev lo up"];
}

let isPossible: boolean | undefined;

/** Whether this process can make a `TestNetwork`. If it cannot, the first call prints the reason. */
export function hasNamespaces(): boolean {
  if (isPossible !== undefined) return isPossible;
  try {
    using network = new TestNetwork();
    network.add();
    isPossible = true;
  } catch (error) {
    console.warn(`note: the nodes run on loopback, and no link goes down: ${(error as Error).message}`);
    isPossible = false;
  }
  return isPossible;
}
