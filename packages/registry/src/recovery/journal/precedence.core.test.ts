import assert from "node:assert/strict";
import { test } from "node:test";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import {
  type DeletionEntry,
  deletionOf,
  type ManifestEntry,
  type StoredEntry,
  type TagEntry,
} from "./entries.core.ts";
import { afterFill, entryAcrossBranches, newerRow } from "./precedence.core.ts";

test("a deletion that is dated in the future hides only what the same clock has created", () => {
  const of = { type: "repository", repository: "library/app" as RepositoryName } as const;
  for (const [createdMs, deletedMs, type] of [
    [10, 20, "deletion"],
    [20, 10, "repository"],
    [10, 200, "repository"],
    [150, 200, "deletion"],
  ] as const) {
    const earlier = { run: 1, entry: { ...of, createdMs } };
    const later = { run: 1, entry: { type: "deletion", of, deletedMs } } as const;
    assert.equal(entryAcrossBranches([earlier, later], 100)?.type, type);
  }
});

const repository = "library/app" as RepositoryName;
const [digest, other] = ["sha256:a", "sha256:b"] as [Digest, Digest];
const manifestOf = { type: "manifest", repository, digest } as const;
const tagOf = { type: "tag", repository, tag: "latest" as Tag } as const;
const manifest = (more: Partial<ManifestEntry> = {}): ManifestEntry => ({
  ...manifestOf,
  mediaType: "",
  bytes: 0,
  content: { latin1: "" },
  pushedMs: 10,
  ...more,
});
const deletion = (deletedMs: number, more: Partial<DeletionEntry> = {}): DeletionEntry => ({
  type: "deletion",
  of: manifestOf,
  deletedMs,
  ...more,
});
const purge = deletion(20, { isPermanent: true });
const label = {
  type: "label",
  id: 1,
  name: "old",
  description: "",
  color: "",
  project: null,
  createdMs: 1,
  updatedMs: 1,
} as const;

function across(...entries: readonly StoredEntry[]): StoredEntry {
  const rows = entries.map((entry) => ({ run: 1, entry }));
  return entryAcrossBranches(rows, 100) ?? assert.fail();
}

function within(...entries: readonly StoredEntry[]): StoredEntry {
  return entries.map((entry, run) => ({ run, entry })).reduce(newerRow).entry;
}

test("an inherited deletion does not hide a lost undo", () => {
  const undone = manifest({ arrivedMs: 30 });
  assert.deepEqual(across(undone, deletion(20)), undone);
  assert.deepEqual(across(undone, deletion(40)), deletion(40));
});

test("a lost purge applies until the manifest arrives again", () => {
  assert.deepEqual(deletionOf(across(purge, manifest(), manifest())), purge);
  assert.deepEqual(across(purge, deletion(30)), purge);
  assert.equal(deletionOf(across(purge, manifest({ arrivedMs: 30 }))), null);
  const again = within(manifest({ arrivedMs: 30 }), deletion(40));
  assert.deepEqual(across(purge, again), again);
});

test("a slower writer's older deletion does not replace a purge", () => {
  assert.deepEqual(within(purge, deletion(15)), purge);
});

test("a purge that is written late does not replace the deletion of a later push", () => {
  const again = deletion(40, { arrivedMs: 30 });
  assert.deepEqual(within(again, purge), again);
  // A push that a wrong clock has dated does not protect the image from a purge.
  assert.equal(deletionOf(within(deletion(25, { arrivedMs: 900 }), purge))?.isPermanent, true);
});

test("a purge that a wrong clock has dated ends with the next push", () => {
  const early = deletion(900, { isPermanent: true, arrivedMs: 10 });
  const again = deletion(40, { arrivedMs: 30 });
  assert.deepEqual(within(early, again), again);
  assert.deepEqual(within(early, deletion(15, { arrivedMs: 10 })), early);
});

test("a manifest that has an unreadable record again is no longer purged", () => {
  assert.deepEqual(within(purge, { type: "unreadable", of: manifestOf }), deletion(20));
});

test("a deletion that a fill finds still shows the push that ended a purge", () => {
  const row = afterFill({ run: 1, entry: manifest({ arrivedMs: 30 }) }, { run: 2, startedMs: 50 });
  assert.deepEqual(across(purge, row?.entry ?? assert.fail()), deletion(50, { arrivedMs: 30 }));
});

test("a repeated purge does not hide the lost move of a tag", () => {
  const moved: TagEntry = { ...tagOf, digest: other, pushedMs: 15, tagVersion: 15 };
  const gone = deletion(30, { of: tagOf, purgedWith: digest });
  assert.deepEqual(across(moved, gone), moved);
  assert.equal(across(moved, { ...gone, arrivedMs: 25 }).type, "deletion");
  assert.equal(across({ ...moved, digest }, gone).type, "deletion");
});

test("an inherited name does not replace what the lost commits gave it to", () => {
  const old = { type: "repository", repository, createdMs: 1 } as const;
  assert.deepEqual(across({ ...old, createdMs: 5 }, old), { ...old, createdMs: 5 });
  const renamed = { ...label, name: "new", updatedMs: 5 };
  assert.deepEqual(across(renamed, label), renamed);
});

test("a manifest that was deleted and pushed again has none of its earlier labels", () => {
  const labelled = manifest({ labels: [1], labelledMs: { 1: 15 } });
  const again = within(deletion(20), manifest({ labels: [], arrivedMs: 30 }));
  for (const entry of [across(labelled, again), across(again, labelled)]) {
    assert.deepEqual(entry.type === "manifest" && entry.labels, []);
  }
});

test("the rows and fills of release 0.5.0 remove no label", () => {
  const labelled = manifest({ labels: [1] });
  assert.deepEqual(within(labelled, manifest()), labelled);
  assert.deepEqual(across(labelled, manifest()), labelled);
  const [row, fill] = [
    { run: 1, entry: label },
    { run: 2, startedMs: 50 },
  ];
  assert.deepEqual(afterFill(row, fill), row);
  assert.equal(afterFill(row, { ...fill, hasLabels: true })?.entry.type, "deletion");
});
