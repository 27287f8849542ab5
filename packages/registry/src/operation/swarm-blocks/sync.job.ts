// Keeps each supernode's copy of the blocks equal to the registry's, and records what the agents confirm.
// Every registry process does so without a lease, because each may have a built-in supernode, and a
// supernode ignores a version that it already has.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { unlessAborted } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import { blockListId, type ListVersion } from "@sampan/oci/model";
import {
  type ApiSupernodeBlocks,
  type Loop,
  loop,
  supernodeBlocksSchema,
  withSnapshot,
} from "../../base/index.ts";
import { readBlocksRevision } from "../../content/index.ts";
import type { JobPort, Supernodes } from "../swarm-actions/supernodes.ts";
import { recordAgents } from "./agents.store.ts";
import type { Revised } from "./publication.core.ts";
import { isKnownCopy, publish, readBlockHold } from "./publication.store.ts";

export interface BlockSyncDeps {
  readonly store: Store;
  readonly supernodes: Pick<Supernodes, "ports">;
  readonly registryName: () => string;
}

export interface BlockSync {
  readonly loop: Loop;
  /** Returns a line for each supernode that may lack blocks, or whose agents are not known. */
  problems(): string[];
}

const everyMs = 2_000;
/** All agents are read again this often, which shows that they are still connected. */
const rereadMs = 3_600_000;

export function createBlockSync(env: Env, deps: BlockSyncDeps): BlockSync {
  const { store, supernodes } = deps;
  const cursors = new Map<string, { readonly cursor: string; readonly untilMs: number }>();
  /** Null for a supernode whose last round has succeeded. */
  const failures = new Map<string, string | null>();
  let published: { readonly stamp: string; readonly lists: readonly Revised[] } | null = null;
  let ahead: ListVersion[] = [];

  /** Returns the last page. */
  const readAgents = async (port: JobPort): Promise<ApiSupernodeBlocks> => {
    const now = env.clock.monotonic();
    const last = cursors.get(port.id);
    const from = last && now < last.untilMs ? last : { cursor: "", untilMs: now + rereadMs };
    const page = await readPage(port, from.cursor);
    await recordAgents(env.clock, store, page.agents);
    cursors.set(port.id, { ...from, cursor: page.cursor });
    return page.has_more ? await readAgents(port) : page;
  };

  const sync = async (port: JobPort, lists: readonly Revised[]): Promise<void> => {
    const { lists: theirs, refusal } = await readAgents(port);
    if (refusal !== undefined) throw new IoError("refused", refusal);
    for (const { entries, publication } of lists) {
      if (entries === null) continue;
      const { secret, version } = publication;
      const id = blockListId(secret);
      const held = theirs.find((each) => each.id === id)?.version ?? 0;
      if (held > version) ahead.push({ id, version: held });
      if (held >= version) continue;
      const body = { secret, version, registry: deps.registryName(), entries };
      const sent = await port.call("PUT", "/blocks", body);
      if (!sent.ok) throw new IoError("refused", sent.error.message);
    }
  };

  return {
    problems: () =>
      supernodes.ports().flatMap(({ id, name }) => {
        const failure = failures.has(id) ? failures.get(id) : "it has not been asked yet";
        return failure ? [`supernode ${name}: ${failure}`] : [];
      }),
    loop: loop({
      name: "sending blocks to the supernodes",
      effects: "mixed",
      everyMs,
      async run(signal, fail) {
        const [revision, hold] = await withSnapshot(store, (reader) =>
          Promise.all([readBlocksRevision(reader), readBlockHold(reader)]),
        );
        const stamp = JSON.stringify([revision, hold?.kind, hold?.sinceMs]);
        if (published?.stamp !== stamp || ahead.length > 0)
          published = { stamp, lists: await publish(env, store, ahead) };
        ahead = [];
        if (isKnownCopy(hold)) return;
        const { lists } = published;
        const rounds = supernodes.ports().map(async (port) => {
          try {
            await unlessAborted(sync(port, lists), signal);
            failures.set(port.id, null);
          } catch (error) {
            failures.set(port.id, errorMessage(error));
            // Without blocks, a supernode that is down is the business of other checks.
            if (!signal.aborted && lists.some(({ entries }) => entries?.length))
              fail(error, { supernode: port.name });
          }
        });
        await Promise.all(rounds);
      },
    }),
  };
}

async function readPage(port: JobPort, cursor: string): Promise<ApiSupernodeBlocks> {
  const read = await port.call("GET", `/blocks?cursor=${encodeURIComponent(cursor)}`);
  if (!read.ok) {
    const isOld = read.error.status === 404;
    throw new IoError(
      "refused",
      isOld ? "it is too old for blocks; upgrade it" : read.error.message,
    );
  }
  const { fits } = await import("../infrastructure/remote-supernode.ts");
  const page = read.value as ApiSupernodeBlocks;
  if (fits(supernodeBlocksSchema, page) && !(page.has_more && page.cursor === cursor)) return page;
  throw new IoError("protocol", "this is not a supernode's preheat port");
}
