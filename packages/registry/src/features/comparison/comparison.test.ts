// A store goes back in time, and a registry that starts on it compares it with the journal.

import assert from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { openEmbeddedStore } from "@sampan/kv/embedded";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import { createMemoryBlobs } from "../../blobs/memory.ts";
import { overriding } from "../../blobs/overriding.ts";
import { tieCopy } from "../../content/manifests/lazy-copies.ts";
import { manifestLinks } from "../../content/manifests/manifest-records.ts";
import { deleteTag } from "../../content/manifests/manifest-removal.ts";
import { createTag } from "../../content/tags/tag-creation.ts";
import type { ProjectName } from "../../core/project-name.ts";
import { createOutbox } from "../../events/outbox.ts";
import { createSequencer } from "../../events/sequencer.ts";
import { copyRecord } from "../../meta/copy.ts";
import { readEpoch } from "../../meta/epoch.ts";
import type { Loop } from "../../meta/loop.ts";
import { runLoops } from "../../meta/loop-runner.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { brokenInvariants, entriesOf } from "../../meta/testing/invariants.ts";
import {
  type MetaWorld,
  nowMs,
  pushImage,
  repository,
  type TestManifest,
  tag,
  testImage,
  testIndex,
  value,
  withMeta,
} from "../../meta/testing/meta-world.ts";
import { deleteArtifact } from "../artifacts/deletion/artifact-removal.store.ts";
import { changeConfiguration } from "../configuration/configuration.store.ts";
import { createImmutableRule, deleteImmutableRule } from "../immutability/immutable-tags.store.ts";
import { encodeFile, encodeRow, partName, runName } from "../journal/format.ts";
import { listJournal, readFile } from "../journal/reader.ts";
import { journalState } from "../journal/tables.store.ts";
import { createJournalWriter } from "../journal/writer.job.ts";
import { addArtifactLabel } from "../labels/artifact-labels.store.ts";
import { createLabel } from "../labels/labels.store.ts";
import { settleLoss } from "../lost-commits/decision.ts";
import { watchStores } from "../lost-commits/index.ts";
import { skipLostNumbers } from "../numbers/skipping.ts";
import { deleteProject } from "../projects/project-removal.store.ts";
import { createProject } from "../projects/projects.store.ts";
import { deleteRepository } from "../projects/repository-deletion.store.ts";
import { changeBlobOwnership } from "../storage/blob-ownership.store.ts";
import { mayRepair } from "../storage/repair/references.store.ts";
import { purgeEntries } from "../trash/entries/purge.store.ts";
import { saveTrashSettings } from "../trash/period/period.store.ts";
import { createComparisonFeature, createPurgeGate } from "./index.ts";
import { isStored, listHolders, purgeAgain } from "./purge.store.ts";
import { applyLostPurges } from "./purges.ts";
import { lostPurges } from "./tables.store.ts";

const app = repository("library/app");
const project = "library" as ProjectName;
const by = { repository: app, actor: "ann", nowMs };
const [good, leaked] = [testImage("good"), testImage("leaked")];
const hourMs = 3_600_000;

