// The signature gate. A pull needs an accepted signature of each format that the project requires,
// on the manifest itself or on an index that lists it. Hot path: an image that passed needs no read
// while its project stays cached, and then one for its verdict and one for the signature's link.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import type { SignatureFormat } from "@sampan/trust/model";
import {
  type BlobStore,
  isModelPart,
  type Project,
  projectSetting,
  selectsByWildcards,
  withSnapshot,
} from "../../base/index.ts";
import {
  type CheckedSignature,
  createArtifactContent,
  findListedManifest,
  type ImageVerdict,
  type ManifestOf,
  manifestLinks,
  type Pull,
  type PullCheck,
  storedVerdicts,
} from "../../content/index.ts";
import { indexesOf } from "../vulnerability-policy/exemptions.ts";
import { type EffectiveSigners, readEffectiveSigners } from "./signers.store.ts";
import { explainDenial, isAccepted } from "./verdict.core.ts";
import { isAttached } from "./verdicts.store.ts";
import type { Verdicts } from "./verdicts.ts";

export interface SignatureCheckDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
  readonly verdicts: Verdicts;
}

/** Lives as long as the pull policy caches the project, which is a few seconds. */
interface ProjectState {
  readonly trust: Promise<EffectiveSigners>;
  /** Takes a repository's name without the project. */
  readonly isExcluded: (name: string) => boolean;
  /** The images that passed, each with the time at which its signature expires. */
  readonly allowed: Map<string, number>;
}

/** Further images that pass are not remembered. */
const allowedMax = 10_000;
/** Signatures on further indexes that contain the image are ignored. */
const ancestorsMax = 1_000;
const never = Number.POSITIVE_INFINITY;

/** Helm, Flux and Wasm runtimes select a config or layer by media type, and ignore a subject. */
const deployableType = /helm|flux|wasm/i;

function requiredFormats({ metadata }: Project): SignatureFormat[] {
  const formats: SignatureFormat[] = [];
  if (projectSetting(metadata, "enable_content_trust_cosign")) formats.push("cosign");
  if (projectSetting(metadata, "enable_content_trust")) formats.push("notation");
  return formats;
}

export function createSignatureCheck(env: Env, deps: SignatureCheckDeps): PullCheck {
  const { store, verdicts } = deps;
  const content = createArtifactContent(env, deps);
  const states = new WeakMap<Project, ProjectState>();

  function stateOf(project: Project): ProjectState {
    const cached = states.get(project);
    if (cached !== undefined) return cached;
    const trust = withSnapshot(store, (reader) => readEffectiveSigners(reader, project.id));
    trust.catch(() => states.delete(project));
    const pattern = projectSetting(project.metadata, "content_trust_excluded_repositories");
    const isExcluded = selectsByWildcards({ pattern, excludes: false });
    const state = { trust, isExcluded, allowed: new Map<string, number>() };
    states.set(project, state);
    return state;
  }

  async function isAccessory({ reader, repository, kinds }: Pull, digest: Digest) {
    const listed = await findListedManifest(reader, repository, { type: "digest", digest });
    if (listed === null || (await kinds.of(reader, listed)).type !== "accessory") return false;
    const isHarmless = await content.manifest(reader, listed, (manifest) => {
      if (manifest.type !== "image") return false;
      const parts = [manifest.config, ...manifest.layers];
      return !parts.some(
        ({ mediaType }) => deployableType.test(mediaType) || isModelPart(mediaType),
      );
    });
    return isHarmless === true;
  }

  /** An index of accessories is what clients store under the referrers tag. */
  async function isExempt(pull: Pull): Promise<boolean> {
    const kind = await pull.kinds.of(pull.reader, pull.manifest);
    if (kind.type === "accessory") return isAccessory(pull, pull.manifest.digest);
    if (kind.type === "build-cache") return true;
    if (kind.type !== "index" || kind.children.length === 0) return false;
    if (kind.isBuildCache) return !(await hasAnyManifest(pull, kind.children));
    for (const child of kind.children) if (!(await isAccessory(pull, child))) return false;
    return true;
  }

  /** Finds an accepted signature in the stored verdicts, without verifying anything. */
  async function findStored(pull: Pull, { revision }: EffectiveSigners, format: SignatureFormat) {
    for await (const image of withAncestors(pull)) {
      const verdict = await storedVerdicts.get(pull.reader, image);
      if (verdict?.revision !== revision) continue;
      for (const signature of acceptedIn(verdict, format)) {
        if (await isAttached(pull.reader, image, signature)) return signature;
      }
    }
    return null;
  }

  /** Returns an accepted signature, or the reason why there is none. */
  async function findCurrent(pull: Pull, trust: EffectiveSigners, format: SignatureFormat) {
    const deadlineMs = verdicts.deadline();
    const rejected: ImageVerdict[] = [];
    for await (const image of withAncestors(pull)) {
      const verdict = await verdicts.current({ reader: pull.reader, image, trust, deadlineMs });
      const [signature] = acceptedIn(verdict, format);
      if (signature !== undefined) return signature;
      rejected.push(verdict);
      // Each further index could add to the time, so the search ends at the first unfinished one.
      if (!verdict.isComplete && rejected.length > 1 && env.clock.monotonic() >= deadlineMs) break;
    }
    return explainDenial(format, rejected);
  }

  function acceptedIn({ signatures }: ImageVerdict, format: SignatureFormat): CheckedSignature[] {
    const nowMs = env.clock.now();
    return signatures.filter((each) => each.format === format && isAccepted(each, nowMs));
  }

  return {
    name: "signature",
    modeOf(project) {
      if (requiredFormats(project).length === 0) return "off";
      return projectSetting(project.metadata, "content_trust_audit_only") ? "audit" : "enforce";
    },
    async check(pull) {
      const state = stateOf(pull.project);
      const key = `${pull.repository}@${pull.manifest.digest}`;
      if (env.clock.now() < (state.allowed.get(key) ?? 0)) return null;
      if (state.isExcluded(pull.repository.slice(pull.repository.indexOf("/") + 1))) return null;
      let untilMs = never;
      for (const format of (await isExempt(pull)) ? [] : requiredFormats(pull.project)) {
        const trust = await state.trust;
        const found =
          (await findStored(pull, trust, format)) ?? (await findCurrent(pull, trust, format));
        if (typeof found === "string") return `blocked by the signature policy: ${found}`;
        if (found.verdict.valid) untilMs = Math.min(untilMs, found.verdict.validUntilMs ?? never);
      }
      if (state.allowed.size < allowedMax) state.allowed.set(key, untilMs);
      return null;
    },
  };
}

/** Podman requests an entry of an index as a manifest, whatever media type the index gives it. */
async function hasAnyManifest({ reader, repository }: Pull, digests: readonly Digest[]) {
  const ids = digests.map((digest) => ({ repository, digest }));
  return (await manifestLinks.hasMany(reader, ids)).includes(true);
}

/** Yields the manifest and then the indexes that contain it, nearest first. */
async function* withAncestors({ reader, repository, manifest }: Pull): AsyncGenerator<ManifestOf> {
  const digests = new Set([manifest.digest]);
  // The loop also visits the digests that it adds.
  for (const digest of digests) {
    const image = { repository, digest };
    yield image;
    for (const parent of digests.size > ancestorsMax ? [] : await indexesOf(reader, image)) {
      if (digests.size <= ancestorsMax) digests.add(parent);
    }
  }
}
