// `npm run bench -- trust`: the rate of manifest GETs for a signed image in a project that requires
// a signature, compared with the same image in a project of the same registry that does not.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "#harness/command";
import { eventually } from "#harness/wait";
import { createSampan, sampanProgram } from "../contenders/sampan.ts";
import type { Running } from "../harness/process.ts";
import { type BenchOptions, BenchRefusal, type Row, row } from "../harness/result.ts";
import { loadProgramsMissing, wrkGet } from "./load.ts";
import { manifestType, pushImage } from "./push.ts";

const projects = ["gated", "open"] as const;
type Project = (typeof projects)[number];

/** Short turns expose both projects to the same changes in the machine's load. */
const turnSeconds = 1;
const turnsPerRound = 6;
const headers = { Accept: manifestType };

interface Sample {
  readonly perSecond: number;
  readonly cpuMs: number;
}

export async function benchTrust({ rounds, warmUp }: BenchOptions): Promise<Row[]> {
  const missing = loadProgramsMissing();
  if (missing !== null) throw new BenchRefusal(missing);
  const directory = mkdtempSync(join(tmpdir(), "sampan-bench-"));
  const server = await createSampan("none", { SAMPAN_ADVISORY_FEED: "off" }).start(directory);
  try {
    await prepare(server, directory);
    await warmUp.run("manifest GET", projects, (project) => measure(server, project, directory));
    const samples: Record<Project, Sample[]> = { gated: [], open: [] };
    for (let turn = 0; turn < rounds * turnsPerRound; turn++) {
      for (const project of turn % 2 === 0 ? projects : [...projects].reverse()) {
        samples[project].push(await measure(server, project, directory));
      }
    }
    const work = "manifest GET by tag with the signature gate on, 64 connections";
    const figures = (project: Project, field: keyof Sample) =>
      samples[project].map((sample) => sample[field]);
    const gateOff = (field: keyof Sample) => ({
      name: "gate off",
      figures: figures("open", field),
    });
    const rate = { work, unit: "req/s", better: "more", bar: 0.8, rounds } as const;
    const cpu = { work, unit: "CPU ms/req", better: "less", rounds } as const;
    return [
      row(rate, figures("gated", "perSecond"), gateOff("perSecond")),
      row(cpu, figures("gated", "cpuMs"), gateOff("cpuMs")),
    ];
  } finally {
    await server.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Also checks that the gate refuses the image until it is signed. */
async function prepare(server: Running, directory: string): Promise<void> {
  const environment = { SAMPAN_URL: server.url, COSIGN_PASSWORD: "", HOME: directory };
  const sampan = (...args: string[]) =>
    run(process.execPath, [sampanProgram, ...args], { environment, directory });
  const waitForStatus = (expected: number) =>
    eventually(`status ${expected}`, async () => {
      const response = await fetch(manifestUrl(server, "gated"), { headers });
      const body = await response.text();
      if (response.status !== expected) throw new Error(`expected ${expected}, but got ${body}`);
    });
  for (const project of projects) {
    await sampan("project", "create", project);
    await pushImage(server, `${project}/app`, "v1");
  }
  await sampan("trust", "keygen");
  await sampan("trust", "add", "release", "--project", "gated", "--key", "cosign.pub");
  await sampan("project", "policy", "gated", "--require-cosign");
  await waitForStatus(412);
  const reference = `${new URL(server.url).host}/gated/app:v1`;
  await sampan("artifact", "sign", reference, "--key", "cosign.key");
  await waitForStatus(200);
}

async function measure(server: Running, project: Project, directory: string): Promise<Sample> {
  const cpuBefore = server.cpuSeconds();
  const options = { headers, seconds: turnSeconds, directory };
  const { perSecond, count } = await wrkGet(manifestUrl(server, project), options);
  return { perSecond, cpuMs: ((server.cpuSeconds() - cpuBefore) * 1000) / count };
}

function manifestUrl(server: Running, project: Project): string {
  return `${server.url}/v2/${project}/app/manifests/v1`;
}
