// The policies with which a restored registry would act on other systems.

import { IoError } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { withSnapshot } from "../../meta/snapshot.ts";
import { savePolicy } from "../preheat/policies.job.ts";
import { listPolicies as listPreheatPolicies } from "../preheat/records.store.ts";
import { updatePolicy } from "../replication/policies.job.ts";
import { listPolicies as listReplicationPolicies } from "../replication/policies.store.ts";
import {
  listPolicies as listWebhookPolicies,
  savePolicy as saveWebhookPolicy,
} from "../webhooks/policies.store.ts";

/** Names; that of a project's policy is `PROJECT/NAME`. */
export interface EnabledPolicies {
  readonly replication: readonly string[];
  readonly preheat: readonly string[];
  readonly webhook: readonly string[];
}

export async function listEnabledPolicies(store: Store): Promise<EnabledPolicies> {
  const { replication, webhook, preheat } = await readEnabled(store);
  return {
    replication: replication.map(({ name }) => name),
    webhook: webhook.map(({ project, name }) => `${project}/${name}`),
    preheat: preheat.map(({ project, name }) => `${project}/${name}`),
  };
}

/** Disables them as the API does, so their schedules end and the audit log shows the change. */
export async function disablePolicies(store: Store, nowMs: number): Promise<void> {
  const by = { actor: "host", nowMs };
  const { replication, webhook, preheat } = await readEnabled(store);
  for (const policy of replication) {
    const fields = { ...policy, enabled: false };
    const saved = await updatePolicy(store, { id: policy.id, fields }, by);
    if (!saved.ok) throw notDisabled(policy.name, saved.error.code);
  }
  for (const policy of webhook) {
    const fields = { ...policy, enabled: false };
    const saved = await saveWebhookPolicy(store, { ...policy, fields }, by);
    if (!saved.ok) throw notDisabled(policy.name, saved.error.code);
  }
  for (const policy of preheat) {
    const saved = await savePolicy(store, { ...policy, fields: { ...policy, enabled: false } }, by);
    // The policy of a deleted project never runs, and is removed after the start.
    if (!saved.ok && saved.error.code !== "not-found") {
      throw notDisabled(policy.name, saved.error.code);
    }
  }
}

function readEnabled(store: Store) {
  return withSnapshot(store, async (snapshot) => ({
    replication: (await listReplicationPolicies(snapshot)).filter(({ enabled }) => enabled),
    webhook: (await listWebhookPolicies(snapshot, null)).filter(({ enabled }) => enabled),
    preheat: (await listPreheatPolicies(snapshot, null)).filter(({ enabled }) => enabled),
  }));
}

function notDisabled(name: string, code: string): IoError {
  return new IoError("io", `cannot disable the policy ${JSON.stringify(name)} (${code})`);
}
