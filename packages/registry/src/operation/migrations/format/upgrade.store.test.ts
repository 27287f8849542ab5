// The data of an older release is migrated, also under store faults and concurrent changes.

import assert from "node:assert/strict";
import test from "node:test";
import { strictCalm, strictStorm } from "@sampan/kv/txn/strict";
import { createUser } from "../../../access/users/users.store.ts";
import type { ProjectName } from "../../../base/core/project-name.ts";
import { projectStarts } from "../../../base/events/event-index.ts";
import { readHead } from "../../../base/events/log.ts";
import { searchEvents } from "../../../base/events/search.ts";
import { createSequencer } from "../../../base/events/sequencer.ts";
import { eventTermRows, outboxRows } from "../../../base/events/tables.ts";
import { formatRecord, formatVersion, isInstalled } from "../../../base/meta/format.ts";
import { runLoops } from "../../../base/meta/loop-runner.ts";
import { brokenInvariants, entriesOf } from "../../../base/meta/testing/invariants.ts";
import type { MetaWorld } from "../../../base/meta/testing/meta-world.ts";
import {
  nowMs,
  persist,
  pushImage,
  repository,
  testImage,
  value,
  withMeta,
} from "../../../base/meta/testing/meta-world.ts";
import { publicProjects } from "../../../base/settings/projects/tables.store.ts";
import {
  accessoriesOf,
  signatureTag,
} from "../../../content/artifacts/accessories/accessories.store.ts";
import {
  projectPushTimeRows,
  pullTimeRows,
  pushTimeRows,
  sizeRows,
} from "../../../content/manifests/list-rows.ts";
import { deleteManifest } from "../../../content/manifests/manifest-removal.ts";
import { listByPushTime } from "../../../content/manifests/push-times.ts";
import { upgrade } from "./upgrade.store.ts";

const library = "library" as ProjectName;

/** Removes the records that format 1 did not have. */
async function downgrade({ calm, read }: MetaWorld): Promise<void> {
  const [eventTerm, projectStart, publicProject] = [
    eventTermRows.prefix,
    projectStarts.prefix,
    publicProjects.prefix,
  ];
  const lists = [pushTimeRows, projectPushTimeRows, sizeRows, pullTimeRows].map(
    ({ prefix }) => prefix,
  );
  for (const prefix of [...lists, eventTerm, projectStart, publicProject]) {
    const entries = await read((reader) => entriesOf(reader, prefix));
    await calm.transact(async (transaction) => {
      for (const { key } of entries) transaction.delete(key);
    });
  }
  await calm.transact(async (transaction) =>
    transaction.put(formatRecord.key(null), Uint8Array.of(1)),
  );
}

async function sequence({ env, calm, read }: MetaWorld): Promise<void> {
  const stop = new AbortController();
  const running = runLoops(
    env,
    [createSequencer(env, { store: calm }, { owner: "test" })],
    stop.signal,
  );
  while ((await read((reader) => entriesOf(reader, outboxRows.prefix))).length > 0) {
    await env.clock.sleep(100);
  }
  stop.abort();
  await running;
}

const wholePage = { skip: 0, limit: 100 };
const inLibrary = { project: library };
const ofLibrary = {
  terms: [{ kind: "project", word: library }],
  fromMs: null,
  toMs: null,
  holds: null,
  before: null,
  ...wholePage,
} as const;

for (const rates of [strictCalm, strictStorm]) {
  test(`records of format 1 get what they lack${rates === strictStorm ? ", in a storm" : ""}`, () =>
    withMeta({ seed: 5, rates }, async (meta) => {
      const { store, read } = meta;
      const images = ["a", "b", "c"].map((name) => testImage(name));
      for (const [index, image] of images.entries()) {
        await pushImage(meta.calm, repository(`library/app${index % 2}`), image, ["latest"]);
      }
      await sequence(meta);
      const events = await read((reader) => searchEvents(reader, ofLibrary));
      const artifacts = await read((reader) => listByPushTime(reader, inLibrary, wholePage));
      assert.equal(artifacts.total, 3);
      await downgrade(meta);
      assert.deepEqual(await isInstalled(store), { ok: true, value: true });
      assert.notDeepEqual(await read(brokenInvariants), []);

      const { seq } = await read(readHead);
      const rows = value(await persist(() => upgrade(store)));
      if (rates === strictCalm) assert.equal(rows, 2 * images.length + seq + 3);
      // An undetermined commit may take effect this late.
      await meta.env.clock.sleep(strictStorm.lateCommitMsMax * 2);
      assert.deepEqual(await read(brokenInvariants), []);
      assert.deepEqual(await read((reader) => searchEvents(reader, ofLibrary)), events);
      assert.deepEqual(
        await read((reader) => listByPushTime(reader, inLibrary, wholePage)),
        artifacts,
      );
      assert.equal(value(await persist(() => upgrade(store))), 0);
    }));
}

test("signatures of cosign's old form are none of the artifacts from then on", () =>
  withMeta({}, async (meta) => {
    const app = repository("library/app");
    const image = testImage("app");
    const signature = testImage("signature");
    await pushImage(meta.calm, app, image, ["v1"]);
    await pushImage(meta.calm, app, signature, [signatureTag(image.digest)]);
    await downgrade(meta);
    value(await upgrade(meta.store));
    const { artifacts } = await meta.read((reader) => listByPushTime(reader, inLibrary, wholePage));
    assert.deepEqual(
      artifacts.map(({ digest }) => digest),
      [image.digest],
    );
    const [about] = await meta.read((reader) => accessoriesOf(reader, app, [image.digest]));
    assert.deepEqual(
      about?.map(({ digest }) => digest),
      [signature.digest],
    );
    assert.deepEqual(await meta.read(brokenInvariants), []);
  }));

test("a deletion beside the upgrade leaves no row behind", () =>
  withMeta({ seed: 3, rates: strictStorm }, async (meta) => {
    const images = Array.from({ length: 12 }, (_, index) => testImage(`i${index}`));
    const app = repository("library/app");
    for (const image of images) await pushImage(meta.calm, app, image);
    await downgrade(meta);
    const removing = images
      .slice(0, 6)
      .map(({ digest }) =>
        persist(() => deleteManifest(meta.store, { repository: app, digest, actor: "x", nowMs })),
      );
    value(await persist(() => upgrade(meta.store)));
    for (const removed of await Promise.all(removing)) {
      if (!removed.ok) assert.equal(removed.error.code, "manifest-unknown");
    }
    await meta.env.clock.sleep(strictStorm.lateCommitMsMax * 2);
    assert.deepEqual(await meta.read(brokenInvariants), []);
    assert.equal(
      (await meta.read((reader) => reader.get(formatRecord.key(null))))?.[0],
      formatVersion,
    );
  }));

test("an upgrade that comes late gives no user's number twice", () =>
  withMeta({}, async (meta) => {
    const { store } = meta;
    const person = { email: "", realName: "", comment: "", admin: false, passwordHash: "" };
    const make = async (name: string) =>
      value(await createUser(store, { name, ...person, actor: "admin", nowMs })).id;
    // Another process finished the upgrade and created a user while this one was still migrating.
    const first = await make("aaron");
    await downgrade(meta);
    value(await upgrade(store));
    assert.equal(await make("zoe"), first + 1);
  }));
