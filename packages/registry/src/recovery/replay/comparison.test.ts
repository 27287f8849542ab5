// A store goes back in time, and a registry that starts on it compares it with the journal.

import assert from "node:assert/strict";
import { IoError } from "@sampan/env";
import { overriding } from "../../base/blobs/overriding.ts";
import { createOutbox } from "../../base/events/outbox.ts";
import { readEpoch } from "../../base/meta/epoch.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import {
  nowMs,
  repository,
  tag,
  testImage,
  testIndex,
  value,
} from "../../base/meta/testing/meta-world.ts";
import { changeConfiguration } from "../../base/settings/system/configuration.store.ts";
import { changeBlobOwnership } from "../../content/damage/blob-ownership.store.ts";
import {
  createImmutableRule,
  deleteImmutableRule,
} from "../../content/immutability/immutable-tags.store.ts";
import { comparisons } from "../../content/journal/lost-purges.store.ts";
import { addArtifactLabel } from "../../content/labels/artifact-labels.store.ts";
import { createLabel } from "../../content/labels/labels.store.ts";
import { tieCopy } from "../../content/manifests/lazy-copies.ts";
import { manifestLinks } from "../../content/manifests/manifest-records.ts";
import { deleteTag } from "../../content/manifests/manifest-removal.ts";
import { deleteRepository } from "../../content/repositories/repository-deletion.store.ts";
import { createTag } from "../../content/tags/tag-creation.ts";
import { purgeEntries } from "../../content/trash/entries/purge.store.ts";
import { createProject } from "../../projects/lifecycle/project-creation.store.ts";
import { deleteProject } from "../../projects/lifecycle/project-removal.store.ts";
import { encodeFile } from "../journal/format.ts";
import { listJournal, readFile } from "../journal/reader.ts";
import { journalState } from "../journal/tables.store.ts";
import { settleLoss } from "../lost-commits/decision.ts";
import { rebuild } from "../rebuild/rebuild.ts";
import { listHolders, purgeAgain } from "./purge.store.ts";
import { replay } from "./replay.ts";
import { app, by, good, hourMs, leaked, project, type Scene, scenario } from "./testing/scene.ts";

const options = { signal: new AbortController().signal, onProgress: () => undefined };

scenario("a lost purge is neither served nor repaired until it is repeated", async (s) => {
  await s.lose(() => s.purge(leaked));
  await settleLoss(s.env, s);
  assert.equal(await s.mayRepair(leaked), false);
  const passing = s.gate.pass(app)?.then(() => s.has(leaked));
  assert.deepEqual(await Promise.all([passing, s.compare()]), [[false], undefined]);
  assert.deepEqual(await s.has(good, leaked), [true, false]);
  assert.deepEqual([await s.mayRepair(good), await s.mayRepair(leaked)], [true, false]);
  assert.equal(s.gate.pass(app), null);
});

scenario("a purge is repeated although its clock was behind that of the push", async (s) => {
  await s.lose(() => s.purge(leaked, nowMs - hourMs));
  await s.compare();
  assert.deepEqual(await s.has(leaked), [false]);
});

scenario("a lost purge also empties the recycle bin", async (s) => {
  await s.remove(leaked);
  await s.lose(async () =>
    value(await purgeEntries(s.store, { projectId: 1 }, { ...by, project })),
  );
  assert.deepEqual(await s.has(leaked), [true]);
  await s.compare();
  assert.deepEqual(await s.has(good, leaked), [true, false]);
});

/** Deletes `library`, and pushes the leaked image to a new project of that name. */
async function reuseName(s: Scene): Promise<void> {
  value(await deleteProject(s.env, s.store, { ...by, name: project, isRecursive: true }));
  value(await createProject(s.store, { ...by, name: project, public: false, nowMs: nowMs + 1 }));
  await s.push(leaked, "leaked");
}

async function purgeFirstProject(s: Scene): Promise<void> {
  const purge = { ...by, project, nowMs: s.env.clock.now(), isProjectDeleted: true, isNew: true };
  value(await purgeEntries(s.store, { projectId: 1 }, purge));
}

