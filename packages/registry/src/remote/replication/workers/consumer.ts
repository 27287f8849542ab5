// Turns events into queued changes, in the transaction that moves the policy's cursor.

import type { Env } from "@sampan/env";
import type { Reader, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import {
  consumersOfTable,
  type EventConsumer,
  type EventConsumerGroup,
  type LogEvent,
  proxyCacheActor,
} from "../../../base/index.ts";
import { copyChangeIn, listTagsOf, resolveLazyTag } from "../../../content/index.ts";
import { policyCopies } from "../deletion/copies.store.ts";
import { forgetCopy } from "../deletion/copy-records.ts";
import {
  compileFilters,
  destinationOf,
  type Filters,
  subjectOfTag,
} from "../policies/filters.core.ts";
import { cursorName, replicationPolicies } from "../policies/policies.store.ts";
import { followsEvents, type Policy } from "../policies/policy.core.ts";
import { type NewChange, queueChanges, queueComparison } from "./changes.store.ts";

/** A label or eStargz copy of an artifact with more tags than this causes a full comparison. */
const labelledTagsMax = 100;

export function createPolicyConsumers(env: Env, onQueued: () => void): EventConsumerGroup {
  return consumersOfTable(replicationPolicies, cursorName, (policy) =>
    followsEvents(policy) ? consumerOf(env, policy, onQueued) : null,
  );
}

function consumerOf(env: Env, policy: Policy, onQueued: () => void): EventConsumer {
  const filters = compileFilters(policy.filters);
  const compare = (transaction: Transaction, withDeletions: boolean) =>
    queueComparison(transaction, policy.id, { nowMs: env.clock.now(), withDeletions });
  const isUnreplicated = (event: LogEvent): boolean =>
    (event.type === "artifact.deleted" || event.type === "tag.deleted") &&
    !policy.deletion &&
    filters.repository(event.repository);
  return {
    name: cursorName(policy.id),
    wants: (event) => wantsEvent({ policy, filters }, event) || isUnreplicated(event),
    async handle(transaction, events) {
      const changes: NewChange[] = [];
      for (const event of events) {
        changes.push(...(await removedCopyIn(transaction, policy, event)));
        const found = await changesOf(transaction, event);
        if (found === "too-many") await compare(transaction, false);
        else if (isUnreplicated(event)) {
          for (const each of found) if (each.deleted) forgetCopy(transaction, policy, each);
        } else changes.push(...found.filter(({ reference }) => maySelect(filters, reference)));
      }
      await queueChanges(transaction, policy.id, changes);
    },
    resynchronise: (transaction, cause) =>
      cause === "purged"
        ? compare(transaction, policy.deletion)
        : queueComparison(transaction, policy.id, {
            nowMs: env.clock.now(),
            withDeletions: false,
            onlyAdds: true,
          }),
    onCommitted: onQueued,
  };
}

export function wantsEvent(
  { policy, filters }: { readonly policy: Policy; readonly filters: Filters },
  event: LogEvent,
): boolean {
  if (event.type === "artifact.pushed" || event.type === "tag.version-raised") {
    return filters.repository(event.repository);
  }
  if (event.type === "artifact.deleted" || event.type === "tag.deleted") {
    // An eviction only makes room in a cache. The destination may have the only other copy.
    if (event.actor === proxyCacheActor) return false;
    return policy.deletion && filters.repository(event.repository);
  }
  const changed = copyChangeIn(event) ?? (filters.hasLabels ? labelledArtifact(event) : null);
  return changed !== null && filters.repository(changed.repository);
}

/** Only a destination that makes no eStargz copies has received one from the policy. */
async function removedCopyIn(
  reader: Reader,
  policy: Policy,
  event: LogEvent,
): Promise<NewChange[]> {
  const change = policy.deletion ? copyChangeIn(event) : null;
  if (!change?.isRemoved) return [];
  const { repository, copy: digest } = change;
  const destination = destinationOf(policy, repository);
  if (!destination.ok) return [];
  const id = { policy: policy.id, repository: destination.value, reference: digest };
  if (!(await policyCopies.has(reader, id))) return [];
  return [
    {
      repository,
      reference: digest,
      changedMs: event.occurredMs,
      deleted: { digest, tags: [], isCopy: true },
    },
  ];
}

/** An accessory is selected with its subject, so the worker has to decide. */
function maySelect(filters: Filters, reference: string): boolean {
  return reference.includes(":") || filters.tag(reference) || subjectOfTag(reference) !== null;
}

async function changesOf(reader: Reader, event: LogEvent): Promise<NewChange[] | "too-many"> {
  const changes = (
    repository: RepositoryName,
    references: readonly string[],
    details: Pick<NewChange, "deleted" | "isImplied" | "isIndirect"> = {},
  ): NewChange[] =>
    references.map((reference) => ({
      repository,
      reference,
      changedMs: event.occurredMs,
      ...details,
    }));
  switch (event.type) {
    case "artifact.pushed":
      return [
        ...changes(event.repository, event.tags),
        ...changes(event.repository, [event.digest], { isImplied: event.tags.length > 0 }),
      ];
    case "tag.version-raised":
      return changes(event.repository, [event.tag]);
    case "tag.deleted":
      return [
        ...changes(event.repository, [event.tag], { deleted: { digest: event.digest, tags: [] } }),
        ...changes(event.repository, await uncovered(reader, event.repository, [event.tag])),
      ];
    case "artifact.deleted": {
      const { repository, digest, tags } = event;
      return [
        ...changes(repository, tags, { deleted: { digest, tags: [] } }),
        ...changes(repository, [digest], { deleted: { digest, tags } }),
        ...changes(repository, await uncovered(reader, repository, tags)),
      ];
    }
    default: {
      const copied = copyChangeIn(event);
      const changed = copied ? { ...copied, digest: copied.original } : labelledArtifact(event);
      if (changed === null) return [];
      const { repository, digest } = changed;
      const tags = await listTagsOf(reader, repository, { digest, limit: labelledTagsMax + 1 });
      return tags.length > labelledTagsMax
        ? "too-many"
        : changes(repository, copied ? tags : [...tags, digest], { isIndirect: true });
    }
  }
}

/** Returns the tags whose eStargz copy a deleted tag `TAG-esgz` was hiding. */
async function uncovered(
  reader: Reader,
  repository: RepositoryName,
  deleted: readonly Tag[],
): Promise<Tag[]> {
  const found = await Promise.all(deleted.map((tag) => resolveLazyTag(reader, repository, tag)));
  return found.flatMap((lazy) => lazy?.base ?? []);
}

/** The event of a label that was added or removed is named `LABEL on REPOSITORY@DIGEST`. */
export function labelledArtifact(
  event: LogEvent,
): { readonly repository: RepositoryName; readonly digest: Digest } | null {
  if (event.type !== "managed" || event.resource !== "artifact-label") return null;
  const [repository, digest] = event.name.slice(event.name.lastIndexOf(" ") + 1).split("@");
  if (repository === undefined || digest === undefined) return null;
  return { repository: repository as RepositoryName, digest: digest as Digest };
}
