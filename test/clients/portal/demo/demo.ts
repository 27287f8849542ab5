// Starts a registry and fills it with sample data through its public APIs. A second registry is
// the target of its replication policy and the upstream of its proxy cache project.

import { join } from "node:path";
import {
  type ApiProject,
  type ApiRetentionExecution,
  emptyRetentionPolicy,
  encodeRetentionRule,
} from "@sampan/registry/schema";
import type { TestRecord } from "@sampan/scanner/testing";
import { waitFor } from "../../../harness/wait.ts";
import { freeEndpoint, loopbackWebhooks } from "../../registry/registry-under-test.ts";
import { writeDemoFeed } from "./advisories.ts";
import { addDeletions } from "./deletions.ts";
import { buildDemoImage } from "./images.ts";
import { addRepositories } from "./repositories.ts";
import { administrator, type DemoSite, password, startDemoSite } from "./site.ts";
import { type DemoSwarm, startDemoSwarm } from "./swarm.ts";
import { startWebhookTarget, type WebhookTarget } from "./webhook-target.ts";

export interface Demo {
  readonly site: DemoSite;
  readonly secondSite: DemoSite;
  readonly swarm: DemoSwarm;
  readonly webhookTarget: WebhookTarget;
}

export interface DemoOptions {
  /** An empty directory for the data. */
  readonly folder: string;
  /** `HOST:PORT`. The default is a free loopback port. */
  readonly listen?: string | undefined;
  /** The `store` setting of the first registry. The default is the embedded store. */
  readonly store?: string;
  /** More advisories for the npm ecosystem. */
  readonly advisories?: readonly TestRecord[];
  /** Registers a cleanup, which must run even if the start fails. */
  atEnd(stop: () => Promise<void>): void;
}

/** The members of the project `shop`, with Harbor's role IDs. */
export const members = {
  "project-admin": 1,
  maintainer: 4,
  developer: 2,
  guest: 3,
  "limited-guest": 5,
} as const;

const megabyte = 1024 * 1024;

export async function startDemo(options: DemoOptions): Promise<Demo> {
  const { folder, listen } = options;
  const feed = join(folder, "feed");
  await writeDemoFeed(feed, options.advisories ?? []);
  const free = await freeEndpoint();
  const swarm = await startDemoSwarm(folder, listen ?? free.host, options.atEnd);
  const site = await startDemoSite(join(folder, "first"), {
    ...free,
    ...(listen !== undefined && { listen, host: listen }),
    environment: {
      SAMPAN_ADVISORY_FEED: feed,
      SAMPAN_BACKUP_TO: join(folder, "backups"),
      SAMPAN_BACKUP_KEEP: "7",
      ...(options.store !== undefined && { SAMPAN_STORE: options.store }),
      ...loopbackWebhooks,
      ...swarm.environment,
    },
  });
  options.atEnd(site.stop);
  const secondSite = await startDemoSite(join(folder, "second"), await freeEndpoint());
  options.atEnd(secondSite.stop);

  const shopId = await addProjects(site);
  await addAccounts(site);
  const webhookTarget = await startWebhookTarget();
  options.atEnd(webhookTarget.stop);
  await addWebhook(site, webhookTarget);
  const addLabel = (name: string, color: string, description: string, scope: object) =>
    site.create("/labels", { name, color, description, ...scope });
  await addRepositories(site, {
    production: await addLabel("production", "#1b6e30", "Runs in production", { scope: "g" }),
    deprecated: await addLabel("deprecated", "#b03a08", "Do not deploy", { scope: "g" }),
    canary: await addLabel("canary", "#1971c2", "Receives 5% of the traffic", {
      scope: "p",
      project_id: shopId,
    }),
  });
  await addDeletions(site);
  await addReplication(site, secondSite);
  await addPreheatPolicy(site);
  await addRetentionPolicy(site, shopId);
  await collectGarbage(site);
  await swarm.pullImages();
  return { site, secondSite, swarm, webhookTarget };
}

