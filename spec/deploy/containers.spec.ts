/** The package and the executable in emulated containers, as the files of `deploy/` describe them. */
import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import {
  chmodSync,
  chownSync,
  cpSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { YAML } from "bun";
import { root } from "../../scripts/paths.ts";
import { compileBinary } from "../../scripts/release/executable.ts";
import type { TargetName } from "../../scripts/release/prebuild.ts";
import { directoryProgram } from "../../scripts/tools/redis.ts";
import { targetName } from "../../src/native/platform.ts";
import { selfSigned, withoutOpenssl } from "../support/certificate.ts";
import { withoutDirectory } from "../support/directory.ts";
import { type Host, TestNetwork } from "../support/network.ts";
import { copyPackage } from "../support/package.ts";
import { temporaryFolder } from "../support/program.ts";
import { Pod, podsOf, writeSecret } from "./kubernetes.ts";
import { type Mount, Runtime, withoutContainers } from "./runtime.ts";

const textOf = (file: string) => readFileSync(join(root, "deploy", file), "utf8");
const DOCKERFILE = textOf("Dockerfile");
const [ENTRYPOINT, CMD, HEALTHCHECK] = [/^ENTRYPOINT (.*)/m, /^CMD (.*)/m, /^HEALTHCHECK .* CMD (.*)/m].map(pattern =>
  JSON.parse(pattern.exec(DOCKERFILE)![1]!),
) as [string[], string[], string[]];

const TOKEN = "the-token-of-this-test";
const TOKENS = `write ${TOKEN}\nnode the-secret-of-this-test`;
const PACKAGE = "/node_modules/plasmid-store";

setDefaultTimeout(300_000);

const bun = (program: string) => ["bun", "--no-install", "-e", program];
const open = (name: string) => `import { Store } from "plasmid-store"; using store = Store.open("${name}");`;
const put = (store: string) => bun(`${open(store)} store.put("kept", { name: "a", pin: true });`);
const get = (store: string) => ["plasmid", "get", "a", "--store", store, "--json"];

let folder: ReturnType<typeof temporaryFolder>;
let image: Mount[];

/** Returns the status of each URL, as seen from a host. */
function statusesOf(runtime: Runtime, host: Host, urls: string[], token = TOKEN): Promise<string> {
  const init = JSON.stringify({ headers: { authorization: `Bearer ${token}` }, tls: { rejectUnauthorized: false } });
  const program = `const all = await Promise.all(${JSON.stringify(urls)}.map(url => fetch(url, ${init})));
    console.log(all.map(({ status }) => status).join());`;
  return runtime.run(bun(program), { host });
}

/** Returns an /etc/hosts that stands in for the runtime's DNS. */
function hostsFile(runtime: Runtime, hosts: Record<string, Host>): Mount {
  const source = join(runtime.volume(0o755), "hosts");
  const lines = Object.entries(hosts).map(([name, { address }]) => `${address} ${name}\n`);
  writeFileSync(source, lines.join(""));
  return { source, target: "/etc/hosts" };
}

describe.skipIf(withoutContainers)("in a container", () => {
  beforeAll(async () => {
    folder = temporaryFolder("image");
    const [copy, binary] = [join(folder.path, "package"), join(folder.path, "plasmid")];
    copyPackage(copy);
    symlinkSync(join(root, "node_modules"), join(copy, "node_modules"));
    await compileBinary(targetName() as TargetName, copy, binary);
    rmSync(join(copy, "node_modules"));
    mkdirSync(join(copy, "node_modules"));
    const programs = { plasmid: binary, bun: process.execPath, "valkey-server": directoryProgram() };
    image = Object.entries(programs).flatMap(([name, source]) =>
      source === null ? [] : { source, target: `/usr/local/bin/${name}`, options: "ro" },
    );
  });
  afterAll(() => folder[Symbol.dispose]());

  /** The mounts of an image that has the package installed. */
  const installed = (options = "ro", source = join(folder.path, "package")): Mount[] => [
    { source, target: PACKAGE, options },
    { source: join(root, "node_modules"), target: `${PACKAGE}/node_modules`, options: "ro" },
  ];

  const TEMPORARY_DIRECTORIES: [string, (runtime: Runtime) => Mount[]][] = [
    ["read-only", () => []],
    ["an emptyDir", runtime => [{ source: runtime.volume(0o777), target: "/tmp" }]],
    ["noexec", runtime => [{ source: runtime.volume(0o1777), target: "/tmp", options: "noexec" }]],
  ];

  describe.each(TEMPORARY_DIRECTORIES)("whose /tmp is %s", (_, temporary) => {
    test("the executable serves a store, and its threads share one copy of the core", async () => {
      await using runtime = new Runtime(image);
      const options = { mounts: [...temporary(runtime), { source: runtime.volume(0o777), target: "/dev/shm" }] };
      const server = runtime.start([...ENTRYPOINT, ...CMD], options);
      await server.printed(" ready ");
      await runtime.run(["sh", "-c", "echo hello | plasmid put a --store main --pin"], options);
      // The housekeeping thread answers listings.
      const listing = `const url = "http://localhost/v1/stores/main/objects";
        console.log(await (await fetch(url, { unix: "/dev/shm/plasmid-1000/serve.sock" })).text());`;
      expect(await runtime.run(bun(listing), options)).toContain('"name":"a"');
      const inodes = readFileSync(`/proc/${server.pid}/maps`, "utf8").match(/\d+(?= +\/memfd:libplasmid)/g);
      expect(new Set(inodes).size).toBe(1);
      expect(await server.stop()).toBe(0);
    });

    test("an application with the preload stores a closure", async () => {
      await using runtime = new Runtime([...image, ...installed()]);
      const app = runtime.volume(0o755);
      writeFileSync(
        join(app, "main.ts"),
        `import { Store } from "plasmid-store";
        using store = Store.open("main", { code: true });
        const multiplier = (factor: number) => (x: number) => x * factor;
        console.log(store.peek(store.put(multiplier(2)))(21));`,
      );
      const mounts = [...temporary(runtime), { source: app, target: "/app", options: "ro" }];
      expect(await runtime.run(["bun", "--preload", "plasmid-store/capture", "/app/main.ts"], { mounts })).toBe("42");
    });
  });

  test("the package loads its core from a noexec volume", async () => {
    await using runtime = new Runtime([...image, ...installed("ro,noexec")]);
    expect(await runtime.run(bun(`${open("main")} console.log(store.peek(store.put(7)));`))).toBe("7");
  });

  test("a git install compiles its core once in an emptyDir, but never uses another user's directory", async () => {
    const sources = join(folder.path, "sources");
    for (const part of ["src", "csrc", "package.json"])
      cpSync(join(root, part), join(sources, part), { recursive: true });
    mkdirSync(join(sources, "node_modules"));
    await using runtime = new Runtime([...image, ...installed("ro", sources)]);
    const temporary = runtime.volume(0o777);
    // Optimizing would only make the test slower.
    const cc = join(runtime.volume(0o755), "cc");
    writeFileSync(cc, '#!/bin/sh\nexec cc "$@" -O0\n', { mode: 0o755 });
    const mounts = [
      { source: temporary, target: "/tmp", options: "noexec" },
      { source: cc, target: "/opt/cc" },
    ];
    const run = () => runtime.run(bun(`${open("main")} console.log("opened");`), { mounts, env: { CC: "/opt/cc" } });
    expect(await run()).toContain("cached it as /tmp/plasmid-core-1000/");
    expect(await run()).toBe("opened");

    const cache = join(temporary, "plasmid-core-1000");
    chownSync(cache, 1001, 1001);
    chmodSync(cache, 0o777);
    await expect(run()).rejects.toThrow("no private directory");
    chownSync(cache, 1000, 1000);
    chmodSync(cache, 0o700);
    renameSync(cache, join(temporary, "moved"));
    symlinkSync("moved", cache);
    await expect(run()).rejects.toThrow("no private directory");
  });

  test("the executable extracts nothing to a directory that another user could replace", async () => {
    await using runtime = new Runtime(image);
    const filesAfterRun = async (mode: number) => {
      const source = runtime.volume(mode);
      await runtime.start([...ENTRYPOINT, ...CMD], { mounts: [{ source, target: "/tmp" }] }).printed(" ready ");
      return [...new Bun.Glob("plasmid-core-1000/*").scanSync({ cwd: source, dot: true, onlyFiles: false })].length;
    };
    expect([await filesAfterRun(0o1777), await filesAfterRun(0o777)]).toEqual([1, 0]);
  });

  test.skipIf(withoutOpenssl)("the token and TLS key may be a Secret under fsGroup, which SIGHUP reloads", async () => {
    using network = new TestNetwork();
    await using runtime = new Runtime(image);
    const { key, text } = selfSigned(runtime.volume(0o700));
    const secret = runtime.volume(0o3777);
    const write = (token: string) =>
      writeSecret(secret, { token, key: readFileSync(key, "utf8"), cert: text }, 0o440, 2000);
    write(TOKEN);
    const flags = "--listen=0.0.0.0:7420 --token-file=/secret/token --tls-key=/secret/key --tls-cert=/secret/cert";
    const [host, mounts] = [network.hub, [{ source: secret, target: "/secret", options: "ro" }]];
    const server = runtime.start([...ENTRYPOINT, ...CMD, ...flags.split(" ")], { host, mounts, group: 2000 });
    await server.printed(" ready ");
    const status = (token: string) => statusesOf(runtime, host, ["https://127.0.0.1:7420/v1/stores"], token);
    expect(await status(TOKEN)).toBe("200");
    write(`${TOKEN}-rotated`);
    server.signal("SIGHUP");
    await server.printed("reloaded");
    expect([await status(TOKEN), await status(`${TOKEN}-rotated`)]).toEqual(["401", "200"]);
  });

  /** Converts Docker's `SOURCE:TARGET[:OPTIONS]`. `host` stands in for the paths of the host; a named volume fails. */
  function dockerMount(volume: string, host: Record<string, string>): Mount {
    const [source, target, options = "rw"] = volume.split(":") as [string, string, string?];
    expect(Object.keys(host)).toContain(source);
    return { source: host[source]!, target, options };
  }

  test("the Dockerfile's commands start a healthy server, whose store on the host outlives it", async () => {
    await using runtime = new Runtime([...image, ...installed()]);
    const commands = DOCKERFILE.match(/docker run .*/g)!;
    expect(commands.map(command => /-v (\S+)/.exec(command)?.[1])).toEqual(["/dev/shm:/dev/shm", undefined]);
    await runtime.start([...ENTRYPOINT, ...CMD]).printed(" ready ");

    const options = { mounts: [{ source: runtime.volume(0o1777), target: "/dev/shm", options: "noexec" }] };
    const server = runtime.start([...ENTRYPOINT, ...CMD], options);
    await server.printed(" ready ");
    expect(await runtime.run(HEALTHCHECK, options)).toContain("is ready");
    await runtime.run(put("main"), options);
    expect(await server.stop()).toBe(0);
    expect(await runtime.run(get("main"), options)).toBe('"kept"');
  });

  test.skipIf(withoutDirectory)("the nodes of compose.yaml keep their stores when all containers restart", async () => {
    type Service = { command: string[]; environment: Record<string, string>; volumes: string[] };
    const { services } = YAML.parse(textOf("compose.yaml")) as { services: Record<string, Service> };
    using network = new TestNetwork();
    const hosts = { directory: network.hub, first: network.add(), second: network.add() };
    await using runtime = new Runtime([...image, ...installed()]);
    const paths = { "/dev/shm": runtime.volume(0o1777), "./tokens": join(runtime.volume(0o755), "tokens") };
    writeFileSync(paths["./tokens"], TOKENS, { mode: 0o600 });
    chownSync(paths["./tokens"], 1000, 1000);
    const optionsOf = (name: "first" | "second") => ({
      host: hosts[name],
      env: services[name]!.environment,
      mounts: [hostsFile(runtime, hosts), ...services[name]!.volumes.map(volume => dockerMount(volume, paths))],
    });
    const up = async () => {
      // Valkey's image turns protected mode off.
      const directory = runtime.start([...services.directory!.command, "--protected-mode", "no"], {
        host: hosts.directory,
      });
      await directory.printed("Ready to accept");
      const nodes = (["first", "second"] as const).map(name =>
        runtime.start([...ENTRYPOINT, ...services[name]!.command], optionsOf(name)),
      );
      for (const node of nodes) await node.printed(" ready ");
      return [...nodes, directory];
    };
    const containers = await up();
    await runtime.run(put("features"), optionsOf("first"));
    for (const container of containers) expect(await container.stop()).toBe(0);
    await up();
    expect(await runtime.run(HEALTHCHECK, optionsOf("second"))).toContain("is ready");
    expect(await runtime.run(get("features"), optionsOf("first"))).toBe('"kept"');
    await expect(runtime.run(get("features"), optionsOf("second"))).rejects.toThrow("exited with 1");
  });

  const FAMILIES: ("IPv4" | "IPv6")[] = ["IPv4", "IPv6"];

  test.each(FAMILIES)(
    "the %s pod of sidecar.yaml passes its probes, and its application shares the store",
    async family => {
      using network = new TestNetwork(family);
      await using runtime = new Runtime([...image, ...installed()]);
      const [spec] = podsOf("sidecar.yaml");
      const [sidecar, app] = [spec!.initContainers![0]!, spec!.containers[0]!];
      const pod = new Pod(runtime, spec!, { name: "app", host: network.add(), secret: { tokens: `read ${TOKEN}` } });
      await pod.start(sidecar, ENTRYPOINT).printed('"ready"');
      const probes = [sidecar.startupProbe!, sidecar.livenessProbe!].map(probe => pod.urlOf(sidecar, probe));
      const others = ["/metrics", "/v1/stores"].map(path => new URL(path, probes[0]).href);
      expect(await statusesOf(runtime, network.hub, [...probes, ...others])).toBe("200,200,200,421");
      await pod.exec(app, put("main"));
      expect(await pod.exec(sidecar, get("main"))).toBe('"kept"');
    },
  );

  const clusterTest = test.skipIf(withoutDirectory).each(FAMILIES);

  clusterTest("an %s pod of cluster.yaml hands its objects over before it is deleted", async family => {
    using network = new TestNetwork(family);
    await using runtime = new Runtime([...image, ...installed()]);
    const [nodeSpec, directorySpec] = podsOf("cluster.yaml");
    const node = nodeSpec!.containers[0]!;
    const hosts = {
      "plasmid-directory": network.hub,
      "plasmid-0.plasmid": network.add(),
      "plasmid-1.plasmid": network.add(),
    };
    const shared = {
      secret: { tokens: TOKENS, "directory-password": "password" },
      mounts: [hostsFile(runtime, hosts)],
    };
    const directory = new Pod(runtime, directorySpec!, { ...shared, name: "directory", host: network.hub });
    await directory.start(directorySpec!.containers[0]!).printed("Ready to accept");
    const podOf = (name: "plasmid-0" | "plasmid-1") =>
      new Pod(runtime, nodeSpec!, { ...shared, name, host: hosts[`${name}.plasmid`] });
    const [staying, leaving] = [podOf("plasmid-0"), podOf("plasmid-1")];
    await staying.start(node, ENTRYPOINT).printed('"ready"');
    const server = leaving.start(node, ENTRYPOINT);
    await server.printed('"ready"');
    const probes = [node.startupProbe!, node.livenessProbe!, node.readinessProbe!].map(probe =>
      leaving.urlOf(node, probe),
    );
    expect(await statusesOf(runtime, network.hub, probes)).toBe("200,200,200");
    const ping = "plasmid ping --url http://plasmid-1.plasmid:7420 --token-file /etc/plasmid/tokens --timeout 1m";
    expect(await staying.exec(node, ping.split(" "))).toContain("is ready");

    const connect = 'import { connect } from "plasmid-store/cluster"; using node = await connect("features");';
    // Large enough for the core's threads to transfer it.
    const value = '{ text: "kept", bytes: new Uint8Array(8 << 20).fill(7) }';
    await leaving.exec(
      node,
      bun(`${connect} await node.store.putAsync(${value}, { name: "a", pin: "name", anywhere: true });`),
    );
    const nodes = await staying.exec(node, ["plasmid", "nodes", "--json"]);
    expect(nodes).toContain(`"http://${hosts["plasmid-1.plasmid"].hostname}:7420"`);
    expect(await leaving.exec(node, node.lifecycle!.preStop!.exec!.command!)).toContain("safe to switch this node off");
    expect(await statusesOf(runtime, network.hub, probes)).toBe("200,200,503");
    expect(await server.stop()).toBe(0);
    const read = 'const { text, bytes } = await node.get("a", { anywhere: true }); console.log(text, bytes.at(-1));';
    expect(await staying.exec(node, bun(`${connect} ${read}`))).toBe("kept 7");
  });
});