function createScene({ env, calm }: MetaWorld) {
  const disk = createMemoryBlobs(env);
  let server = calm;

  function start() {
    const { store, blobs, watch } = watchStores(env, { store: server, blobs: disk });
    skipLostNumbers(env, { store, blobs });
    const { loops = [] } = createComparisonFeature(env, { store, blobs });
    return { store, blobs, watch, loops, gate: createPurgeGate(env, store) };
  }

  function runFor(loops: readonly Loop[], ms: number): Promise<void> {
    const stop = new AbortController();
    env.clock.timer(ms, () => stop.abort());
    return runLoops(env, loops, stop.signal);
  }

  const scene = {
    env,
    disk,
    ...start(),
    push: (image: TestManifest, ...tags: string[]) => pushImage(scene.store, app, image, tags),
    async remove({ digest }: TestManifest, more = {}): Promise<void> {
      value(await deleteArtifact(scene.store, { ...by, digest, ...more }));
    },
    purge: (image: TestManifest, atMs = nowMs + 1): Promise<void> =>
      scene.remove(image, { isPermanent: true, nowMs: atMs }),
    async sequence(): Promise<void> {
      await runFor([createSequencer(env, { store: scene.store }, { owner: "one" })], 2_000);
    },
    async journal(): Promise<void> {
      await scene.sequence();
      await createJournalWriter(env, scene, { instance: "one" }).catchUp();
    },
    /** Copies the store, and returns the function that starts a registry on the copy. */
    async copy() {
      const entries = await withSnapshot(server, (reader) => entriesOf(reader, "S"));
      const store = await openEmbeddedStore(env, { engine: createMemoryEngine(env, {}) }, {});
      for (let at = 0; at < entries.length; at += 1_000) {
        const page = entries.slice(at, at + 1_000);
        await store.transact(async (it) => page.map(({ key, value }) => it.put(key, value)));
      }
      return async (): Promise<void> => {
        await scene.watch.witness();
        server = store;
        scene.restart();
        assert.ok(await scene.isHeld());
      };
    },
    /** Loses the commits of `lost`, after the journal has recorded them. */
    async lose(lost: () => Promise<unknown>): Promise<void> {
      await scene.journal();
      const goBack = await scene.copy();
      await lost();
      await scene.journal();
      await goBack();
    },
    restart: (): void => void Object.assign(scene, start()),
    compare: (ms = 60_000): Promise<void> => runFor(scene.loops, ms),
    isHeld: async (): Promise<boolean> =>
      (await withSnapshot(scene.store, readEpoch)).loss !== null,
    /** Returns for each image whether its repository or the recycle bin has it. */
    has: (...images: TestManifest[]): Promise<boolean[]> =>
      withSnapshot(scene.store, (reader) =>
        Promise.all(images.map(({ digest }) => isStored(reader, { repository: app, digest }))),
      ),
    async waitMs(name = app): Promise<number> {
      const startMs = env.clock.monotonic();
      await scene.gate.pass(name);
      return Math.round((env.clock.monotonic() - startMs) / 1_000) * 1_000;
    },
    hides: ({ digest }: TestManifest, pushedMs = 0) =>
      withSnapshot(scene.store, async (it) => scene.gate.hides(it, app, { digest, pushedMs })),
    async setReadOnly(read_only: boolean): Promise<void> {
      value(await changeConfiguration(scene.store, { ...by, change: { read_only } }));
    },
    mayRepair: ({ blobs: [, digest = assert.fail()] }: TestManifest): Promise<boolean> =>
      withSnapshot(scene.store, (reader) => mayRepair(reader, { kind: "blob", digest })),
  };
  return scene;
}

type Scene = ReturnType<typeof createScene>;

function scenario(name: string, body: (scene: Scene) => Promise<void>): void {
  test(name, () =>
    withMeta({}, async (meta) => {
      const scene = createScene(meta);
      value(await saveTrashSettings(scene.store, { retentionMs: hourMs }));
      await scene.push(good, "good");
      await scene.push(leaked, "leaked");
      await body(scene);
      assert.deepEqual(await withSnapshot(scene.store, brokenInvariants), []);
    }),
  );
}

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
  await assert.rejects(applyLostPurges(s.env, stores, new AbortController().signal), /crashed/);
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

scenario("without a comparison, older manifests are refused for five minutes", async (s) => {
  await s.lose(() => s.purge(leaked));
  assert.deepEqual([await s.waitMs(), await s.waitMs()], [5_000, 0]);
  const justPushed = await s.hides(good, Number.MAX_SAFE_INTEGER);
  assert.deepEqual([await s.hides(leaked), justPushed], ["undecided", false]);
  await s.env.clock.sleep(299_000);
  assert.equal(await s.hides(leaked), "undecided");
  await s.env.clock.sleep(2_000);
  assert.deepEqual([await s.hides(good), await s.mayRepair(leaked)], [false, false]);
});

for (const fault of ["fails", "hangs"]) {
  scenario(`a purged image is not served while reading the journal ${fault}`, async (s) => {
    await s.lose(() => s.purge(leaked));
    const { clock } = s.env;
    const { sideFiles } = s.disk;
    const { read } = sideFiles;
    const untilMs = clock.monotonic() + 45_000;
    sideFiles.read = async (folder, name) => {
      if (folder === "journal" && clock.monotonic() < untilMs) {
        if (fault === "fails") throw new IoError("io", "unreadable");
        await clock.sleep(untilMs - clock.monotonic());
      }
      return read(folder, name);
    };
    const comparing = s.compare();
    assert.deepEqual([await s.waitMs(), await s.hides(leaked)], [5_000, "undecided"]);
    await clock.sleep(35_000);
    assert.equal(await s.hides(leaked), "undecided");
    await comparing;
    assert.deepEqual([await s.hides(good), await s.has(leaked)], [false, [false]]);
  });
}

/**
 * Adds 20 files to the journal, which take a minute each. The purged manifest comes after the first half,
 * whose rows are from before the cut. Returns what the gate does in each minute with the first repository,
 * the purged manifest and the last repository, without repetitions.
 */
