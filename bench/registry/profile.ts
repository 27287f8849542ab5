// Profiles the registry's CPU time under the workloads of bench/registry/registry.ts.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { adminPassword, createSampan } from "../contenders/sampan.ts";
import { perfMissing, profile, removeSymbols, withSymbols } from "../harness/perf.ts";
import type { Running } from "../harness/process.ts";
import { type BenchOptions, BenchRefusal, type Row } from "../harness/result.ts";
import { loadProgramsMissing } from "./load.ts";
import { getWork, manifestWork, prepare, putWork, type Work } from "./works.ts";

export async function benchProfile(options: BenchOptions): Promise<Row[]> {
  const complaints = [loadProgramsMissing(), perfMissing()].filter((text) => text !== null);
  if (complaints.length > 0) throw new BenchRefusal(complaints.join("\n"));
  const directory = mkdtempSync(join(tmpdir(), "sampan-profile-"));
  const running: Running[] = [];
  try {
    const ours = await createSampan("none", withSymbols).start(directory);
    running.push(ours);
    const authed = {
      ...(await createSampan("password", withSymbols).start(directory)),
      password: adminPassword,
    };
    running.push(authed);
    await prepare(running);
    const file = join(directory, "big");
    return [
      ...(await profileWork(ours, manifestWork("GET", directory), options)),
      ...(await profileWork(
        authed,
        manifestWork("GET", directory, ", Sampan with a token"),
        options,
      )),
      ...(await profileWork(ours, putWork(file), options)),
      ...(await profileWork(ours, getWork(file), options)),
    ];
  } finally {
    await Promise.all(running.map((server) => server.stop()));
    removeSymbols(running.map(({ pid }) => pid));
    rmSync(directory, { recursive: true, force: true });
  }
}

function profileWork(server: Running, work: Work, options: BenchOptions): Promise<Row[]> {
  return profile([server.pid], { name: work.name, round: (at) => work.round(server, at) }, options);
}
