// Writes OSV records, and matches one package with them as the registry would.

import assert from "node:assert/strict";
import {
  indexRatings,
  lookupKeysOf,
  parseOsv,
  type Rating,
  startMatch,
  streamKeysOf,
  supportedEcosystems,
} from "../advisories/index.ts";
import type { Distribution, Finding, Package } from "../model.ts";

export const location = { path: "db", layer: "sha256:1" };
export const modified = "2024-01-01T00:00:00Z";
export const os = (id: string, version: string): Distribution => ({ id, version, name: "" });

/** `events` is written as "introduced=0 fixed=1.2". */
export function range(events: string, type = "ECOSYSTEM") {
  return { type, events: events.split(" ").map((event) => Object.fromEntries([event.split("=")])) };
}

export function entry(ecosystem: string, name: string, events: string, more: object = {}) {
  return { package: { ecosystem, name }, ranges: [range(events)], ...more };
}

export function record(id: string, affected: object[], more: object = {}): object {
  return { id, modified, affected, ...more };
}

export function match(
  pkg: Package,
  distribution: Distribution | null,
  records: object[],
): Finding[] {
  const installed = { ...pkg, ...location };
  const all = records.flatMap((each) =>
    supportedEcosystems.flatMap((name) => parseOsv(each, name) ?? []),
  );
  const keys = [...lookupKeysOf(installed, distribution), ...streamKeysOf(installed, distribution)];
  const advisories = all.filter(({ affected }) => affected.some(({ key }) => keys.includes(key)));
  const pending = startMatch(installed, distribution, advisories);
  const ratings = new Map<string, Rating[]>(pending.ratingKeys.map((key) => [key, []]));
  for (const [key, rating] of all.flatMap(indexRatings)) ratings.get(key)?.push(rating);
  const findings = pending.finish(ratings);
  assert.deepEqual(
    startMatch(installed, distribution, advisories.toReversed()).finish(ratings),
    findings,
  );
  return findings;
}

export function brief(...args: Parameters<typeof match>): string[] {
  return match(...args).map(
    ({ id, severity, fixedVersion }) => `${id} ${severity} ${fixedVersion}`,
  );
}

export const rpm = (name: string, version: string, more: Partial<Package> = {}): Package => ({
  type: "rpm",
  name,
  version,
  ...more,
});
export const cves = (...numbers: number[]) => ({ upstream: numbers.map((n) => `CVE-2024-${n}`) });
export const fixedIn = (ecosystem: string, name: string, version: string, more: object = {}) =>
  entry(ecosystem, name, `introduced=0 fixed=${version}`, more);
