// Combines the rules of several projects into rules that allow no pull which one of them denies.

import type { Signer } from "@sampan/trust/model";
import {
  allowlistEnds,
  type CveAllowlist,
  emptyAllowlist,
  isEnforced,
  type ProjectSetting,
  policySettingRows,
  rankOf,
  visibilities,
} from "../../../base/index.ts";
import { formatOf } from "../../../security/index.ts";
import type { Rules, Settings } from "./rules.core.ts";

type WithSettings = Pick<Rules, "metadata">;

/** `floor` counts like a source for the policies that it turns on, and otherwise supplies the defaults. */
export function strictest(all: readonly Rules[], floor: Settings = {}): Rules {
  const withFloor = [...all, { metadata: floor }];
  const blocking = deciding("vulnerabilities", all) ?? all;
  const signing = deciding("signatures", all) ?? all;
  const settingOf = (row: ProjectSetting): string => {
    const pool = row.group === "scanning" ? withFloor : deciding(row.group, withFloor);
    if (pool !== null) return strictestValue(row, pool);
    const value = strictestValue(row, row.group === "allowlist" ? blocking : all);
    return value === String(row.default) ? (floor[row.key] ?? value) : value;
  };
  const verifying = signing.filter(({ acceptsAny }) => !acceptsAny);
  return {
    visibility: visibilities.find((each) => all.some((it) => it.visibility === each)) ?? "private",
    metadata: Object.fromEntries(policySettingRows.map((row) => [row.key, settingOf(row)])),
    allowlist: commonAllowlist(blocking.map(({ allowlist }) => allowlist)),
    signers: commonSigners(verifying),
    acceptsAny: verifying.length === 0,
  };
}

/** Returns those that enforce a policy of the group, or else those that log it, or else null. */
function deciding<Each extends WithSettings>(
  group: ProjectSetting["group"],
  all: readonly Each[],
): Each[] | null {
  const switches = policySettingRows.filter((row) => row.group === group && row.auditedBy);
  const on = all.filter(({ metadata }) => switches.some(({ key }) => metadata[key] === "true"));
  const enforcing = on.filter((each) => switches.some(({ key }) => isEnforced(each, key)));
  return [enforcing, on].find((list) => list.length > 0) ?? null;
}

export const requiresSignatures = (rules: Rules): boolean =>
  deciding("signatures", [rules]) !== null;

/** Returns the switches that require a signature, also if the policy only logs. */
export function signatureSwitchesIn(metadata: Settings): string[] {
  return Object.values(switchOf).filter((key) => metadata[key] === "true");
}

/** Returns the switches of the pull policies that deny pulls. */
export function enforcedIn(metadata: Settings): string[] {
  return policySettingRows
    .filter(({ key, auditedBy }) => auditedBy !== undefined && isEnforced({ metadata }, key))
    .map(({ key }) => key);
}

export function unenforcedIn(replica: Settings, source: Settings): string[] {
  return enforcedIn(source).filter((key) => !isEnforced({ metadata: replica }, key));
}

function strictestValue(row: ProjectSetting, pool: readonly WithSettings[]): string {
  const initial = String(row.default);
  const values = [...new Set(pool.map(({ metadata }) => metadata[row.key] ?? initial))];
  // Texts have no order, and their default exempts nothing.
  if (row.type === "text" && values.length > 1) return initial;
  const rank = (value: string) => rankOf({ [row.key]: value }, row);
  return values.sort((a, b) => rank(b) - rank(a))[0] ?? initial;
}

function commonAllowlist([
  first = emptyAllowlist,
  ...others
]: readonly CveAllowlist[]): CveAllowlist {
  if (others.length === 0) return first;
  const ends = allowlistEnds(first);
  for (const other of others.map(allowlistEnds)) {
    for (const [id, endMs] of ends) {
      const otherMs = other.get(id);
      if (otherMs === undefined) ends.delete(id);
      else ends.set(id, Math.min(endMs, otherMs));
    }
  }
  const entries = [...ends].map(([id, endMs]) => ({ id, expiresS: endMs / 1000 }));
  return {
    cves: entries.filter(({ expiresS }) => !Number.isFinite(expiresS)).map(({ id }) => id),
    expiresS: null,
    expiring: entries.filter(({ expiresS }) => Number.isFinite(expiresS)),
    reasons: first.reasons ?? [],
  };
}

const switchOf = { cosign: "enable_content_trust_cosign", notation: "enable_content_trust" };
const contentOf = (signer: Signer) => JSON.stringify({ ...signer, name: "" });

/** A signer stays if all that require its format trust it, under any name. */
function commonSigners(all: readonly Rules[]): Signer[] {
  const common = Object.entries(switchOf).flatMap(([format, key]) => {
    const requiring = all.filter(({ metadata }) => metadata[key] === "true");
    const [first, ...others] = requiring.length > 0 ? requiring : all;
    const trusted = others.map(({ signers }) => new Set(signers.map(contentOf)));
    return (first?.signers ?? []).filter(
      (signer) => formatOf(signer) === format && trusted.every((it) => it.has(contentOf(signer))),
    );
  });
  // A project's signer may have the name of one of the system.
  const names = new Set<string>();
  return common.map((signer) => {
    let { name } = signer;
    for (let count = 2; names.has(name); count += 1) name = `${signer.name.slice(0, 60)}-${count}`;
    names.add(name);
    return { ...signer, name };
  });
}