/** Each loses commits, and returns which of the two projects must still have the leaked image. */
const namesakes: Record<string, (scene: Scene) => Promise<string[]>> = {
  async "the deleted project, beside its successor's bin"(s) {
    await reuseName(s);
    await s.remove(leaked);
    await s.lose(() => purgeFirstProject(s));
    return ["second"];
  },
  async "the deleted project, before its successor deletes the image"(s) {
    await reuseName(s);
    await s.lose(async () => {
      await purgeFirstProject(s);
      await s.journal();
      await s.remove(leaked);
    });
    return ["second"];
  },
  async "a successor that was deleted too"(s) {
    await reuseName(s);
    value(await deleteProject(s.env, s.store, { ...by, name: project, isRecursive: true }));
    const id = await withSnapshot(s.store, async (reader) => {
      const holders = await listHolders(reader, { ...by, digest: leaked.digest });
      return Math.max(...holders.map((it) => it.id));
    });
    await s.lose(async () =>
      value(await purgeEntries(s.store, { projectId: id }, { ...by, project })),
    );
    return ["first"];
  },
  async "a successor that the store has lost"(s) {
    await s.lose(async () => {
      await reuseName(s);
      await s.purge(leaked);
    });
    return ["first"];
  },
  async "both projects"(s) {
    await reuseName(s);
    await s.lose(async () => {
      await purgeFirstProject(s);
      await s.journal();
      await s.purge(leaked);
    });
    return [];
  },
};

for (const [where, lose] of Object.entries(namesakes)) {
  scenario(`of two projects with one name, a purge is repeated only in ${where}`, async (s) => {
    const expected = await lose(s);
    await s.compare();
    const holders = await withSnapshot(s.store, (it) =>
      listHolders(it, { ...by, digest: leaked.digest }),
    );
    const left = holders.filter(({ records }) => records.length > 0);
    assert.deepEqual(
      left.map(({ id }) => (id === 1 ? "first" : "second")),
      expected,
    );
  });
}

scenario(
  "a child's purge is repeated although its project's successor used it later",
  async (s) => {
    const child = testImage("child");
    await s.push(child);
    await s.push(testIndex([child]), "index");
    await s.lose(async () => {
      await reuseName(s);
      await purgeFirstProject(s);
      await s.push(child);
      await s.remove(child, { nowMs: s.env.clock.now() + 1_000 });
    });
    await s.compare();
    assert.deepEqual(await s.has(child), [false]);
  },
);

scenario("a purge is repeated although an earlier loss had put the image in the bin", async (s) => {
  await s.journal();
  const [goBack, goBackAgain] = [await s.copy(), await s.copy()];
  await s.purge(leaked);
  await s.journal();
  await goBack();
  await s.setReadOnly(true);
  await s.compare();
  await s.journal();
  await s.remove(leaked, { nowMs: nowMs + 2 });
  await s.journal();
  await goBackAgain();
  await s.compare();
  assert.deepEqual(await s.has(good, leaked), [true, false]);
});

scenario("a lost purge takes an index, an immutable tag and an eStargz copy", async (s) => {
  const [index, copy] = [testIndex([good, leaked]), testImage("copy")];
  await s.push(index, "index");
  await s.push(copy);
  const origin = { original: leaked.digest, isPushed: false };
  await s.store.transact(async (it) => tieCopy(it, { ...by, digest: copy.digest }, origin));
  const all = { pattern: "**", excludes: false };
  const rule = { disabled: false, repositories: all, tags: all };
  const id = value(await createImmutableRule(s.store, { ...by, project, rule }));
  await s.lose(async () => {
    value(await deleteImmutableRule(s.store, { ...by, project, id }));
    await s.remove(index);
    await s.purge(leaked);
  });
  await s.compare();
  assert.deepEqual(await s.has(good, leaked, copy), [true, false, false]);
  const link = manifestLinks.key({ repository: app, digest: index.digest });
  assert.equal(await withSnapshot(s.store, (reader) => reader.get(link)), null);
});

scenario("the purge of a repository resumes after a failure, beside other requests", async (s) => {
  const images = Array.from({ length: 40 }, (_, at) => testImage(`image ${at}`));
  for (const image of images) await s.push(image);
  await s.lose(async () => value(await deleteRepository(s.store, { ...by, isPermanent: true })));
  let commitsLeft = 30;
  const transact: typeof s.store.transact = (body) =>
    commitsLeft-- > 0 ? s.store.transact(body) : Promise.reject(new IoError("io", "crashed"));
  const stores = { store: overriding(s.store, { transact }), blobs: s.blobs };
  await assert.rejects(
    replay(s.env, stores, { ...options, onRepeated: () => undefined }),
    /crashed/,
  );
  s.restart();
  assert.equal(await s.waitMs(repository("library/b")), 0);
  await s.compare();
  assert.deepEqual(new Set(await s.has(good, leaked, ...images)), new Set([false]));
});

