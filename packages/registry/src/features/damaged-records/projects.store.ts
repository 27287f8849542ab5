// Replaces the damaged records of projects, quotas and immutability rules with ones that allow nothing.

import type { Reader } from "@sampan/kv/txn";
import type { ProjectName } from "../../core/project-name.ts";
import { featurePrefix, keyPrefixes, readFeatureKey, readKey } from "../../meta/keys.ts";
import { encodeJson } from "../../meta/record-bytes.ts";
import { nextNumber } from "../../meta/settings.ts";
import { immutableTagsKey } from "../immutability/immutable-keys.store.ts";
import { idSequences } from "../imported-ids/ids.store.ts";
import { emptyAllowlist } from "../projects/allowlist.core.ts";
import { projectKey } from "../projects/project-keys.store.ts";
import { changedMetadata, type Project, putIsPublic } from "../projects/projects.store.ts";
import { quotaKey } from "../quotas/quota-keys.store.ts";
import { encodeQuota, newQuota } from "../quotas/quota-records.store.ts";
import { noteCount } from "../quotas/usage-count.store.ts";
import { findEntry, hasField, isDamagedAt, type Salvage, stampsOf } from "./salvage.store.ts";

/** The lost settings may have been any of these. */
const strictestSettings = {
  prevent_vul: "true",
  enable_content_trust: "true",
  enable_content_trust_cosign: "true",
  trash_retention: "365d",
};

export async function salvageProject(salvage: Salvage, name: ProjectName): Promise<boolean> {
  const { transaction, actor } = salvage;
  if (!(await isDamagedAt(transaction, projectKey(name)))) return false;
  const byId = await findEntry(transaction, keyPrefixes.projectId, hasField("name", name));
  if (byId === null) return false;
  const id = readKey(byId.key).u32();
  const retention = await findEntry(
    transaction,
    featurePrefix("retention", 1),
    hasField("projectId", id),
  );
  const retentionId = retention && String(readFeatureKey(retention.key).u32());
  const project: Project = {
    id,
    name,
    public: false,
    owner: actor,
    ownerId: 0,
    metadata: changedMetadata({}, { ...strictestSettings, retention_id: retentionId }),
    cveAllowlist: emptyAllowlist,
    ...(await findUpstream(transaction, name)),
    ...stampsOf(salvage),
  };
  transaction.put(projectKey(name), encodeJson(1, project));
  putIsPublic(transaction, project);
  return true;
}

async function findUpstream(
  reader: Reader,
  name: ProjectName,
): Promise<Pick<Project, "registryId" | "mirrorHost">> {
  const link = await findEntry(reader, featurePrefix("proxyCache", 1), ({ key }) => {
    const segments = readFeatureKey(key);
    segments.u32();
    return segments.text() === name;
  });
  const mirror = await findEntry(reader, featurePrefix("routing", 1), ({ value }) =>
    Buffer.from(name).equals(value),
  );
  return {
    ...(link && { registryId: readFeatureKey(link.key).u32() }),
    ...(mirror && { mirrorHost: readFeatureKey(mirror.key).text() }),
  };
}

export async function salvageQuota(
  { transaction, nowMs }: Salvage,
  project: ProjectName,
): Promise<boolean> {
  if (!(await isDamagedAt(transaction, quotaKey(project)))) return false;
  transaction.put(quotaKey(project), encodeQuota({ ...newQuota(1, nowMs), isEstimate: true }));
  noteCount(transaction, project);
  return true;
}

/**
 * All rules share one record. A new rule for all tags takes their place, so that deleting one does
 * not drop the protection of the others. `ruleId` is the rule that the request needs, or 0.
 */
export async function salvageImmutableRules(
  { transaction }: Salvage,
  project: ProjectName,
  ruleId: number,
): Promise<boolean> {
  if (!(await isDamagedAt(transaction, immutableTagsKey(project)))) return false;
  const all = { pattern: "**", excludes: false };
  const rule = { repositories: all, tags: all, birthTs: String(transaction.startTs) };
  const nextId = () => nextNumber(transaction, idSequences["immutability rule"]);
  const id = await nextId();
  const rules = [{ ...rule, id: id === ruleId ? await nextId() : id, disabled: false }];
  if (ruleId > 0 && ruleId < id) rules.unshift({ ...rule, id: ruleId, disabled: false });
  transaction.put(immutableTagsKey(project), encodeJson(1, { rules }));
  return true;
}