async function listSlowly(s: Scene, fails: (file: number) => boolean): Promise<string[]> {
  await s.lose(() => s.purge(leaked));
  const { clock, random } = s.env;
  const { sideFiles } = s.disk;
  const { timeline, lastRun } =
    (await withSnapshot(s.store, (it) => journalState.get(it, null))) ?? assert.fail();
  const others = ["a", "z"].flatMap((first) =>
    Array.from({ length: 10 }, (_, at) => repository(`library/${first}${at}`)),
  );
  const digests = Array.from({ length: 256 }, (_, at) => testImage(`${at}`).digest).sort();
  const run = runName(timeline, lastRun + 100, random.uuid());
  const files = others.map((_, at) => partName(run, at));
  for (const [at, name] of others.entries()) {
    const lines = digests.map((digest) => {
      const of = { type: "manifest", repository: name, digest } as const;
      const entry = { type: "deletion", of, deletedMs: 1 } as const;
      return encodeRow({ run: name < app ? lastRun : lastRun + 100, entry });
    });
    await sideFiles.write("journal", partName(run, at), encodeFile(partName(run, at), lines));
  }
  const { read } = sideFiles;
  sideFiles.read = async (folder, name) => {
    if (files.includes(name)) await clock.sleep(60_000);
    if (fails(files.indexOf(name))) throw new IoError("io", "unreadable");
    return read(folder, name);
  };
  const comparing = s.compare(hourMs);
  const shown = { digest: good.digest, pushedMs: 0 };
  const seen: string[] = [];
  for (let minute = 0; minute < 59; minute += 1) {
    const [first, last] = await withSnapshot(s.store, async (it) => [
      await s.gate.hides(it, repository("library/a0"), shown),
      await s.gate.hides(it, repository("library/z9"), shown),
    ]);
    const isServed = !(await s.hides(leaked)) && (await s.has(leaked))[0];
    const state = `${first} ${isServed ? "served" : "hidden"} ${last}`;
    if (seen.at(-1) !== state) seen.push(state);
    await clock.sleep(60_000);
  }
  await comparing;
  return seen;
}

for (const failures of [0, 1]) {
  scenario(
    `a purged image is not served during a long listing with ${failures} retries`,
    async (s) => {
      let left = failures;
      assert.deepEqual(await listSlowly(s, (file) => file === 8 && left-- > 0), [
        "undecided hidden undecided",
        "false hidden undecided",
        "false hidden false",
      ]);
    },
  );
}

scenario("pulls resume if a long listing always fails at the same file", async (s) => {
  const seen = await listSlowly(s, (file) => file === 12);
  assert.deepEqual(seen.slice(1), ["false hidden undecided", "false hidden false"]);
  assert.deepEqual(await s.has(leaked), [true]);
});

scenario("a purge that an unfinished listing has found stays refused", async (s) => {
  await s.lose(() => s.purge(leaked));
  const of = { repository: app, digest: leaked.digest };
  await s.store.transact(async (it) => lostPurges.put(it, of, { deletedMs: 0, projectIds: [1] }));
  assert.equal(await s.hides(good), "undecided");
  await s.env.clock.sleep(hourMs);
  assert.deepEqual([await s.hides(good), await s.hides(leaked)], [false, "undecided"]);
});

scenario("read-only mode hides a purged image, and deletes it when it ends", async (s) => {
  await s.lose(() => s.purge(leaked));
  await s.setReadOnly(true);
  await s.compare();
  assert.deepEqual(await s.has(leaked), [true]);
  assert.deepEqual([await s.hides(good), await s.hides(leaked)], [false, true]);
  await s.setReadOnly(false);
  await s.compare();
  assert.deepEqual(await s.has(good, leaked), [true, false]);
});

const leftToRebuild: Record<string, (scene: Scene) => Promise<unknown>> = {
  "a copy": async (s) => {
    await s.lose(() => s.purge(leaked));
    await s.store.transact(async (it) => copyRecord.put(it, null, { kind: "disconnected" }));
  },
  "the metadata of a backup": async (s) => {
    await s.journal();
    const state = await withSnapshot(s.store, (it) => journalState.get(it, null));
    await s.store.transact(async (it) => journalState.delete(it, null));
    const goBack = await s.copy();
    await s.store.transact(async (it) => journalState.put(it, null, state ?? assert.fail()));
    await s.purge(leaked);
    await s.journal();
    await goBack();
  },
};

for (const [what, lose] of Object.entries(leftToRebuild)) {
  scenario(`${what} keeps a purged image and the hold until a rebuild`, async (s) => {
    await lose(s);
    await s.compare();
    assert.deepEqual([await s.has(leaked), await s.isHeld(), await s.waitMs()], [[true], true, 0]);
    assert.equal(await applyLostPurges(s.env, s, new AbortController().signal), 1);
    assert.deepEqual(await s.has(good, leaked), [true, false]);
  });
}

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
