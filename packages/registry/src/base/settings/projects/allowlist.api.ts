// Converts CVE allowlists from and to Harbor's form.

import type { ApiCveAllowlist } from "../../schema/index.ts";
import { isoTime } from "../../schema/time.ts";
import { type CveAllowlist, vulnerabilityKey } from "./allowlist.core.ts";

/** Trims the ids and drops blank and repeated ones. An id in both lists keeps its own expiry. */
export function readAllowlist(body: ApiCveAllowlist): CveAllowlist {
  const seen = new Set([""]);
  const isNew = ({ cve_id: id }: { readonly cve_id: string }): boolean => {
    const key = vulnerabilityKey(id);
    if (seen.has(key)) return false;
    seen.add(key);
    return true;
  };
  const expiring = (body.expiring_items ?? [])
    .filter(isNew)
    .map((item) => ({ id: item.cve_id.trim(), expiresS: item.expires_at }));
  return {
    cves: (body.items ?? []).filter(isNew).map((item) => item.cve_id),
    expiresS: body.expires_at ?? null,
    ...(body.expiring_items && { expiring }),
    ...(body.reasons && {
      reasons: body.reasons.map(({ cve_id: id, reason }) => ({ id, reason })),
    }),
  };
}

interface AllowlistOwner {
  /** The project's id, or 0 for the system. */
  readonly id: number;
  readonly cveAllowlist: CveAllowlist;
  readonly createdMs: number;
  readonly updatedMs: number;
}

export function apiAllowlist(owner: AllowlistOwner): ApiCveAllowlist {
  const { cves, expiresS, expiring, reasons } = owner.cveAllowlist;
  return {
    id: owner.id,
    project_id: owner.id,
    items: cves.map((cve) => ({ cve_id: cve })),
    ...(expiresS === null ? {} : { expires_at: expiresS }),
    ...(expiring && {
      expiring_items: expiring.map((it) => ({ cve_id: it.id, expires_at: it.expiresS })),
    }),
    ...(reasons && { reasons: reasons.map(({ id, reason }) => ({ cve_id: id, reason })) }),
    creation_time: isoTime(owner.createdMs),
    update_time: isoTime(owner.updatedMs),
  };
}
