// Adds the manifests and blobs to blocks that lack them: those from other registries, and those whose image
// has arrived since.

import { type Env, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { isConcealed } from "@sampan/oci/model";
import { isReadOnly, type Loop, loop, runTransaction, withSnapshot } from "../../base/index.ts";
import { manifestOutlines } from "../manifests/content-records.ts";
import { changeBlocks } from "./changes.store.ts";
import { findContents } from "./contents.store.ts";
import { BlockShares } from "./shares.core.ts";
import { type Block, findBlock, listBlocks, readBlocksRevision } from "./tables.store.ts";

const everyMs = 5_000;
/** An unchanged list is checked again after this time. */
const againMs = 60_000;

export function createBlockCompletion(env: Env, { store }: { readonly store: Store }): Loop {
  let checked = { revision: "", untilMs: 0 };

  async function complete(stored: Block): Promise<void> {
    const found = await withSnapshot(store, (reader) => findContents(reader, stored));
    if (found.blobs.length === 0 && found.manifests.length === stored.manifests.length) return;
    await runTransaction(store, async (transaction) => {
      const current = await findBlock(transaction, stored);
      if (JSON.stringify(current) !== JSON.stringify(stored)) return ok(null);
      const block = { ...stored, ...found };
      if (new BlockShares(await listBlocks(transaction)).take(block) === null)
        await changeBlocks(env, transaction, [{ block }], { actor: "", nowMs: env.clock.now() });
      return ok(null);
    });
  }

  return loop({
    name: "completion of blocks",
    effects: "none",
    everyMs,
    delayMs: everyMs,
    async run(signal) {
      const revision = await withSnapshot(store, readBlocksRevision);
      const nowMs = env.clock.monotonic();
      const isChecked = revision === checked.revision && nowMs < checked.untilMs;
      if (revision === "" || isChecked || (await isReadOnly(store))) return;
      const stored = await withSnapshot(store, async (reader) => {
        const lacking = (await listBlocks(reader)).filter(({ blobs }) => blobs.length === 0);
        return manifestOutlines.existing(reader, lacking, ({ digest, manifests }) =>
          // The digests that this registry has recognized come first.
          isConcealed(digest) ? (manifests[0] ?? digest) : digest,
        );
      });
      for (const block of stored) if (!signal.aborted) await complete(block);
      checked = { revision, untilMs: nowMs + againMs };
    },
  });
}
