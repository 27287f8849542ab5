// Accounts whose total no transfer changes.

import type { Env } from "@sampan/env";
import type { KvClient } from "../../client/client.ts";

export const accounts = ["a", "c", "e", "g", "i", "k"];
export const total = accounts.length * 100;

export async function openAccounts(client: KvClient): Promise<void> {
  const transaction = await client.begin();
  for (const account of accounts) transaction.put(account, "100");
  await transaction.commit();
}

export async function transfer({ random }: Env, client: KvClient): Promise<void> {
  const from = random.int(accounts.length);
  const to = (from + 1 + random.int(accounts.length - 1)) % accounts.length;
  const transaction = await client.begin();
  for (const [at, amount] of [
    [from, -7],
    [to, 7],
  ] as const) {
    const account = accounts[at] ?? "";
    transaction.put(account, `${Number(String(await transaction.get(account))) + amount}`);
  }
  await transaction.commit();
}

/** An account that does not exist has the balance null. */
export async function readBalances(client: KvClient): Promise<readonly (number | null)[]> {
  const transaction = await client.begin();
  const values = await Promise.all(accounts.map((account) => transaction.get(account)));
  await transaction.rollback();
  return values.map((value) => (value === null ? null : Number(String(value))));
}

export async function readTotal(client: KvClient): Promise<number> {
  return (await readBalances(client)).reduce<number>((sum, balance) => sum + (balance ?? 0), 0);
}
