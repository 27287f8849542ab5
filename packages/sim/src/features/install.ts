// Creates the initial store of each site. It uses the management API, as an administrator would.

import { createSimulatedWorld } from "@sampan/env/simulated";
import type { MemoryEngine } from "@sampan/kv/engine/memory";
import type { HttpClient } from "@sampan/oci/remote";
import { createRegistry, type Registry } from "@sampan/registry";
import { createMemoryBlobs } from "@sampan/registry/blobs/memory";
import { installRegistry } from "../registry-life.ts";
import { responseOf } from "../replication/network.ts";
import { registryOptions } from "../replication/site.ts";
import { sendToApi } from "../workloads/api-client.ts";
import {
  project,
  promotedPrefix,
  proxyProject,
  pulledRepository,
  pulledWithinDays,
  repositories,
  rules,
  type SiteName,
  trashRetentionMs,
  undoRepository,
} from "./rules.ts";

/** Sends a POST to the management API, and returns the ID of what it created. */
type Create = (path: string, body: object) => Promise<number>;

/** The schedule of retention and garbage collection. */
const cron = "0 * * * * *";
/** The first start creates the project `library`. */
const projectId = 1;

/** The registry pings a new endpoint. */
const reachable: HttpClient = {
  send: async () => responseOf({ status: 200, header: () => null, body: Buffer.from("{}") }),
  close: () => {},
};

export function installSite(site: SiteName): Promise<MemoryEngine> {
  return installRegistry(async (store) => {
    const env = { ...createSimulatedWorld(0).env, network: reachable };
    const registry = createRegistry(env, { store, blobs: createMemoryBlobs(env) }, registryOptions);
    const create: Create = (path, body) => post(registry, path, body);
    await create(`projects/${project}/metadatas`, {
      trash_retention: `${trashRetentionMs / 1000}s`,
    });
    await addRules(create, site);
    await (site === "build" ? addReplication(create) : addProxyCache(create));
    await registry.close();
  });
}

async function addRules(create: Create, site: SiteName): Promise<void> {
  const { lastPushed, immutablePrefix } = rules[site];
  await addRetention(create, projectId, [
    retain("latestPushedK", lastPushed, selectors(`{${repositories}}`, "**")),
    retain("latestPushedK", 1, selectors(undoRepository, "**")),
    retain("nDaysSinceLastPull", pulledWithinDays, selectors(pulledRepository, "**")),
    retain("always", null, selectors("**", `${promotedPrefix}*`)),
  ]);
  await create(`projects/${project}/immutabletagrules`, {
    action: "immutable",
    template: "immutable_template",
    ...selectors("**", `${immutablePrefix}*`),
  });
  const parameters = { delete_untagged: true };
  await create("system/gc/schedule", { schedule: { type: "Custom", cron }, parameters });
}

async function addReplication(create: Create): Promise<void> {
  await create("replication/policies", {
    name: "to-production",
    dest_registry: { id: await addEndpoint(create, "production") },
    trigger: { type: "event_based" },
    enabled: true,
    override: true,
    deletion: true,
  });
}

async function addProxyCache(create: Create): Promise<void> {
  const id = await create("projects", {
    project_name: proxyProject,
    registry_id: await addEndpoint(create, "build"),
  });
  const rule = retain("nDaysSinceLastPull", pulledWithinDays, selectors("**", "**"));
  await addRetention(create, id, [rule]);
}

/** The type `harbor` would need the management API, which the simulated sites do not serve. */
function addEndpoint(create: Create, name: SiteName): Promise<number> {
  return create("registries", { name, type: "docker-registry", url: `http://${name}` });
}

function addRetention(create: Create, ref: number, list: readonly object[]): Promise<number> {
  return create("retentions", {
    algorithm: "or",
    scope: { level: "project", ref },
    trigger: { kind: "Schedule", settings: { cron } },
    rules: list,
  });
}

export function retain(template: string, amount: number | null, selected: object): object {
  const params = amount === null ? {} : { [template]: amount };
  return { action: "retain", template, params, ...selected };
}

export function selectors(repository: string, tag: string): object {
  const kind = "doublestar";
  return {
    tag_selectors: [{ kind, decoration: "matches", pattern: tag, extras: '{"untagged":false}' }],
    scope_selectors: { repository: [{ kind, decoration: "repoMatches", pattern: repository }] },
  };
}

async function post(registry: Registry, path: string, json: object): Promise<number> {
  const { status, header, body } = await sendToApi(registry, "POST", path, json);
  if (status >= 300) throw new Error(`cannot create ${path}: ${body}`);
  return Number(header("location")?.split("/").at(-1));
}
