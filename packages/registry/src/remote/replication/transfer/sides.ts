// The source and the destination of a policy. One of them is this registry and the other is remote.

import { type Env, err, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  type Digest,
  type RepositoryName,
  type Tag,
  tagVersionAheadMsMax,
} from "@sampan/oci/model";
import type { CopyFailure, RemoteRepository } from "@sampan/oci/remote";
import {
  findProject,
  type HoldReason,
  type OnCreated,
  type ProjectName,
  projectOf,
  readConfiguration,
  readReasonToWait,
  sharedProject,
  withSnapshot,
} from "../../../base/index.ts";
import { lazyTagOf, type OpenLocalRepository } from "../../../content/index.ts";
import { proxyNamesOf } from "../../proxy-cache/names.core.ts";
import type { RegistryConnection } from "../../registries/client.ts";
import type { Connect } from "../../registries/connection.ts";
import { whyNameIsMirrored } from "../../routing/mirrored-names.store.ts";
import { whyStopped } from "../policies/filter-problems.store.ts";
import { compileFilters, type Filters, subjectOfTag } from "../policies/filters.core.ts";
import type { Policy } from "../policies/policy.core.ts";
import { policyLinks } from "../rules/tables.store.ts";
import { type CopyItem, compareTags, isDigest } from "./item.core.ts";
import { findLazyNames } from "./lazy-names.ts";
import { listLocalItems, listLocalRepositories } from "./local-source.store.ts";
import { onlyAdding } from "./only-adding.ts";
import { storedTagsOnly } from "./sources.ts";

export interface ReplicationDeps {
  readonly store: Store;
  readonly connect: Connect;
  readonly localRepository: OpenLocalRepository;
  /** Applies only the default settings. Default rules would delete replicas, or freeze their tags. */
  readonly createProject: (
    creation: ReplicaProject,
    onCreated: OnCreated,
  ) => Promise<Result<unknown, { readonly code: string }>>;
}

interface ReplicaProject {
  readonly name: ProjectName;
  readonly public: boolean;
  readonly hasLocalName: boolean;
  readonly actor: string;
  readonly nowMs: number;
}

/** A registry's rejection is a value. An unreachable registry causes an IoError. */
export type Attempted<Value> = Promise<Result<Value, CopyFailure>>;

/** The name under which pulled artifacts appear in the audit log. */
export const replicationActor = "replication";

export class Sides {
  readonly policy: Policy;
  readonly filters: Filters;
  /** Set if a stored filter is wrong. Nothing is then listed, copied or deleted. */
  readonly refusal: CopyFailure | null;
  /** Set while the policy may only add to its remote destination. */
  readonly hold: HoldReason | null;
  readonly #env: Env;
  readonly #deps: ReplicationDeps;
  readonly #urlWatchers = new Set<(url: string) => void>();

  static async open(env: Env, deps: ReplicationDeps, policy: Policy): Promise<Sides> {
    const [stopped, hold] = await withSnapshot(deps.store, (reader) =>
      Promise.all([whyStopped(reader, policy), readReasonToWait(reader, "acts-as-original")]),
    );
    return new Sides(env, deps, { policy, stopped, hold });
  }

  private constructor(
    env: Env,
    deps: ReplicationDeps,
    { policy, stopped, hold }: Pick<Sides, "policy" | "hold"> & { readonly stopped: string | null },
  ) {
    this.#env = env;
    this.#deps = deps;
    this.policy = policy;
    this.hold = this.#isPush ? hold : null;
    this.filters = compileFilters(policy.filters);
    this.refusal = stopped === null ? null : { code: "refused", status: 400, message: stopped };
  }

