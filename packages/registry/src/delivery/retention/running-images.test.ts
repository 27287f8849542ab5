// Retention, the removal of untagged images and replicated deletions, beside running images.

import { deepEqual, equal, fail } from "node:assert/strict";
import { test } from "node:test";
import { substituteFor } from "@sampan/oci/model";
import { startExecution, withSnapshot } from "../../base/index.ts";
import { runLoops, runRound } from "../../base/meta/loop-runner.ts";
import {
  type MetaWorld,
  repository,
  type TestManifest,
  testImage,
  testIndex,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { deleteArtifact } from "../../content/artifacts/deletion/artifact-removal.store.ts";
import { deleteUntagged, estimateUntagged } from "../../content/gc/untagged.ts";
import { attachCopy } from "../../content/lazy-pull/testing/attach-copy.ts";
import { findHolders } from "../../content/running/holders.store.ts";
import { listRunningIn } from "../../content/running/in-use.store.ts";
import { createHeartbeat } from "../../content/running/listening.job.ts";
import { catchUpMs } from "../../content/running/listening.store.ts";
import { explainProtection, type Protection } from "../../content/running/protection.store.ts";
import { outwaitStopped, runOn } from "../../content/running/testing/nodes.ts";
import { saveTrashSettings } from "../../content/trash/period/period.store.ts";
import { createConnect } from "../../remote/registries/connection.ts";
import { caughtUp, openSite } from "../../remote/replication/testing/sites.ts";
import { createReplicaPulls } from "./replica-pulls.ts";
import { exists, pushAt, ruleOf, runPolicy, setPolicy } from "./testing/retention-world.ts";

const app = repository("library/app");
const { signal } = new AbortController();

async function push({ env, store }: MetaWorld, image: TestManifest, ...tags: string[]) {
  await env.clock.sleep(10);
  await pushAt(store, image, { repository: app, tags, nowMs: env.clock.now() });
  return image;
}

const present = ({ store }: MetaWorld, ...images: TestManifest[]) =>
  Promise.all(images.map((image) => exists(store, app, image)));

const configOf = ({ blobs }: TestManifest) => ({ digest: blobs[0] ?? fail("it has no blob") });

type Walker = (...args: Parameters<typeof deleteUntagged>) => Promise<unknown>;

/** Returns the reasons for which manifests stayed. */
async function collect(
  { env, store }: Pick<MetaWorld, "env" | "store">,
  walker: Walker = deleteUntagged,
) {
  const reasons: string[] = [];
  const kept = (_: unknown, why: Protection) => void reasons.push(explainProtection(why));
  await env.clock.sleep(10);
  await walker({ env, store, signal }, { sinceMs: env.clock.now(), actor: "gc", found() {}, kept });
  return reasons.sort();
}

for (const reported of ["index", "child", "copy", "copy of a child", "configuration"] as const) {
  test(`an image stays whole until it stops, if a node reports its ${reported}`, () =>
    withMeta({}, async (meta) => {
      const { env, store } = meta;
      const child = await push(meta, testImage("amd64"));
      const sibling = await push(meta, testImage("arm64"));
      const index = await push(meta, testIndex([child, sibling]), "v1");
      const signature = await push(meta, testImage("signature", { subject: index }));
      const copy = await attachCopy(store, app, index);
      // It shares a child with the running index, which does not make it run.
      const rebuilt = await push(meta, testIndex([sibling]), "v2");
      await push(meta, testImage("latest"), "v3");
      const forms = {
        index,
        child,
        copy,
        "copy of a child": copy.children[0] ?? copy,
        configuration: configOf(child),
      };
      await runOn(meta, "n", [forms[reported]]);
      await setPolicy(meta, [ruleOf("latestPushedK", 1)]);
      equal((await runPolicy(env, { store, isDryRun: true }))?.deletedArtifacts, 1);
      await runPolicy(env, { store });
      deepEqual(await present(meta, index, child, sibling, signature), [true, true, true, true]);
      deepEqual(await present(meta, rebuilt), [false]);
      await runOn(meta, "n", []);
      equal((await runPolicy(env, { store }))?.running, 0);
      deepEqual(await present(meta, index, child, signature), [true, true, true]);
      await outwaitStopped(meta);
      await runPolicy(env, { store });
      deepEqual(await present(meta, index, child, signature), [false, false, false]);
    }));
}

for (const unit of ["artifact", "tag"] as const) {
  test(`a container that starts during a run by ${unit} keeps its image and tags`, () =>
    withMeta({}, async (meta) => {
      const { env, store } = meta;
      const old = await push(meta, testImage("old"), "v1");
      await push(meta, testImage("new"), "v2");
      if (unit === "tag") await push(meta, old, "keep");
      await setPolicy(
        meta,
        [
          ruleOf("nDaysSinceLastPull", 1),
          ruleOf("latestPushedK", 1, { tags: "{v2,keep}" }),
          ruleOf("always", 0, { tags: "v2" }),
        ],
        { unit },
      );
      // The first flush comes before the evaluation, and each later one before a deletion.
      let flushes = 0;
      const flushPulls = async () => {
        if (++flushes === 2) await runOn(meta, "n", [old]);
      };
      const counts = await runPolicy(env, { store, flushPulls });
      deepEqual([flushes, counts?.deletedTags, await present(meta, old)], [2, 0, [true]]);
    }));
}

test("a running image without a tag stays, with a signature in a repository of its own", () =>
  withMeta({}, async (meta) => {
    const [running, idle] = [await push(meta, testImage("a")), await push(meta, testImage("b"))];
    const elsewhere = testImage("elsewhere");
    const signature = await push(meta, testImage("signature", { subject: elsewhere }));
    await runOn(meta, "n", [running, elsewhere]);
    await runOn(meta, "m", [running]);
    const reasons = [
      `it belongs to ${elsewhere.digest}, which runs on 1 node`,
      "it runs on 2 nodes",
    ];
    deepEqual(await collect(meta, estimateUntagged), reasons);
    deepEqual(await collect(meta), reasons);
    deepEqual(await present(meta, running, signature, idle), [true, true, false]);
  }));

for (const [trigger, isPermanent, isKept] of [
  ["MANUAL", false, false],
  ["MANUAL", true, true],
  ["SCHEDULE", false, true],
] as const) {
  test(`an image that has just stopped: ${trigger}, permanent ${isPermanent}, kept ${isKept}`, () =>
    withMeta({}, async (meta) => {
      value(await saveTrashSettings(meta.store, { retentionMs: 86_400_000 }));
      const image = await push(meta, testImage("a"), "a");
      for (const images of [[image], []]) await runOn(meta, "n", images);
      const by = { actor: "ann", nowMs: meta.env.clock.now() };
      const run = { ...by, vendor: { type: "TEST", id: 1 }, trigger, attributes: {}, tasks: [] };
      const { id } = value(await startExecution(meta.store, run));
      const cause = { type: "retention", executionId: id } as const;
      const of = { repository: app, digest: image.digest };
      await deleteArtifact(meta.store, { ...of, ...by, cause, isPermanent });
      deepEqual(await present(meta, image), [isKept]);
    }));
}

test("a configuration's digest stands for its image, and a layer's for none", () =>
  withMeta({}, async (meta) => {
    const image = await push(meta, testImage("a"));
    const holders = await withSnapshot(meta.store, (reader) => findHolders(reader, image.blobs));
    deepEqual(
      holders.map(({ images }) => images),
      [[{ repository: app, digest: image.digest }], []],
    );
    await runOn(meta, "n", [configOf(image)]);
    deepEqual([...(await listRunningIn(meta.store, app))], [image.digest]);
  }));

for (const [image, hasName, isKept] of [
  ["r.test/library/app:v1", true, true],
  ["app", true, true],
  ["r.test/library/app:v1", false, true],
  ["r.test/team/app:v1", true, false],
  ["r.test/library/other:v1", false, false],
] as const) {
  test(`an unidentified image of ${image}: with its name ${hasName}, older images kept ${isKept}`, () =>
    withMeta({}, async (meta) => {
      const { env, store } = meta;
      const [tagged, untagged] = [
        await push(meta, testImage("a"), "v1"),
        await push(meta, testImage("b")),
      ];
      const lost = { digest: substituteFor(image, "one"), image: hasName ? image : "" };
      await runOn(meta, "n", [lost]);
      const signature = await push(meta, testImage("signature", { subject: tagged }));
      const later = await push(meta, testImage("c"), "v2");
      await push(meta, testImage("d"), "v3");
      // A further report neither moves the time nor changes the repository.
      await runOn(meta, "m", [{ ...lost, image: hasName ? "r.test/elsewhere" : "" }]);
      deepEqual(
        await listRunningIn(store, app),
        new Set(isKept ? [tagged.digest, untagged.digest] : []),
      );
      const reason =
        "it may be running: a node cannot identify a container's image from this repository";
      deepEqual(await collect(meta), isKept ? [reason] : []);
      await setPolicy(meta, [ruleOf("always", 0, { tags: "v3" })]);
      const retain = async () => {
        await runPolicy(env, { store });
        return present(meta, tagged, untagged, signature, later);
      };
      deepEqual(await retain(), [isKept, isKept, isKept, false]);
      for (const node of ["n", "m"]) await runOn(meta, node, []);
      deepEqual(await retain(), [isKept, isKept, isKept, false]);
      await outwaitStopped(meta);
      await collect(meta);
      deepEqual(await retain(), [false, false, false, false]);
    }));
}

test("a fleet of unidentified containers keeps only the older images of its own repository", () =>
  withMeta({}, async (meta) => {
    const runMany = async (image: string) => {
      for (const node of ["n", "m"]) {
        const digests = Array.from({ length: 600 }, (_, at) => substituteFor(image, node + at));
        await runOn(
          meta,
          node,
          digests.map((digest) => ({ digest, image })),
        );
      }
    };
    const old = await push(meta, testImage("a"));
    await runMany("r.test/team/app:1");
    deepEqual([...(await listRunningIn(meta.store, app))], []);
    await runMany("r.test/library/app:1");
    const later = await push(meta, testImage("b"));
    await collect(meta);
    deepEqual(await present(meta, old, later), [true, false]);
  }));

test("an unidentified image is kept in the members of its virtual project, and only there", async (t) => {
  const site = await openSite(t);
  for (const name of ["team", "other"]) await site.api("POST", "/projects", { project_name: name });
  await site.api("POST", "/projects", { project_name: "all", virtual_members: ["team"] });
  const { digest } = await site.push("team/app:1", "a");
  await site.push("other/app:1", "a");
  const image = "r.test/all/app:1";
  await runOn(site, "n", [{ digest: substituteFor(image, "one"), image }]);
  const keptIn = async (name: string) => [...(await listRunningIn(site.store, repository(name)))];
  deepEqual([await keptIn("team/app"), await keptIn("other/app")], [[digest], []]);
});

test("an unidentified image is kept although a mirror has changed the prefix of its path", async (t) => {
  const site = await openSite(t);
  for (const name of ["team", "mirror"])
    await site.api("POST", "/projects", { project_name: name });
  const names = ["mirror/team/app", "team/web", "team/db"];
  for (const name of names) await site.push(`${name}:1`, name);
  const images = ["r.test/team/app:1", "127.0.0.1:4001/r.test/team/web:1", "r.test/myteam/db:1"];
  await runOn(
    site,
    "n",
    images.map((image) => ({ digest: substituteFor(image, "one"), image })),
  );
  const kept = await Promise.all(names.map((name) => listRunningIn(site.store, repository(name))));
  deepEqual(
    kept.map(({ size }) => size),
    [1, 1, 0],
  );
});

test("a withdrawn signature does not count as an unidentified image", () =>
  withMeta({}, async (meta) => {
    const image = await push(meta, testImage("a"));
    const signature = await push(meta, testImage("signature", { subject: image }));
    await runOn(meta, "n", [{ digest: substituteFor(app, "one"), image: app }]);
    const by = { actor: "ann", nowMs: meta.env.clock.now(), spared: "image" } as const;
    for (const { digest } of [signature, image])
      await deleteArtifact(meta.store, { repository: app, digest, ...by });
    deepEqual(await present(meta, image, signature), [true, false]);
  }));

test("a referrer that runs outlives its subject", () =>
  withMeta({}, async (meta) => {
    const subject = await push(meta, testImage("original"));
    const referrer = await push(meta, testImage("converted", { subject }));
    await runOn(meta, "n", [referrer]);
    await collect(meta);
    deepEqual(await present(meta, subject, referrer), [false, true]);
  }));

test("after an outage, rules wait until the nodes have had time to report", () =>
  withMeta({}, async (meta) => {
    const { env, store } = meta;
    const [started, idle] = [
      await push(meta, testImage("a"), "a"),
      await push(meta, testImage("b")),
    ];
    await push(meta, testImage("c"), "c");
    await setPolicy(meta, [ruleOf("latestPushedK", 1)]);
    const before = createHeartbeat(env, store);
    await runRound(env, before, signal);
    await runOn(meta, "n", []);
    await runRound(env, before, signal);
    await env.clock.sleep(3_600_000);
    deepEqual(await collect(meta), ["the nodes have not yet reported what is running"]);

    const stop = new AbortController();
    const beating = runLoops(env, [createHeartbeat(env, store)], stop.signal);
    const run = runPolicy(env, { store });
    await env.clock.sleep(catchUpMs - 5_000);
    await runOn(meta, "n", [started]);
    await run;
    deepEqual(await present(meta, started, idle), [true, false]);
    stop.abort();
    await beating;
  }));

test("an image that runs at the end of a chain of replicas stays everywhere", async (t) => {
  const [source, middle, edge] = await Promise.all([openSite(t), openSite(t), openSite(t)]);
  const first = await source.link(middle);
  const second = await middle.link(edge);
  const old = await source.push(`${app}:v1`, "v1");
  for (const tag of ["v2", "v3"]) await source.push(`${app}:${tag}`, tag);
  const { env, store } = source;
  await setPolicy({ env, calm: store }, [ruleOf("always", 0, { tags: "v3" })]);
  const connect = createConnect(env, { store }, { retriesMax: 0 });
  t.after(() => connect.close());
  const settle = () => caughtUp(source, first.id).then(() => caughtUp(middle, second.id));
  const retain = async () => {
    await settle();
    await runPolicy(env, { store, replicaPulls: createReplicaPulls(env, { store, connect }) });
    await settle();
    const has = (tag: string) =>
      Promise.all([source, edge].map(async (site) => (await site.digestOf(app, tag)) !== null));
    return { v1: await has("v1"), v2: await has("v2") };
  };
  await settle();
  await runOn(edge, "n", [old]);
  deepEqual(await retain(), { v1: [true, true], v2: [false, false] });
  await runOn(edge, "n", []);
  deepEqual(await retain(), { v1: [true, true], v2: [false, false] });
  await outwaitStopped(edge);
  deepEqual(await retain(), { v1: [false, false], v2: [false, false] });
});

test("a replica keeps a running image and its tag when the source deletes them", async (t) => {
  const [source, replica] = await Promise.all([openSite(t), openSite(t)]);
  const { id } = await source.link(replica);
  const [running, idle] = [await source.push(`${app}:a`, "a"), await source.push(`${app}:b`, "b")];
  await caughtUp(source, id);
  await runOn(replica, "n", [running]);
  for (const { digest } of [running, idle]) await source.remove(app, digest);
  await caughtUp(source, id);
  deepEqual(
    [await replica.digestOf(app, "a"), await replica.digestOf(app, "b")],
    [running.digest, null],
  );
  const byHarbor = await fetch(`${replica.url}/v2/${app}/manifests/${running.digest}`, {
    method: "DELETE",
    headers: { "user-agent": "harbor-registry-client" },
  });
  equal(byHarbor.status, 412);
  // A user's deletion through /v2/ is not refused.
  await replica.remove(app, running.digest);
  equal(await replica.digestOf(app, running.digest), null);
});

test("a running image stays after Harbor has deleted its last tag", async (t) => {
  const site = await openSite(t);
  const [running, idle] = [await site.push(`${app}:a`, "a"), await site.push(`${app}:b`, "b")];
  await runOn(site, "n", [running]);
  const byHarbor = async (path: string) => {
    const init = { method: "DELETE", headers: { "user-agent": "harbor-registry-client" } };
    return (await fetch(`${site.url}${path}`, init)).status;
  };
  for (const tag of ["a", "b"])
    equal(
      await byHarbor(`/api/v2.0/projects/library/repositories/app/artifacts/${tag}/tags/${tag}`),
      200,
    );
  equal(await byHarbor(`/v2/${app}/manifests/${running.digest}`), 412);
  deepEqual(await collect(site), ["it runs on 1 node"]);
  const left = ["a", running.digest, idle.digest].map((each) => site.digestOf(app, each));
  deepEqual(await Promise.all(left), [null, running.digest, null]);
});
