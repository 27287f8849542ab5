// The runtime settings, in one record. It holds only the items that were changed, so that the
// others follow the program's defaults.

import { isDeepStrictEqual } from "node:util";
import { err, ok, type Result } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { parseEventTypes } from "../../events/audit-terms.ts";
import { exclusionItems, putExclusions } from "../../events/exclusions.ts";
import { createOutbox } from "../../events/outbox.ts";
import type { CommitFailure } from "../../meta/outcome.ts";
import { runTransaction } from "../../meta/outcome.ts";
import { findSetting, putSetting } from "../../meta/settings.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { switchForwarding } from "../audit/forwarding.store.ts";
import {
  type Configuration,
  combinationFault,
  defaultConfiguration,
} from "./configuration.core.ts";
import { type SecretName, secretNames, secretUrlItems } from "./login-items.core.ts";

const configurationSetting = "configuration";
/** A separate record, so that a `Configuration` never contains a secret. */
const secretsSetting = "configuration-secrets";

/** Reads a single key. */
export async function readConfiguration(reader: Reader): Promise<Configuration> {
  const changed = await findSetting<Partial<Configuration>>(reader, configurationSetting);
  return changed === null ? defaultConfiguration : { ...defaultConfiguration, ...changed };
}

/** Background work that deletes anything must pause while this returns true. */
export async function isReadOnly(store: Store): Promise<boolean> {
  return (await withSnapshot(store, readConfiguration)).read_only;
}

/** Each secret is encrypted and bound to `url` (configuration-secrets.ts). */
export type SealedSecrets = Partial<
  Record<SecretName, { readonly url: string; readonly sealed: string }>
>;

export async function readSealedSecrets(reader: Reader): Promise<SealedSecrets> {
  return (await findSetting<SealedSecrets>(reader, secretsSetting)) ?? {};
}

export interface InvalidChange {
  readonly code: "invalid";
  readonly message: string;
}

export interface ConfigurationSetting {
  readonly change: Partial<Configuration>;
  readonly secrets?: SealedSecrets;
  readonly actor: string;
  /** Milliseconds since the epoch. */
  readonly nowMs: number;
}

export function changeConfiguration(
  store: Store,
  { change, secrets = {}, actor, nowMs }: ConfigurationSetting,
): Promise<Result<null, InvalidChange | CommitFailure>> {
  return runTransaction<null, InvalidChange>(store, async (transaction) => {
    const before = await readConfiguration(transaction);
    const after = { ...before, ...change };
    const items = Object.keys(change) as (keyof Configuration)[];
    const names = [
      ...items.filter((item) => before[item] !== after[item]),
      ...Object.keys(secrets),
    ];
    if (names.length === 0) return ok(null);
    const fault = combinationFault(after);
    if (fault !== null) return err({ code: "invalid", message: fault });
    const stored = await readSealedSecrets(transaction);
    const kept = secretsFor(after, { ...stored, ...secrets });
    if (!kept.ok) return kept;
    if (!isDeepStrictEqual(kept.value, stored)) putSetting(transaction, secretsSetting, kept.value);
    const saved = await findSetting<Partial<Configuration>>(transaction, configurationSetting);
    putSetting(transaction, configurationSetting, { ...saved, ...change });
    if (names.includes("audit_log_forward_endpoint")) {
      await switchForwarding(transaction, after.audit_log_forward_endpoint);
    }
    if (exclusionItems.some((item) => names.includes(item))) {
      putExclusions(transaction, {
        disabledTypes: [...parseEventTypes(after.disabled_audit_log_event_types)],
        isForwardOnly: after.skip_audit_log_database,
        sinceMs: nowMs,
      });
    }
    const name = names.join(",");
    const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
    const event = { resource: "configuration", operation: "update", project: null } as const;
    outbox.add({ type: "managed", ...event, name });
    return ok(null);
  });
}

/** Drops a secret whose URL was cleared, and fails if its URL was changed. */
function secretsFor(
  configuration: Configuration,
  secrets: SealedSecrets,
): Result<SealedSecrets, InvalidChange> {
  const kept: SealedSecrets = {};
  for (const name of secretNames) {
    const item = secretUrlItems[name];
    const secret = secrets[name];
    if (secret === undefined || configuration[item] === "") continue;
    if (secret.url !== configuration[item]) {
      const message =
        `cannot change ${item}: the stored ${name} is sent only to ${secret.url}; ` +
        `set ${name} in the same request, or first set ${item} to "" to delete the secret`;
      return err({ code: "invalid", message });
    }
    kept[name] = secret;
  }
  return ok(kept);
}