// In each of these, the clock of the purge is ahead of that of the later push.
const pushesAgain: Record<string, (scene: Scene) => Promise<void>> = {
  "in a lost commit": (s) =>
    s.lose(async () => {
      await s.purge(leaked, nowMs + hourMs);
      await s.journal();
      await s.push(leaked, "again");
    }),
  async "in a commit that the journal lacks"(s) {
    await s.purge(leaked, nowMs + hourMs);
    await s.journal();
    await s.push(leaked, "again");
    const goBack = await s.copy();
    await s.push(testImage("lost"));
    await goBack();
  },
  async "after the loss, past the gate"(s) {
    await s.lose(() => s.purge(leaked, nowMs + hourMs));
    await s.push(leaked, "again");
    await s.sequence();
  },
  async "after the loss, without any change"(s) {
    await s.lose(() => s.purge(leaked, nowMs + hourMs));
    await s.push(leaked, "leaked");
  },
  async "after the loss, as the child of an index"(s) {
    await s.lose(() => s.purge(leaked, nowMs + hourMs));
    await s.push(testIndex([good, leaked]), "index");
  },
  async "behind many events in the outbox"(s) {
    await s.lose(() => s.purge(leaked, nowMs + hourMs));
    for (let at = 0; at < 300; at += 1) await s.push(good, `tag-${at}`);
    await s.push(leaked, "again");
  },
  async "between the listing and the deletion"(s) {
    await s.lose(() => s.purge(leaked, nowMs + hourMs));
    await s.setReadOnly(true);
    await s.compare();
    await s.push(leaked, "leaked");
    assert.equal(await purgeAgain(s.store, { ...by, digest: leaked.digest }, nowMs), false);
    await s.setReadOnly(false);
  },
  async "between two losses"(s) {
    await s.lose(() => s.purge(leaked, nowMs + hourMs));
    await s.compare();
    await s.push(leaked, "again");
    const goBack = await s.copy();
    await s.push(testImage("lost"));
    await goBack();
  },
};

for (const [when, lose] of Object.entries(pushesAgain)) {
  scenario(`an image stays that was pushed again ${when}`, async (s) => {
    await lose(s);
    await s.compare();
    assert.deepEqual([await s.has(leaked), await s.mayRepair(leaked)], [[true], true]);
  });
}

scenario("an image stays that was pushed again before the same loss recurred", async (s) => {
  await s.journal();
  const [goBack, goBackAgain] = [await s.copy(), await s.copy()];
  await s.purge(leaked);
  await s.journal();
  await goBack();
  const tagged = { ...by, digest: leaked.digest, tag: tag("again"), nowMs: nowMs + hourMs };
  value(await createTag(s.store, tagged));
  await s.compare();
  await s.journal();
  await goBackAgain();
  await s.compare();
  assert.deepEqual(await s.has(leaked), [true]);
});

scenario("what release 0.6.0 has left to a rebuild stays until then", async (s) => {
  await s.lose(() => s.purge(leaked));
  await s.store.transact(async (it) => {
    const begun = (await comparisons.get(it, null)) ?? assert.fail();
    comparisons.put(it, null, { ...begun, phase: "unasked" });
  });
  await s.compare();
  assert.deepEqual([await s.has(leaked), await s.isHeld(), await s.waitMs()], [[true], true, 0]);
  assert.equal((await rebuild(s.env, s, options)).purged, 1);
  assert.deepEqual(await s.has(good, leaked), [true, false]);
});

scenario("the purge of another store that has used the same blobs is not repeated", async (s) => {
  await s.lose(async () => {
    const claim = { id: "1", place: "filesystem", owner: null, isConfirmed: true, inherited: null };
    const current = { ...claim, fingerprint: "staging" };
    value(await changeBlobOwnership(s.store, null, () => ({ claims: [], current })));
    await s.store.transact(async (it) => journalState.delete(it, null));
    await s.purge(leaked);
  });
  await s.compare();
  assert.deepEqual([await s.has(leaked), await s.isHeld()], [[true], true]);
});

