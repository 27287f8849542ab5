// A bank in TiDB, whose transfers must keep the total through faults, and a check of it under kills.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Random } from "@sampan/env";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { waitFor } from "../../harness/wait.ts";
import type { Check } from "../client.ts";
import { type StartedCluster, storeProcesses } from "../kv/store.ts";
import {
  type LastingSession,
  openLastingSession,
  openSession,
  openWriter,
  type Site,
} from "./servers.ts";
import type { Session } from "./sql.ts";

export interface BankOptions {
  readonly seed: number;
  readonly kills: number;
}

export interface Bank {
  /**
   * Runs `work` while tellers transfer money and an auditor reads the total. Then checks that the ledger
   * has every transfer that was ever acknowledged, and that it explains the balances.
   */
  during(work: (moreTransfers: MoreTransfers) => Promise<void>): Promise<void>;
}

/** Waits until every teller and the auditor have made progress. `when` is for the error of a timeout. */
export type MoreTransfers = (when: string) => Promise<void>;

interface Teller {
  readonly random: Random;
  commits: number;
  write(sql: string): Promise<boolean>;
}

const tellerCount = 4;
/** With this many transfers by each teller, a region that takes no writes would have stopped one. */
const stepsMin = 5;
const resumeMsMax = 120_000;
/** With few accounts, transfers often wait for each other's locks, which hides the pause of a fault. */
export const accountCounts = { contended: 20, calm: 400 } as const;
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
    const bank = await openBank(ports, { accountCount: accountCounts.contended, seed }, site);
    const random = createSimulatedRandom(seed, "kills");
    await bank.during(async (moreTransfers) => {
      for (let kill = 1; kill <= kills; kill += 1) {
        const victims = storeProcesses(cluster, "serve");
        const victim = victims[random.int(victims.length)];
        assert.ok(victim !== undefined, "the cluster has no process");
        process.kill(victim, "SIGKILL");
        await Promise.all([sleep(killEveryMs), moreTransfers(`after kill ${kill}`)]);
      }
    });
  };
  return { name: `keeps a bank's total through ${kills} kills`, run };
}

/** The tellers are spread over the TiDB servers at `ports`. */
export async function openBank(
  ports: readonly [number, ...number[]],
  { accountCount, seed }: { readonly accountCount: number; readonly seed: number },
  site: Site,
): Promise<Bank> {
  const login = { database: "bank" };
  await openAccounts(await openSession(ports[0], site), accountCount);
  const read = await openLastingSession(ports[0], site, login);
  const tellers: Teller[] = [];
  for (let at = 0; at < tellerCount; at += 1) {
    const write = await openWriter(ports[at % ports.length] ?? ports[0], site, login);
    tellers.push({ write, random: createSimulatedRandom(seed, `teller ${at}`), commits: 0 });
  }
  const committed: string[] = [];

  const during: Bank["during"] = async (work) => {
    const over = new AbortController();
    const { signal } = over;
    const before = committed.length;
    let audits = 0;
    let committedAtMs = performance.now();
    let pauseMs = 0;
    const serve = async (teller: Teller) => {
      const id = teller.random.uuid();
      if (!(await teller.write(transfer(id, teller.random, accountCount)))) return;
      committed.push(id);
      teller.commits += 1;
      pauseMs = Math.max(pauseMs, performance.now() - committedAtMs);
      committedAtMs = performance.now();
    };
    const audit = async () => {
      if (await auditTotal(read, accountCount)) audits += 1;
    };
    const moreTransfers: MoreTransfers = async (when) => {
      const counts = () => [audits, ...tellers.map(({ commits }) => commits)];
      const goals = counts().map((count) => count + stepsMin);
      const isReached = () => counts().every((count, at) => count >= (goals[at] ?? 0));
      await waitFor(`transfers and audits ${when}`, isReached, { timeoutMs: resumeMsMax, signal });
    };
    const repeat = async (step: () => Promise<void>) => {
      while (!signal.aborted) await step().then(() => sleep(20));
    };
    const steps = [audit, ...tellers.map((teller) => () => serve(teller))];
    const works = [...steps.map(repeat), work(moreTransfers)];
    // The first failure is the reason, and the others end before the next check begins.
    await Promise.all(works.map((each) => each.finally(() => over.abort()))).finally(() =>
      Promise.allSettled(works),
    );
    await auditLedger(await openSession(ports[0], site, login), committed, accountCount);
    const pause = (pauseMs / 1000).toFixed(1);
    console.log(`     ${committed.length - before} transfers; the longest pause was ${pause} s`);
  };
  return { during };
}

export async function openAccounts(
  session: Session,
  accountCount: number = accountCounts.contended,
): Promise<void> {
  const accounts = Array.from({ length: accountCount }, (_, id) => `(${id}, ${openingBalance})`);
  const splits = [1, 2, 3].map((quarter) => `(${(accountCount * quarter) / 4})`);
  await session.rows(`drop database if exists bank; create database bank; use bank;
    create table accounts (id int primary key, balance int, key (balance));
    create table ledger (id char(36) primary key, payer int, payee int, amount int);
    insert into accounts values ${accounts.join(", ")};
    split table accounts by ${splits.join(", ")}`);
}

/** Returns the SQL of a transfer. */
export function transfer(
  id: string,
  random: Random,
  accountCount: number = accountCounts.contended,
): string {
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

/** A read may fail during a fault, but it may not be wrong. Returns false if one has failed. */
async function auditTotal(read: LastingSession, accountCount: number): Promise<boolean> {
  for (const index of ["", "balance"]) {
    const replies = await read(`select sum(balance) from accounts use index (${index})`);
    if (replies === null) return false;
    assert.deepEqual(replies[0]?.rows, [[`${accountCount * openingBalance}`]]);
  }
  return true;
}

export async function auditLedger(
  session: Session,
  committed: readonly string[],
  accountCount: number = accountCounts.contended,
): Promise<void> {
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
