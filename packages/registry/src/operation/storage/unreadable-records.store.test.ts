// One damaged record is reported, can be deleted, and stops nothing else.

import { deepEqual, equal, fail, match, ok } from "node:assert/strict";
import test from "node:test";
import type { Key, Range, Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { memberRecords } from "../../access/members/tables.store.ts";
import type { ProjectName } from "../../base/core/project-name.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { collect } from "../../base/meta/testing/deletion-world.ts";
import { brokenInvariants } from "../../base/meta/testing/invariants.ts";
import {
  digestOf,
  pushImage,
  repository,
  tag,
  testImage,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import type { ApiStoreCheck } from "../../base/schema/index.ts";
import { scanRecords } from "../../content/assessments/scan-records.store.ts";
import { blobRecords } from "../../content/blobs/blob-records.ts";
import { deleteUntagged } from "../../content/gc/untagged.ts";
import { labelNames } from "../../content/labels/tables.store.ts";
import { manifestContents, manifestOutlines } from "../../content/manifests/content-records.ts";
import {
  manifestLinks,
  referrerRecords,
  tagRecords,
} from "../../content/manifests/manifest-records.ts";
import { pullTimes } from "../../content/pulls/tables.store.ts";
import { quotaRecords } from "../../content/quotas/tables.store.ts";
import { countUsage } from "../../content/quotas/usage-count.store.ts";
import { blobLinks } from "../../content/references.ts";
import { repositoryRecords } from "../../content/repositories/repositories.ts";
import { manifestTags } from "../../content/tags/tag-times.ts";
import { entryMembers, listedEntries } from "../../content/trash/entries/records.store.ts";
import {
  exists,
  pushAt,
  ruleOf,
  runPolicy,
  setPolicy,
} from "../../delivery/retention/testing/retention-world.ts";
import { webhookPolicies } from "../../delivery/webhooks/policies.store.ts";
import {
  checkApi,
  digestAt,
  entriesIn,
  pushSigned,
} from "../../projects/undo/testing/restore-world.ts";
import { openSession } from "../../recovery/backup/source.ts";

type Signed = Awaited<ReturnType<typeof pushSigned>>;

const child = ({ all }: Signed) => all[0] ?? testImage("none");
const config = (image: Signed) => child(image).blobs[0] ?? digestOf("none");

/** The records of the index `bad`, of its first platform and of its signature. */
const records: Readonly<Record<string, (to: RepositoryName, image: Signed) => Key>> = {
  link: (to, { index }) => manifestLinks.key({ repository: to, digest: index.digest }),
  outline: (_, { index }) => manifestOutlines.key(index.digest),
  content: (_, { index }) => manifestContents.key(index.digest),
  tag: (to) => tagRecords.key({ repository: to, tag: tag("bad") }),
  "tag-times": (to, { index }) =>
    manifestTags.key({ repository: to, digest: index.digest, tag: tag("bad") }),
  pull: (to, { index }) => pullTimes.key({ repository: to, digest: index.digest }),
  scan: (to, { index }) => scanRecords.key({ repository: to, digest: index.digest }),
  "child-link": (to, image) => manifestLinks.key({ repository: to, digest: child(image).digest }),
  "child-outline": (_, image) => manifestOutlines.key(child(image).digest),
  "signature-outline": (_, { signature }) => manifestOutlines.key(signature.digest),
  referrer: (to, { index, signature }) =>
    referrerRecords.key({ repository: to, subject: index.digest, digest: signature.digest }),
  blob: (_, image) => blobRecords.key(config(image)),
  "blob-link": (to, image) => blobLinks.key({ repository: to, digest: config(image) }),
  repository: (to) => repositoryRecords.key(to),
};

/** Returns a function that undoes the damage, if it is still there. */
async function damage(store: Store, key: Key, bytes = Buffer.of(1)) {
  const before = await withSnapshot(store, (reader) => reader.get(key));
  await store.transact(async (transaction) => transaction.put(key, bytes));
  return () =>
    store.transact(async (transaction) => {
      const now = await transaction.get(key);
      if (now === null || !bytes.equals(now)) return;
      if (before === null) transaction.delete(key);
      else transaction.put(key, before);
    });
}

checkApi(
  "a damaged record is reported, and stops no list, count, backup or deletion",
  async (api) => {
    const { env, store, blobs, must, ask } = api;
    const reported = async () => {
      const details: string[] = [];
      for (let after: string | null = ""; after !== null;) {
        const page: ApiStoreCheck = await must(`POST /system/store/check?after=${after}`);
        details.push(
          ...page.findings.flatMap(({ kind, detail }) => (kind === "record" ? detail : [])),
        );
        after = page.next;
      }
      return details;
    };
    for (const [at, [name, keyOf]] of Object.entries(records).entries()) {
      await must("POST /projects", { project_name: name, storage_limit: 1e9 });
      const to = repository(`${name}/app`);
      const image = await pushSigned(store, name, { to, tags: ["bad"] });
      await pushImage(store, to, testImage(`${name} good`), ["good"]);
      const undo = await damage(
        store,
        keyOf(to, image),
        at % 2 ? Buffer.of(1) : Buffer.from("garbage"),
      );

      const [detail = "", ...others] = await reported();
      deepEqual([detail.includes(to), others], [true, []], `${name}: ${detail}`);
      const path = `/projects/${name}/repositories/app`;
      const details = "with_accessory=true&with_scan_overview=true&with_label=true";
      for (const list of [
        `${path}/artifacts?${details}`,
        `${path}/artifacts?sort=size`,
        `/projects/${name}/artifacts`,
      ])
        match((await ask(`GET ${list}`)).text, /"good"/, `${name}: ${list}`);
      for (const list of [
        `/projects/${name}/repositories`,
        `${path}/size`,
        "/statistics",
        "/system/gc/status",
      ])
        await must(`GET ${list}`);
      await withSnapshot(store, (reader) => countUsage(reader, name as ProjectName, 100));
      const backup = await openSession(
        env,
        { store, blobs, version: "1" },
        new AbortController().signal,
      );
      for await (const items of backup.items()) ok(items.length > 0);
      await backup.close();

      await must(`DELETE ${path}/artifacts/bad`);
      equal(await digestAt(store, "bad", to), undefined, name);
      // A damaged dependant has stayed.
      for (const { digest } of image.all)
        ok([200, 404].includes((await ask(`DELETE ${path}/artifacts/${digest}`)).status), name);
      equal((await must(`GET ${path}/artifacts`)).length, 1, name);
      await must(`GET /projects/${name}/trash`);
      await must(`DELETE /projects/${name}?recursive=true&permanent=true`);
      deepEqual(await reported(), [], name);
      await undo();
    }
  },
);

const app = repository("library/app");

test("retention and garbage collection keep a damaged image, and delete the others", async () => {
  for (const name of ["link", "outline", "tag-times", "pull"]) {
    await withMeta({}, async (meta) => {
      const { env, calm: store } = meta;
      const bad = await pushSigned(store, "bad", { nowMs: Date.UTC(2020, 0) });
      const [old, loose] = [testImage("old"), testImage("loose")];
      await pushAt(store, old, { repository: app, tags: ["old"], nowMs: Date.UTC(2021, 0) });
      await pushAt(store, testImage("new"), {
        repository: app,
        tags: ["new"],
        nowMs: Date.UTC(2022, 0),
      });
      await pushAt(store, loose, { repository: app, tags: [], nowMs: Date.UTC(2020, 0) });
      const undo = await damage(store, records[name]?.(app, bad) as Key);
      const walk = { sinceMs: Date.UTC(2023, 0), actor: "gc", found() {} };
      await deleteUntagged({ env, store, signal: new AbortController().signal }, walk);
      equal(await exists(store, app, loose), false, name);
      await setPolicy(meta, [ruleOf("latestPushedK", 1)]);
      await runPolicy(env, { store });
      await collect(meta);
      deepEqual(
        [await exists(store, app, old), await exists(store, app, bad.index)],
        [false, true],
        name,
      );
      await undo();
      deepEqual(await meta.read(brokenInvariants), []);
    });
  }
});

test("a push replaces a damaged tag, outline, content or blob record", async () => {
  for (const name of ["tag", "outline", "content", "blob", "blob-link"]) {
    await withMeta({}, async ({ calm, read }) => {
      await damage(calm, records[name]?.(app, await pushSigned(calm, "bad")) as Key);
      await pushSigned(calm, "bad");
      const broken = await read(brokenInvariants);
      // The bytes that a damaged blob record named are kept.
      deepEqual(name === "blob" ? broken.slice(1) : broken, [], name);
    });
  }
});

checkApi("an image is deleted completely without its outline and its content", async (api) => {
  const { index } = await pushSigned(api.store, "bad");
  const keys = [manifestOutlines.key(index.digest), manifestContents.key(index.digest)];
  const undo = await Promise.all(keys.map((key) => damage(api.store, key)));
  await api.must("DELETE /projects/library/repositories/app/artifacts/bad");
  deepEqual(await api.must("GET /projects/library/repositories/app/artifacts"), []);
  for (const each of undo) await each();
});

checkApi("a damaged entry of the recycle bin is reported, listed and purged", async (api) => {
  const { store, must } = api;
  await pushSigned(store, "bad", { nowMs: Date.UTC(2020, 0) });
  await must("DELETE /projects/library/repositories/app/artifacts/bad");
  const [entry] = await entriesIn(store);
  ok(entry);
  await damage(store, listedEntries.key(entry));
  match(JSON.stringify(await must("POST /system/store/check")), new RegExp(entry.id));
  deepEqual((await must("GET /projects/library/trash"))[0].tags, ["bad"]);
  equal((await must("DELETE /projects/library/trash?all=true")).entries, 1);
});

checkApi("a damaged setting does not stop the deletion of its project", async ({ store, must }) => {
  const settings: Record<string, (name: ProjectName, id: number) => Range> = {
    member: (name) => memberRecords.range({ project: name }),
    label: (_, id) => labelNames.range({ projectId: id }),
    webhook: (_, id) => webhookPolicies.range({ projectId: id }),
    quota: (name) => quotaRecords.range(name),
  };
  for (const [name, rangeOf] of Object.entries(settings)) {
    await must("POST /projects", { project_name: name, storage_limit: 1e9 });
    const { project_id: id } = await must(`GET /projects/${name}`);
    await must("POST /labels", { name, scope: "p", project_id: id });
    await must(`POST /projects/${name}/webhook/policies`, {
      name,
      enabled: false,
      event_types: ["PUSH_ARTIFACT"],
      targets: [{ type: "http", address: "https://hooks.example/a" }],
    });
    await pushImage(store, repository(`${name}/app`), testImage(name), ["v1"]);
    const rows = () =>
      withSnapshot(store, (at) => at.scan(rangeOf(name as ProjectName, id), { limit: 1 }));
    await damage(store, (await rows())[0]?.key ?? fail(name));
    await must(`DELETE /projects/${name}?recursive=true`);
    deepEqual(await rows(), [], name);
  }
});

checkApi("a restore job goes on after a damaged record", async (api) => {
  const { env, store, must, ended, mark } = api;
  await must("PUT /quotas/1", { hard: { storage: 1e9 } });
  const push = (name: string) =>
    pushAt(store, testImage(name), { repository: app, tags: [name], nowMs: env.clock.now() });
  for (const name of ["bad", "good", "stays"]) await push(name);
  const at = await mark();
  for (const name of ["bad", "good"])
    await must(`DELETE /projects/library/repositories/app/artifacts/${name}`);
  await push("newer");
  const entry = (await entriesIn(store)).find(({ digest }) => digest === testImage("bad").digest);
  const { projectId, id } = entry ?? fail();
  const range = entryMembers.range({ projectId, id });
  const [member] = await withSnapshot(store, (reader) => reader.scan(range, { limit: 1 }));
  const keys = [member?.key ?? fail(), tagRecords.key({ repository: app, tag: tag("stays") })];
  const repairs = await Promise.all(keys.map((key) => damage(store, key)));
  const { counts } = await ended(await must("POST /restores", { project: "library", at }));
  deepEqual([counts.artifacts, counts.failed], [1, 3]);
  for (const name of ["good", "newer"]) ok(await digestAt(store, name), name);
  for (const repair of repairs) await repair();
});
