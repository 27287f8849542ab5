// Reads and changes the runtime settings.

import { isDeepStrictEqual } from "node:util";
import { err, ok, type Result } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { parseEventTypes } from "../../events/audit-terms.ts";
import { auditExclusions, exclusionItems } from "../../events/exclusions.ts";
import { switchForwarding } from "../../events/forwarding.ts";
import { createOutbox } from "../../events/outbox.ts";
import { type CommitFailure, runTransaction } from "../../meta/outcome.ts";
import { ignoreUnreadable } from "../../meta/record-bytes.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { claimItems } from "../values/claims.core.ts";
import { type GroupFilter, groupFilterFault, groupFilterOf } from "../values/group-filter.core.ts";
import {
  type Configuration,
  combinationFault,
  configurationItems,
  defaultConfiguration,
  type SentTexts,
} from "./configuration.core.ts";
import { putItems, readItems } from "./items.store.ts";
import { secretNames, secretUrlItems } from "./login-items.core.ts";
import { type SealedSecrets, sealedSecrets, sentTexts } from "./tables.store.ts";

export async function readConfiguration(reader: Reader): Promise<Configuration> {
  const items = Object.entries(await readItems(reader));
  const known = items.filter(([name]) => name in configurationItems);
  return { ...defaultConfiguration, ...Object.fromEntries(known) };
}

/** A damaged record counts as off, as it does for requests, which then fail. */
export async function allowsAnonymous(reader: Reader): Promise<boolean> {
  return (await readConfiguration(reader).catch(ignoreUnreadable))?.anonymous_access ?? false;
}

/** Omits the items that an earlier release has stored, also if it has changed them since. */
export async function readSentTexts(
  reader: Reader,
  configuration: Configuration,
): Promise<SentTexts> {
  const texts = Object.entries((await sentTexts.get(reader, null)) ?? {});
  return Object.fromEntries(
    texts.filter(([name, text]) => text.trim() === configuration[name as keyof Configuration]),
  );
}

export async function readGroupFilter(reader: Reader): Promise<GroupFilter> {
  const configuration = await readConfiguration(reader);
  const texts = await readSentTexts(reader, configuration);
  return groupFilterOf(configuration.oidc_group_filter, texts.oidc_group_filter);
}

/**
 * Returns the claim names that may be paths. A name that release 0.3 or an earlier one stored is left out
 * until it is saved again, so that an upgrade gives no user a new role.
 */
export async function readClaimPaths(reader: Reader): Promise<string[]> {
  const texts = await readSentTexts(reader, await readConfiguration(reader));
  return claimItems.flatMap((item) => texts[item]?.trim() ?? []);
}

/** Background work that deletes anything must pause while this returns true. */
export async function isReadOnly(store: Store): Promise<boolean> {
  return (await withSnapshot(store, readConfiguration)).read_only;
}

export type { SealedSecrets };

export async function readSealedSecrets(reader: Reader): Promise<SealedSecrets> {
  return (await sealedSecrets.get(reader, null)) ?? {};
}

export interface InvalidChange {
  readonly code: "invalid";
  readonly message: string;
}

export interface ConfigurationSetting {
  readonly change: Partial<Configuration>;
  readonly texts?: SentTexts;
  /** These items count as changed even if their value is the same. */
  readonly resaved?: readonly string[];
  readonly secrets?: SealedSecrets;
  readonly actor: string;
  /** Milliseconds since the epoch. */
  readonly nowMs: number;
}

export function changeConfiguration(
  store: Store,
  { change, texts = {}, resaved = [], secrets = {}, actor, nowMs }: ConfigurationSetting,
): Promise<Result<null, InvalidChange | CommitFailure>> {
  return runTransaction<null, InvalidChange>(store, async (transaction) => {
    const before = await readConfiguration(transaction);
    const after = { ...before, ...change };
    const items = Object.keys(change) as (keyof Configuration)[];
    const textsBefore = await readSentTexts(transaction, before);
    const isChanged = (item: keyof Configuration) =>
      resaved.includes(item) ||
      (textsBefore[item] ?? before[item]) !== (texts[item] ?? after[item]);
    const names = [...items.filter(isChanged), ...Object.keys(secrets)];
    if (names.length === 0) return ok(null);
    const fault = combinationFault(after);
    if (fault !== null) return err({ code: "invalid", message: fault });
    const filter = names.includes("oidc_group_filter") ? texts.oidc_group_filter : undefined;
    const filterFault = filter === undefined ? null : groupFilterFault(filter);
    if (filterFault !== null)
      return err({ code: "invalid", message: `oidc_group_filter ${filterFault}` });
    const stored = await readSealedSecrets(transaction);
    const kept = secretsFor(after, { ...stored, ...secrets });
    if (!kept.ok) return kept;
    if (!isDeepStrictEqual(kept.value, stored)) sealedSecrets.put(transaction, null, kept.value);
    await putItems(transaction, change);
    const newTexts = Object.entries(texts).filter(([name]) => names.includes(name));
    if (newTexts.length > 0)
      sentTexts.put(transaction, null, { ...textsBefore, ...Object.fromEntries(newTexts) });
    if (names.includes("audit_log_forward_endpoint")) {
      await switchForwarding(transaction, after.audit_log_forward_endpoint);
    }
    if (exclusionItems.some((item) => names.includes(item))) {
      auditExclusions.put(transaction, null, {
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
