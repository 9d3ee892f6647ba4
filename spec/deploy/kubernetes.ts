/** Reads the manifests of deploy/kubernetes, and does a kubelet's part for their pods. */
import { chmodSync, chownSync, mkdtempSync, readFileSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { YAML } from "bun";
import type { IContainer, IPodSpec, IProbe, IVolume } from "kubernetes-models/v1";
import { root } from "../../scripts/paths.ts";
import type { Host } from "../support/network.ts";
import type { Container, ContainerOptions, Mount, Runtime } from "./runtime.ts";

export interface Manifest {
  apiVersion: string;
  kind: string;
  spec: { template?: { spec: IPodSpec } };
}

export function manifestsOf(file: string): Manifest[] {
  return [YAML.parse(readFileSync(join(root, "deploy", "kubernetes", file), "utf8"))].flat() as Manifest[];
}

export function podsOf(file: string): IPodSpec[] {
  return manifestsOf(file).flatMap(({ spec }) => spec.template?.spec ?? []);
}

/** Returns a container's variables and arguments with each `$(NAME)` expanded. `values` has pod fields and secret keys. */
export function expand({ env = [], command = [], args = [] }: IContainer, values: Record<string, string>) {
  const variables: Record<string, string> = {};
  const expanded = (text: string) => text.replace(/\$\((\w+)\)/g, (whole, name) => variables[name] ?? whole);
  for (const { name, value, valueFrom } of env)
    variables[name] = expanded(value ?? values[valueFrom!.fieldRef?.fieldPath ?? valueFrom!.secretKeyRef!.key]!);
  return { env: variables, args: [...command, ...args].map(expanded) };
}

/** Returns the variables that a kubelet defines for a Service with one port, which is named "http". */
export function serviceVariables(
  service: string,
  address: string,
  port: number,
  protocol = "tcp",
): Record<string, string> {
  const url = `${protocol}://${address.includes(":") ? `[${address}]` : address}:${port}`;
  const link = `PORT_${port}_${protocol.toUpperCase()}`;
  const variables = {
    ...{ SERVICE_HOST: address, SERVICE_PORT: port, SERVICE_PORT_HTTP: port, PORT: url },
    ...{ [link]: url, [`${link}_PROTO`]: protocol, [`${link}_PORT`]: port, [`${link}_ADDR`]: address },
  };
  const prefix = service.toUpperCase().replaceAll("-", "_");
  return Object.fromEntries(Object.entries(variables).map(([name, value]) => [`${prefix}_${name}`, String(value)]));
}

/** Writes or updates a Secret volume as a kubelet does: each file is a link through `..data`, which is swapped. */
export function writeSecret(volume: string, files: Record<string, string>, mode: number, group: number): void {
  const version = mkdtempSync(join(volume, "..version"));
  chmodSync(version, 0o755);
  for (const [name, text] of Object.entries(files)) {
    writeFileSync(join(version, name), text);
    chownSync(join(version, name), 0, group);
    chmodSync(join(version, name), mode);
  }
  const link = (target: string, name: string) => {
    symlinkSync(target, join(volume, "..link"));
    renameSync(join(volume, "..link"), join(volume, name));
  };
  link(basename(version), "..data");
  for (const name of Object.keys(files)) link(`..data/${name}`, name);
}

export interface PodOptions {
  name: string;
  host: Host;
  /** The keys of the pod's Secret. */
  secret: Record<string, string>;
  /** Further files, such as /etc/hosts. */
  mounts?: readonly Mount[];
}

export class Pod {
  readonly #runtime: Runtime;
  readonly #spec: IPodSpec;
  readonly #options: PodOptions;
  readonly #volumes: Map<string, string>;

  constructor(runtime: Runtime, spec: IPodSpec, options: PodOptions) {
    this.#runtime = runtime;
    this.#spec = spec;
    this.#options = options;
    this.#volumes = new Map(spec.volumes?.map(volume => [volume.name, this.#create(volume)]));
  }

  /** Starts a container. `entrypoint` is that of its image. */
  start(container: IContainer, entrypoint: readonly string[] = []): Container {
    const { args, options } = this.#resolve(container);
    return this.#runtime.start([...entrypoint, ...args], options);
  }

  /** Runs a command with a container's user, volumes and variables. */
  exec(container: IContainer, command: readonly string[]): Promise<string> {
    return this.#runtime.run(command, this.#resolve(container).options);
  }

  /** Returns the URL that a kubelet requests for a probe. */
  urlOf({ ports }: IContainer, { httpGet }: IProbe): string {
    const { containerPort } = ports!.find(({ name }) => name === httpGet!.port)!;
    return `http://${this.#options.host.hostname}:${containerPort}${httpGet!.path}`;
  }

  #create({ secret }: IVolume): string {
    const group = this.#spec.securityContext!.fsGroup!;
    const volume = this.#runtime.volume(0o2777);
    chownSync(volume, 0, group);
    if (secret !== undefined) writeSecret(volume, this.#options.secret, (secret.defaultMode ?? 0o644) | 0o440, group);
    return volume;
  }

  #resolve(container: IContainer): { args: string[]; options: ContainerOptions } {
    const { name, host, secret, mounts = [] } = this.#options;
    const { runAsUser, fsGroup } = this.#spec.securityContext!;
    const { args, env } = expand(container, { ...secret, "metadata.name": name, "status.podIP": host.address });
    const volumes = (container.volumeMounts ?? []).map(({ name, mountPath, readOnly }) => ({
      source: this.#volumes.get(name)!,
      target: mountPath,
      options: readOnly ? "ro" : "rw",
    }));
    for (const service of ["plasmid", "plasmid-cluster", "plasmid-directory"])
      Object.assign(env, serviceVariables(service, host.address, 80));
    return { args, options: { env, host, user: runAsUser!, group: fsGroup, mounts: [...mounts, ...volumes] } };
  }
}
