// Transfers between accounts through two TiDB servers, while stores and PD members are killed.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Random } from "@sampan/env";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { waitFor } from "../../harness/wait.ts";
import type { Check } from "../client.ts";
import { type StartedCluster, storeProcesses } from "../kv/store.ts";
import { openSession, openWriter, type Site } from "./servers.ts";
import { isError, type Session } from "./sql.ts";

export interface BankOptions {
  readonly seed: number;
  readonly kills: number;
}

const accountCount = 20;
const openingBalance = 1_000;
/** The cluster restarts a process after ten seconds. */
const killEveryMs = 15_000;

export function bankCheck(
  {
    cluster,
    ports,
  }: { readonly cluster: StartedCluster; readonly ports: readonly [number, number] },
  { seed, kills }: BankOptions,
  site: Site,
): Check {
  const run = async () => {
    const auditor = await openSession(ports[0], site);
    await openAccounts(auditor);
    const committed: string[] = [];
    let isOver = false;
    const repeat = async (step: () => Promise<void>) => {
      while (!isOver) await step().then(() => sleep(20));
    };
    const tellers = [...ports, ...ports].map(async (port, teller) => {
      const write = await openWriter(port, site, { database: "bank" });
      const random = createSimulatedRandom(seed, `teller ${teller}`);
      await repeat(async () => {
        const id = random.uuid();
        if (await write(transfer(id, random))) committed.push(id);
      });
    });
    const killer = async () => {
      const random = createSimulatedRandom(seed, "kills");
      for (let kill = 0; kill < kills && !isOver; kill += 1) {
        const before = committed.length;
        const victims = storeProcesses(cluster, "serve");
        const victim = victims[random.int(victims.length)];
        assert.ok(victim !== undefined, "the cluster has no process");
        process.kill(victim, "SIGKILL");
        await sleep(killEveryMs);
        await waitFor(
          `a transfer to commit after kill ${kill + 1}`,
          () => committed.length > before,
          { timeoutMs: 120_000 },
        );
      }
    };
    const work = [...tellers, repeat(() => auditTotal(auditor)), killer()];
    await Promise.all(work.map((each) => each.finally(() => (isOver = true))));
    await auditLedger(auditor, committed);
    console.log(`     ${committed.length} transfers`);
  };
  return { name: `keeps a bank's total through ${kills} kills`, run };
}

export async function openAccounts(session: Session): Promise<void> {
  const accounts = Array.from({ length: accountCount }, (_, id) => `(${id}, ${openingBalance})`);
  await session.rows(`drop database if exists bank; create database bank; use bank;
    create table accounts (id int primary key, balance int, key (balance));
    create table ledger (id char(36) primary key, payer int, payee int, amount int);
    insert into accounts values ${accounts.join(", ")};
    split table accounts by (5), (10), (15)`);
}

/** Returns the SQL of a transfer. */
export function transfer(id: string, random: Random): string {
  const [payer, payee, amount] = [
    random.int(accountCount),
    random.int(accountCount),
    random.int(50),
  ];
  return `begin ${random.int(2) === 0 ? "optimistic" : "pessimistic"};
    update accounts set balance = balance - ${amount} where id = ${payer};
    update accounts set balance = balance + ${amount} where id = ${payee};
    insert into ledger values ('${id}', ${payer}, ${payee}, ${amount});
    commit`;
}

/** A read may fail during a kill, but it may not be wrong. */
async function auditTotal(session: Session): Promise<void> {
  for (const index of ["", "balance"]) {
    const outcome = await session.attempt(`select sum(balance) from accounts use index (${index})`);
    if (!isError(outcome))
      assert.deepEqual(outcome[0]?.rows, [[`${accountCount * openingBalance}`]]);
  }
}

export async function auditLedger(session: Session, committed: readonly string[]): Promise<void> {
  const recorded = new Set((await session.rows("select id from ledger")).map(([id]) => id));
  const lost = committed.filter((id) => !recorded.has(id));
  assert.deepEqual(lost, [], "committed transfers are lost");
  const sumOf = (role: string) =>
    `(select coalesce(sum(amount), 0) from ledger where ${role} = a.id)`;
  const explained = `select count(*) from accounts a
    where balance = ${openingBalance} + ${sumOf("payee")} - ${sumOf("payer")}`;
  assert.equal(await session.value(explained), `${accountCount}`);
  await session.rows("admin check table accounts");
}
