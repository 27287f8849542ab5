// What is deleted with an artifact, also under crashes and concurrent pushes.

import assert from "node:assert/strict";
import test from "node:test";
import { IoError } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { mediaTypes } from "@sampan/oci/model";
import { createMemoryBlobs } from "../../../base/blobs/memory.ts";
import {
  app,
  by,
  collect,
  createTeam,
  descriptor,
  imageOf,
  manifestOf,
  team,
  usedBytes,
} from "../../../base/meta/testing/deletion-world.ts";
import { entriesOf } from "../../../base/meta/testing/invariants.ts";
import type { MetaWorld, TestManifest } from "../../../base/meta/testing/meta-world.ts";
import {
  failure,
  location,
  nowMs,
  overlapped,
  pushImage,
  pushManifest,
  tag,
  testImage,
  testIndex,
  undeterminedOnce,
  value,
  withMeta,
} from "../../../base/meta/testing/meta-world.ts";
import { createProject } from "../../../projects/lifecycle/project-creation.store.ts";
import { blobRecords } from "../../blobs/blob-records.ts";
import { createCollector } from "../../gc/collect.job.ts";
import { deleteUntagged, estimateUntagged } from "../../gc/untagged.ts";
import { createImmutableRule } from "../../immutability/immutable-tags.store.ts";
import { putManifest } from "../../manifests/manifest-push.ts";
import { listManifests, statManifest } from "../../manifests/manifests.ts";
import { listReferrers } from "../../manifests/referrers.ts";
import { deleteRepository } from "../../repositories/repository-deletion.store.ts";
import { accessoriesMax } from "../accessories/accessories.store.ts";
import { deleteArtifact } from "./artifact-removal.store.ts";

const tagFor = ({ digest }: TestManifest, suffix = "") => digest.replace(":", "-") + suffix;

function cosign(name: string): TestManifest {
  const layer = descriptor("application/vnd.dev.cosign.simplesigning.v1+json", name);
  const signature = imageOf(name, [layer]);
  return { ...signature, blobs: [...signature.blobs, layer.digest] };
}

const child = testImage("child");
const index = testIndex([child]);
const sbom = testImage("sbom", { subject: child });
const signature = cosign("second signature");

/** An index with every form of accessory, in the order of their pushes. */
const family: readonly (readonly [TestManifest, ...string[]])[] = [
  [child],
  [index],
  [sbom],
  [testIndex([sbom]), tagFor(child)],
  [testImage("notation", { subject: sbom })],
  [cosign("first signature"), tagFor(index, ".sig")],
  [signature, tagFor(index, ".sig")],
  [testImage("attestation"), tagFor(child, ".att")],
  [testImage("attached sbom"), tagFor(index, ".sbom")],
  [cosign("of the sbom"), tagFor(sbom, ".sig")],
];

async function pushFamily({ calm }: MetaWorld): Promise<void> {
  for (const [manifest, ...tags] of family) await pushImage(calm, app, manifest, tags);
}

const remove = (store: Store, { digest }: TestManifest) =>
  deleteArtifact(store, { repository: app, digest, ...by });

async function assertLeft(meta: MetaWorld, expected: readonly TestManifest[]): Promise<void> {
  const page = { after: null, limit: 100 };
  const { manifests } = await meta.read((reader) => listManifests(reader, app, page));
  assert.deepEqual(
    manifests.map(({ digest }) => digest).sort(),
    expected.map(({ digest }) => digest).sort(),
  );
  const used = await usedBytes(meta);
  if (expected.length > 0) return;
  assert.equal(used, 0);
  assert.deepEqual(await meta.read((reader) => entriesOf(reader, "SV\x01")), []);
}

function pushAgain(store: Store, { digest, manifest, bytes }: TestManifest, atMs: number) {
  const content = { type: "inline", bytes } as const;
  return putManifest(store, {
    repository: app,
    tags: [],
    digest,
    manifest,
    bytes: bytes.length,
    content,
    actor: "tester",
    nowMs: atMs,
  });
}

