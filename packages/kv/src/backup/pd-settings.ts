// Backs up and restores what TiDB keeps in PD. TiDB writes placement rules, region labels and resource
// groups only when a DDL statement changes them. Without them, a restored cluster would show a table's
// policy and ignore it. TiDB's other etcd keys describe running servers, and it creates them again.

import { type Env, errorMessage } from "@sampan/env";
import { Backoffer } from "../client/routing/backoffer.ts";
import type { Draft } from "../proto/codec.ts";
import type { RangeRequest } from "../proto/etcdserverpb.ts";
import type { ClusterAccess } from "./cluster-access.ts";
import { haveTexts, type PdSettings, type RuleBundle } from "./records.ts";

/** Calls PD's HTTP API. The path is relative to `/pd/api/v1/`, and the body is JSON. */
export type CallPd = (request: {
  readonly method: "GET" | "POST";
  readonly path: string;
  readonly body?: string;
}) => Promise<{ readonly status: number; readonly text: string }>;

export interface SettingsDeps {
  readonly access: ClusterAccess;
  readonly callPd: CallPd;
  readonly warn: (text: string) => void;
}

const groupPrefix = "resource_group/settings/";
/** The etcd keys that belong to Sampan, TiDB or upstream PD, in order. */
const knownPrefixes = [
  "/ms/",
  "/pd/",
  "/sampan/",
  "/tidb/",
  "/topology/",
  "resource_group/",
  "tidb/",
];
/** The keys between two known prefixes that are searched for one without a lease. */
const otherKeysMax = 1_000;
const namesShownMax = 5;
/** PD responds with these if it lacks a feature, or has it turned off. */
const absentStatuses = [404, 412];

/** Returns null if there are no settings. Warns of everything that it leaves out. */
export async function readPdSettings(env: Env, deps: SettingsDeps): Promise<PdSettings | null> {
  const bundles = await readList<RuleBundle>(deps, "placement-rule", "group_id");
  const labels = await readList<{ readonly id: string }>(deps, "region-label/rules", "id");
  const groups = await readKeys(env, deps, {
    key: Buffer.from(groupPrefix),
    rangeEnd: endOf(groupPrefix),
  });
  const settings = {
    ruleBundles: bundles.filter(({ group_id }) => group_id.startsWith("TiDB_")),
    // Upstream PD labels each keyspace's range itself, and keyspace IDs change in a restore.
    labelRules: labels.filter(({ id }) => !id.startsWith("keyspaces/")),
    resourceGroups: groups.map(({ key, value }) => ({
      name: Buffer.from(key).toString().slice(groupPrefix.length),
      value: Buffer.from(value).toString("base64"),
    })),
  };
  // An operator's rules describe the stores of this cluster, which the next one need not have.
  // Every TiDB also creates the group `tiflash`, without rules.
  const own = bundles
    .filter(({ rules }) => rules?.length)
    .map(({ group_id }) => group_id)
    .filter((id) => !/^(TiDB_|pd$)/.test(id));
  if (own.length > 0) {
    deps.warn(
      `the backup leaves out the placement rules of ${listed(own)}; set them before a restore`,
    );
  }
  const others = await findOtherKeys(env, deps);
  if (others.length > 0) {
    deps.warn(`the backup leaves out the etcd keys of other programs: ${listed(others)}`);
  }
  return Object.values(settings).some(({ length }) => length > 0) ? settings : null;
}

/** Idempotent. A setting that PD rejects causes a warning, because the keys matter more. */
export async function writePdSettings(
  env: Env,
  { access, callPd, warn }: SettingsDeps,
  { labelRules, resourceGroups, ruleBundles }: PdSettings,
  signal: AbortSignal,
): Promise<void> {
  const post = async (what: string, path: string, body: object, statement: string) => {
    signal.throwIfAborted();
    const { status, text } = await callPd({ method: "POST", path, body: JSON.stringify(body) });
    if (status === 200) return;
    warn(`cannot restore ${what}: PD responded ${text.trim()}; repeat its ${statement} in TiDB`);
  };
  for (const bundle of ruleBundles) {
    const what = `the placement rules of ${listed([bundle.group_id])}`;
    await post(what, "config/placement-rule?partial=true", [bundle], "PLACEMENT POLICY clause");
  }
  for (const rule of labelRules) {
    const what = `the region label rule ${listed([rule.id])}`;
    await post(what, "config/region-label/rule", rule, "ATTRIBUTES clause");
  }
  for (const { name, value } of resourceGroups) {
    const put = { key: Buffer.from(groupPrefix + name), value: Buffer.from(value, "base64") };
    const backoffer = new Backoffer(env, { forMs: access.retryTimeoutMs, signal });
    await access.placement.reach(backoffer, ({ etcd }, call) => etcd.Put(put, { signal: call }));
  }
}

/** A failure is only a warning, so that it does not cost the backup of the keys. */
async function readList<Item>(
  { callPd, warn }: SettingsDeps,
  name: string,
  idField: keyof Item & string,
): Promise<readonly Item[]> {
  const path = `config/${name}`;
  let problem: string;
  try {
    const { status, text } = await callPd({ method: "GET", path });
    if (absentStatuses.includes(status)) return [];
    const list = status === 200 ? (JSON.parse(text) ?? []) : null;
    if (haveTexts(list, [idField])) return list;
    problem = `PD responded ${status} ${text.trim().slice(0, 200)}`;
  } catch (error) {
    problem = errorMessage(error);
  }
  warn(`the backup leaves out PD's ${path}, which TiDB's tables may need: ${problem}`);
  return [];
}

/** A key with a lease ends with the process that wrote it, so nobody expects it in a backup. */
async function findOtherKeys(env: Env, deps: SettingsDeps): Promise<readonly string[]> {
  const names: string[] = [];
  const noBound = Buffer.of(0);
  let key: Buffer = noBound;
  for (const prefix of [...knownPrefixes, null]) {
    const rangeEnd = prefix === null ? noBound : Buffer.from(prefix);
    const range = { key, rangeEnd, keysOnly: true, limit: BigInt(otherKeysMax) };
    for (const found of await readKeys(env, deps, range)) {
      if (found.lease === 0n) names.push(Buffer.from(found.key).toString());
    }
    if (prefix !== null) key = endOf(prefix);
  }
  return names;
}

async function readKeys(env: Env, { access }: SettingsDeps, range: Draft<RangeRequest>) {
  const backoffer = new Backoffer(env, { forMs: access.retryTimeoutMs });
  const { kvs } = await access.placement.reach(backoffer, ({ etcd }, signal) =>
    etcd.Range(range, { signal }),
  );
  return kvs;
}

/** Returns the first key after a prefix that ends with a slash. */
function endOf(prefix: string): Buffer {
  return Buffer.from(`${prefix.slice(0, -1)}0`);
}

function listed(names: readonly string[]): string {
  const shown = names.slice(0, namesShownMax).map((name) => JSON.stringify(name.slice(0, 100)));
  return `${shown.join(", ")}${names.length > namesShownMax ? " and more" : ""}`;
}
