// Helpers for the tests of retention: rules as a client sends them, and pushes at a chosen time.

import type { Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { putManifest } from "../../../content/manifest-push.ts";
import { manifestKey } from "../../../meta/keys.ts";
import { withSnapshot } from "../../../meta/snapshot.ts";
import {
  persist,
  type TestManifest,
  tag,
  uploadBlobs,
  value,
} from "../../../meta/testing/meta-world.ts";
import type { ApiRetentionRule } from "../../../schema/index.ts";

export const dayMs = 24 * 60 * 60 * 1_000;

export function ruleOf(
  template: string,
  amount: unknown,
  { tags = "**", repositories = "**" } = {},
): ApiRetentionRule {
  const kind = "doublestar";
  return {
    action: "retain",
    template,
    params: { [template]: amount },
    tag_selectors: [{ kind, decoration: "matches", pattern: tags }],
    scope_selectors: { repository: [{ kind, decoration: "repoMatches", pattern: repositories }] },
  };
}

export async function pushAt(
  store: Store,
  image: TestManifest,
  at: { repository: RepositoryName; tags: readonly string[]; nowMs: number },
): Promise<void> {
  const { digest, manifest, bytes } = image;
  await uploadBlobs(store, at.repository, image.blobs);
  const content = { type: "inline", bytes } as const;
  const push = { ...at, tags: at.tags.map(tag), digest, manifest, bytes: bytes.length, content };
  value(await persist(() => putManifest(store, { ...push, actor: "tester" })));
}

export function exists(store: Store, repository: RepositoryName, { digest }: TestManifest) {
  return withSnapshot(
    store,
    async (at) => (await at.get(manifestKey(repository, digest))) !== null,
  );
}
