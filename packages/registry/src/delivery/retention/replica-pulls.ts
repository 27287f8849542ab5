// Collects the pulls and the running images at the replicas that a deletion here would reach. An image that
// is pulled or runs only there is in use all the same.
//
// A Sampan replica includes its own replicas (pull-times.api.ts). Requests and responses list the sites
// that have been asked, so that sites which replicate to each other are each read once.

import { hash } from "node:crypto";
import { type Env, errorMessage, IoError } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { type ApiPullTimes, askedSitesMax, withSnapshot } from "../../base/index.ts";
import {
  type Connect,
  compileFilters,
  destinationOf,
  findReducedFrom,
  listPolicies,
  type Policy,
  replicatesDeletions,
} from "../../remote/index.ts";

export interface ReplicaPulls {
  /** The last pull of each digest at any replica, on this registry's clock. */
  readonly pulledMs: Map<string, number>;
  /** The digests that run from any replica. One that is not asked refuses their deletion itself. */
  readonly running: Set<string>;
  /** Those that have recently stopped there. */
  readonly stopped: Set<string>;
  /** False if a replica that keeps pull times, or may keep them, did not tell them all. */
  isComplete: boolean;
  /** The policies whose replicas keep no pull times. */
  readonly uncounted: Policy[];
  readonly warnings: string[];
  asked: readonly string[];
}

export interface Inquiry {
  readonly asked?: readonly string[];
  /** Leaves out the pulls, which cost far more to list. */
  readonly onlyRunning?: boolean;
}

/** Returns null if `asked` has this site. */
export type ReadReplicaPulls = (
  repository: RepositoryName,
  inquiry?: Inquiry,
) => Promise<ReplicaPulls | null>;

/** A replica that does not answer is not asked about further repositories for this long. */
const downMs = 5 * 60_000;
/** One server error may concern one repository. This many in a row show a proxy whose registry is down. */
const errorsInRowMax = 3;

export async function listDeletingPolicies(reader: Reader): Promise<Policy[]> {
  return (await listPolicies(reader)).filter((each) => each.enabled && replicatesDeletions(each));
}

/** The result serves one run or request. */
export function createReplicaPulls(
  env: Env,
  { store, connect }: { readonly store: Store; readonly connect: Connect },
  signal?: AbortSignal,
): ReadReplicaPulls {
  const downUntilMs = new Map<number, number>();
  const errorsInRow = new Map<number, number>();

  /** Returns the cause of a failure as text. Project members read it, so it never quotes the replica. */
  async function ask(
    { registryId }: Policy,
    name: RepositoryName,
    { asked, onlyRunning }: Required<Inquiry>,
  ): Promise<ApiPullTimes | string | null> {
    if (asked.length > askedSitesMax) return `more than ${askedSitesMax} sites relay deletions`;
    if (env.clock.monotonic() < (downUntilMs.get(registryId) ?? 0)) return "it is unavailable";
    const remote = await connect(registryId);
    if (!remote.ok) return remote.error.message;
    try {
      const answer = await remote.value.readPullTimes({ name, asked, onlyRunning, signal });
      errorsInRow.delete(registryId);
      if (answer.ok) return answer.value;
      return `it returned ${answer.error.status}; check that its login may push and list artifacts`;
    } catch (error) {
      signal?.throwIfAborted();
      if (!(error instanceof IoError)) throw error;
      const fields = { registry: remote.value.registry.name, error: errorMessage(error) };
      env.log.warn("cannot read the pull times of a replica", fields);
      const errors = (errorsInRow.get(registryId) ?? 0) + 1;
      errorsInRow.set(registryId, errors);
      if (error.code === "unreachable" || error.code === "stalled" || errors >= errorsInRowMax)
        downUntilMs.set(registryId, env.clock.monotonic() + downMs);
      return "it is unavailable";
    } finally {
      remote.value.close();
    }
  }

  async function add(
    found: ReplicaPulls,
    policy: Policy,
    name: RepositoryName,
    onlyRunning: boolean,
  ): Promise<void> {
    const replica = `the replica of the replication policy "${policy.name}"`;
    const answer = await ask(policy, name, { asked: found.asked, onlyRunning });
    if (onlyRunning && typeof answer === "string") {
      found.warnings.push(
        `Cannot ask ${replica} which images run from it: ${answer}. ` +
          "They may be deleted here, but a Sampan replica keeps its own copies.",
      );
      return;
    }
    if (onlyRunning && answer === null) return;
    if (answer === null) {
      found.uncounted.push(policy);
      found.warnings.push(
        `Pulls at ${replica} do not count, because it reports no pull times. ` +
          "What a rule by pull time selects is therefore not deleted there.",
      );
      return;
    }
    if (typeof answer === "string" || (!answer.complete && !onlyRunning)) {
      const cause =
        typeof answer === "string"
          ? answer
          : "its list is too long, or lacks a registry that it passes deletions on to";
      found.isComplete = false;
      found.warnings.push(
        `Cannot read the pulls at ${replica}: ${cause}. ` +
          "Artifacts that such a pull could retain are kept as UNCERTAIN.",
      );
      if (typeof answer === "string") return;
    }
    found.asked = [...new Set([...found.asked, ...answer.asked])];
    const nowMs = env.clock.now();
    const { running = [], stopped = [] } = answer;
    const digests = [...answer.pulls.map(({ digest }) => digest), ...running, ...stopped];
    const origins = await findReducedFrom(store, { policy, destination: name }, digests);
    for (const digest of running) found.running.add(digest).add(origins.get(digest) ?? digest);
    for (const digest of stopped) found.stopped.add(digest).add(origins.get(digest) ?? digest);
    for (const { digest, age_ms: ageMs } of answer.pulls) {
      for (const each of [digest, origins.get(digest) ?? digest])
        found.pulledMs.set(each, Math.max(found.pulledMs.get(each) ?? 0, nowMs - ageMs));
    }
  }

  return async (repository, { asked = [], onlyRunning = false } = {}) => {
    const policies = (await withSnapshot(store, listDeletingPolicies)).filter(({ filters }) =>
      compileFilters(filters).repository(repository),
    );
    const found: ReplicaPulls = {
      pulledMs: new Map(),
      running: new Set(),
      stopped: new Set(),
      isComplete: true,
      uncounted: [],
      warnings: [],
      asked,
    };
    if (policies.length === 0) return found;
    // All processes of a site have the same policies, whose timestamps tell it from other sites.
    const identity = JSON.stringify([repository, policies]);
    const site = hash("sha256", identity, "hex").slice(0, 16);
    if (asked.includes(site)) return null;
    found.asked = [...asked, site];
    for (const policy of policies) {
      const name = destinationOf(policy, repository);
      if (name.ok) await add(found, policy, name.value, onlyRunning);
    }
    return found;
  };
}