/** Deletes untagged manifests that were pushed at `nowMs`, and checks that a dry run predicts them. */
async function collectUntagged({ env, store }: MetaWorld): Promise<void> {
  const parts = { env, store, signal: new AbortController().signal };
  const predicted: string[] = [];
  const deleted: string[] = [];
  const sinceMs = nowMs + 1;
  await estimateUntagged(parts, { sinceMs, found: ({ digest }) => predicted.push(digest) });
  await deleteUntagged(parts, {
    sinceMs,
    actor: "gc",
    found: ({ digest }) => deleted.push(digest),
  });
  assert.deepEqual(predicted.sort(), deleted.sort());
}

function ruleFor(pattern: string) {
  const repositories = { pattern: "**", excludes: false };
  return { disabled: false, repositories, tags: { pattern, excludes: false } };
}

const runCollector = ({ env, calm }: MetaWorld) =>
  createCollector(env, { store: calm, blobs: createMemoryBlobs(env) }, { graceMs: 10_000 }).round(
    new AbortController().signal,
  );

/** A store that fails after `count` transactions, as if its process had died. */
function crashingAfter(store: Store, count: number): Store {
  let left = count;
  return {
    snapshot: (at) => store.snapshot(at),
    outlive: () => store.outlive(),
    close: () => store.close(),
    async transact(fn) {
      left -= 1;
      if (left < 0) throw new IoError("unavailable", "crashed");
      return await store.transact(fn);
    },
  };
}

/** Uses a project without a limit, because the quota record would make any two writers conflict. */
function checkRace(name: string, body: (meta: MetaWorld) => Promise<void>): void {
  test(name, () =>
    withMeta({}, async (meta) => {
      value(await createProject(meta.calm, { name: team, public: false, ...by }));
      await body(meta);
    }),
  );
}

function check(name: string, body: (meta: MetaWorld) => Promise<void>): void {
  test(name, () =>
    withMeta({}, async (meta) => {
      await createTeam(meta);
      await body(meta);
    }),
  );
}

check(
  "every form of accessory is deleted with its image, and the quota is released",
  async (meta) => {
    await pushFamily(meta);
    assert.equal(failure(await remove(meta.store, child)), "manifest-in-use");
    value(
      await remove(
        undeterminedOnce(meta.store, true, async () => {}),
        index,
      ),
    );
    await assertLeft(meta, []);
    await collect(meta);
    assert.deepEqual(await meta.read((reader) => entriesOf(reader, blobRecords.prefix)), []);
  },
);

check("garbage collection deletes the same as a request does", async (meta) => {
  await pushFamily(meta);
  await collectUntagged(meta);
  await assertLeft(meta, []);
});

check("more referrers than a list shows are all deleted", async (meta) => {
  await pushImage(meta.calm, app, child);
  const subject = {
    mediaType: mediaTypes.ociManifest,
    digest: child.digest,
    size: child.bytes.length,
  };
  for (let n = 0; n <= accessoriesMax; n += 1) {
    value(
      await pushManifest(
        meta.calm,
        app,
        imageOf("child", [], { subject, annotations: { n: `${n}` } }),
      ),
    );
  }
  value(await remove(meta.calm, child));
  await assertLeft(meta, []);
});

check("the collector finishes a deletion that crashed after any transaction", async (meta) => {
  for (let count = 1, hasCrashed = true; hasCrashed; count += 1) {
    await pushFamily(meta);
    hasCrashed = await remove(crashingAfter(meta.store, count), index).then(
      () => false,
      (error: unknown) => error instanceof IoError,
    );
    assert.ok(hasCrashed || count > family.length);
    await runCollector(meta);
    await assertLeft(meta, []);
  }
});

check("a resumed deletion leaves what was pushed again after the crash", async (meta) => {
  for (const manifest of [child, index]) await pushImage(meta.calm, app, manifest);
  await assert.rejects(remove(crashingAfter(meta.store, 1), index));
  value(await pushAgain(meta.store, child, nowMs + 5_000));
  await runCollector(meta);
  await assertLeft(meta, [child]);
});

