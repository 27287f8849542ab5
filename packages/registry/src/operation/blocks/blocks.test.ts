// Blocks images through the API of a whole registry, and pulls them through /v2/.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import type { RepositoryName } from "@sampan/oci/model";
import { createScannerCredentials } from "../../access/index.ts";
import { withSnapshot } from "../../base/index.ts";
import { findContents } from "../../content/blocks/contents.store.ts";
import { readBlocks } from "../../content/index.ts";
import { attachCopy } from "../../content/lazy-pull/testing/attach-copy.ts";
import { saveTrashSettings } from "../../content/trash/period/period.store.ts";
import { block, pull, statusesOf, unblock } from "../../remote/blocks/testing/requests.ts";
import { openSite, until } from "../../remote/replication/testing/sites.ts";

test("a block refuses every name, platform and copy of an image until it is undone", async (t) => {
  const site = await openSite(t);
  const [shared, own] = [await site.push("library/app", "a"), await site.push("library/app", "b")];
  const index = await site.pushIndex("library/app:1", [shared, own]);
  const other = await site.pushIndex("library/app:2", [shared]);
  await site.push("library/elsewhere:1", "b");
  await site.push("library/app:good", "c");
  const copy = await attachCopy(site.store, "library/app", index);
  const { warnings } = await block(site, "library/app:1", "CVE-1\u001b[2J");
  deepEqual(warnings, [
    `these indexes list a blocked manifest, and lose that platform: library/app@${other.digest}`,
    "these other repositories have one of its manifests, and lose it: library/elsewhere",
  ]);
  const digests = [index, shared, own, copy, ...copy.children].map(({ digest }) => digest);
  const names = ["library/app:1", "library/app:1-esgz", "library/elsewhere:1"];
  names.push(...digests.map((digest) => `library/app@${digest}`));
  for (const name of names) {
    for (const method of ["GET", "HEAD"])
      match(await pull(site, name, { method }), /^451 .*the image is blocked.*: CVE-1 \[2J/, name);
  }
  deepEqual(await statusesOf(site, "library/app:2", "library/app:good"), [200, 200]);
  const scanner = await createScannerCredentials(site.env, site).issue(
    "library/app" as RepositoryName,
    60,
  );
  ok(scanner.ok);
  for (const headers of [{ authorization: scanner.value.bearer }, { "sampan-examine": "true" }])
    match(await pull(site, "library/app:1", { headers }), /^200/);
  const page = `${site.url}/api/v2.0/projects/library/repositories/app/artifacts/1`;
  match(await (await fetch(`${page}/policy-violations`)).text(), /"policy":"block"/);
  await unblock(site, index.digest);
  deepEqual(new Set(await statusesOf(site, ...names)), new Set([200]));
});

test("a deleted image is blocked by its tag in the recycle bin, or by its digest", async (t) => {
  const site = await openSite(t);
  const child = await site.push("library/app", "a");
  const index = await site.pushIndex("library/app:1", [child]);
  ok((await saveTrashSettings(site.store, { retentionMs: 3_600_000 })).ok);
  await site.remove("library/app", index.digest);
  deepEqual((await block(site, "library/app:1")).manifests, [child.digest]);
  await unblock(site, index.digest);
  await block(site, index.digest, "secret");
  match(await pull(site, `library/app@${index.digest}`), /^451.*secret/);
  match(await pull(site, `library/none@${index.digest}`), /^451(?!.*secret)/);
  const unknown = `sha256:${"0".repeat(64)}`;
  match((await block(site, unknown)).warnings?.join() ?? "", /does not have the image/);
  await site.push("library/again:1", "a");
  deepEqual(await statusesOf(site, "library/again:1", `library/none@${unknown}`), [451, 451]);
});

test("an index that arrives after its block loses its platforms too", async (t) => {
  const [site, elsewhere] = [await openSite(t), await openSite(t)];
  const child = await elsewhere.push("library/app", "a");
  await block(site, (await elsewhere.pushIndex("library/app:1", [child])).digest);
  await site.pushIndex("library/app:1", [await site.push("library/app", "a")]);
  await until(async () => (await statusesOf(site, `library/app@${child.digest}`))[0] === 451);
});

test("caches drop only the blobs that no other image has, and all stay readable", async (t) => {
  const site = await openSite(t);
  await site.push("library/app:1", "bad");
  await site.push("library/app:2", "good");
  await block(site, "library/app:1");
  const [{ blobs } = { blobs: [] }] = (await withSnapshot(site.store, readBlocks)).blocks;
  equal(blobs.length, 1);
  equal(await (await fetch(`${site.url}/v2/library/app/blobs/${blobs[0]}`)).text(), "bad");
});

test("a sender's block gains no manifests from an index of another project", async (t) => {
  const site = await openSite(t);
  const index = await site.pushIndex("library/app:1", [await site.push("library/app", "a")]);
  const manifestsIn = async (prefix: string) => {
    const scopes = [{ prefix, origin: "", hops: 0 }];
    const sent = { source: "account ann", digest: index.digest, manifests: [], scopes };
    return (await withSnapshot(site.store, (at) => findContents(at, sent))).manifests.length;
  };
  deepEqual([await manifestsIn("library/"), await manifestsIn("team/")], [1, 0]);
});
