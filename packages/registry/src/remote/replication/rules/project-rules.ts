// Reads the rules of a local project: as it stores them, and as it enforces them.

import type { Reader } from "@sampan/kv/txn";
import {
  allowsAnonymous,
  effectiveProject,
  effectiveVisibility,
  listValues,
  type Project,
  policySettingRows,
  projectSetting,
  projectSourcesMax,
} from "../../../base/index.ts";
import {
  effectiveAllowlist,
  listSigners,
  listWithdrawn,
  readEffectiveSigners,
} from "../../../security/index.ts";
import { nearestRoots, originOf, type Rules, type Settings, type Source } from "./rules.core.ts";
import { strictest } from "./strictest.ts";
import { projectSources, type StoredSource } from "./tables.store.ts";

export function settingsOf({ metadata }: Project): Settings {
  return Object.fromEntries(
    policySettingRows.map(({ key }) => [key, String(projectSetting(metadata, key))]),
  );
}

export async function readStoredRules(reader: Reader, project: Project): Promise<Rules> {
  const [signers, withdrawn] = await Promise.all([
    listSigners(reader, project.id),
    listWithdrawn(reader, project.id),
  ]);
  return {
    visibility: effectiveVisibility(project, true),
    metadata: settingsOf(project),
    allowlist: project.cveAllowlist,
    signers: signers.map(({ signer }) => signer),
    acceptsAny: signers.length + withdrawn.length === 0,
  };
}

export function listSources(reader: Reader, projectId: number): Promise<StoredSource[]> {
  return listValues(reader, projectSources, projectSources.range({ projectId }));
}

/** Includes the system's minimums, allowlist and signers, which another registry does not share. */
export async function readAsSource(reader: Reader, project: Project): Promise<Source> {
  const [{ minimum }, { signers, acceptsAny }, isOpen, sources] = await Promise.all([
    effectiveProject(reader, project),
    readEffectiveSigners(reader, project.id),
    allowsAnonymous(reader),
    listSources(reader, project.id),
  ]);
  const visibility = effectiveVisibility(project, isOpen);
  const rulesOf = async (policy: Project): Promise<Rules> => {
    const metadata = settingsOf(policy);
    const rules = { visibility, metadata, allowlist: policy.cveAllowlist, signers, acceptsAny };
    if (!projectSetting(metadata, "prevent_vul")) return rules;
    const allowlist = await effectiveAllowlist(reader, policy);
    // Scan results are not replicated, so a replica must scan what arrives.
    const needed = { reuse_sys_cve_allowlist: "false", auto_scan: "true" };
    return { ...rules, allowlist, metadata: { ...metadata, ...needed } };
  };
  const origin = originOf(project);
  const roots = [...nearestRoots(origin, sources)]
    .slice(0, projectSourcesMax)
    .map(([root, hops]) => ({ origin: root, hops: hops + 1 }));
  return {
    origin,
    name: project.name,
    roots: roots.length > 0 ? roots : [{ origin, hops: 0 }],
    rules: strictest(await Promise.all((minimum ? [project, minimum] : [project]).map(rulesOf))),
  };
}
