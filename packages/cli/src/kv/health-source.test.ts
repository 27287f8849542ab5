// `sampan doctor --pd` against a real PD member and store.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { freePort } from "@sampan/env/testing/ports";
import { main } from "../main.ts";
import { createTestTerminal } from "../testing/terminal.ts";

test("doctor --pd reports, mutes and bundles a finding, which the remedy clears", async (t) => {
  const root = await mkdtemp(join(tmpdir(), "sampan-kv-doctor-"));
  const pd = `127.0.0.1:${await freePort()}`;
  const stops: (() => Promise<unknown>)[] = [() => rm(root, { recursive: true })];
  t.after(async () => {
    for (const stop of stops) await stop();
  });
  function serve(role: string, flags: string): void {
    const terminal = createTestTerminal({ environment: { SAMPAN_DRAIN_TIMEOUT: "0s" } });
    const ended = main(["serve", role, "--data", join(root, role), ...flags.split(" ")], terminal);
    stops.unshift(() => {
      terminal.stop();
      return ended;
    });
  }
  async function doctor(...words: string[]): Promise<string> {
    const terminal = createTestTerminal();
    await main(["doctor", ...words, "--pd", pd], terminal);
    return terminal.output() + terminal.errors();
  }
  async function until(isDone: (output: string) => boolean): Promise<void> {
    const signal = AbortSignal.timeout(60_000);
    for (let output = await doctor(); !isDone(output); output = await doctor())
      ok(!signal.aborted, output);
  }

  const check = "kv-region-no-leader";
  serve("pd", `--pd-listen ${pd} --replicas 1`);
  await until((output) => output.includes(check));
  match(await doctor("--user", "ann"), /--user has no effect with --pd/);
  match(await doctor("mute", "typo", "--for", "1h", "--reason", "new"), /unknown check "typo"/);
  match(await doctor("mute", check, "regions", "--for", "1h", "--reason", "new"), /^muted/);
  await doctor("--bundle", join(root, "bundle.json"));
  const { health, server } = JSON.parse(await readFile(join(root, "bundle.json"), "utf8"));
  deepEqual([health.status, health.findings[0].mute.reason], ["ok", "new"]);
  equal(server.cluster.max_peer_count, 1);
  match(await doctor("unmute", check), /^unmuted/);
  match(await doctor("unmute", check), /no such mute/);
  equal(JSON.parse(await doctor("--json")).status, "warning");

  serve("kv", `--pd ${pd} --store-listen 127.0.0.1:0 --status-listen off`);
  await until((output) => !/kv-region|kv-pd|check-failed/.test(output));
});
