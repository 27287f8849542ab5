// Records the names and hosts that earlier releases served, so that pulls of them keep working.

import { err, ok } from "@sampan/env";
import type { Snapshot } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { findUserById } from "../../access/index.ts";
import {
  allProjects,
  changeConfiguration,
  dockerHub,
  hasMirrorClients,
  hasMirrorHosts,
  heldHosts,
  hubAnswers,
  listIds,
  mirroredNames,
  mirrors,
  parseMirrorHost,
  readConfiguration,
  reservedNames,
  setLocalName,
  sharedProject,
  withSnapshot,
} from "../../base/index.ts";
import {
  addressOf,
  cachedNames,
  findRemoteRegistry,
  hasSharedName,
  isDecidedLocal,
  isLocalNamespace,
  isOverridden,
  isOwned,
  listPolicies,
  overrides,
  repositoriesOf,
} from "../../remote/index.ts";
import type { Migration } from "./migration.store.ts";
import { declaredHosts, overridesMigrated } from "./retired-tables.store.ts";

const pageNames = 500;

function* inPages<Item>(items: readonly Item[]): Generator<Item[]> {
  for (let at = 0; at < items.length; at += pageNames) yield items.slice(at, at + pageNames);
}

/** Until 0.3.0, every local name replaced the upstreams'. Those names become overrides. */
export const addOverrides: Migration = {
  name: "overrides",
  async run({ env, store, writeEach }) {
    const names = await withSnapshot(store, async (reader) =>
      (await overridesMigrated.get(reader, null)) === null ? formerLocalNames(reader) : [],
    );
    if (names.length > 0) env.log.warn(overridesKeptText, { names: names.length });
    const createdMs = env.clock.now();
    return writeEach(inPages(names), async (transaction, name) => {
      if (await isOverridden(transaction, name)) return;
      overrides.put(transaction, name, { name, origin: "upgrade", actor: "", createdMs });
    });
  },
};

const overridesKeptText =
  "local names still replace those of the upstreams; review them with: sampan project override list";

/**
 * Until 0.6.0, the mirror of Docker Hub answered for the repositories that a user's project lacked. It
 * goes on answering for those that it has cached, and for no others. The project's own repositories were
 * checked when they were created, so Docker Hub is not asked about them again.
 */
export const recordMirroredNames: Migration = {
  name: "mirrored-names",
  async run({ store, writeEach }) {
    const names: { readonly name: RepositoryName; readonly isOwn: boolean }[] = [];
    await withSnapshot(store, async (reader) => {
      const wasChecked = await hasMirrorClients(reader, dockerHub);
      for await (const project of allProjects(reader)) {
        const isOwn = wasChecked && (await hasSharedName(reader, project));
        if (!isOwn && (project.mirrorHost ?? project.formerMirrorHost) !== dockerHub) continue;
        for await (const name of (isOwn ? repositoriesOf : cachedNames)(reader, project.name))
          names.push({ name, isOwn });
      }
    });
    return writeEach(inPages(names), async (transaction, { name, isOwn }) => {
      if (isOwn) return hubAnswers.put(transaction, name, false);
      const isKept =
        (await isLocalNamespace(transaction, name)) &&
        !(await isDecidedLocal(transaction, name)) &&
        !(await isOwned(transaction, name));
      mirroredNames.put(transaction, name, isKept);
    });
  },
};

/** Until 0.4.0, turning a mirror on did not hold its host. */
export const holdMirroredHosts: Migration = {
  name: "held-hosts",
  async run({ store, writeEach }) {
    const hosts = await withSnapshot(store, (reader) => listIds(reader, mirrors));
    return writeEach(inPages(hosts), (transaction, host) => heldHosts.put(transaction, host, true));
  },
};

/** Until 0.4.0, every project answered for every host, and later releases kept that after an upgrade. */
async function answeredAnyHost(reader: Snapshot): Promise<boolean> {
  return (await declaredHosts.get(reader, null)) === null;
}

/**
 * A registry without a mirror may stand in for any host, as in a closed network. Its administrators'
 * projects go on doing so, as those of a new installation do.
 */
export const keepStandIns: Migration = {
  name: "stand-in-projects",
  async run({ store, writeEach }) {
    const names: string[] = [];
    await withSnapshot(store, async (reader) => {
      if (!(await answeredAnyHost(reader)) || (await hasMirrorHosts(reader))) return;
      for await (const project of allProjects(reader)) {
        if (!(await hasSharedName(reader, project))) continue;
        if ((await findUserById(reader, project.ownerId))?.admin) names.push(project.name);
      }
    });
    return writeEach(inPages(names), (transaction, name) =>
      setLocalName(transaction, name, "ordinary"),
    );
  },
};

/**
 * A replica goes on answering for the Sampan and Harbor registries that it pulls from. Other types are
 * left out, because an alias would let every project answer for a host such as ghcr.io.
 */
export const aliasReplicationSources: Migration = {
  name: "source-aliases",
  async run({ env, store }) {
    const hosts = new Set<string>();
    await withSnapshot(store, async (reader) => {
      if (!(await answeredAnyHost(reader))) return;
      if ((await readConfiguration(reader)).host_aliases !== "") return;
      for (const { direction, registryId } of await listPolicies(reader, { skipsDamaged: true })) {
        const source = direction === "pull" ? await findRemoteRegistry(reader, registryId) : null;
        const host = source?.type === "harbor" ? parseMirrorHost(addressOf(source).host) : null;
        if (host !== null) hosts.add(host);
      }
    });
    if (hosts.size === 0) return ok(null);
    const change = { host_aliases: [...hosts].join() };
    const changed = await changeConfiguration(store, {
      change,
      actor: "host",
      nowMs: env.clock.now(),
    });
    if (changed.ok) return changed;
    if (changed.error.code !== "invalid") return err(changed.error);
    env.log.warn(`cannot set host_aliases to ${change.host_aliases}: ${changed.error.message}`);
    return ok(null);
  },
};

/** Without a mirror or a virtual project, no name has replaced another. */
async function formerLocalNames(reader: Snapshot): Promise<string[]> {
  const projects = await Array.fromAsync(allProjects(reader));
  if (!projects.some((each) => each.mirrorHost ?? each.virtualOf)) return [];
  const owners = new Set<string>();
  const repositories = new Set<string>();
  for (const { name, mirrorHost, registryId } of projects) {
    if (mirrorHost !== undefined) continue;
    if (name !== sharedProject || registryId !== undefined) owners.add(name);
    else for await (const each of repositoriesOf(reader, name)) repositories.add(each);
  }
  for await (const name of reservedNames(reader, "")) {
    if (name !== sharedProject) (name.includes("/") ? repositories : owners).add(name);
  }
  const isCovered = (name: string) => owners.has(name.slice(0, name.indexOf("/")));
  return [...owners, ...[...repositories].filter((name) => !isCovered(name))];
}
