// Carries the rules of a policy's source projects to its destination projects, and creates those.

import { type Env, err, ok, type Result } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { basePathOf, type JsonApi, type RemoteFailure } from "@sampan/oci/remote";
import { revalidateMs } from "../../../access/index.ts";
import {
  type ApiProjectRules,
  type ApiRulesOffer,
  type ApiRulesReceipt,
  findProject,
  type HoldReason,
  type ProjectName,
  policySettingRows,
  projectOf,
  readConfiguration,
  runTransaction,
  withSnapshot,
} from "../../../base/index.ts";
import type { RegistryConnection } from "../../registries/client.ts";
import { arrayIn, fieldOf } from "../../registries/providers/provider.ts";
import { findPolicy } from "../policies/policies.store.ts";
import { followsEvents, type Policy } from "../policies/policy.core.ts";
import { heldFailure } from "../transfer/only-adding.ts";
import { type Attempted, replicationActor, type Sides } from "../transfer/sides.ts";
import { queueComparison } from "../workers/changes.store.ts";
import { beginFollowing, type Offer, type OfferRefusal, receive } from "./followers.ts";
import { readAsSource } from "./project-rules.ts";
import { type Settings, type Source, unknownSource, withoutPaths } from "./rules.core.ts";
import { enforcedIn, signatureSwitchesIn, unenforcedIn } from "./strictest.ts";
import { policyLinks } from "./tables.store.ts";

export interface Wire {
  format(source: Source): ApiProjectRules;
  parse(json: unknown): Promise<Result<Source, string>>;
}

export interface Pair {
  readonly sides: Sides;
  readonly remote: RegistryConnection;
  /** Null for a repository outside any project. */
  readonly source: ProjectName | null;
  readonly destination: ProjectName;
  /** The repository that is about to be written. Without it, no project is created. */
  readonly repository?: RepositoryName;
  readonly signal: AbortSignal;
}

interface Synced {
  /** True if an existing project has changed. */
  readonly changed: boolean;
  /** Why the destination serves what the source denies, or empty. */
  readonly problem: string;
  /** What the task's log says if there is no problem. */
  readonly note?: string;
  /** True if the destination would deny a reduced index. Absent if that is unknown. */
  readonly needsWhole?: boolean;
}

/** Unchanged rules are exchanged again after this time, before a copy and otherwise. */
const beforeCopyMs = 2_000;
const repeatMs = 30_000;
const rememberedMax = 10_000;
const inSync: Synced = { changed: false, problem: "" };

/** Harbor and Sampan 0.6.0 lack the routes. For a refused login, the copy reports what is wrong. */
const isUnsupported = ({ status }: RemoteFailure) => [401, 403, 404, 405].includes(status);

/** Includes the path, because one host can serve several registries. */
export function hostOf(remote: RegistryConnection): string {
  const url = new URL(remote.registry.url);
  return url.host + basePathOf(url);
}

const reducesIndexes = ({ platforms = [] }: Policy): boolean => platforms.length > 0;

function keepsPaths({ destNamespace, destNamespaceReplaceCount }: Policy): boolean {
  return destNamespace === "" || (destNamespaceReplaceCount === 1 && !destNamespace.includes("/"));
}

function problemOf({ source, destination }: Pair, unenforced: readonly unknown[]): string {
  if (unenforced.length === 0) return "";
  return (
    `project ${destination} does not follow the rules of ${source}, ` +
    `and serves images without ${unenforced.join(" and ").slice(0, 200)}`
  );
}

