// Measures blob pulls from the built server while their account receives 1,000 logins a second,
// with right or wrong passwords. The baseline is the same rate of anonymous requests; the loads
// alternate to cancel out noise. Fails if wrong passwords slow the pulls down.

import { ok } from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { Agent, get } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Server, startServer } from "../crash/registry/server.ts";
import { type Child, launch } from "../harness/command.ts";
import { basic, type Load, password } from "./login-storm.ts";

const blobBytes = 1024 * 1024;
const rounds = 3;
const secondsOfRound = 2;
const loads = ["none", "no password", "right password", "wrong passwords"] as const;

/** The allowed slowdown over the baseline. Times below `noiseMs` always pass. */
const slowerMax = 5;
const noiseMs = 250;

export async function measureLogins(): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), "sampan-logins-"));
  const server = await startServer({
    data: join(folder, "data"),
    password,
    logFile: join(folder, "log"),
    environment: { SAMPAN_TRUSTED_PROXIES: "none" },
  });
  try {
    await server.ready();
    const url = await pushBlob(server);
    const times = new Map<string, number[]>(loads.map((load) => [load, []]));
    for (let round = 0; round < rounds; round += 1) {
      for (const load of loads) {
        const { pulls, answers } = await pullUnder(url, load);
        times.get(load)?.push(...pulls);
        process.stdout.write(`round ${round + 1}, ${load}: ${pulls.length} pulls; ${answers}\n`);
      }
    }
    report(times);
  } finally {
    await server.stop();
    await rm(folder, { recursive: true });
  }
}

function report(times: ReadonlyMap<string, readonly number[]>): void {
  const at = (load: string, share: number) => {
    const sorted = (times.get(load) ?? []).toSorted((a, b) => a - b);
    return sorted[Math.floor(share * (sorted.length - 1))] ?? Number.POSITIVE_INFINITY;
  };
  for (const load of loads) {
    const median = at(load, 0.5).toFixed(1);
    const slow = at(load, 0.95).toFixed(1);
    process.stdout.write(`${load.padEnd(16)} a pull of 1 MiB: p50 ${median} ms, p95 ${slow} ms\n`);
  }
  const boundMs = Math.max(noiseMs, slowerMax * at("no password", 0.5));
  ok(
    at("wrong passwords", 0.5) <= boundMs,
    `wrong passwords slowed pulls to over ${boundMs.toFixed(0)} ms`,
  );
}

async function pushBlob({ origin }: Server): Promise<string> {
  const body = randomBytes(blobBytes);
  const digest = `sha256:${createHash("sha256").update(body).digest("hex")}`;
  const repository = `${origin}/v2/library/storm`;
  const headers = { Authorization: basic(password) };
  const url = `${repository}/blobs/uploads/?digest=${digest}`;
  const { status } = await fetch(url, { method: "POST", body, headers });
  if (status !== 201) throw new Error(`push: ${status}`);
  return `${repository}/blobs/${digest}`;
}

async function pullUnder(
  url: string,
  load: (typeof loads)[number],
): Promise<{ readonly pulls: readonly number[]; readonly answers: string }> {
  const storm = load === "none" ? null : await startStorm(new URL(url).port, load);
  const agent = new Agent({ keepAlive: true });
  const pulls: number[] = [];
  const endMs = performance.now() + secondsOfRound * 1000;
  while (performance.now() < endMs) {
    pulls.push(await pull(url, agent));
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  agent.destroy();
  return { pulls, answers: storm === null ? "nothing else" : await endStorm(storm) };
}

/** Pulls as the account's owner, whom the wrong passwords must not lock out. */
function pull(url: string, agent: Agent): Promise<number> {
  const startMs = performance.now();
  return new Promise((resolve, reject) => {
    get(url, { agent, headers: { authorization: basic(password) } }, (response) => {
      if (response.statusCode !== 200) reject(new Error(`pull: ${response.statusCode}`));
      response.resume();
      response.on("end", () => resolve(performance.now() - startMs));
    }).on("error", reject);
  });
}

/** Uses a separate process, so that sending the logins does not delay the pulls. */
async function startStorm(port: string, load: Load): Promise<Child> {
  const script = join(import.meta.dirname, "login-storm.js");
  const storm = launch(process.execPath, [script, port, load], { ipc: true });
  await storm.nextMessage();
  return storm;
}

async function endStorm(storm: Child): Promise<string> {
  storm.process.send("end");
  return await storm.nextMessage();
}
