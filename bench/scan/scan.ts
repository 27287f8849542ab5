// `npm run bench -- scan`: the cost of a first scan beside Trivy, of a new advisory, of searches
// of running images, and of large feeds. It uses the image and the advisories of `npm run clients -- scan`.

import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestImage, TestLayer } from "@sampan/oci/testing";
import { adviceFor, install, missingNeeds } from "#clients/install";
import { readScanImage, scanImageNeeds } from "#clients/scan/image";
import { advisoryFolder, trivyNeed } from "#clients/scan/trivy";
import { type BenchOptions, BenchRefusal, type Row } from "../harness/result.ts";
import { benchFirstScan } from "./first-scan.ts";
import { benchLargeFeed } from "./large-feed.ts";
import { benchRematch } from "./rematch.ts";
import { benchRunning } from "./running.ts";
import { benchUbuntuFeed } from "./ubuntu-feed.ts";

type Workload = (directory: string, options: BenchOptions) => Promise<Row[]>;

const workloads: Readonly<Record<string, Workload>> = {
  "first scan": async (directory, options) =>
    benchFirstScan(directory, await prepareImage(options), options),
  "new advisory": async (directory, options) =>
    benchRematch(directory, await prepareBase(options), options.rounds),
  "running images": async (directory, options) =>
    benchRunning(directory, await prepareBase(options), options.rounds),
  "large feed": (directory, options) => benchLargeFeed(directory, options.rounds),
  "Ubuntu feed": (directory, options) => benchUbuntuFeed(directory, options.rounds),
};

export async function benchScan(options: BenchOptions): Promise<Row[]> {
  const unknown = options.peers.find((peer) => peer !== "trivy");
  if (unknown !== undefined) throw new BenchRefusal(`unknown peer ${unknown}; use trivy`);
  const chosen = Object.entries(workloads).filter(([name]) => name.includes(options.only));
  if (chosen.length === 0) {
    const names = Object.keys(workloads).join(", ");
    throw new BenchRefusal(`no workload matches '${options.only}'; the workloads are: ${names}`);
  }
  const rows: Row[] = [];
  for (const [, measure] of chosen) {
    const directory = mkdtempSync(join(tmpdir(), "sampan-bench-"));
    try {
      rows.push(...(await measure(directory, options)));
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  }
  return rows;
}

async function prepareBase(options: BenchOptions): Promise<TestLayer> {
  const [base] = (await prepareImage(options)).layers;
  if (base === undefined) throw new Error("the image has no layers");
  return base;
}

async function prepareImage({ peers }: BenchOptions): Promise<TestImage> {
  if (!existsSync(advisoryFolder)) {
    const advice = `put OSV's export there, or use --only "large feed"`;
    throw new BenchRefusal(`the advisories are missing from ${advisoryFolder}; ${advice}`);
  }
  const needs = peers.includes("trivy") ? [...scanImageNeeds, trivyNeed] : scanImageNeeds;
  await install(needs);
  const missing = missingNeeds(needs);
  if (missing.length > 0) {
    const names = missing.map(({ command }) => command).join(", ");
    throw new BenchRefusal(`cannot install ${names}: ${adviceFor(missing)}`);
  }
  return readScanImage();
}