export class RuleSync {
  readonly #env: Env;
  readonly #store: Store;
  readonly #wire: Wire;
  /** One exchange at a time for each pair, so that older rules cannot overtake newer ones. */
  readonly #locks = new Semaphore(Number.POSITIVE_INFINITY, { perKeyMax: 1 });
  readonly #last = new BoundedCache<string, { readonly state: string; readonly atMs: number }>({
    max: rememberedMax,
  });
  readonly #changedMs = new BoundedCache<string, number>({ max: rememberedMax });

  constructor(env: Env, deps: { readonly store: Store; readonly wire: Wire }) {
    this.#env = env;
    this.#store = deps.store;
    this.#wire = deps.wire;
  }

  /** Returns a warning for the task's log, or an empty text. After a failure, nothing may be copied. */
  async sync(pair: Pair): Attempted<string> {
    const { clock } = this.#env;
    const project = `${pair.sides.policy.id} ${pair.destination}`;
    const synced = await this.#exchange(pair, project);
    // The destination's processes cache the project, and would serve the next image by its old rules.
    const changedMs = this.#changedMs.get(project) ?? Number.NEGATIVE_INFINITY;
    const waitMs = Math.ceil(changedMs + revalidateMs - clock.monotonic());
    if (pair.repository !== undefined && waitMs > 0) await clock.sleep(waitMs, pair.signal);
    return synced;
  }

  async #exchange(pair: Pair, project: string): Attempted<string> {
    const { sides, remote, source, destination, repository, signal } = pair;
    const { policy } = sides;
    const isPush = policy.direction === "push";
    const api = remote.harborApi;
    if (isPush && api === undefined) return ok("");
    const withheld = sides.hold && api && (await this.#withhold(pair, api, sides.hold));
    if (withheld) return withheld;
    const key = `${project} ${source}`;
    await this.#locks.acquire(1, { key, signal });
    try {
      const local = isPush ? await this.#readLocal(pair) : null;
      const state = JSON.stringify([policy.changeTs, remote.registry.url, local]);
      const { clock } = this.#env;
      // An exchange that created no project must not stand for one that does.
      const lastKey = `${key} ${repository !== undefined}`;
      const last = this.#last.get(lastKey);
      const ageMs = clock.monotonic() - (last?.atMs ?? Number.NEGATIVE_INFINITY);
      if (last?.state === state && ageMs < (repository ? beforeCopyMs : repeatMs)) return ok("");
      this.#last.delete(`${key} ${repository === undefined}`);
      this.#last.delete(lastKey);
      let synced: Awaited<Attempted<Synced>> = ok(inSync);
      if (!isPush) synced = await this.#pull(pair);
      else if (local !== null && api !== undefined) synced = await this.#push(pair, api, local);
      const problem = synced.ok
        ? synced.value.problem
        : `the rules of ${source} do not reach project ${destination}: ${synced.error.message}`;
      const needsWhole = synced.ok ? synced.value.needsWhole : undefined;
      if (api !== undefined && (synced.ok || !repository))
        await this.#link(pair, problem, needsWhole);
      if (!synced.ok) return synced;
      if (synced.value.changed) this.#changedMs.set(project, clock.monotonic());
      this.#last.set(lastKey, { state, atMs: clock.monotonic() });
      return ok(problem || (synced.value.note ?? ""));
    } finally {
      this.#locks.release(1, key);
    }
  }

  /**
   * A registry that may be a copy gives rules only to a project that it creates, and returns null then. It
   * copies to another project only if nothing suggests that the rules there are more lenient than its own.
   */
  async #withhold(
    pair: Pair,
    api: JsonApi,
    hold: HoldReason,
  ): Promise<Awaited<Attempted<string>> | null> {
    const { sides, remote, source, destination, repository, signal } = pair;
    if (repository === undefined || source === null) return ok("");
    const found = await api.call({
      method: "GET",
      path: `/api/v2.0/projects/${destination}`,
      signal,
    });
    if (!found.ok && found.error.status === 404) return null;
    if (!found.ok && !isUnsupported(found.error)) return found;
    const id = { policy: sides.policy.id, source, destination };
    const [project, link] = await withSnapshot(this.#store, (reader) =>
      Promise.all([findProject(reader, source), policyLinks.readable.get(reader, id)]),
    );
    if (project === null) return ok("");
    if (link?.host === hostOf(remote) && project.updatedMs <= (hold.sinceMs ?? 0)) return ok("");
    const wanted: Settings = (await this.#readLocal(pair))?.source.metadata ?? {};
    const theirs = found.ok ? fieldOf(found.value, "metadata") : null;
    const isExposed = !project.public && fieldOf(theirs ?? null, "public") !== "false";
    if (!isExposed && enforcedIn(wanted).length === 0) return ok("");
    return err(heldFailure(`changing the rules of project ${destination}`, hold));
  }

  /** Records the pair, so that later changes are carried over too. */
  async #link(pair: Pair, problem: string, needsWhole: boolean | undefined): Promise<void> {
    const { sides, remote, source, destination, repository } = pair;
    if (source === null) return;
    const id = { policy: sides.policy.id, source, destination };
    const host = hostOf(remote);
    await this.#store.transact(async (transaction) => {
      const found = await policyLinks.readable.get(transaction, id);
      const before = found?.host === host ? found : null;
      const wasWhole = before?.wholeSinceMs !== undefined;
      const isWhole = reducesIndexes(sides.policy) && (needsWhole ?? wasWhole);
      if (before?.problem === problem && isWhole === wasWhole) return;
      const policy = await findPolicy(transaction, id.policy);
      if (policy === null) return;
      const nowMs = this.#env.clock.now();
      const isFirstCopy = before === null && repository !== undefined;
      const wholeSinceMs = before?.wholeSinceMs ?? (isFirstCopy ? 0 : nowMs);
      policyLinks.put(transaction, id, { host, problem, ...(isWhole && { wholeSinceMs }) });
      // The destination now denies the reduced indexes that it has, so they must be replaced.
      if (isWhole && !wasWhole && !isFirstCopy && followsEvents(policy))
        await queueComparison(transaction, policy.id, { nowMs, withDeletions: false });
    });
  }

  #readLocal({ sides, source }: Pair): Promise<Omit<ApiRulesOffer, "project_name"> | null> {
    return withSnapshot(this.#store, async (reader) => {
      const project = source && (await findProject(reader, source));
      if (project === null) return null;
      const read = await readAsSource(reader, project);
      return {
        source: this.#wire.format(keepsPaths(sides.policy) ? read : withoutPaths(read)),
        since: Math.max(project.createdMs, sides.policy.createdMs),
        reduces_indexes: reducesIndexes(sides.policy),
      };
    });
  }

  async #push(
    pair: Pair,
    api: JsonApi,
    local: Omit<ApiRulesOffer, "project_name">,
  ): Attempted<Synced> {
    const { destination, repository, signal } = pair;
    const body = { ...local, project_name: destination, create: repository !== undefined };
    const path = "/api/v2.0/replication/rules";
    const sent = await api.call({ method: "PUT", path, body, signal });
    if (!sent.ok) {
      return isUnsupported(sent.error) ? await pushToHarbor(pair, api, local.source) : sent;
    }
    const unenforced = arrayIn(fieldOf(sent.value, "unenforced") ?? null);
    const changed = fieldOf(sent.value, "changed") === true;
    const needsWhole = fieldOf(sent.value, "needs_whole_indexes") === true;
    return ok({ changed, problem: problemOf(pair, unenforced), needsWhole });
  }

  async #pull(pair: Pair): Attempted<Synced> {
    const { sides, remote, source: name, destination, repository, signal } = pair;
    const { policy } = sides;
    const api = name === null ? undefined : remote.harborApi;
    const unknown = api === undefined ? hostOf(remote) : `${hostOf(remote)}/${name}`;
    const path = `/api/v2.0/projects/${name}/rules`;
    const read = await api?.call({ method: "GET", path, signal });
    if (read?.ok === false && !isUnsupported(read.error)) return read;
    const parsed = read?.ok ? await this.#wire.parse(read.value) : null;
    if (parsed?.ok === false) {
      const message = `cannot follow the rules of project ${name}: ${parsed.error}`;
      return err({ code: "refused", status: 400, message });
    }
    // The source may have been deleted, and its last rules then stay.
    if (parsed === null && repository === undefined) return ok(inSync);
    const source = parsed?.value ?? unknownSource(unknown, unknown);
    const offer: Offer = {
      source: {
        ...(keepsPaths(policy) ? source : withoutPaths(source)),
        through: `registry ${remote.registry.name}`,
      },
      ...(parsed !== null && { replaces: unknown }),
      creation: { owner: policy.creator, sinceMs: policy.createdMs },
      reducesIndexes: reducesIndexes(policy),
      actor: replicationActor,
      nowMs: this.#env.clock.now(),
    };
    if (repository !== undefined) {
      const created = await sides.createLocalProject(destination, (transaction, project) =>
        beginFollowing(transaction, project, offer),
      );
      if (!created.ok) return created;
    }
    const received = await runTransaction<ApiRulesReceipt, OfferRefusal>(
      this.#store,
      async (at) => {
        const project = await findProject(at, destination);
        const isSkipped = project === null || (await readConfiguration(at)).read_only;
        return isSkipped ? ok({ changed: false, unenforced: [] }) : receive(at, project, offer);
      },
    );
    if (received.ok) {
      const { changed, unenforced, needs_whole_indexes: needsWhole = false } = received.value;
      return ok({ changed, problem: problemOf(pair, unenforced), needsWhole });
    }
    const { error } = received;
    if (error.code === "refused") return err({ ...error, status: 400 });
    const message = `cannot update project ${destination}: the metadata store is busy`;
    return err({ code: "refused", status: 409, message });
  }
}

