// Spreads a cluster's machines over three sites. Store N and PD member N are at the same site.

import type { Random } from "@sampan/env";
import type { Host } from "../faults/outages.ts";

export const siteNames = ["east", "west", "north"] as const;
export type Site = (typeof siteNames)[number];

export interface Sites {
  /** For each site, the one-way delay to the next site in `siteNames`. */
  readonly delaysMs: readonly number[];
}

const delayMsMin = 2;
const delayMsMax = 50;

export function drawSites(random: Random): Sites {
  return { delaysMs: siteNames.map(() => delayMsMin + random.int(delayMsMax - delayMsMin + 1)) };
}

/** Returns null for a host without a number, which is outside the sites. */
export function siteOf(host: Host): Site | null {
  return siteNames[(Number(host.split("-")[1]) - 1) % siteNames.length] ?? null;
}

/** Returns the one-way delay between two hosts. */
export function delayMsBetween({ delaysMs }: Sites, from: Host, to: Host): number {
  const one = siteOf(from);
  const other = siteOf(to);
  if (one === null || other === null || one === other) return 0;
  const at = siteNames.indexOf(one);
  const isNext = siteNames[(at + 1) % siteNames.length] === other;
  return delaysMs[isNext ? at : siteNames.indexOf(other)] ?? 0;
}
