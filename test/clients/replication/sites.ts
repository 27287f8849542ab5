// Starts the registries of the replication checks: Sampans that can be stopped, killed and started
// again on the same address and data, and the CNCF distribution registry.

import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { run, startDaemon } from "../../harness/command.ts";
import { returns200 } from "../../harness/probes.ts";
import type { Need, Workspace } from "../client.ts";
import {
  administrator,
  freeEndpoint,
  logTailOf,
  sampanProgram,
  startSampanDaemon,
} from "../registry/registry-under-test.ts";
import { createManagementClient, type ManagementClient } from "./management-client.ts";
import { createRegistryClient, type RegistryClient } from "./registry-client.ts";

export const distributionNeeds: readonly Need[] = [
  { command: "docker-registry", packages: ["docker-registry"] },
];

export interface Server {
  readonly name: string;
  readonly host: string;
  readonly registry: RegistryClient;
  stop(): Promise<void>;
}

export interface Site extends Server {
  /** Returns the end of what the site has logged since it became ready. */
  logTail(): string;
  readonly api: ManagementClient;
  /** Runs the `sampan` command as the site's administrator. */
  sampan(...args: string[]): Promise<string>;
  /** Sends SIGKILL and waits for the exit. */
  kill(): Promise<void>;
  /** Starts the site after `stop` or `kill`. */
  start(): Promise<void>;
}

export async function startSite(
  bench: Workspace,
  name: string,
  settings: Readonly<Record<string, string>> = {},
): Promise<Site> {
  const folder = join(bench.folder, name);
  await mkdir(folder);
  const endpoint = { ...(await freeEndpoint()), environment: settings };
  let daemon = await startSampanDaemon(folder, endpoint);
  bench.atEnd(() => daemon.stop());
  const url = `http://${endpoint.host}`;
  const registry = createRegistryClient(url, administrator);
  const environment = { SAMPAN_URL: url, SAMPAN_PASSWORD: administrator.password };
  return {
    name,
    host: endpoint.host,
    registry,
    api: createManagementClient(registry),
    sampan: (...args) => run(process.execPath, [sampanProgram(), ...args], { environment }),
    stop: () => daemon.stop(),
    // The startup banner ends with this line.
    logTail: () => logTailOf(daemon).split('"msg":"ready"}\n').at(-1) ?? "",
    async kill() {
      if (!daemon.isRunning()) throw new Error(`${name} has already exited`);
      await daemon.kill();
    },
    async start() {
      daemon = await startSampanDaemon(folder, endpoint);
    },
  };
}

/** It has no authentication, and allows deletion. */
export async function startDistribution(bench: Workspace): Promise<Server> {
  const folder = join(bench.folder, "distribution");
  await mkdir(folder);
  const host = await freeAddress();
  const configuration = join(folder, "config.yml");
  await writeFile(configuration, distributionConfiguration(join(folder, "data"), host));
  const daemon = startDaemon("docker-registry", ["serve", configuration], {
    // Version 3 exports traces by default.
    environment: { OTEL_TRACES_EXPORTER: "none" },
    logFile: join(folder, "distribution.log"),
  });
  bench.atEnd(() => daemon.stop());
  await daemon.ready(() => returns200(`http://${host}/v2/`));
  return {
    name: "distribution",
    host,
    registry: createRegistryClient(`http://${host}`, null),
    stop: () => daemon.stop(),
  };
}

export function distributionConfiguration(
  data: string,
  listen: string,
  tls?: { readonly certificate: string; readonly key: string },
): string {
  return `version: 0.1
log: { level: error, accesslog: { disabled: true } }
storage:
  filesystem: { rootdirectory: ${data}, maxthreads: 100 }
  delete: { enabled: true }
  cache: { blobdescriptor: inmemory }
http: ${JSON.stringify({ addr: listen, tls })}
`;
}
