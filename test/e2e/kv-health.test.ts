// Causes the findings of `sampan doctor --pd` in one cluster of real processes, and applies their
// remedies. Each test leaves the cluster without findings for the next.

import { deepEqual, equal, ok } from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import type { Finding } from "@sampan/env/health";
import { freeAddress } from "@sampan/env/testing/ports";
import { createGrpcTransport } from "@sampan/kv/client";
import { composeTimestamp } from "@sampan/kv/core";
import { pdpb } from "@sampan/kv/proto";
import { makeKeyPair } from "@sampan/server/http/testing/certificate";
import { LocalCluster } from "../crash/kv/cluster.ts";
import { sickDiskEnvironment, whileSick } from "../crash/kv/sick-disk.ts";
import { launch, run, tryRun } from "../harness/command.ts";
import { root } from "../harness/root.ts";
import { eventually } from "../harness/wait.ts";

const sampan = join(root, "packages/cli/bin/sampan.cjs");
const directory = await mkdtemp(join(tmpdir(), "sampan-kv-health-"));
const environment = sickDiskEnvironment();
const cluster = await LocalCluster.start(directory, 4, {
  atFirst: 3,
  storeEnvironment: environment,
  release: { pdEnvironment: environment },
});
after(async () => {
  await cluster.end();
  await rm(directory, { recursive: true });
});
const [first, second, third, spare] = cluster.stores;
const [firstPd, secondPd] = cluster.pdMembers;
ok(first && second && third && spare && firstPd && secondPd);

function expectFindings(...expected: string[]): Promise<Finding[]> {
  return waitForFindings(["--pd", cluster.endpoints.join(",")], expected);
}

/** Waits until these are the only findings. */
function waitForFindings(flags: readonly string[], expected: string[]): Promise<Finding[]> {
  const doctor = [sampan, "doctor", "--json", ...flags];
  async function examine(): Promise<Finding[]> {
    const { code, stdout } = await tryRun(process.execPath, doctor);
    // The machine's own disk may be low on space.
    const findings = (JSON.parse(stdout).findings as Finding[]).filter(
      ({ check, severity }) => check !== "kv-store-space" || severity === "error",
    );
    const shown = findings.map(({ check, object, severity }) => `${severity} ${check} ${object}`);
    deepEqual(shown.sort(), expected.sort());
    equal(code, findings.some(({ severity }) => severity === "error") ? 1 : 0);
    return findings;
  }
  return eventually("the findings", examine, { pollMs: 2_000 });
}

/** Runs the first command of the remedy in a shell, as printed. */
async function runRemedy(findings: readonly Finding[], name: string): Promise<void> {
  const command = findings.find(({ check }) => check === name)?.remedy.split("`")[1];
  ok(command, `the remedy of ${name} has no command`);
  const script = `node=$1 cli=$2; sampan() { "$node" "$cli" "$@"; }; ${command}`;
  await run("sh", ["-c", script, "sh", process.execPath, sampan]);
}

test("a new cluster has no findings", async () => {
  await cluster.placed();
  await expectFindings();
});

test("a service that holds the safe point is a finding until it is removed", async (t) => {
  const connection = createGrpcTransport().connect(`127.0.0.1:${(await cluster.pdLeader()).port}`);
  t.after(() => connection.close());
  const pd = connection.client(pdpb.PD);
  const header = { clusterId: (await pd.GetMembers({})).header?.clusterId ?? 0n };
  const daysAgo = (days: number) => composeTimestamp(Date.now() - days * 86_400_000, 0);
  const serviceId = Buffer.from("cdc/ann's feed");
  await pd.UpdateServiceGCSafePoint({ header, serviceId, ttl: 3_600n, safePoint: daysAgo(2) });
  await pd.UpdateGCSafePoint({ header, safePoint: daysAgo(0) });
  const findings = await expectFindings(`warning kv-safe-point-stuck ${serviceId}`);
  await runRemedy(findings, "kv-safe-point-stuck");
  await expectFindings();
});

test("a full disk is an error until it has space again", async () => {
  await whileSick(first.data, "nearly full", async () => {
    await expectFindings(`error kv-store-space store-${first.id}`);
  });
  await expectFindings();
});

test("PD without a majority is an error, and a member is a finding until it starts", async () => {
  await Promise.all([cluster.killPd(firstPd), cluster.killPd(secondPd)]);
  await expectFindings("error kv-pd-unreachable pd");
  await cluster.startPd(secondPd);
  await expectFindings(`warning kv-pd-member-down ${firstPd.name}`);
  await cluster.startPd(firstPd);
  await expectFindings();
});

test("lost stores are findings until one is started and the other is replaced", async () => {
  const short = "warning kv-region-replicas regions";
  const down = (id: number): string => `warning kv-store-down store-${id}`;
  await Promise.all([second.server?.kill(), third.server?.kill()]);
  await expectFindings("error kv-region-no-leader regions", down(second.id), down(third.id));
  await cluster.start(second);
  await runRemedy(await expectFindings(short, down(third.id)), "kv-store-down");
  await expectFindings(short);
  await cluster.start(spare);
  await expectFindings();
});

test("the slow disks of a store and a PD member are findings until they are fast again", async () => {
  const slow = [`store-${first.id}`, firstPd.name].map((name) => `warning kv-disk-slow ${name}`);
  await whileSick(first.data, "slow", () =>
    whileSick(firstPd.data, "slow", async () => {
      await expectFindings(...slow);
    }),
  );
  await expectFindings();
});

test("a lost PD member is a finding until it is removed", async () => {
  await cluster.killPd(firstPd);
  const findings = await expectFindings(`warning kv-pd-member-down ${firstPd.name}`);
  await runRemedy(findings, "kv-pd-member-down");
  await expectFindings();
});

test("a node's certificate is a finding until its files are replaced", async (t) => {
  const pd = await freeAddress();
  const at = (name: string): string => join(directory, name);
  const expiring = makeKeyPair({ name: "old", untilMs: Date.now() + 86_400_000 });
  const renewed = makeKeyPair({ name: "new" });
  const install = ({ certificate, key }: typeof renewed) =>
    Promise.all([writeFile(at("node.pem"), certificate), writeFile(at("node.key"), key)]);
  await install(expiring);
  await writeFile(at("ca.pem"), `${expiring.certificate}${renewed.certificate}`);
  const node = launch(process.execPath, [
    ...[sampan, "serve", "kv", "--data", at("tls"), "--pd-listen", pd],
    ...["--store-listen", "127.0.0.1:0", "--status-listen", "off", "--tls-ca", at("ca.pem")],
    ...["--tls-certificate", at("node.pem"), "--tls-key", at("node.key")],
  ]);
  t.after(() => node.kill());
  const flags = [
    ...["--pd", pd, "--ca-file", at("ca.pem")],
    ...["--client-certificate", at("node.pem"), "--client-key", at("node.key")],
  ];
  await waitForFindings(
    flags,
    ["pd", "store-1"].map((name) => `warning kv-certificate-expiry ${name}`),
  );
  await install(renewed);
  await waitForFindings(flags, []);
});
