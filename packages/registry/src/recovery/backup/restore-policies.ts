// The policies and tokens with which a restored registry would act on other systems, or delete its content.

import { IoError } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { deleteGrants } from "../../access/index.ts";
import {
  changeConfiguration,
  isFinal,
  listExecutions,
  stopExecution,
  withSnapshot,
} from "../../base/index.ts";
import {
  listPreheatPolicies,
  listWebhooks as listWebhookPolicies,
  savePreheatPolicy,
  saveRetentionPolicy,
  saveWebhook as saveWebhookPolicy,
  scanPolicies,
  vendorOf,
} from "../../delivery/index.ts";
import { listPolicies as listReplicationPolicies, updatePolicy } from "../../remote/index.ts";

/** Names; that of a project's policy is `PROJECT/NAME`. */
export interface EnabledPolicies {
  readonly replication: readonly string[];
  readonly preheat: readonly string[];
  readonly webhook: readonly string[];
  /** The projects whose policy has a schedule or an unfinished run. */
  readonly retention: readonly string[];
}

export async function listEnabledPolicies(store: Store): Promise<EnabledPolicies> {
  const { replication, webhook, preheat } = await readEnabled(store);
  return {
    replication: replication.map(({ name }) => name),
    webhook: webhook.map(({ project, name }) => (project === null ? name : `${project}/${name}`)),
    preheat: preheat.map(({ project, name }) => `${project}/${name}`),
    retention: (await readActiveRetention(store)).map(({ policy }) => policy.project),
  };
}

/**
 * Disables them as the API does, so their schedules end and the audit log shows the change. Without
 * `keepLogins`, it also ends audit log forwarding and deletes the OIDC grants: a refresh token may work
 * only once, so a copy that uses one ends that user's access to the original.
 */
export async function disablePolicies(
  store: Store,
  nowMs: number,
  { keepLogins = false }: { readonly keepLogins?: boolean } = {},
): Promise<void> {
  const by = { actor: "host", nowMs };
  if (!keepLogins) {
    const deleted = await deleteGrants(store);
    if (!deleted.ok)
      throw new IoError("io", `cannot delete the OIDC tokens (${deleted.error.code})`);
    const change = { audit_log_forward_endpoint: "", skip_audit_log_database: false };
    const changed = await changeConfiguration(store, { change, ...by });
    if (!changed.ok) throw notDisabled("audit_log_forward_endpoint", changed.error.code);
  }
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
    const saved = await savePreheatPolicy(
      store,
      { ...policy, fields: { ...policy, enabled: false } },
      by,
    );
    // The policy of a deleted project never runs, and is removed after the start.
    if (!saved.ok && saved.error.code !== "not-found") {
      throw notDisabled(policy.name, saved.error.code);
    }
  }
  for (const { policy, unfinished } of await readActiveRetention(store)) {
    const saved = await saveRetentionPolicy(store, { ...policy, cron: "" }, by);
    if (!saved.ok && saved.error.code !== "not-found") {
      throw notDisabled(policy.project, saved.error.code);
    }
    for (const { id } of unfinished) {
      const stopped = await stopExecution(store, id, by);
      if (!stopped.ok) throw notDisabled(policy.project, stopped.error.code);
    }
  }
}

function readActiveRetention(store: Store) {
  return withSnapshot(store, async (snapshot) => {
    const active = [];
    for await (const policy of scanPolicies(snapshot)) {
      const executions = await listExecutions(snapshot, vendorOf(policy.id));
      const unfinished = executions.filter(({ status }) => !isFinal(status));
      if (policy.cron !== "" || unfinished.length > 0) active.push({ policy, unfinished });
    }
    return active;
  });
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
