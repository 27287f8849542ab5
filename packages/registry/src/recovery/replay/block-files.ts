// Keeps each of the registry's own blocks in a file beside the journal, from which the replay repeats it:
//
//   sampan.journal/block-HEX-HASH   the digest in hexadecimal, and a hash of the file's JSON
//
// Only an undo deletes a block's file. A store that merely lacks the block may have lost it.

import { hash } from "node:crypto";
import { type Env, ok } from "@sampan/env";
import { type Digest, digestHex } from "@sampan/oci/model";
import {
  isCertain,
  type Loop,
  loop,
  oneSnapshot,
  readVerdict,
  runTransaction,
  withSnapshot,
} from "../../base/index.ts";
import {
  type Block,
  blockRecords,
  blocksOrigin,
  changeBlocks,
  findBlock,
  isDamagedBlock,
  listBlocks,
  readBlobOwnership,
  readBlocksRevision,
  undoneBlocks,
} from "../../content/index.ts";
import { installationFor } from "../journal/format.ts";
import type { Target } from "../target.store.ts";
import type { ComparisonDeps } from "./lost-rows.ts";

interface BlockFile {
  readonly version: 1;
  readonly installation: string;
  /** See `blocksOrigin`. */
  readonly origin: string | undefined;
  readonly block: Block;
}

const everyMs = 10_000;
/** The files of an unchanged list are checked again after this time, and an undo is remembered as long. */
const againMs = 3_600_000;
const restoredTogether = 20;

const startOf = (digest: Digest): string => `block-${digestHex(digest)}-`;
const hashOf = (bytes: Uint8Array): string => hash("sha256", bytes).slice(0, 16);

async function listFiles({ blobs }: ComparisonDeps): Promise<string[]> {
  return (await blobs.sideFiles.list("journal")).filter((name) => name.startsWith("block-"));
}

/** Makes the files match the store. A copy writes none, and a registry that may be one deletes none. */
export async function saveBlocks(env: Env, deps: ComparisonDeps): Promise<void> {
  const { store, blobs } = deps;
  // Listed first, so that no file is newer than the snapshot.
  const names = new Set(await listFiles(deps));
  const installation = installationFor((await readBlobOwnership(store)).current);
  const [own, origin, copy, undone] = await withSnapshot(store, (reader) =>
    Promise.all([
      listBlocks(reader, blockRecords.range({ source: "" })),
      blocksOrigin.get(reader, null),
      readVerdict(reader),
      Array.fromAsync(
        undoneBlocks.pages(oneSnapshot(reader), undoneBlocks.range(), { limit: 1_000 }),
      ),
    ]),
  );
  if (copy !== null && isCertain(copy)) return;
  const deleteFiles = async (digest: Digest, kept = ""): Promise<void> => {
    for (const name of copy === null ? names : [])
      if (name !== kept && name.startsWith(startOf(digest)))
        await blobs.sideFiles.delete("journal", name);
  };
  const damaged = own.filter(isDamagedBlock);
  if (damaged.length > 0) await restoreDamaged(env, deps, damaged, installation);
  for (const block of own.filter((each) => !isDamagedBlock(each))) {
    const file: BlockFile = { version: 1, installation, origin: origin?.id, block };
    const bytes = Buffer.from(JSON.stringify(file));
    const name = startOf(block.digest) + hashOf(bytes);
    if (!names.has(name)) await blobs.sideFiles.write("journal", name, bytes);
    await deleteFiles(block.digest, name);
  }
  for (const { id, value } of copy === null ? undone.flat() : []) {
    await deleteFiles(id);
    if (Math.abs(env.clock.now() - value.undoneMs) < againMs) continue;
    await runTransaction(store, async (transaction) => {
      const current = await undoneBlocks.get(transaction, id);
      if (current?.undoneMs === value.undoneMs) undoneBlocks.delete(transaction, id);
      return ok(null);
    });
  }
}

/** A damaged record has lost the reason and the manifests of the platforms, which the file still has. */
async function restoreDamaged(
  env: Env,
  deps: ComparisonDeps,
  damaged: readonly Block[],
  installation: string,
): Promise<void> {
  const files = await readFiles(env, deps, installation);
  for (const { block } of damaged.flatMap(({ digest }) => files.get(digest) ?? [])) {
    await runTransaction(deps.store, async (transaction) => {
      const current = await findBlock(transaction, block);
      if (current !== null && isDamagedBlock(current))
        await changeBlocks(env, transaction, [{ block }], { actor: "", nowMs: env.clock.now() });
      return ok(null);
    });
  }
}

/** Saves what a request could not, and what has changed in the background. */
export function createBlockSaving(env: Env, deps: ComparisonDeps): Loop {
  let saved = { revision: "", untilMs: 0 };
  return loop({
    name: "recording of blocks",
    effects: "none",
    everyMs,
    delayMs: everyMs,
    async run() {
      const revision = await withSnapshot(deps.store, readBlocksRevision);
      const nowMs = env.clock.monotonic();
      if (revision === "" || (revision === saved.revision && nowMs < saved.untilMs)) return;
      await saveBlocks(env, deps);
      saved = { revision, untilMs: nowMs + againMs };
    },
  });
}

/** Returns the latest file of each digest: of `installation`, unless that is null. */
async function readFiles(
  env: Env,
  deps: ComparisonDeps,
  installation: string | null,
): Promise<Map<Digest, BlockFile>> {
  const files = new Map<Digest, BlockFile>();
  for (const name of await listFiles(deps)) {
    const bytes = await deps.blobs.sideFiles.read("journal", name);
    if (bytes === null) continue;
    if (!name.endsWith(hashOf(bytes))) {
      env.log.warn("the file of a block is damaged, so a lost block may be missed", { file: name });
      continue;
    }
    const file: BlockFile = JSON.parse(Buffer.from(bytes).toString());
    const isLatest = file.block.createdMs >= (files.get(file.block.digest)?.block.createdMs ?? 0);
    if (isLatest && file.installation === (installation ?? file.installation))
      files.set(file.block.digest, file);
  }
  return files;
}

/** Repeats the blocks that the store lacks, and returns true if there are any. See `readFiles`. */
export async function blockAgain(
  env: Env,
  deps: ComparisonDeps,
  write: Target["write"],
  installation: string | null,
): Promise<boolean> {
  const files = await readFiles(env, deps, installation);
  let hasBlocked = false;
  for (const all = [...files.values()]; all.length > 0;) {
    const page = all.splice(0, restoredTogether);
    const lost = await write(async (transaction) => {
      const saved = page.map(({ block }) => block);
      const [isStored, undone, origin] = await Promise.all([
        blockRecords.hasMany(transaction, saved),
        undoneBlocks.getMany(
          transaction,
          saved.map(({ digest }) => digest),
        ),
        blocksOrigin.get(transaction, null),
      ]);
      const lacking = saved.filter(
        (each, at) => !isStored[at] && undone[at]?.createdMs !== each.createdMs,
      );
      const id = page[0]?.origin;
      if (origin === null && id !== undefined) blocksOrigin.put(transaction, null, { id });
      for (const { digest } of lacking) undoneBlocks.delete(transaction, digest);
      const changes = lacking.map((block) => ({ block, operation: "create" as const }));
      await changeBlocks(env, transaction, changes, {
        actor: "LOST_RESTRICTION",
        nowMs: env.clock.now(),
      });
      return lacking;
    });
    for (const { digest } of lost)
      env.log.warn("blocked an image again, because the metadata store had lost that", { digest });
    hasBlocked ||= lost.length > 0;
  }
  return hasBlocked;
}
