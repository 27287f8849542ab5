// Damages stored content without marking it.

import assert from "node:assert/strict";
import type { Digest } from "@sampan/oci/model";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { manifestContents } from "../../manifests/content-records.ts";
import { findStored, listDamaged } from "../stored.store.ts";
import type { VerificationDeps } from "../verification.ts";

/** A manifest in the metadata store is always altered. */
export async function damage(
  { store, blobs }: VerificationDeps,
  digest: Digest,
  how: "lose" | "alter",
): Promise<void> {
  const [record] = await withSnapshot(store, (reader) => findStored(reader, digest));
  assert.ok(record);
  const bytes = Buffer.alloc(record.bytes);
  if (record.content.type === "inline") {
    await store.transact(async (transaction) => {
      const before = manifestContents.decode(
        (await transaction.get(manifestContents.key(digest))) ?? assert.fail(),
      );
      const content = { type: "inline", bytes } as const;
      manifestContents.put(transaction, digest, { ...before, content });
    });
    return;
  }
  await blobs.delete(record.content.location);
  if (how === "lose") return;
  const upload = (await blobs.createAt?.(record.content.location)) ?? assert.fail();
  await upload.append(bytes);
  await upload.commit();
}

export async function listMarked({ store }: VerificationDeps): Promise<Digest[]> {
  const page = await withSnapshot(store, (at) => listDamaged(at, { after: null, limit: 100 }));
  return page.records.map(({ digest }) => digest).sort();
}
