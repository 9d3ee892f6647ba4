/** The files of `deploy/`. spec/server/metrics.spec.ts tests the dashboard. */
import { expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { YAML } from "bun";
import { DCLinter } from "dclint";
import { validate } from "dockerfile-utils";
import { program } from "../src/cli/program.ts";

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

test("the Dockerfile and the unit file use existing commands and options", async () => {
  const dockerfile = [...textOf("Dockerfile").matchAll(/ \["\/usr\/local\/bin\/plasmid", (.*)\]$/gm)];
  const lines = [
    /^ExecStart=\S+ (.*)$/m.exec(textOf("plasmid.service"))![1]!.split(" "),
    ...dockerfile.map(match => JSON.parse(`[${match[1]}]`) as string[]),
  ];
  expect(lines.map(([name]) => name)).toEqual(["serve", "ping", "serve"]);
  const { commands } = await program(["serve", "ping"]);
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