/** A registry that cannot follow rules gets the enforced pull policies with a new, private project. */
async function pushToHarbor(pair: Pair, api: JsonApi, rules: ApiProjectRules): Attempted<Synced> {
  const { remote, source, destination, repository, signal } = pair;
  const wanted: Settings = rules.metadata;
  const enforced = enforcedIn(wanted);
  if (enforced.length === 0) return ok({ ...inSync, needsWhole: false });
  if (repository !== undefined) {
    // Harbor would enforce a policy that only logs here.
    const groups = new Set(
      policySettingRows.flatMap((it) => (enforced.includes(it.key) ? it.group : [])),
    );
    if (groups.has("vulnerabilities")) groups.add("allowlist").add("scanning");
    const rows = policySettingRows.filter(({ key, group }) => groups.has(group) && key in wanted);
    const metadata = Object.fromEntries(rows.map(({ key }) => [key, wanted[key]]));
    const settings = { metadata, cve_allowlist: rules.cve_allowlist };
    const created = await remote.prepareRepository(repository, signal, settings);
    if (!created.ok) return created;
  }
  const found = await api.call({
    method: "GET",
    path: `/api/v2.0/projects/${destination}`,
    signal,
  });
  if (!found.ok && !isUnsupported(found.error)) return found;
  const note =
    `registry ${remote.registry.name} cannot follow the rules of ${source}; ` +
    `keep the pull policies and trusted signers of project ${destination} up to date there`;
  if (!found.ok) return ok({ ...inSync, note });
  const theirs = fieldOf(found.value, "metadata");
  const metadata = Object.fromEntries(
    policySettingRows.map(({ key }) => [key, String(fieldOf(theirs, key))]),
  );
  const problem = problemOf(pair, unenforcedIn(metadata, wanted));
  const isRequired = signatureSwitchesIn(wanted).some((key) => metadata[key] === "true");
  if (!isRequired || !reducesIndexes(pair.sides.policy))
    return ok({ changed: false, problem, note, needsWhole: false });
  // A project with signers of its own may not trust those of the source.
  const path = `/api/v2.0/projects/${destination}/signers`;
  const signers = await api.call({ method: "GET", path, signal });
  if (!signers.ok && !isUnsupported(signers.error)) return signers;
  const needsWhole = !signers.ok || arrayIn(signers.value).length === 0;
  return ok({ changed: false, problem, note, needsWhole });
}

/** Returns null if the destination is outside any project. */
export function projectsOf(
  source: RepositoryName,
  destination: RepositoryName,
): Pick<Pair, "source" | "destination"> | null {
  const project = projectOf(destination);
  return project && { source: projectOf(source), destination: project };
}
