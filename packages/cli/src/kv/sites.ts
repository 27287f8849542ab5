// The table of sites in `sampan kv cluster status`.

import type { SiteStatus } from "@sampan/kv/pd";
import { printTable } from "../output.ts";
import type { Terminal } from "../terminal.ts";
import type { ClusterOptions } from "./cluster.ts";
import { allRegionsMsMax, callPd } from "./pd-api.ts";

/** Returns no sites if no node has a zone, or if PD does not report sites. */
export async function readSites(
  terminal: Terminal,
  options: ClusterOptions,
): Promise<readonly SiteStatus[]> {
  const { status, text } = await callPd(terminal, options, {
    method: "GET",
    path: "sites",
    waitMs: allRegionsMsMax,
  });
  return status === 200 ? (JSON.parse(text) as readonly SiteStatus[]) : [];
}

export function printSites(terminal: Terminal, sites: readonly SiteStatus[]): void {
  if (sites.length === 0) return;
  const nodes = (names: readonly unknown[], up: number): string => {
    const down = up < names.length ? ` (${names.length - up} down)` : "";
    return names.length === 0 ? "-" : `${names.join(",")}${down}`;
  };
  const rows = sites.map((site) => [
    site.name || "(none)",
    nodes(site.stores, site.stores_up),
    nodes(site.members, site.members_up),
    ...[site.voters, site.learners, site.leaders].map(String),
    site.lag_ms === null ? "-" : `${(site.lag_ms / 1_000).toFixed(1)}s`,
  ]);
  terminal.out("\n");
  printTable(terminal, ["SITE", "STORES", "DRIVERS", "VOTERS", "LEARNERS", "LEADS", "LAG"], rows);
  const named = sites.filter(({ name }) => name !== "");
  if (named.length < 2) return;
  const members = sites.flatMap((site) => site.members).length;
  for (const site of named) {
    const count = site.dependent_regions;
    const victims = [
      ...(count > 0 ? [`${count} ${count === 1 ? "region" : "regions"}`] : []),
      ...(2 * site.members.length >= members ? ["the placement driver"] : []),
    ];
    if (victims.length === 0) continue;
    terminal.out(`\nlosing site ${site.name} would stop ${victims.join(" and ")}\n`);
  }
}
