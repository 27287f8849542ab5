// Gaps as summaries store them. A gap may open on a date, so the caller passes the time.

import type { Gap } from "@sampan/scanner/coverage";
import type { Inventory } from "@sampan/scanner/model";
import type { StoredGaps } from "../../../content/index.ts";

/** Returns the gaps of a built-in scan. In archives without a program, finding nothing is no gap. */
export function gapsOfScan(
  { notCovered }: { readonly notCovered: readonly Gap[] },
  { distribution, packages, warnings }: Inventory,
  { skipped, isData }: { readonly skipped: readonly string[]; readonly isData?: true },
): Gap[] {
  const isEmpty = distribution === null && packages.length + warnings.length === 0;
  return [...(isData === true && isEmpty ? [] : notCovered), ...skipped];
}

/** Drops repeated gaps. */
export function storeGaps(gaps: readonly Gap[]): Required<StoredGaps> {
  const strict = gaps.filter((gap) => typeof gap !== "string");
  return {
    notCovered: [...new Set(gaps.filter((gap) => typeof gap === "string"))],
    strictGaps: [...new Map(strict.map((gap) => [gap.reason, gap])).values()],
  };
}

export function gapsOf({ notCovered, strictGaps = [] }: StoredGaps): Gap[] {
  return [...notCovered, ...strictGaps];
}

export function reasonOf(gap: Gap): string {
  return typeof gap === "string" ? gap : gap.reason;
}

export function opensAtMs(gap: Gap): number {
  return typeof gap === "string" ? 0 : (gap.fromMs ?? 0);
}

/** Returns the reasons why the image is not clean at this time, whatever its findings. */
export function reasonsAt(gaps: readonly Gap[], nowMs: number): string[] {
  return [...new Set(gaps.filter((gap) => opensAtMs(gap) <= nowMs).map(reasonOf))];
}

const noticeMs = 90 * 86_400_000;

/** Returns a note for each gap that opens soon, which is the end of a release's life. */
export function upcomingGapsAt(gaps: readonly Gap[], nowMs: number): string[] {
  return gaps.flatMap((gap) => {
    const leftMs = opensAtMs(gap) - nowMs;
    if (leftMs <= 0 || leftMs > noticeMs) return [];
    const days = Math.ceil(leftMs / 86_400_000);
    return [`in ${days === 1 ? "1 day" : `${days} days`}, ${reasonOf(gap)}`];
  });
}
