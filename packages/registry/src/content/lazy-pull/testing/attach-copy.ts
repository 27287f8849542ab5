// Gives an image a copy without the cost of converting it.

import assert from "node:assert/strict";
import type { Store } from "@sampan/kv/txn";
import { computeDigest, type Digest, parseManifest, type RepositoryName } from "@sampan/oci/model";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { putManifest } from "../../manifests/manifest-push.ts";
import { findManifest } from "../../manifests/manifests.ts";
import { originalAnnotation } from "../lazy-pull.core.ts";

export interface AttachedCopy {
  readonly digest: Digest;
  readonly mediaType: string;
  readonly bytes: Buffer;
  /** The copies of the children of an index. */
  readonly children: readonly AttachedCopy[];
}

/** The copy has the layers of its original. Copies with another `variant` have other digests. */
export async function attachCopy(
  store: Store,
  name: string,
  { digest: original }: { readonly digest: Digest },
  variant = "",
): Promise<AttachedCopy> {
  const repository = name as RepositoryName;
  const found = await withSnapshot(store, (reader) =>
    findManifest(reader, repository, { type: "digest", digest: original }),
  );
  assert.ok(found?.content.type === "inline");
  const json = JSON.parse(Buffer.from(found.content.bytes).toString());
  const children: AttachedCopy[] = [];
  for (const child of json.manifests ?? []) {
    if (child.platform?.os === "unknown") continue;
    const copy = await attachCopy(store, name, child, variant);
    Object.assign(child, { digest: copy.digest, size: copy.bytes.length });
    children.push(copy);
  }
  const annotations = { [originalAnnotation]: original, variant };
  const bytes = Buffer.from(JSON.stringify({ ...json, annotations }));
  const { mediaType } = found;
  const [digest, manifest] = [computeDigest(bytes), parseManifest(bytes, mediaType)];
  assert.ok(manifest.ok);
  const pushed = await putManifest(store, {
    repository,
    tags: [],
    digest,
    manifest: manifest.value,
    bytes: bytes.length,
    content: { type: "inline", bytes },
    origin: { type: "conversion", convertedFrom: original },
    actor: "system",
    nowMs: found.pushedMs ?? 0,
  });
  assert.ok(pushed.ok, JSON.stringify(pushed));
  return { digest, mediaType, bytes, children };
}