scenario("a push that was in the outbox before its lost purge is no new push", async (s) => {
  await s.journal();
  await s.push(leaked, "other");
  const goBack = await s.copy();
  await s.purge(leaked);
  await s.journal();
  await goBack();
  await s.sequence();
  await s.compare();
  assert.deepEqual(await s.has(good, leaked), [true, false]);
});

scenario("the hold ends by itself once a lost purge is repeated", async (s) => {
  await s.lose(() => s.purge(leaked));
  await s.compare();
  assert.equal(await s.isHeld(), false);
  assert.notEqual((await withSnapshot(s.store, readEpoch)).keepsBeforeMs, undefined);
});

const changes: Record<string, (scene: Scene) => Promise<unknown>> = {
  image: (s) => s.push(testImage("new")),
  tag: (s) => s.push(good, "new"),
  deletion: (s) => s.remove(good),
  "deletion of a tag": async (s) => value(await deleteTag(s.store, { ...by, tag: tag("good") })),
  label: async (s) =>
    value(await addArtifactLabel(s.store, { ...by, digest: good.digest, labelId: 1 })),
};

for (const [name, change] of Object.entries(changes)) {
  scenario(`a lost ${name} keeps the hold until the store has it again`, async (s) => {
    const label = { name: "production", description: "", color: "", project: null };
    value(await createLabel(s.store, { ...by, ...label }));
    await s.lose(() => change(s));
    await s.compare();
    assert.equal(await s.isHeld(), true);
    await change(s);
    s.restart();
    await s.compare();
    assert.equal(await s.isHeld(), false);
  });
}

const doubts: Record<string, (scene: Scene) => Promise<void>> = {
  "a rule has changed": (s) =>
    s.lose(async () =>
      value(await changeConfiguration(s.store, { ...by, change: { read_only: true } })),
    ),
  "a run was stopped": (s) =>
    s.lose(() =>
      s.store.transact(async (it) => {
        const stop = { resource: "job", operation: "update", name: "RETENTION" } as const;
        const outbox = createOutbox(it, { actor: "ann", occurredMs: nowMs });
        outbox.add({ type: "managed", ...stop, project: null });
      }),
    ),
  async "the journal lacks the last commit"(s) {
    await s.journal();
    const goBack = await s.copy();
    await s.purge(leaked);
    await s.journal();
    await s.push(good, "new");
    await goBack();
  },
  async "a file of the journal is torn"(s) {
    await s.lose(() => s.purge(leaked));
    const [part = ""] = (await listJournal(s.disk.sideFiles)).slice(-2);
    await s.disk.sideFiles.write("journal", part, Buffer.from("torn"));
  },
  async "a file is missing that the index does not list yet"(s) {
    await s.journal();
    const { sideFiles } = s.disk;
    const before = await listJournal(sideFiles);
    const name = before.at(-1) ?? "";
    const index = (await sideFiles.read("journal", name)) ?? assert.fail();
    await s.lose(async () => {
      await s.push(testImage("lost"));
      await s.journal();
      await s.push(good, "brief");
      value(await deleteTag(s.store, { ...by, tag: tag("brief") }));
    });
    await sideFiles.write("journal", name, index);
    const added = (await listJournal(sideFiles)).filter((file) => !before.includes(file));
    await sideFiles.delete("journal", added[0] ?? assert.fail());
  },
  async "release 0.5.0 has written the journal's index"(s) {
    await s.lose(() => s.purge(leaked));
    const { sideFiles } = s.disk;
    const [name = ""] = (await listJournal(sideFiles)).slice(-1);
    const [index] = await readFile<object>({ sideFiles, onFault: () => assert.fail() }, name);
    const line = JSON.stringify({ ...index, coveredTs: undefined });
    await sideFiles.write("journal", name, encodeFile(name, [line]));
  },
};

for (const [doubt, lose] of Object.entries(doubts)) {
  scenario(`the hold stays if ${doubt}`, async (s) => {
    await lose(s);
    await s.compare();
    assert.deepEqual([await s.isHeld(), await s.waitMs()], [true, 0]);
  });
}
