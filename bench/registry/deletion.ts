// Measures the deletion of a large repository: the time until the answer and until its last artifact
// is removed, and the CPU time until the registry is idle again.

import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { waitFor } from "#harness/wait";
import { type Running, untilQuiet } from "../harness/process.ts";
import { type BenchOptions, type Row, row } from "../harness/result.ts";
import { largeRepository } from "./management-seed.ts";
import type { Client } from "./requests.ts";
import { contender, seedOnce, withClient } from "./seeded-registry.ts";

const answerSecondsTarget = 1;
const polling = { timeoutMs: 3_600_000, pollMs: 200 };
const [project, repository] = largeRepository.split("/");

const workloads = [
  { name: "no quota", quotaBytes: null },
  { name: "with a quota", quotaBytes: 2 ** 40 },
];

interface Figures {
  readonly answered: number;
  readonly emptied: number;
  readonly cpu: number;
}

export async function benchDeletion({ rounds, only, artifacts }: BenchOptions): Promise<Row[]> {
  const directory = mkdtempSync(join(tmpdir(), "sampan-bench-"));
  try {
    const seeded = join(process.env["SAMPAN_BENCH_DATA"] ?? directory, `deletion-${artifacts}`);
    await seedOnce(seeded, {
      projects: 1,
      repositoriesOfProject: 0,
      artifactsOfRepository: 0,
      tagsOfArtifact: 1,
      artifactsOfLarge: artifacts,
      hasOwnConfigs: true,
    });
    const rows: Row[] = [];
    for (const { name, quotaBytes } of workloads.filter(({ name }) => name.includes(only))) {
      const work = `${artifacts.toLocaleString("en")} artifacts, ${name}`;
      const measured: Figures[] = [];
      for (let round = 0; round < rounds; round += 1) {
        console.error(`${work}, round ${round + 1}`);
        const copy = join(directory, "round");
        cpSync(seeded, copy, { recursive: true });
        const server = await contender.start(copy);
        const measuring = withClient(server, (client) =>
          measure(client, server, { artifacts, quotaBytes }),
        );
        measured.push(await measuring.finally(server.stop));
        rmSync(copy, { recursive: true });
      }
      const what = { work, better: "less", rounds } as const;
      const all = (key: keyof Figures) => measured.map((figures) => figures[key]);
      const target = { name: "target", figures: [answerSecondsTarget] };
      rows.push(
        row({ ...what, unit: "s until the answer", bar: 1 }, all("answered"), target),
        row({ ...what, unit: "s until empty" }, all("emptied"), null),
        row({ ...what, unit: "CPU s" }, all("cpu"), null),
      );
    }
    return rows;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

async function measure(
  client: Client,
  server: Running,
  { artifacts, quotaBytes }: { readonly artifacts: number; readonly quotaBytes: number | null },
): Promise<Figures> {
  const get = async (path: string) =>
    JSON.parse((await client.send("GET", `/api/v2.0/${path}`)).body.toString());
  // This count includes the artifacts of a deleted repository until they are removed.
  const stored = async (): Promise<number> => (await get("security/summary")).total_artifact ?? 0;
  await client.send("PUT", `/api/v2.0/quotas/${(await get(`projects/${project}`)).project_id}`, {
    headers: { "Content-Type": "application/json" },
    body: Buffer.from(JSON.stringify({ hard: { storage: quotaBytes ?? -1 } })),
  });
  await untilQuiet(server);
  if ((await stored()) !== artifacts) throw new Error("the seeded repository is incomplete");

  const cpuBefore = server.cpuSeconds();
  const startMs = performance.now();
  await client.send("DELETE", `/api/v2.0/projects/${project}/repositories/${repository}`);
  const answered = (performance.now() - startMs) / 1000;
  await waitFor("the deletion", async () => (await stored()) === 0, polling);
  const emptied = (performance.now() - startMs) / 1000;
  await untilQuiet(server);
  return { answered, emptied, cpu: server.cpuSeconds() - cpuBefore };
}
