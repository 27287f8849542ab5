// The pull policy: an ordered list of checks that run before a manifest is served by GET or HEAD.
// Features supply the checks, and each project's metadata switches them on. Projects are cached
// like credentials, so a pull from a project without a policy needs no read of its own. Hot path.

import { type Env, errorMessage } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Snapshot, Store } from "@sampan/kv/txn";
import { uncountedHeaders } from "@sampan/oci/model";
import { type Auth, actorOf } from "../../access/index.ts";
import { type BlobStore, type Project, projectOf } from "../../base/index.ts";
import { judgedManifests } from "../manifests/judged-manifests.ts";
import { createManifestKinds } from "../manifests/manifest-kinds.ts";
import type { ManifestStat } from "../manifests/manifests.ts";
import { createProjectCache } from "./project-cache.ts";
import type { Pull, PullCheck } from "./pull-check.ts";
import { type Call, headerOf, isProbe } from "./request.ts";

export interface PullDenial {
  readonly policy: string;
  readonly reason: string;
}

export interface Violation extends PullDenial {
  readonly isEnforced: boolean;
}

export interface PullPolicy {
  /** Returns the denial of the first enforced check that fails. No promise if no check is on. */
  check(reader: Snapshot, call: Call, manifest: ManifestStat): null | Promise<PullDenial | null>;
}

export interface PullPolicyDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
  readonly auth: Pick<Auth, "changes" | "may" | "personOf" | "scannedRepository">;
  readonly checks: readonly PullCheck[];
}

interface ActivePolicy {
  readonly project: Project;
  readonly checks: readonly { readonly check: PullCheck; readonly isEnforced: boolean }[];
}

/** Beyond this size the least recently used entry is evicted. */
const loggedMax = 10_000;
/** An audit-only violation is logged once per manifest and caller in this time. */
const logEveryMs = 60_000;

/** Runs the checks on the manifests that stand for the pulled one, until one passes the enforced checks. */
export async function violationsOf(
  pull: Pull,
  runChecks: (pull: Pull) => Promise<Violation[]>,
): Promise<Violation[]> {
  if (pull.manifest.origin === undefined) return await runChecks(pull);
  let first: Violation[] | undefined;
  for (const manifest of await judgedManifests(pull.reader, pull.repository, pull.manifest)) {
    const found = await runChecks({ ...pull, manifest });
    if (!found.some(({ isEnforced }) => isEnforced)) return found;
    const note =
      manifest === pull.manifest ? "" : ` (this is the eStargz copy of ${manifest.digest})`;
    first ??= found.map((each) => ({ ...each, reason: each.reason + note }));
  }
  return first ?? [];
}

/**
 * Replication compares tags by HEAD before it replaces or deletes them, also those of denied images.
 * It gets no content in that way, and its account could replace the image.
 */
export async function isComparing(
  auth: Pick<Auth, "may" | "personOf">,
  { request, identity, repository }: Pick<Call, "request" | "identity" | "repository">,
): Promise<boolean> {
  const isReplication = Object.entries(uncountedHeaders).every(
    ([name, value]) => headerOf(request, name) === value,
  );
  // A supernode's probe has the same headers, and its answer decides what the cache serves.
  if (request.method !== "HEAD" || !isReplication || isProbe(request)) return false;
  return auth.may(await auth.personOf(identity), repository, "push");
}

export function createPullPolicy(env: Env, deps: PullPolicyDeps): PullPolicy {
  const { auth } = deps;
  const kinds = createManifestKinds(deps);
  const loggedMs = new BoundedCache<string, number>({ max: loggedMax });
  const violations = env.metrics.counter("sampan_registry_pull_policy_violations_total", {
    help: "Manifest requests that violated a pull policy, by policy and action (denied or logged).",
    labels: ["policy", "action"],
  });

  const policyOf = createProjectCache(env, deps, (project): ActivePolicy | null => {
    const checks = deps.checks.flatMap((check) => {
      const mode = check.modeOf(project);
      return mode === "off" ? [] : [{ check, isEnforced: mode === "enforce" }];
    });
    return checks.length === 0 ? null : { project, checks };
  });

  /** As in Harbor, a signing tool may fetch an image if its account may push the signature. */
  async function isSigning({ identity, repository, userAgent }: Pull): Promise<boolean> {
    if (!/cosign|notation/.test(userAgent)) return false;
    return auth.may(await auth.personOf(identity), repository, "push");
  }

  function logViolation(pull: Pull, { policy, reason }: PullDenial): void {
    const { repository, manifest } = pull;
    const user = actorOf(pull.identity);
    const key = `${policy} ${repository} ${manifest.digest} ${user}`;
    const nowMs = env.clock.monotonic();
    if (nowMs - (loggedMs.get(key) ?? Number.NEGATIVE_INFINITY) < logEveryMs) return;
    loggedMs.set(key, nowMs);
    const fields = { policy, repository, digest: manifest.digest, user, reason };
    env.log.warn("pull policy violation allowed in audit-only mode", fields);
  }

  /** The list ends at the first enforced violation. */
  async function runChecks({ checks }: ActivePolicy, pull: Pull): Promise<Violation[]> {
    const signing = (await isSigning(pull)) ? { ...pull, isSigning: true } : null;
    const found: Violation[] = [];
    for (const { check, isEnforced } of checks) {
      if (signing !== null && !check.checksSigningTools) continue;
      const reason = await check.check(signing ?? pull).catch((error: unknown) => {
        // Audit-only mode must never stop a pull.
        if (isEnforced) throw error;
        return `the check failed: ${errorMessage(error)}`;
      });
      if (reason === null) continue;
      found.push({ policy: check.name, reason, isEnforced });
      if (isEnforced) break;
    }
    return found;
  }

  function record(pull: Pull, found: readonly Violation[]): void {
    for (const { policy, reason, isEnforced } of found) {
      violations.add(1, { policy, action: isEnforced ? "denied" : "logged" });
      if (!isEnforced) logViolation(pull, { policy, reason });
    }
  }

  return {
    check(reader, { repository, identity, request }, manifest) {
      const name = deps.checks.length === 0 ? null : projectOf(repository);
      const found = name === null ? null : policyOf(name);
      if (found === null) return null;
      return Promise.resolve(found).then(async (policy) => {
        if (policy === null || (await isComparing(auth, { request, identity, repository })))
          return null;
        const authorization = headerOf(request, "authorization");
        if ((await auth.scannedRepository(identity, authorization)) === repository) return null;
        const { project } = policy;
        const userAgent = headerOf(request, "user-agent") ?? "";
        const pull = { project, repository, manifest, reader, kinds, identity, userAgent };
        const violated = await violationsOf(pull, (judged) => runChecks(policy, judged));
        if (!isProbe(request)) record(pull, violated);
        return violated.find(({ isEnforced }) => isEnforced) ?? null;
      });
    },
  };
}
