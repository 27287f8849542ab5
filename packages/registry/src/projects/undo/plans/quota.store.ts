// Works out what all steps of a plan together do to the project's quota. As in a push, each blob and
// each manifest counts once in the project. Memory grows with the plan, by about 200 bytes for each.

import type { Reader } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { ignoreUnreadable, type ProjectName, rowsIn } from "../../../base/index.ts";
import {
  isNamedIn,
  locateBlobs,
  type ManifestOf,
  manifestName,
  type Named,
  planDeletion,
  projectReferencesRange,
  readPrepaidBytes,
  readQuotas,
  referenceRows,
  unlimitedBytes,
} from "../../../content/index.ts";
import { type Contents, contentsOf, readLiveContents } from "../restore/contents.store.ts";
import { findSource } from "../restore/entry-writes.store.ts";
import type { QuotaPlan } from "./quota.core.ts";
import { restorationOf, type Step } from "./steps.store.ts";

/** Returns null, without reading the steps, if the project has no limit. */
export async function planQuota(
  reader: Reader,
  project: ProjectName,
  steps: AsyncIterable<Step>,
): Promise<QuotaPlan | null> {
  const [quota] = await readQuotas(reader, [project]);
  if (quota === undefined || quota.hardBytes === unlimitedBytes) return null;
  const [restored, removed] = [new Footprint(), new Footprint()];
  const add = async (step: Step): Promise<void> => {
    const { repository } = step;
    const what = restorationOf(step);
    const source = what && (await findSource(reader, what));
    for await (const contents of what && source?.from ? contentsOf(reader, what, source) : []) {
      await restored.add(reader, repository, contents);
    }
    if (step.action !== "delete" || restored.manifests.has(manifestName(step))) return;
    const isChildKept = async (at: Reader, child: ManifestOf) =>
      restored.manifests.has(manifestName(child)) || (await step.isKept?.(at, child)) === true;
    const options = { gone: removed.manifests, keepSinceMs: null, isChildKept };
    for (const manifest of (await planDeletion(reader, step, options)).manifests) {
      const contents = await readLiveContents(reader, manifest);
      if (contents !== null) await removed.add(reader, repository, contents);
    }
  };
  let isDamaged = false;
  for await (const step of steps) {
    if (step.problem !== undefined || (isDamaged && step.action === "delete")) continue;
    // A restore that meets an unreadable record fails, and then nothing is deleted.
    if ((await add(step).catch(ignoreUnreadable)) === null) isDamaged ||= step.action !== "delete";
  }
  let [addedBytes, freedBytes] = [0, 0];
  for (const named of restored.named.values()) {
    if (await isNamedIn(reader, project, named)) continue;
    addedBytes += named.bytes;
    if (named.kind === "blob") addedBytes -= await readPrepaidBytes(reader, project, [named]);
  }
  for (const [name, named] of removed.named) {
    if (restored.named.has(name)) continue;
    if (await isOnlyIn(reader, project, named, removed.manifests)) freedBytes += named.bytes;
  }
  return { hardBytes: quota.hardBytes, usedBytes: quota.usedBytes, addedBytes, freedBytes };
}

/** Some manifests, and what the quota counts for them. */
class Footprint {
  readonly manifests = new Set<string>();
  readonly named = new Map<string, Named>();

  async add(reader: Reader, repository: RepositoryName, contents: Contents): Promise<void> {
    const { digest, bytes } = contents;
    this.manifests.add(manifestName({ repository, digest }));
    this.named.set(`content ${digest}`, { kind: "content", digest, bytes });
    const blobs = contents.blobs.filter((blob) => !this.named.has(blob));
    const located = await locateBlobs(reader, blobs);
    for (const [index, blob] of blobs.entries()) {
      this.named.set(blob, { kind: "blob", digest: blob, bytes: located[index]?.bytes ?? 0 });
    }
  }
}

/** Returns true if all of the project's references to the blob or content come from these manifests. */
async function isOnlyIn(
  reader: Reader,
  project: ProjectName,
  named: Named,
  manifests: ReadonlySet<string>,
): Promise<boolean> {
  const references = projectReferencesRange(named.digest, named.kind, project);
  for await (const { key } of rowsIn(reader, references)) {
    const { repository, manifest } = referenceRows.idOf(key);
    const digest = manifest ?? named.digest;
    if (!manifests.has(manifestName({ repository, digest }))) return false;
  }
  return true;
}
