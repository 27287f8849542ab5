// Compares the findings of a check with the stored ones, and decides what webhooks must be sent.

import { earliestStart } from "@sampan/env/deadlines";
import type { Finding, Severity } from "@sampan/env/health";

export interface StoredFinding extends Finding {
  /** The severity that webhooks were last sent. Absent if none was sent. */
  readonly announced?: Severity | undefined;
}

export interface FindingChange {
  readonly state: "raised" | "cleared";
  readonly finding: Finding;
}

/**
 * Returns the findings to store, and the changes to announce. A finding that may not be announced yet,
 * because it is muted or no webhook wants it, is announced as soon as it may be.
 */
export function compareWithStored(
  current: readonly Finding[],
  stored: readonly StoredFinding[],
  mayAnnounce: (finding: Finding) => boolean,
): { readonly findings: StoredFinding[]; readonly changes: FindingChange[] } {
  const gone = new Map(stored.map((finding) => [finding.object, finding]));
  const changes: FindingChange[] = [];
  const findings = current.map((found) => {
    const before = gone.get(found.object);
    gone.delete(found.object);
    // The stored time survives a restart.
    // A start after the one that is found now came from a wrong clock.
    const finding = {
      ...found,
      sinceMs: earliestStart(before?.sinceMs ?? found.sinceMs, found.sinceMs),
    };
    const isNews = before?.announced !== finding.severity && mayAnnounce(finding);
    if (isNews) changes.push({ state: "raised", finding });
    return { ...finding, announced: isNews ? finding.severity : before?.announced };
  });
  for (const finding of gone.values()) {
    if (finding.announced !== undefined) changes.push({ state: "cleared", finding });
  }
  return { findings, changes };
}
