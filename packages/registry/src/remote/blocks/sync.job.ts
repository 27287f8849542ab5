// Exchanges blocks along every enabled replication policy, and fetches them for every proxy cache. Unlike
// copies, this goes on during a hold or a pause, because a source that may be stale only adds blocks.

import type { Env } from "@sampan/env";
import type { Snapshot, Store } from "@sampan/kv/txn";
import { classifyError } from "@sampan/oci/remote";
import {
  findProject,
  isCertain,
  type Loop,
  loop,
  readVerdict,
  scanRows,
  withSnapshot,
} from "../../base/index.ts";
import { listRepositoryNames } from "../../content/index.ts";
import { listProxyProjects } from "../proxy-cache/upstream-links.store.ts";
import type { Connect } from "../registries/connection.ts";
import { findRemoteRegistry } from "../registries/remote-registries.store.ts";
import { listPolicies } from "../replication/policies/policies.store.ts";
import { policyLinks } from "../replication/rules/tables.store.ts";
import type { BlockSync, Exchange } from "./sync.ts";

interface Link extends Pick<Exchange, "source" | "prefix"> {
  readonly registryId: number;
  readonly direction: "push" | "pull";
}

const everyMs = 5_000;
/** Further upstream projects of one cache get no blocks. */
const cachedProjectsMax = 1_000;

export function createBlockSyncLoop(
  env: Env,
  { store, connect }: { readonly store: Store; readonly connect: Connect },
  sync: BlockSync,
): Loop {
  /** By remote registry. A round does not wait for these, so one that hangs delays no other. */
  const running = new Map<number, Promise<void>>();

  async function exchange(
    registryId: number,
    links: readonly Link[],
    signal: AbortSignal,
  ): Promise<void> {
    const connected = await connect(registryId);
    if (!connected.ok) return;
    const remote = connected.value;
    try {
      for (const link of links) await sync[link.direction]({ ...link, remote, signal });
    } catch (error) {
      // The health check of the remote registry reports an outage, and the next round tries again.
      const fields = { registry: remote.registry.name, error: classifyError(error).message };
      env.log.debug("cannot exchange blocks", fields);
    } finally {
      remote.close();
    }
  }

  return loop({
    name: "replication of blocks",
    effects: "mixed",
    everyMs,
    delayMs: everyMs,
    stop: () => Promise.all(running.values()),
    async run(signal, fail) {
      const all = await withSnapshot(store, async (reader) =>
        (await Promise.all([listReplicated(reader), listCached(reader)])).flat(),
      );
      for (const [id, links] of Map.groupBy(all, ({ registryId }) => registryId)) {
        if (running.has(id)) continue;
        const ended = exchange(id, links, signal)
          .catch((error: unknown) => (signal.aborted ? undefined : fail(error)))
          .finally(() => running.delete(id));
        running.set(id, ended);
      }
    },
  });
}

async function listReplicated(reader: Snapshot): Promise<Link[]> {
  const policies = (await listPolicies(reader, { skipsDamaged: true })).filter(
    ({ enabled }) => enabled,
  );
  const copy = policies.length === 0 ? null : await readVerdict(reader);
  // A known copy contacts no system of its original.
  if (copy !== null && isCertain(copy)) return [];
  const links: Link[] = [];
  for (const { id: policy, registryId, direction } of policies) {
    for await (const { id } of scanRows(
      reader,
      policyLinks.readable,
      policyLinks.range({ policy }),
    ))
      links.push({ registryId, direction, source: id.source, prefix: `${id.destination}/` });
  }
  return links;
}

/** Returns a link for each project of an upstream from which a cache has a repository. */
async function listCached(reader: Snapshot): Promise<Link[]> {
  const links: Link[] = [];
  for (const project of await listProxyProjects(reader)) {
    const registryId = (await findProject(reader, project))?.registryId;
    if (registryId === undefined) continue;
    if ((await findRemoteRegistry(reader, registryId))?.type !== "harbor") continue;
    let after: string | null = null;
    for (let count = 0; count < cachedProjectsMax; count++) {
      const { names } = await listRepositoryNames(reader, { project, after, limit: 1 });
      const name: string | undefined = names[0];
      if (name === undefined) break;
      const [, source = "", path] = name.split("/");
      const prefix = `${project}/${source}/`;
      if (path !== undefined) links.push({ registryId, direction: "pull", source, prefix });
      // No name has a tilde, so this skips the other repositories of that project.
      after = path === undefined ? name : `${prefix}~`;
    }
  }
  return links;
}