check("a resumed deletion leaves a signature that was replicated after the crash", async (meta) => {
  for (const manifest of [child, signature]) await pushImage(meta.calm, app, manifest);
  await pushImage(meta.calm, app, cosign("first signature"), [tagFor(child, ".att")]);
  await assert.rejects(remove(crashingAfter(meta.store, 1), child));
  const { digest, manifest, bytes } = signature;
  const content = { type: "inline", bytes } as const;
  const tags = [tag(tagFor(child, ".sig"))];
  const push = { repository: app, tags, digest, manifest, bytes: bytes.length, content, ...by };
  const origin = { type: "replication", pushedMs: nowMs - 5_000, mayBackdate: false } as const;
  value(await putManifest(meta.store, { ...push, nowMs: nowMs + 5_000, origin }));
  await runCollector(meta);
  const reference = { type: "tag", tag: tag(tagFor(child, ".sig")) } as const;
  assert.notEqual(await meta.read((reader) => statManifest(reader, app, reference)), null);
});

checkRace(
  "accessories stay if their subject is pushed again before they are deleted",
  async (meta) => {
    for (const manifest of [child, sbom]) await pushImage(meta.calm, app, manifest);
    await pushImage(meta.calm, app, signature, [tagFor(child, ".sig")]);
    const between = () => pushImage(meta.calm, app, child);
    await assert.rejects(remove(crashingAfter(meta.store, 1), child));
    await runCollector({ ...meta, calm: overlapped(meta.calm, between) });
    await assertLeft(meta, [child, sbom, signature]);
    const reference = { type: "tag", tag: tag(tagFor(child, ".sig")) } as const;
    assert.notEqual(await meta.read((reader) => statManifest(reader, app, reference)), null);
  },
);

checkRace("a child is not deleted under an index that is pushed meanwhile", async (meta) => {
  await pushImage(meta.calm, app, child);
  const store = overlapped(meta.store, () => pushImage(meta.calm, app, index));
  assert.equal(failure(await remove(store, child)), "manifest-in-use");
  await assertLeft(meta, [child, index]);
});

checkRace("the same holds for an index with too many children to lock each one", async (meta) => {
  await pushImage(meta.calm, app, child);
  const absent = Array.from({ length: 2_000 }, (_, n) =>
    descriptor(mediaTypes.ociManifest, `${n}`),
  );
  const entry = {
    mediaType: mediaTypes.ociManifest,
    digest: child.digest,
    size: child.bytes.length,
  };
  const { digest, manifest, bytes } = manifestOf({ manifests: [entry, ...absent] });
  const content = { type: "location", location: location("large") } as const;
  const push = { repository: app, tags: [], digest, manifest, bytes: bytes.length, content, ...by };
  const store = overlapped(meta.store, async () => {
    value(await putManifest(meta.calm, { ...push, sparse: true }));
  });
  assert.equal(failure(await remove(store, child)), "manifest-in-use");
});

check("an interrupted deletion of a repository leaves no index without its child", async (meta) => {
  const children = Array.from({ length: 6 }, (_, n) => testImage(`platform ${n}`));
  const all = testIndex(children);
  assert.ok(children.some(({ digest }) => digest < all.digest));
  for (const manifest of [...children, all]) await pushImage(meta.calm, app, manifest);
  const deletion = { repository: app, ...by };
  // The first transaction marks the repository, and the second deletes manifests in digest order.
  await assert.rejects(deleteRepository(crashingAfter(meta.store, 2), deletion));
  await assertLeft(
    meta,
    children.filter(({ digest }) => digest < all.digest),
  );
  value(await deleteRepository(meta.store, deletion));
  await assertLeft(meta, []);
});