  /** Connects again for each use, so that a changed address or password applies at once. */
  async connected<Value>(use: (remote: RegistryConnection) => Attempted<Value>): Attempted<Value> {
    if (this.refusal !== null) return err(this.refusal);
    const remote = await this.#deps.connect(this.policy.registryId);
    if (!remote.ok) return err({ code: "unauthorized", message: remote.error.message });
    try {
      for (const watcher of this.#urlWatchers) watcher(remote.value.registry.url);
      return await use(remote.value);
    } finally {
      remote.value.close();
    }
  }

  /** While `work` runs, tells `watcher` the URL of each connection before that is used. */
  async watchingUrl(watcher: (url: string) => void, work: () => Promise<void>): Promise<void> {
    this.#urlWatchers.add(watcher);
    await work().finally(() => this.#urlWatchers.delete(watcher));
  }

  source(remote: RegistryConnection, name: RepositoryName): RemoteRepository {
    return storedTagsOnly(
      this.#isPush ? this.#deps.localRepository(name, replicationActor) : remote.repository(name),
    );
  }

  /** Writes name their execution, so that a Sampan can undo it. */
  destination(
    remote: RegistryConnection,
    name: RepositoryName,
    executionId?: number,
  ): RemoteRepository {
    const stored = storedTagsOnly(
      this.#isPush ? remote.repository(name) : this.#deps.localRepository(name, replicationActor),
    );
    const target = this.hold === null ? stored : onlyAdding(stored, this.hold);
    if (executionId === undefined) return target;
    const cause = `replication ${executionId}`;
    return {
      ...target,
      putManifest: (reference, content, signal, options) =>
        target.putManifest(reference, content, signal, { ...options, cause }),
      deleteManifest: (reference, signal, options) =>
        target.deleteManifest(reference, signal, { ...options, cause }),
    };
  }

  /** Passes the upstream repository if the local one belongs to a proxy cache project, or else null. */
  async withUpstream<Value>(
    name: RepositoryName,
    use: (upstream: RemoteRepository | null) => Attempted<Value>,
  ): Attempted<Value> {
    const project = projectOf(name);
    const found =
      project && (await withSnapshot(this.#deps.store, (at) => findProject(at, project)));
    const registryId = found?.registryId;
    const upstream = registryId === undefined ? null : await this.#deps.connect(registryId);
    if (!upstream?.ok) return await use(null);
    try {
      const names = proxyNamesOf(name, upstream.value.registry);
      return await use(names && upstream.value.repository(names.remote));
    } finally {
      upstream.value.close();
    }
  }

  /** Returns true if the destination's signature policy would deny a reduced index. */
  async needsWholeIndexes(from: RepositoryName, to: RepositoryName): Promise<boolean> {
    const [source, destination] = [projectOf(from), projectOf(to)];
    if (!this.policy.platforms?.length || source === null || destination === null) return false;
    const id = { policy: this.policy.id, source, destination };
    const link = await withSnapshot(this.#deps.store, (at) => policyLinks.readable.get(at, id));
    return link?.wholeSinceMs !== undefined;
  }

  get #isPush(): boolean {
    return this.policy.direction === "push";
  }

  /** Creates the project of a pull policy if it is missing. */
  async createLocalProject(project: ProjectName, onCreated: OnCreated): Attempted<null> {
    const { store } = this.#deps;
    if (await withSnapshot(store, (reader) => findProject(reader, project))) return ok(null);
    if ((await withSnapshot(store, readConfiguration)).read_only) {
      const message = `cannot create project ${project}: the registry is in read-only mode`;
      return err({ code: "denied", message });
    }
    const nowMs = this.#env.clock.now();
    // Without a destination namespace, any user of the source may have chosen the name.
    const hasLocalName = this.policy.destNamespace !== "";
    const why =
      project !== sharedProject &&
      (await withSnapshot(store, (reader) => whyNameIsMirrored(reader, project, hasLocalName)));
    if (why) return err({ code: "denied", message: `cannot create project ${project}: ${why}` });
    const creation = {
      name: project,
      public: false,
      hasLocalName,
      actor: this.policy.creator,
      nowMs,
    };
    const created = await this.#deps.createProject(creation, onCreated);
    if (created.ok || created.error.code === "project-exists") return ok(null);
    const message = `cannot create project ${project}: the metadata store is busy`;
    return err({ code: "refused", status: 409, message });
  }

  async listRepositories(signal: AbortSignal): Attempted<RepositoryName[]> {
    if (this.refusal !== null) return err(this.refusal);
    const { filters } = this;
    if (this.#isPush) {
      return ok(await withSnapshot(this.#deps.store, (at) => listLocalRepositories(at, filters)));
    }
    return await this.connected(async (remote) => {
      const names = await remote.listRepositories(filters.namePattern, signal);
      // The first pattern is already applied, and Docker Hub's short names would not match it again.
      const rest = this.policy.filters.filter(({ value }) => value !== filters.namePattern);
      return names.ok ? ok(names.value.filter(compileFilters(rest).repository)) : names;
    });
  }

  /** `warn` is called if the list of a remote repository may be incomplete. */
  async listItems(
    repository: RepositoryName,
    signal: AbortSignal,
    warn: (message: string) => void = () => {},
  ): Attempted<CopyItem[]> {
    if (!this.#isPush) {
      return await this.connected((remote) =>
        this.#listRemoteItems(remote, repository, { signal, warn }),
      );
    }
    const items: CopyItem[] = [];
    let after: Digest | null = null;
    do {
      signal.throwIfAborted();
      const from: Parameters<typeof listLocalItems>[2] = { repository, after };
      const page = await withSnapshot(this.#deps.store, (reader) =>
        listLocalItems(reader, this.filters, from),
      );
      for (const item of page.items) items.push(item);
      after = page.next;
    } while (after !== null);
    return ok(items);
  }

  async #listRemoteItems(
    remote: RegistryConnection,
    repository: RepositoryName,
    { signal, warn }: { readonly signal: AbortSignal; warn(message: string): void },
  ): Attempted<CopyItem[]> {
    const { filters } = this;
    const options = { withLabels: filters.hasLabels, selects: filters.tag, warn };
    const listed = await remote.listArtifacts(repository, signal, options);
    if (!listed.ok) return listed;
    const references = listed.value.map(({ reference }) => reference);
    const accessoryTags = new Set(references.filter((tag) => /^sha\d+-/.test(tag)));
    const latestMs = this.#env.clock.now() + tagVersionAheadMsMax;
    // Except at a Harbor, the untagged manifests include the platforms of every index, excluded or not.
    const mayBeExcluded =
      remote.registry.type !== "harbor" &&
      references.some((reference) => !isDigest(reference) && !filters.tag(reference));
    const withUntagged = filters.tag("") && !mayBeExcluded;
    const originals = await findLazyNames(remote.repository(repository), references, {
      filters,
      signal,
    });
    if (!originals.ok) return originals;
    const items = listed.value
      .filter(({ reference }) => !originals.value.has(reference))
      .filter(({ reference }) => (isDigest(reference) ? withUntagged : filters.tag(reference)))
      .filter(({ labels }) => filters.labels(labels))
      .map(
        ({ reference, digest, pushedMs }): CopyItem => ({
          operation: "copy",
          repository,
          reference,
          digest,
          root: subjectOfTag(reference) ?? digest,
          pushedMs: pushedMs !== null && pushedMs <= latestMs ? pushedMs : null,
          isImage: null,
          accessoryTags,
          converted: originals.value.get(lazyTagOf(reference as Tag) ?? ""),
        }),
      );
    return ok(items.sort((a, b) => compareTags(a.reference, b.reference)));
  }
}
