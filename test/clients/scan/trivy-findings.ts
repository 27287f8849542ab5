// Pairs Sampan's findings in an image with Trivy's.

import type { Vulnerability } from "./api.ts";

type SampanFinding = Pick<Vulnerability, "id" | "aliases" | "package" | "version" | "layer">;

export interface TrivyFinding {
  /** The id of the OSV record. */
  readonly VulnerabilityID: string;
  readonly PkgName: string;
  readonly InstalledVersion: string;
  readonly Layer: { readonly Digest: string };
}

export function unpairedFindings(
  ours: readonly SampanFinding[],
  theirs: readonly TrivyFinding[],
): { onlySampan: string[]; onlyTrivy: string[] } {
  return {
    onlySampan: ours
      .filter((our) => !theirs.some((their) => isSame(our, their)))
      .map((our) => `${our.package} ${our.version} ${our.id}`),
    onlyTrivy: theirs
      .filter((their) => !ours.some((our) => isSame(our, their)))
      .map((their) => `${their.PkgName} ${their.InstalledVersion} ${their.VulnerabilityID}`),
  };
}

/** Trivy reports each OSV record and Sampan each CVE, so the findings are paired by their aliases. */
function isSame(our: SampanFinding, their: TrivyFinding): boolean {
  return (
    our.package.toLowerCase() === their.PkgName.toLowerCase() &&
    our.version === their.InstalledVersion &&
    our.layer === their.Layer.Digest &&
    [our.id, ...our.aliases].includes(their.VulnerabilityID)
  );
}