for (const name of ["release", tagFor(sbom, ".sig")]) {
  check(
    `the immutable tag ${name.slice(-7)} deep in the tree prevents the whole deletion`,
    async (meta) => {
      await pushFamily(meta);
      const release = testImage("release", { subject: sbom });
      await pushImage(meta.calm, app, release, ["release"]);
      value(await createImmutableRule(meta.calm, { project: team, rule: ruleFor(name), ...by }));
      const deleted = await remove(meta.store, index);
      assert.deepEqual(deleted, { ok: false, error: { code: "tag-immutable", tag: name } });
      await assertLeft(meta, [release, ...family.map(([manifest]) => manifest)]);
    },
  );
}

check("an SBOM that is attached to two images stays for the other one", async (meta) => {
  const other = testImage("other");
  const shared = testImage("shared sbom");
  for (const image of [child, other]) await pushImage(meta.calm, app, image);
  await pushImage(meta.calm, app, shared, [tagFor(child, ".sbom"), tagFor(other, ".sbom")]);
  value(await remove(meta.store, child));
  await assertLeft(meta, [other, shared]);
  const reference = { type: "tag", tag: tag(tagFor(child, ".sbom")) } as const;
  assert.equal(await meta.read((reader) => statManifest(reader, app, reference)), null);
  value(await remove(meta.store, other));
  await assertLeft(meta, []);
});

check("an ordinary image whose tag is a digest is no accessory", async (meta) => {
  const mirrored = testImage("mirrored");
  await pushImage(meta.calm, app, child);
  await pushImage(meta.calm, app, mirrored, [tagFor(child), tagFor(child, ".sig")]);
  value(await remove(meta.store, child));
  await assertLeft(meta, [mirrored]);
});

check("deleting a referrers index leaves the referrers of an existing image", async (meta) => {
  for (const manifest of [child, sbom]) await pushImage(meta.calm, app, manifest);
  await pushImage(meta.calm, app, testIndex([sbom]), [tagFor(child)]);
  value(await remove(meta.store, testIndex([sbom])));
  await assertLeft(meta, [child, sbom]);
});

check(
  "garbage collection keeps a tagged referrer, and signatures of images elsewhere",
  async (meta) => {
    await pushImage(meta.calm, app, child);
    await pushImage(meta.calm, app, sbom, ["kept"]);
    await pushImage(meta.calm, app, signature, [tagFor(index, ".sig")]);
    await collectUntagged(meta);
    await assertLeft(meta, [sbom, signature]);
  },
);

check("a manifest that is pushed again is young again, also as a child", async (meta) => {
  const alone = testImage("alone");
  for (const manifest of [child, index, alone]) await pushImage(meta.calm, app, manifest);
  for (const manifest of [child, alone])
    value(await pushAgain(meta.store, manifest, nowMs + 5_000));
  await collectUntagged(meta);
  await assertLeft(meta, [child, alone]);
  for (const manifest of [child, alone]) value(await remove(meta.store, manifest));
  await assertLeft(meta, []);
});

checkRace("a push during the collection of its manifest saves it", async (meta) => {
  await pushImage(meta.calm, app, child);
  const store = overlapped(meta.store, async () => {
    value(await pushAgain(meta.calm, child, nowMs + 5_000));
  });
  const deletion = { repository: app, digest: child.digest, keepSinceMs: nowMs + 1, ...by };
  assert.equal(failure(await deleteArtifact(store, deletion)), "manifest-in-use");
});

check("a cosign signature is listed once among the referrers, across pages", async (meta) => {
  const referrers = Array.from({ length: 40 }, (_, n) => testImage(`${n}`, { subject: child }));
  for (const manifest of referrers) await pushImage(meta.calm, app, manifest);
  await pushImage(meta.calm, app, signature, [tagFor(child, ".sig")]);
  for (const limit of [1, 100]) {
    const listed: TestManifest["digest"][] = [];
    for (let more = true; more;) {
      const place = { artifactType: null, after: listed.at(-1) ?? null, limit };
      const page = await meta.read((reader) =>
        listReferrers(reader, { repository: app, subject: child.digest }, place),
      );
      listed.push(...page.referrers.map(({ digest }) => digest));
      more = page.more;
    }
    assert.deepEqual(listed, [...referrers, signature].map(({ digest }) => digest).sort());
  }
});
