// One throwaway Sampan of the demo, and the API calls that fill it.

import { mkdir } from "node:fs/promises";
import type { ApiArtifact } from "@sampan/registry/schema";
import { waitFor } from "../../../harness/wait.ts";
import { type Endpoint, logTailOf, startSampanDaemon } from "../../registry/registry-under-test.ts";
import {
  createManagementClient,
  type ManagementClient,
} from "../../replication/management-client.ts";
import { createRegistryClient, type RegistryClient } from "../../replication/registry-client.ts";

export interface DemoSite {
  readonly host: string;
  readonly url: string;
  /** Both clients act as the administrator. */
  readonly registry: RegistryClient;
  readonly api: ManagementClient;
  /** Sends a POST request and returns the ID of what it created. */
  create(path: string, body: unknown): Promise<number>;
  /** Waits until a scan that has been requested succeeds. */
  waitForScan(repository: string, reference: string): Promise<void>;
  logTail(): string;
  stop(): Promise<void>;
}

/** Every account has this password. */
export const password = "Sample-password-1";
export const administrator = { username: "admin", password } as const;

export async function startDemoSite(folder: string, endpoint: Endpoint): Promise<DemoSite> {
  await mkdir(folder);
  const environment = { ...endpoint.environment, SAMPAN_ADMIN_PASSWORD: password };
  const daemon = await startSampanDaemon(folder, { ...endpoint, environment });
  const url = `http://${endpoint.host}`;
  const registry = createRegistryClient(url, administrator);
  const api = createManagementClient(registry);
  return {
    host: endpoint.host,
    url,
    registry,
    api,
    async create(path, body) {
      const response = await api.send("POST", path, body);
      return Number(response.headers.get("location")?.split("/").at(-1));
    },
    waitForScan: async (repository, reference) => {
      await waitFor(`the scan of ${repository}:${reference}`, async () => {
        const path = `${artifactPath(repository, reference)}?with_scan_overview=true`;
        const [overview] = Object.values((await api.read<ApiArtifact>(path)).scan_overview ?? {});
        if (overview?.scan_status === "Error") throw new Error(JSON.stringify(overview));
        return overview?.scan_status === "Success";
      });
    },
    logTail: () => logTailOf(daemon),
    stop: () => daemon.stop(),
  };
}

/** Returns the API path of a repository, given its full name. */
export function repositoryPath(repository: string): string {
  const [project, ...rest] = repository.split("/");
  return `/projects/${project}/repositories/${rest.join("%252F")}`;
}

export function artifactPath(repository: string, reference: string): string {
  return `${repositoryPath(repository)}/artifacts/${reference}`;
}
