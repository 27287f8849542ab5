// Reads what Sampan reports for an image that was pushed to a project that scans and writes SBOMs.

import type { Api } from "../api.ts";
import { type Found, type Listed, listedOf } from "./listing.ts";

export interface SampanResults {
  readonly packages: readonly Listed[];
  readonly findings: readonly Found[];
  readonly warnings: readonly string[];
}

export async function readResults(api: Api, artifact: string): Promise<SampanResults> {
  type Component = { purl?: string; properties?: { name: string; value: string }[] };
  const { vulnerabilities, warnings } = await api.waitForReport(artifact);
  const { components } = await api.waitForSbom<{ components: Component[] }>(artifact);
  return {
    packages: components.flatMap(({ purl, properties }) => {
      const property = (key: string) => properties?.find(({ name }) => name === key)?.value;
      if (!purl) return [];
      return { ...listedOf(purl, property("sampan:path")), owner: property("sampan:owner") };
    }),
    findings: vulnerabilities.map((each) => ({
      type: each.package_type,
      name: each.package,
      version: each.version,
      path: "",
      ids: [each.id, ...each.aliases],
    })),
    warnings,
  };
}
