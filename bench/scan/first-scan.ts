// Measures the first scan of a Debian image of 300 MB, and then of an image that adds a small layer.
//
// Both scanners start with their advisories on disk and nothing in memory, and read the image from
// the same registry. Trivy's figures are those of its own process, without the registry's work.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { buildImage, content, type TestImage } from "@sampan/oci/testing";
import { debianLayer, npmLayer } from "@sampan/scanner/testing";
import {
  advisoryFolder,
  trivyArguments,
  trivyProgram,
  writeTrivyDatabase,
} from "#clients/scan/trivy";
import { childrenCpuSeconds, measureCommand, untilQuiet } from "../harness/process.ts";
import { type BenchOptions, type Row, row } from "../harness/result.ts";
import { type Cost, costOf, pushImage, scanImage, withRegistry } from "./registry.ts";
import { costRow, memoryTarget, target } from "./rows.ts";

type Scanned = readonly [cost: Cost, findings: number];

export async function benchFirstScan(
  directory: string,
  image: TestImage,
  options: BenchOptions,
): Promise<Row[]> {
  const trivyCache = options.peers.includes("trivy") ? join(directory, "trivy") : null;
  if (trivyCache !== null) await writeTrivyDatabase(trivyCache);
  const extended = buildImage([...image.layers, npmLayer("axios", "0.21.0")]);
  // This image loads the same ecosystems, but shares no layer digest with the measured one.
  const loader = buildImage([
    debianLayer([{ name: "bash", version: "5.2" }]),
    ...image.layers.slice(1).map(({ mediaType, bytes, diffId }) => ({
      ...content(mediaType, gzipSync(gunzipSync(bytes), { level: 0 })),
      diffId,
    })),
  ]);

  const first: Scanned[] = [];
  const added: Cost[] = [];
  const trivy: Scanned[] = [];
  for (let round = 1; round <= options.rounds; round++) {
    const data = join(directory, `round-${round}`);
    await withRegistry(data, advisoryFolder, async ({ client }) => {
      await pushImage(client, "loader", loader);
      await scanImage(client, "loader", loader);
      await pushImage(client, "app", image);
      await pushImage(client, "app", extended, extended.layers.slice(-1));
    });
    await withRegistry(data, advisoryFolder, async ({ server, client }) => {
      await untilQuiet(server);
      first.push(await costOf(server, () => scanImage(client, "app", image)));
      const [cost] = await costOf(server, () => scanImage(client, "app", extended));
      added.push(cost);
      const reference = `${new URL(server.url).host}/library/app@${image.manifest.digest}`;
      if (trivyCache !== null) trivy.push(await runTrivy(trivyCache, reference));
    });
    console.error(`first scan: round ${round} of ${options.rounds}`);
  }

  const costs = first.map(([cost]) => cost);
  const ofTrivy = (figureOf: (scanned: Scanned) => number, isTarget = false) =>
    trivy.length === 0 ? null : { name: "trivy", figures: trivy.map(figureOf), isTarget };
  const trivyCost = (field: keyof Cost) => ofTrivy(([cost]) => cost[field], field === "cpuSeconds");
  const work = "first scan";
  const addedWork = "scan with one more small layer";
  return [
    costRow(work, costs, "cpuSeconds", trivyCost("cpuSeconds")),
    costRow(work, costs, "seconds", trivyCost("seconds")),
    costRow(work, costs, "megabytes", memoryTarget),
    ...(trivy.length === 0 ? [] : [costRow(work, costs, "megabytes", trivyCost("megabytes"))]),
    row(
      { work, unit: "findings", better: "more", rounds: options.rounds },
      first.map(([, findings]) => findings),
      ofTrivy(([, findings]) => findings),
    ),
    costRow(addedWork, added, "cpuSeconds", target(...costs.map((cost) => cost.cpuSeconds / 10))),
  ];
}

async function runTrivy(cache: string, reference: string): Promise<Scanned> {
  const cpuBefore = childrenCpuSeconds();
  const output = join(cache, "report.json");
  const args = [...trivyArguments(cache), "--image-src=remote", "--insecure", reference];
  const { seconds, megabytes } = await measureCommand(trivyProgram(), [
    ...args,
    `--output=${output}`,
  ]);
  const report: { Results: { Vulnerabilities?: unknown[] }[] } = JSON.parse(
    readFileSync(output, "utf8"),
  );
  const findings = report.Results.flatMap((result) => result.Vulnerabilities ?? []).length;
  return [{ seconds, cpuSeconds: childrenCpuSeconds() - cpuBefore, megabytes }, findings];
}