/** Returns the ID of the project `shop`. */
async function addProjects({ api }: DemoSite): Promise<number> {
  await api.send("POST", "/projects", { project_name: "shop", storage_limit: 20 * megabyte });
  await api.send("POST", "/projects", { project_name: "analytics", storage_limit: 5 * megabyte });
  await api.send("POST", "/projects", { project_name: "sandbox", public: true });
  await api.send("POST", "/projects/shop/immutabletagrules", {
    action: "immutable",
    template: "immutable_template",
    tag_selectors: [{ kind: "doublestar", decoration: "matches", pattern: "2.4.*" }],
    scope_selectors: {
      repository: [{ kind: "doublestar", decoration: "repoMatches", pattern: "storefront" }],
    },
  });
  return (await api.read<ApiProject>("/projects/shop")).project_id;
}

async function addAccounts({ api }: DemoSite): Promise<void> {
  for (const [username, role] of Object.entries(members)) {
    const profile = { email: `${username}@example.com`, realname: `Sample ${username}` };
    await api.send("POST", "/users", { username, password, ...profile });
    await api.send("POST", "/projects/shop/members", { role_id: role, member_user: { username } });
  }
  const robots = [
    { name: "ci", description: "Pushes release builds", namespace: "shop", duration: 90 },
    { name: "deployer", description: "Pulls from all projects", namespace: "*", duration: -1 },
  ];
  for (const { namespace, ...robot } of robots) {
    const isSystem = namespace === "*";
    const actions = isSystem ? ["pull"] : ["pull", "push"];
    const access = actions.map((action) => ({ resource: "repository", action }));
    await api.send("POST", "/robots", {
      ...robot,
      level: isSystem ? "system" : "project",
      permissions: [{ kind: "project", namespace, access }],
    });
  }
}

async function addPreheatPolicy({ api }: DemoSite): Promise<void> {
  await api.send("POST", "/projects/shop/preheat/policies", {
    name: "releases",
    provider_id: 1,
    filters: '[{"type":"repository","value":"storefront"},{"type":"tag","value":"2.*"}]',
    trigger: '{"type":"manual"}',
    enabled: true,
  });
}

async function addWebhook({ api }: DemoSite, target: WebhookTarget): Promise<void> {
  await api.send("POST", "/projects/shop/webhook/policies", {
    name: "deploy",
    description: "Starts a deployment to staging",
    event_types: ["PUSH_ARTIFACT", "SCANNING_COMPLETED"],
    targets: [{ type: "http", address: `${target.url}/deploy`, secret: "sample-secret" }],
    enabled: true,
  });
}

/** Only a dry run is made, so all images stay. */
async function addRetentionPolicy({ api, create }: DemoSite, projectId: number): Promise<void> {
  const all = [{ pattern: "**", excludes: false }];
  const rule = { repositories: all, tags: all, untagged: false };
  const rules = [
    encodeRetentionRule({ ...rule, template: "latestPushedK", amount: 2 }),
    encodeRetentionRule({ ...rule, template: "nDaysSinceLastPull", amount: 30 }),
  ];
  const id = await create("/retentions", { ...emptyRetentionPolicy(projectId), rules });
  await create(`/retentions/${id}/executions`, { dry_run: true });
  await waitFor("the retention dry run", async () => {
    const [execution] = await api.read<ApiRetentionExecution[]>(`/retentions/${id}/executions`);
    if (execution?.status === "Error") throw new Error("the retention dry run failed");
    return execution?.status === "Success";
  });
}

async function addReplication(site: DemoSite, secondSite: DemoSite): Promise<void> {
  const { api } = site;
  const endpoint = await api.addEndpoint({
    name: "second-site",
    type: "harbor",
    host: secondSite.host,
    login: administrator,
  });
  const policy = await api.addPolicy({
    name: "shop-to-second-site",
    direction: "push",
    endpoint,
    repositories: "shop/**",
    trigger: "event_based",
  });
  await api.replicate(policy);

  const upstream = buildDemoImage({ name: "library/tools", version: "1.0", runtime: "base" });
  await secondSite.registry.push("library/tools", upstream, "1.0");
  await api.send("POST", "/projects", {
    project_name: "cache",
    public: true,
    registry_id: endpoint,
  });
  await site.registry.expectImage("cache/library/tools", "1.0", upstream);
}

async function collectGarbage({ api, create }: DemoSite): Promise<void> {
  const id = await create("/system/gc/schedule", { schedule: { type: "Manual" } });
  await waitFor("garbage collection", async () => {
    const { job_status: status } = await api.read<{ job_status: string }>(`/system/gc/${id}`);
    if (status === "Error") throw new Error("garbage collection failed");
    return status === "Success";
  });
}
