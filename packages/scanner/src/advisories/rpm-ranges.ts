// Tests rpm versions against ranges. One release can maintain several streams of a source package:
// module streams, Red Hat's extended support for minor releases, and SUSE's code streams. A fix for
// one stream says nothing about the others, but OSV has no field for the stream.

import type { Package } from "../model.ts";
import type { Advisory, Affected, VersionRange } from "./advisory.ts";
import { ecosystemOfKey, type Lookup } from "./ecosystems.ts";
import { contains } from "./ranges.ts";

/** These omit the epoch even if it is not 0, and do not reliably give the distribution tag. */
const looseEcosystems = ["Azure Linux", "openEuler"];
/** These file the fixes of several streams under one release. */
const streamEcosystems = ["Red Hat", "SUSE", "openSUSE"];

const moduleBuild = /\.module[+_]el[\d.]+\+\d+\+[0-9a-f]+/;
/** The builds of optional repositories, such as Rocky Linux's SIG Cloud and AlmaLinux's Plus. */
const variantBuild = /\.el\d.*?\.(cloud|security|plus)\b/;

export function containsRpm(
  pkg: Package,
  version: string,
  range: VersionRange,
  source: { readonly advisory: Advisory; readonly entry: Affected },
): boolean {
  const { entry } = source;
  const { fixed } = range;
  if (fixed !== undefined && !isFixFor(pkg, fixed, source)) return false;
  if (entry.binaries?.includes(pkg.name) === false && !isSameSeries(version, fixed)) return false;
  return isInRange(pkg, { key: entry.key, version }, range);
}

function isInRange(pkg: Package, { key, version }: Lookup, range: VersionRange): boolean {
  if (looseEcosystems.includes(ecosystemOfKey(key))) {
    const bounds = Object.entries(range).map(([kind, bound]) => [kind, withoutTag(bound)]);
    const hasEpoch = Object.values(range).some((bound) => /^[1-9]\d*:/.test(bound));
    const installed = withoutTag(hasEpoch ? version : withoutEpoch(version));
    return contains("rpm", Object.fromEntries(bounds), installed);
  }
  if (version === pkg.version) return contains("rpm", range, version);
  // The name of a source rpm has no epoch, and a package with a version of its own also has its own
  // epoch. So the source is assumed to have the epoch of the fix.
  const epoch = /^\d+:/.exec(range.fixed ?? range.lastAffected ?? version)?.[0] ?? "";
  return contains("rpm", range, epoch + withoutEpoch(version));
}

/** A build that an advisory names as fixed, and that is not newer than the installed package. */
export interface InstalledFix {
  readonly advisory: Advisory;
  readonly lookup: Lookup;
  readonly fixed: string;
  /** The installed package is this very build. */
  readonly isExact: boolean;
}

export function installedFixes(pkg: Package, lookup: Lookup, advisory: Advisory): InstalledFix[] {
  const fixes: InstalledFix[] = [];
  for (const entry of advisory.affected) {
    if (entry.key !== lookup.key) continue;
    for (const { fixed } of entry.ranges) {
      if (fixed === undefined || isInRange(pkg, lookup, { fixed })) continue;
      if (!isFixFor(pkg, fixed, { advisory, entry })) continue;
      const isExact = isInRange(pkg, lookup, { lastAffected: fixed });
      fixes.push({ advisory, lookup, fixed, isExact });
    }
  }
  return fixes;
}

/**
 * Returns true if an installed fix of the same vulnerability makes a higher one needless. An erratum can
 * list several builds of a package, and they are alternatives.
 */
export function replacesFix(fix: InstalledFix, advisory: Advisory, higher: string): boolean {
  // The number of a module build orders the builds of all modules, and not the fixes of one.
  const sourceOf = (version: string) => withoutEpoch(version).replace(moduleBuild, "");
  if (moduleBuild.test(higher) && sourceOf(higher) === sourceOf(fix.fixed)) return true;
  if (fix.advisory !== advisory) return false;
  const { version } = fix.lookup;
  return fix.isExact || (isSameStream(version, fix.fixed) && !isSameStream(version, higher));
}

/** Returns true if the fix was made in the package's own stream, which has errata of its own. */
export function isStreamFix({ lookup, fixed }: InstalledFix): boolean {
  return (
    streamEcosystems.includes(ecosystemOfKey(lookup.key)) && isSameStream(lookup.version, fixed)
  );
}

/** Returns false if the fixed build is of another module, variant or release of RHEL. */
function isFixFor(
  pkg: Package,
  fixed: string,
  { advisory, entry }: { readonly advisory: Advisory; readonly entry: Affected },
): boolean {
  const variant = variantBuild.exec(fixed)?.[1];
  if (variant !== undefined && variant !== variantBuild.exec(pkg.version)?.[1]) return false;
  // One version of a layered product has builds for several releases of RHEL.
  if (/^Red Hat:(?!enterprise_linux:)/.test(entry.key)) {
    const [own, other] = [pkg.version, fixed].map((each) => /[.+]el(\d+)/.exec(each)?.[1]);
    if (own !== undefined && other !== undefined && own !== other) return false;
  }
  return isSameModule(pkg, fixed, advisory);
}

/** Returns false if the stream of either version is unknown. */
export function isSameStream(version: string, other: string | null | undefined): boolean {
  const stream = streamOf(version);
  return stream !== undefined && stream === streamOf(other ?? "");
}

/** SLES 12 has no streams in its releases, so there the upstream version decides. */
function isSameSeries(version: string, fixed = ""): boolean {
  if ((streamOf(version) ?? streamOf(fixed)) !== undefined) return isSameStream(version, fixed);
  return withoutEpoch(version).split("-")[0] === withoutEpoch(fixed).split("-")[0];
}

/** The release names the stream: `18.el9_2`, `1.module+el8.6.0+1`, or SUSE's `150600.3.23.1`. */
function streamOf(version: string): string | undefined {
  return /(?<=[.+]el)\d+[._]\d+|(?<=-)1\d{5}(?=\.)/.exec(version)?.[0];
}

/** Uses the erratum's title, and otherwise the leading numbers of the versions. */
function isSameModule(pkg: Package, fixed: string, advisory: Advisory): boolean {
  const modular = /\.module[+_]/;
  const isModular = pkg.module !== undefined || modular.test(pkg.version);
  if (isModular !== modular.test(fixed)) return false;
  if (!isModular) return true;

  const [name, stream = ""] = pkg.module?.split(":") ?? [];
  const named = advisory.streams?.filter((other) => other.startsWith(`${name}:`)) ?? [];
  if (named.length > 0) return named.includes(`${name}:${stream}`);
  const installed = withoutEpoch(pkg.version);
  const series = installed.startsWith(`${stream}.`) ? stream : installed.split(/[.-]/, 1)[0];
  return withoutEpoch(fixed).replace("-", ".").startsWith(`${series}.`);
}

function withoutEpoch(version: string): string {
  return version.replace(/^\d+:/, "");
}

function withoutTag(version: string): string {
  return version.replace(/\.(?:azl|cm|oe)\d\w*$/, "");
}
