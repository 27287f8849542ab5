// Backs up a cluster of three stores during bank transfers, and restores it into a single store.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createNodeEnv } from "@sampan/env/node";
import { createGrpcTransport, type KvClient, openClient } from "@sampan/kv/client";
import { expectRefusal, launch, run } from "../../harness/command.ts";
import type { Bench, Check } from "../client.ts";
import { sampanProgram } from "../registry/registry-under-test.ts";
import { startCluster, startStore } from "./store.ts";

const keyspace = "bank";
const accounts = Array.from({ length: 400 }, (_, index) => `account/${1_000 + index}`);
const openingBalance = 100;
const tellers = 8;

export async function prepareBackup(bench: Bench): Promise<readonly Check[]> {
  const { pd } = await startCluster(3, bench);
  const target = await startStore({ apiVersion: "v2", keys: "all" }, bench);
  const location = join(bench.folder, "backups");
  const passphraseFile = join(bench.folder, "passphrase");
  await writeFile(passphraseFile, "correct horse battery staple\n");
  const command = (...args: string[]) => [
    sampanProgram(),
    ...args,
    location,
    "--backup-passphrase-file",
    passphraseFile,
  ];
  const sampan = (...args: string[]) => run(process.execPath, command(...args));
  let atBackup: readonly number[] = [];
  return [
    {
      name: "backs up three stores during transfers, and verifies the backup",
      async run() {
        const body = JSON.stringify({ name: keyspace });
        await fetch(`http://${pd}/pd/api/v2/keyspaces`, { method: "POST", body });
        await withBank(pd, async (client) => {
          await openAccounts(client);
          await client.regions("transactional").split(accounts.filter((_, at) => at % 100 === 50));
          await client.raw.put("session", "open", { ttlSeconds: 86_400 });
          const { output, transfers } = await whileTransferring(client, () =>
            sampan("kv", "backup", "--pd", pd, "--json"),
          );
          const timestamp = BigInt(JSON.parse(output).origin.timestamp);
          atBackup = balancesAt(transfers, timestamp);
          assert.ok(transfers.some(({ commitTs }) => commitTs < timestamp));
          assert.ok(transfers.some(({ commitTs }) => commitTs > timestamp));
        });
        assert.match(await sampan("backup", "verify"), /is intact: 401 keys/);
      },
    },
    {
      name: "restores the balances of the backup's timestamp into one store",
      async run() {
        assert.match(await sampan("kv", "restore", "--pd", target), /400 transactional, 1 raw/);
        await withBank(target, async (client) => {
          const balances = (await (await client.begin()).getMany(accounts)).map(Number);
          const total = balances.reduce((sum, balance) => sum + balance, 0);
          assert.equal(total, accounts.length * openingBalance);
          assert.deepEqual(balances, atBackup);
          assert.ok(((await client.raw.getTtl("session")) ?? 0) > 0);
        });
      },
    },
    {
      name: "logs transfers across a kill, and restores the balances of a time in between",
      run: () => withBank(pd, (client) => checkContinuous(bench, client, { pd, command })),
    },
    {
      name: "is refused a restore into a cluster with keys, or into a registry",
      async run() {
        const again = command("kv", "restore", "--pd", pd);
        await expectRefusal(process.execPath, again, { says: /it is not empty/ });
        const registry = command("backup", "restore", "--data", join(bench.folder, "registry"));
        await expectRefusal(process.execPath, registry, { says: /sampan kv restore/ });
      },
    },
  ];
}

async function checkContinuous(
  bench: Bench,
  client: KvClient,
  { pd, command }: { readonly pd: string; command(...args: string[]): string[] },
): Promise<void> {
  const sampan = (...args: string[]) => run(process.execPath, command(...args));
  async function logUntil(sign: RegExp, signal: NodeJS.Signals): Promise<string> {
    const child = launch(process.execPath, command("kv", "backup", "--continuous", "--pd", pd));
    await child
      .waitFor(`${sign}`, () => sign.test(child.output()))
      .finally(() => child.kill(signal));
    return (await child.ended).stdout;
  }
  await openAccounts(client);
  await logUntil(/created backup/, "SIGTERM");
  const { transfers } = await whileTransferring(client, () =>
    logUntil(/resumed the log/, "SIGKILL"),
  );
  assert.match(await logUntil(/resumed the log/, "SIGTERM"), /stopped: the log ends/);
  assert.equal((await sampan("backup", "verify")).match(/restorable from/g)?.length, 1);

  const target = await startStore({ apiVersion: "v2", keys: "transactions" }, bench);
  const tooEarly = command("kv", "restore", "--pd", target, "--to", "2020-01-01 08:00+01:00");
  await expectRefusal(process.execPath, tooEarly, { says: /2020-01-01T07:00.*restorable from/s });
  const to = transfers[transfers.length >> 1]?.commitTs ?? assert.fail();
  await sampan("kv", "restore", "--pd", target, "--to", `${to}`);
  await withBank(target, async (restored) => {
    const balances = (await (await restored.begin()).getMany(accounts)).map(Number);
    assert.deepEqual(balances, balancesAt(transfers, to));
  });
  assert.match(await sampan("kv", "backup", "--end-continuous", "--pd", pd), /ended/);
}

async function openAccounts(client: KvClient): Promise<void> {
  const opening = await client.begin();
  for (const account of accounts) opening.put(account, `${openingBalance}`);
  await opening.commit();
}

interface Transfer {
  readonly from: number;
  readonly to: number;
  readonly commitTs: bigint;
}

function balancesAt(transfers: readonly Transfer[], timestamp: bigint): number[] {
  const visible = transfers.filter(({ commitTs }) => commitTs <= timestamp);
  return accounts.map((_, account) => {
    const received = visible.filter(({ to }) => to === account).length;
    return openingBalance + received - visible.filter(({ from }) => from === account).length;
  });
}

async function whileTransferring(client: KvClient, work: () => Promise<string>) {
  const transfers: Transfer[] = [];
  // Each teller has accounts of its own in every region, so no transfer conflicts with another.
  async function transfer(teller: number): Promise<void> {
    const pick = () => tellers * Math.floor((Math.random() * accounts.length) / tellers) + teller;
    const from = pick();
    const to = pick();
    if (from === to) return await transfer(teller);
    const transaction = await client.begin();
    for (const [account, change] of [
      [from, -1],
      [to, 1],
    ] as const) {
      const key = accounts[account] ?? "";
      transaction.put(key, `${Number(await transaction.get(key)) + change}`);
    }
    transfers.push({ from, to, commitTs: (await transaction.commit()) ?? 0n });
  }
  await transfer(0);
  let isOver = false;
  const working = work().finally(() => {
    isOver = true;
  });
  const transferring = Array.from({ length: tellers }, async (_, teller) => {
    while (!isOver) await transfer(teller);
    await transfer(teller);
  });
  const [output] = await Promise.all([working, ...transferring]);
  return { output, transfers };
}

async function withBank(pd: string, body: (client: KvClient) => Promise<void>): Promise<void> {
  const env = createNodeEnv({ service: "bank", log: { level: "error", format: "json" } });
  const transport = createGrpcTransport();
  const client = await openClient(env, { transport }, { endpoints: [pd], keyspace });
  await body(client).finally(() => client.close());
}
