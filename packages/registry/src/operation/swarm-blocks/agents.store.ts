// The agents that supernodes have reported, and the versions of the blocks that each has confirmed. They
// are kept here because a supernode may lose its disk, and an offline agent must stay pending.

import { type Clock, IoError, ok } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { blockListId, type Digest } from "@sampan/oci/model";
import {
  type ApiSupernodeBlocks,
  cutoffMs,
  isFuture,
  json,
  oneSnapshot,
  runTransaction,
  table,
  text,
  withSnapshot,
} from "../../base/index.ts";
import { readBlocks } from "../../content/index.ts";
import { confirms } from "./publication.core.ts";
import { entriesOf, publications } from "./publication.store.ts";

export interface SwarmAgent {
  readonly name: string;
  readonly needsUpgrade: boolean;
  /** When it was last connected, accurate to `seenStepMs`. */
  readonly seenMs: number;
  /** By the ID of each list. */
  readonly versions: Readonly<Record<string, number>>;
}

type Reported = ApiSupernodeBlocks["agents"][number];

const seenStepMs = 24 * 3_600_000;
/** An agent that has been offline for this long is no longer listed. */
const forgetMs = 30 * 24 * 3_600_000;
const pages = { limit: 1_000 };

/** A supernode reports the agent again within an hour, unless the agent left before its last start. */
export const swarmAgents = table({
  prefix: ["blocks", 21],
  key: text,
  value: json<SwarmAgent>(),
  name: "the blocks that were confirmed by node",
  ifDamaged: "absent",
  repair: "delete",
});

/** Writes only the agents that have changed. Throws an IoError if that fails. */
export async function recordAgents(
  clock: Clock,
  store: Store,
  agents: readonly Reported[],
): Promise<void> {
  const recent = agents.filter(({ gone_for_ms = 0 }) => gone_for_ms < forgetMs);
  if (recent.length === 0) return;
  await commit(store, async (transaction) => {
    const ids = recent.map(({ id }) => id);
    const [stored, published] = await Promise.all([
      swarmAgents.getMany(transaction, ids),
      publications.get(transaction, null),
    ]);
    const lists = (published?.lists ?? []).map(({ secret }) => blockListId(secret));
    for (const [index, agent] of recent.entries()) {
      const before = stored[index] ?? null;
      const after = merged(clock, before, agent, lists);
      if (JSON.stringify(after) !== JSON.stringify(before))
        swarmAgents.put(transaction, agent.id, after);
    }
  });
}

/** Several supernodes report each agent, and one that has lost its link has older facts. */
function merged(
  clock: Clock,
  before: SwarmAgent | null,
  agent: Reported,
  lists: readonly string[],
): SwarmAgent {
  const isConnected = agent.gone_for_ms === undefined;
  const reportedMs = Math.floor(clock.now() - (agent.gone_for_ms ?? 0));
  const facts = { name: agent.name, needsUpgrade: !agent.takes_blocks };
  const { name, needsUpgrade } = isConnected ? facts : (before ?? facts);
  const isRecent =
    before !== null && reportedMs < before.seenMs + seenStepMs && !isFuture(clock, before.seenMs);
  const versions: Record<string, number> = {};
  for (const id of needsUpgrade ? [] : lists) {
    const reported = agent.lists.find((each) => each.id === id)?.version ?? 0;
    versions[id] = Math.max(before?.versions[id] ?? 0, reported);
  }
  return { name, needsUpgrade, seenMs: isRecent ? before.seenMs : reportedMs, versions };
}

export async function forgetOfflineAgents(clock: Clock, store: Store): Promise<void> {
  const beforeMs = cutoffMs(clock, forgetMs);
  const all = swarmAgents.pages((read) => withSnapshot(store, read), swarmAgents.range(), pages);
  for await (const page of all) {
    const gone = page.filter(({ value }) => value.seenMs < beforeMs);
    if (gone.length === 0) continue;
    // One that has just returned is reported again.
    await commit(store, async (transaction) => {
      for (const { id } of gone) swarmAgents.delete(transaction, id);
    });
  }
}

async function commit(store: Store, write: (to: Transaction) => Promise<void>): Promise<void> {
  const result = await runTransaction<void, never>(store, async (to) => ok(await write(to)));
  if (!result.ok) throw new IoError(result.error.code, "cannot record the agents' blocks");
}

export type IdentifiedAgent = SwarmAgent & { readonly id: string };

export interface Pending {
  /** False if no block was selected. */
  readonly isBlocked: boolean;
  readonly agents: number;
  /** The agents that lack each block. It has only digests that some agent lacks. */
  readonly byDigest: ReadonlyMap<Digest, readonly IdentifiedAgent[]>;
}

export async function readPending(reader: Reader, only?: string): Promise<Pending> {
  const [published, { blocks }] = await Promise.all([
    publications.get(reader, null),
    readBlocks(reader),
  ]);
  const agents: IdentifiedAgent[] = [];
  for await (const page of swarmAgents.pages(oneSnapshot(reader), swarmAgents.range(), pages))
    agents.push(...page.map(({ id, value }) => ({ ...value, id })));
  agents.sort((a, b) => a.name.localeCompare(b.name));
  // Most agents have the same versions, so each block is tested once for each such group.
  const groups = [...Map.groupBy(agents, ({ versions }) => JSON.stringify(versions)).values()];
  const selected = blocks.filter(({ digest }) => (only ?? digest) === digest);
  const byDigest = new Map<Digest, IdentifiedAgent[]>();
  for (const [digest, same] of Map.groupBy(entriesOf(selected), ({ entry }) => entry.digest)) {
    const tests = same.map(({ entry }) => confirms(published?.lists ?? [], entry));
    const lacking = groups.filter(([first]) => !tests.every((has) => has(first?.versions ?? {})));
    if (lacking.length > 0) byDigest.set(digest, lacking.flat());
  }
  return { isBlocked: selected.length > 0, agents: agents.length, byDigest };
}
