/** The files of `deploy/`. spec/deploy/ runs them, and spec/server/routes/metrics.spec.ts tests the dashboard. */
import { expect, test } from "bun:test";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Glob, YAML } from "bun";
import { DCLinter } from "dclint";
import { validate } from "dockerfile-utils";
import { program } from "../src/cli/program.ts";
import { expand, type Manifest, manifestsOf, podsOf, serviceVariables } from "./deploy/kubernetes.ts";

const textOf = (file: string) => readFileSync(join(import.meta.dir, "..", "deploy", file), "utf8");

test("a linter finds no problems in the Dockerfile", () => {
  expect(validate(textOf("Dockerfile"))).toEqual([]);
});

test.skipIf(Bun.which("systemd-analyze") === null)("systemd finds no problems in the unit file", () => {
  const folder = mkdtempSync(join(tmpdir(), "plasmid-unit-"));
  try {
    const unit = join(folder, "plasmid.service");
    // systemd also checks that the program exists.
    writeFileSync(unit, textOf("plasmid.service").replaceAll("/usr/local/bin/plasmid", process.execPath));
    const { exitCode, stdout, stderr } = Bun.spawnSync(["systemd-analyze", "verify", unit]);
    expect({ exitCode, output: `${stdout}${stderr}` }).toEqual({ exitCode: 0, output: "" });
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test("the unit file leaves the workers to the server", () => {
  expect(textOf("plasmid.service").split("\n")).toContainValues(["KillMode=mixed", "OOMPolicy=continue"]);
});

test("the examples spill to a directory that the unit file shares with applications", () => {
  const shared = `/var/lib/${/^StateDirectory=(.+)$/m.exec(textOf("plasmid.service"))![1]}/`;
  const root = join(import.meta.dir, "..");
  const examples = [...new Glob("{deploy,docs}/**/*").scanSync(root)].flatMap(file => {
    const text = readFileSync(join(root, file), "utf8");
    const found = text.matchAll(/(?:--spill[ =]|\bspill = \["|PLASMID_SPILL(?:=|: |\s+value: )"?)(\/[\w/.-]+)/g);
    return [...found].map(([, path]) => ({ file, path: path! }));
  });
  expect(examples.map(({ file }) => file)).toContainValues(["deploy/node.toml", "docs/reference/configuration.md"]);
  expect(examples.filter(({ path }) => !path.startsWith(shared))).toEqual([]);
});

test("the Dockerfile, the unit file and the StatefulSet use existing commands and options", async () => {
  const dockerfile = [...textOf("Dockerfile").matchAll(/ \["\/usr\/local\/bin\/plasmid", (.*)\]$/gm)];
  const lines = [
    /^ExecStart=\S+ (.*)$/m.exec(textOf("plasmid.service"))![1]!.split(" "),
    ...dockerfile.map(match => JSON.parse(`[${match[1]}]`) as string[]),
    podsOf("cluster.yaml")[0]!.containers[0]!.lifecycle!.preStop!.exec!.command!.slice(1),
  ];
  expect(lines.map(([name]) => name)).toEqual(["serve", "ping", "serve", "drain"]);
  const { commands } = await program(["serve", "ping", "drain"]);
  for (const [name, ...words] of lines) {
    expect(commands.find(command => command.name() === name)!.parseOptions(words).unknown).toEqual([]);
  }
});

interface Service {
  image: string;
  command: string[];
  environment?: Record<string, string>;
}

/** Returns the cluster options that `plasmid serve` reads from these arguments and variables. */
function clusterOptions(args: string[], env: Record<string, string> = {}): Record<string, unknown> {
  const main = join(import.meta.dir, "..", "src", "cli", "main.ts");
  const { stdout, stderr } = Bun.spawnSync([process.execPath, main, "serve", ...args, "--print-config"], { env });
  expect(String(stderr)).toBe("");
  const found = String(stdout).matchAll(/^(cluster|advertise|listen|stores) = (.*?) {2}#/gm);
  return Object.fromEntries([...found].map(([, name, value]) => [name, JSON.parse(value!)]));
}

test("a linter finds no problems in the Compose file", () => {
  const quiet = { rules: {}, quiet: true, debug: false, exclude: [] };
  const found = new DCLinter(quiet).lintFiles([join(import.meta.dir, "..", "deploy", "compose.yaml")], false);
  expect(found.flatMap(({ messages }) => messages.map(({ line, message }) => `${line}: ${message}`))).toEqual([]);
});

test("the server accepts the options of the nodes in the Compose file", () => {
  const { services } = YAML.parse(textOf("compose.yaml")) as { services: Record<string, Service> };
  const nodes = Object.entries(services).filter(([, { image }]) => image === "plasmid");
  expect(nodes.map(([name]) => name)).toEqual(["first", "second"]);
  for (const [name, { command, environment }] of nodes) {
    expect(clusterOptions(command, environment)).toEqual({
      stores: ["features"],
      listen: "0.0.0.0:7420",
      cluster: "redis://directory/0",
      advertise: `${name}:7420`,
    });
  }
});

test("the server accepts the example configuration of a node", () => {
  const options = clusterOptions(["--config", join(import.meta.dir, "..", "deploy", "node.toml")]);
  expect(options).toMatchObject({ stores: ["features"], listen: "10.0.0.1:7420" });
});

/** Validates a manifest against Kubernetes' OpenAPI schema, and returns the problems. */
async function schemaProblems(manifest: Manifest): Promise<string[]> {
  const { apiVersion, kind } = manifest;
  // bun-ignore TS100064
  const { [kind]: Model } = await import(`kubernetes-models/${apiVersion}/${kind}`);
  // The validator permits unknown fields, but never reads them. So report each field that it has not read.
  const unread = new Set<string>();
  const watched = (value: unknown, path: string): unknown => {
    if (typeof value !== "object" || value === null) return value;
    if (Array.isArray(value)) return value.map((item, i) => watched(item, `${path}[${i}]`));
    const fields = Object.entries(value).map(([key, field]) => {
      unread.add(`${path}.${key}`);
      return [key, watched(field, `${path}.${key}`)];
    });
    return new Proxy(Object.fromEntries(fields), {
      get(target, key: string) {
        unread.delete(`${path}.${String(key)}`);
        return target[key];
      },
    });
  };
  try {
    Model.prototype.validate.call(watched(manifest, kind));
  } catch (error) {
    return [(error as Error).message];
  }
  return [...unread].map(path => `unknown field ${path}`);
}

test.each(readdirSync(join(import.meta.dir, "..", "deploy", "kubernetes")))(
  "%s matches Kubernetes' schema",
  async file => {
    for (const manifest of manifestsOf(file)) expect(await schemaProblems(manifest)).toEqual([]);
  },
);

test("the schema check finds wrong types and misspelled fields", async () => {
  const problemsAfter = (from: string, to: string) =>
    schemaProblems(YAML.parse(textOf("kubernetes/sidecar.yaml").replace(from, to)) as Manifest);
  expect(await problemsAfter("replicas: 1", "replicas: one")).toEqual([expect.stringContaining("replicas")]);
  expect(await problemsAfter("fsGroup", "fsgroup")).toEqual([
    "unknown field Deployment.spec.template.spec.securityContext.fsgroup",
  ]);
});

test.each(["10.244.1.7", "fd00:10:244::7"])(
  "the server accepts the options of the Kubernetes manifests at %s",
  address => {
    const values = { "status.podIP": address, "metadata.name": "plasmid-0", "directory-password": "secret" };
    const containers = [podsOf("sidecar.yaml")[0]!.initContainers![0]!, podsOf("cluster.yaml")[0]!.containers[0]!];
    const options = containers
      .map(container => expand(container, values))
      .map(({ args, env }) => clusterOptions(args, { ...env, ...serviceVariables("plasmid-cluster", address, 7420) }));
    expect(options).toEqual([
      { stores: ["main"], listen: "[::]:7420" },
      {
        stores: ["features"],
        listen: "[::]:7420",
        cluster: "redis://default:***@plasmid-directory/0",
        advertise: `${address}:7420`,
      },
    ]);
  },
);
