// Sampan, Syft, Trivy and osv-scanner scan images of real packages, with the same advisories.

import { deepEqual, ok } from "node:assert/strict";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { writeLayout } from "@sampan/oci/testing";
import { run } from "../../../harness/command.ts";
import type { Bench, Check, Client } from "../../client.ts";
import { containersEnvironment, pushWithSkopeo } from "../../registry/containers-tools.ts";
import type { Api } from "../api.ts";
import { installerNeeds } from "../installers.ts";
import { startScanningRegistry } from "../registry.ts";
import { advisoryFolder, trivyNeed } from "../trivy.ts";
import {
  type Comparison,
  compareFindings,
  comparePackages,
  describeComparison,
  failuresOf,
} from "./compare.ts";
import { findingRules, packageRules } from "./differences.ts";
import { recipes } from "./images/index.ts";
import { readPublishedJars } from "./images/jars.ts";
import { needOf, type Recipe, readImage } from "./images/recipe.ts";
import { keyOf } from "./listing.ts";
import { readResults } from "./sampan.ts";
import { osvScannerNeed, preparePeers, runPeers, syftNeed } from "./scanners.ts";

export const scanPeers: Client = {
  name: "scan-peers",
  group: "scan",
  needs: [
    { command: "skopeo", packages: ["skopeo"] },
    { command: "composer", packages: ["composer"] },
    ...installerNeeds,
    ...[trivyNeed, syftNeed, osvScannerNeed],
    ...recipes.map(needOf),
  ],
  needsRoot: true,
  onlyWay: "http",
  mayBeMissing: true,
  notInShortRun: true,
  dataFolder: advisoryFolder,
  prepare,
};

const project = "projects/library";

async function prepare(given: Bench): Promise<readonly Check[]> {
  const { bench, api } = await startScanningRegistry(given);
  await api.send("PUT", project, { metadata: { auto_scan: "true", auto_sbom_generation: "true" } });
  await mkdir(peersFolder(bench));
  await preparePeers(
    peersFolder(bench),
    (await Promise.all(recipes.map(readPublishedJars))).flat(),
  );
  return recipes.flatMap((recipe) => checksOf(recipe, bench, api));
}

function checksOf(recipe: Recipe, bench: Bench, api: Api): Check[] {
  let scanning: ReturnType<typeof scanWithAll> | undefined;
  const scan = () => (scanning ??= scanWithAll(recipe, bench, api));
  return [
    {
      name: `lists the packages that Syft or Trivy lists in the ${recipe.name} image`,
      run: async () => {
        const { sampan, peers, context } = await scan();
        const theirs = [...peers.syft, ...peers.trivy];
        ok(theirs.length > 0, "the peers list nothing");
        judge(comparePackages(sampan.packages, theirs, { rules: packageRules, context }));
        const keys = new Set(sampan.packages.map(keyOf));
        const missing = context.contains.filter((key) => !keys.has(key));
        deepEqual({ missing, warnings: sampan.warnings }, { missing: [], warnings: [] });
      },
    },
    {
      name: `finds the vulnerabilities that osv-scanner finds in the ${recipe.name} image`,
      run: async () => {
        const { sampan, peers, context } = await scan();
        ok(!recipe.hasFindings || peers.osvScanner.length > 0, "osv-scanner finds nothing");
        judge(compareFindings(sampan.findings, peers.osvScanner, { rules: findingRules, context }));
      },
    },
  ];
}

async function scanWithAll(recipe: Recipe, bench: Bench, api: Api) {
  const layout = { path: join(bench.folder, "image"), tag: "old" };
  const archive = join(bench.folder, "image.tar");
  try {
    await writeLayout(layout.path, { old: await readImage(recipe) });
    await pushWithSkopeo(bench, layout, {
      image: `${bench.registry.host}/library/${recipe.name}:old`,
    });
    const copy = ["copy", `oci:${layout.path}:old`, `docker-archive:${archive}:${recipe.name}:old`];
    await run("skopeo", copy, { environment: await containersEnvironment(bench) });
    const peers = await runPeers(peersFolder(bench), archive);
    const sampan = await readResults(api, `${project}/repositories/${recipe.name}/artifacts/old`);
    return {
      sampan,
      peers,
      context: {
        sampan: sampan.packages,
        osvScanner: peers.osvScanner,
        syft: peers.syft,
        trivy: peers.trivy,
        jars: await readPublishedJars(recipe),
        contains: recipe.contains ?? [],
      },
    };
  } finally {
    for (const path of [layout.path, archive]) await rm(path, { recursive: true, force: true });
  }
}

function judge(comparison: Comparison): void {
  for (const line of describeComparison(comparison)) console.log(`     ${line}`);
  const failures = failuresOf(comparison);
  ok(failures.length === 0, `no rule explains these differences:\n${failures.join("\n")}`);
}

function peersFolder(bench: Bench): string {
  return join(bench.folder, "peers");
}
