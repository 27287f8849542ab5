// Packs the Helm chart.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import type { Release } from "./release.ts";
import { packTar } from "./tar.ts";

/** The name that Helm would choose is taken by the npm package. */
export function chartPath({ output, version }: Release): string {
  return join(output, `sampan-chart-${version}.tgz`);
}

export function packChart(release: Release): void {
  const charts = join(release.root, "charts");
  const { version, appVersion } = parse(readFileSync(join(charts, "sampan", "Chart.yaml"), "utf8"));
  if (version !== release.version || appVersion !== release.version) {
    throw new Error(`set version and appVersion in charts/sampan/Chart.yaml to ${release.version}`);
  }
  packTar(release.root, chartPath(release), charts, ["sampan"]);
}
