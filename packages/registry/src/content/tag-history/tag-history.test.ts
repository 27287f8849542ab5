import assert from "node:assert/strict";
import test from "node:test";
import type { Store } from "@sampan/kv/txn";
import { computeDigest, mediaTypes, parseManifest } from "@sampan/oci/model";
import { type Api, check } from "../../access/api/testing/api-world.ts";
import { app } from "../../access/api/testing/content.ts";
import type { Cause } from "../../base/core/cause.ts";
import type { ProjectName } from "../../base/core/project-name.ts";
import { under } from "../../base/meta/keys.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { tag, value } from "../../base/meta/testing/meta-world.ts";
import type { TagHistoryEntry } from "../../base/schema/index.ts";
import { isoTime } from "../../base/schema/time.ts";
import { caughtUp, openSite, runPolicy } from "../../remote/replication/testing/sites.ts";
import { putManifest } from "../manifests/manifest-push.ts";
import { deleteTag } from "../manifests/manifest-removal.ts";
import { saveTrashSettings } from "../trash/period/period.store.ts";
import { executionChanges, tagChanges } from "./changes.store.ts";
import { expireHistory, historyLimits } from "./expiry.job.ts";
import { beginHistory, completeSinceMs } from "./horizon.store.ts";
import { listExecutionTags, listTagsAt, type TagPage } from "./plans.store.ts";

const dayMs = 86_400_000;
const library = "/api/v2.0/projects/library";
const base = `${library}/repositories/app`;
const project = { id: 1, name: "library" as ProjectName };

const mediaType = mediaTypes.ociIndex;
const bytesOf = (name: string) =>
  Buffer.from(
    JSON.stringify({ schemaVersion: 2, mediaType, manifests: [], annotations: { name } }),
  );
const digestOf = (name: string) => computeDigest(bytesOf(name));
const nameOf = (digest: string | null) =>
  [..."abcd"].find((name) => digestOf(name) === digest) ?? digest;

/** Each step is `TAG=IMAGE@MS`. Without an image, it deletes the tag. */
async function play({ store }: Api, steps: string, cause: Cause = { type: "push" }): Promise<void> {
  for (const step of steps.split(" ")) {
    const [name = "", image = "", time] = step.split(/[=@]/);
    const by = { repository: app, actor: "ann", nowMs: Number(time), cause };
    const bytes = bytesOf(image);
    const manifest = value(parseManifest(bytes, mediaType));
    const content = { type: "inline", bytes } as const;
    const push = { ...by, digest: digestOf(image), manifest, content, bytes: bytes.length };
    if (image === "") value(await deleteTag(store, { ...by, tag: tag(name) }));
    else value(await putManifest(store, { ...push, tags: [tag(name)] }));
  }
}

async function historyOf({ call }: Api, name: string, query = ""): Promise<string[]> {
  const { json } = await call(`GET ${base}/tags/${name}/history?${query}`);
  if (!Array.isArray(json)) return [json.errors[0].message];
  return json.map(({ action, digest, user, cause }: TagHistoryEntry) =>
    [action, nameOf(digest), user, cause?.type].filter(Boolean).join(" "),
  );
}

const at = async (api: Api, name: string, ms: number) =>
  (await historyOf(api, name, `at=${isoTime(ms)}`)).join();
const rollBack = ({ call }: Api, body: object) => call(`POST ${base}/tags/prod/rollback`, { body });
const rowsOf = (store: Store, prefix: string) =>
  withSnapshot(store, (reader) => reader.scan(under(prefix), { limit: 100 }));

async function readAll<Item>(read: (after: string | null) => Promise<TagPage<Item>>) {
  const items: Item[] = [];
  for (let page = await read(null); ; page = await read(page.next)) {
    items.push(...page.items);
    if (page.next === null) return items;
  }
}

check("a history is in commit order although a clock went back", async (api) => {
  await play(api, "prod=a@100 prod=a@150 prod=b@300 prod=c@200 prod=@400");
  await api.call(`POST ${base}/artifacts/${digestOf("a")}/tags`, { body: { name: "prod" } });
  const all = [
    "created a admin user",
    "deleted ann push",
    "moved c ann push",
    "moved b ann push",
    "created a ann push",
  ];
  assert.deepEqual(await historyOf(api, "prod"), all);
  assert.deepEqual(await historyOf(api, "prod", "page=2&page_size=2"), all.slice(2, 4));
  assert.equal(await at(api, "prod", 100), "created a ann push");
  assert.equal(await at(api, "prod", 350), "moved c ann push");
  assert.match(await at(api, "prod", 99), /did not exist yet/);
  assert.match((await historyOf(api, "prod", "at=soon")).join(), /the time "soon"/);
  const anonymous = await api.call(`GET ${base}/tags/prod/history`, { authorization: null });
  assert.equal(anonymous.json[0].user, null);
});

check("a history outlives its repository, but a new project does not inherit it", async (api) => {
  await play(api, "prod=a@100");
  const team = "/api/v2.0/projects/team";
  await api.call(`POST ${team}/repositories/app/artifacts?from=library/app:prod`);
  await api.call(`DELETE ${team}/repositories/app`);
  const read = () => api.call(`GET ${team}/repositories/app/tags/prod/history`);
  const causes = (await read()).json.map(({ cause }: TagHistoryEntry) => cause?.type);
  assert.deepEqual(causes, ["repository-deletion", "copy"]);
  assert.equal((await api.call(`DELETE ${team}`)).status, 200);
  await api.call("POST /api/v2.0/projects", { body: { project_name: "team" } });
  assert.match((await read()).text, /has no history/);
});

check("a tag of an older release can be rolled back after its first overwrite", async (api) => {
  await play(api, "prod=a@100");
  const rows = await rowsOf(api.store, tagChanges.prefix);
  while ((await rowsOf(api.store, tagChanges.prefix)).length > 0) {
    await api.store.transact(async (transaction) => {
      for (const { key } of rows) transaction.delete(key);
      await beginHistory(transaction, 150);
    });
  }
  assert.deepEqual(await historyOf(api, "prod"), ["set a"]);
  await play(api, "prod=b@200 new=b@200");
  assert.match(await at(api, "prod", 99), /is unknown: its history begins at .*00\.100Z/);
  assert.match(await at(api, "new", 149), /is unknown/);
  await rollBack(api, { expected_digest: digestOf("b") });
  assert.deepEqual(await historyOf(api, "prod"), [
    "moved a admin rollback",
    "moved b ann push",
    "set a",
  ]);
});

check("a rollback can be repeated, and never overwrites a newer push", async (api) => {
  await play(api, "prod=a@100 prod=b@200");
  const request = { expected_digest: digestOf("b") };
  for (const changed of [true, false]) {
    const { json } = await rollBack(api, request);
    assert.deepEqual([nameOf(json.digest), json.changed], ["a", changed]);
  }
  await play(api, `prod=c@${api.env.clock.now()}`);
  assert.equal((await rollBack(api, request)).status, 409);
  assert.equal(nameOf((await rollBack(api, { time: isoTime(250) })).json.digest), "b");
  assert.equal(
    nameOf((await rollBack(api, { digest: digestOf("a").slice(7, 15) })).json.digest),
    "a",
  );
  await Promise.all([rollBack(api, { expected_digest: digestOf("a") }), play(api, "prod=d@900")]);
  assert.equal((await historyOf(api, "prod"))[0], "moved d ann push");
});

check("a rollback is refused for bad input, an immutable tag and read-only mode", async (api) => {
  await play(api, "prod=a@100 prod=b@200 other=c@200");
  const digest = digestOf("a");
  const misspelled = { to: digest, expected_digest: digestOf("b") };
  for (const body of [
    {},
    misspelled,
    { digest: "abc" },
    { time: "x" },
    { digest, time: isoTime(100) },
  ]) {
    assert.equal((await rollBack(api, body)).status, 400);
  }
  assert.equal((await rollBack(api, { digest: digestOf("c") })).status, 404);
  const all = (decoration: string) => [{ kind: "doublestar", decoration, pattern: "**" }];
  const body = {
    tag_selectors: all("matches"),
    scope_selectors: { repository: all("repoMatches") },
  };
  await api.call(`POST ${library}/immutabletagrules`, { body });
  assert.match((await rollBack(api, { digest })).text, /immutable/);
  await api.call("PUT /api/v2.0/configurations", { body: { read_only: true } });
  assert.match((await rollBack(api, { digest })).text, /read.only/);
  assert.equal((await historyOf(api, "prod")).length, 2);
});

check("a rollback restores a deleted tag's artifact from the recycle bin", async (api) => {
  await play(api, "prod=a@100 prod=b@200");
  await api.call(`DELETE ${base}/artifacts/${digestOf("a")}`);
  value(await saveTrashSettings(api.store, { retentionMs: dayMs }));
  await api.call(`DELETE ${base}`);
  const { json } = await api.call(`GET ${base}/tags/prod/history`);
  assert.deepEqual(
    json.map(({ artifact }: TagHistoryEntry) => artifact),
    [null, "trash", "gone"],
  );
  assert.equal((await rollBack(api, { digest: digestOf("a") })).status, 404);
  assert.equal((await rollBack(api, { expected_digest: "" })).json.restored, true);
  assert.equal(nameOf((await api.call(`GET ${base}/artifacts/prod`)).json.digest), "b");
});

check("the plans of a restore do not depend on the page size", async (api) => {
  const cause = { type: "replication", executionId: 7 } as const;
  await play(api, "back=a@1 gone=a@1 moved=a@1 moved=b@2 same=a@1");
  await play(api, "back=b@5 back=a@6 gone=@5 moved=c@5 moved=d@6 new=a@5", cause);
  await withSnapshot(api.store, async (reader) => {
    for (const limit of [1, 2, 3, 100]) {
      const scope = { project, repository: limit === 2 ? app : null, atMs: 3 };
      const tags = await readAll((after) => listTagsAt(reader, scope, { after, limit }));
      assert.deepEqual(
        tags.map(
          (each) => `${each.tag} ${nameOf(each.past)} ${nameOf(each.current)} ${each.changedMs}`,
        ),
        ["gone a null 5", "moved b d 6", "new null a 5"],
      );
      const lost = await readAll((after) => listExecutionTags(reader, cause, { after, limit }));
      assert.deepEqual(
        lost.map((each) => `${each.tag} ${nameOf(each.previous)} ${nameOf(each.digest)}`),
        ["gone a null", "moved b d"],
      );
    }
  });
});

check("changes expire by count and by age, but not within the bin's period", async (api) => {
  const { store, env } = api;
  await play(api, "prod=a@1 prod=b@2 prod=c@3 prod=d@4 old=a@1 old=@5", {
    type: "replication",
    executionId: 7,
  });
  value(await saveTrashSettings(store, { retentionMs: 7 * dayMs }));
  const expire = async (days: number) => {
    const limits = { ...historyLimits, changesPerTag: 2, changesPerStep: 1 };
    const clock = { ...env.clock, now: () => env.clock.now() + days * dayMs };
    await expireHistory(store, { ...limits, clock }, new AbortController().signal);
    return (await rowsOf(store, tagChanges.prefix)).length;
  };
  assert.equal(await expire(6), 6);
  assert.equal(await expire(8), 4);
  assert.equal(await at(api, "prod", 3), "set c ann replication");
  assert.match(await at(api, "prod", 2), /is unknown/);
  value(await saveTrashSettings(store, { retentionMs: 100 * dayMs }));
  assert.equal(await expire(99), 4);
  assert.equal(await expire(101), 1);
  assert.deepEqual(await historyOf(api, "prod"), ["set d ann replication"]);
  assert.deepEqual(await rowsOf(store, executionChanges.prefix), []);
  assert.equal(await withSnapshot(store, (reader) => completeSinceMs(reader, project.id)), 5);
});

check("expiry passes a damaged change, and deletes no more because of it", async (api) => {
  const { store, env } = api;
  await play(api, "back=a@1 back=@2 back=b@3 prod=a@1 prod=b@2");
  const before = await rowsOf(store, tagChanges.prefix);
  await store.transact(async (at) => at.put(before[2]?.key ?? assert.fail(), Buffer.of(1)));
  const clock = { ...env.clock, now: () => env.clock.now() + 1_000 * dayMs };
  await expireHistory(store, { ...historyLimits, clock }, new AbortController().signal);
  assert.deepEqual(
    (await rowsOf(store, tagChanges.prefix)).map(({ key }) => key),
    [1, 2, 4].map((index) => before[index]?.key),
  );
});

test("replication names its execution in both directions, and copies a rollback", async (t) => {
  const [source, replica] = [await openSite(t), await openSite(t)];
  const newest = async () => {
    const response = await fetch(`${replica.url}${base}/tags/prod/history`);
    return ((await response.json()) as TagHistoryEntry[])[0] ?? assert.fail();
  };
  const manual = { trigger: { type: "manual" }, deletion: false } as const;
  const { digest } = await source.push("library/app:prod", "one");
  const pull = await runPolicy(
    replica,
    (await replica.link(source, { ...manual, direction: "pull" })).id,
  );
  assert.deepEqual((await newest()).cause, { type: "replication", execution_id: pull.id });
  await source.push("library/app:prod", "two");
  const policy = await source.link(replica);
  await runPolicy(source, policy.id);
  assert.notEqual((await newest()).digest, digest);
  await source.api("POST", "/projects/library/repositories/app/tags/prod/rollback", { digest });
  await caughtUp(source, policy.id);
  const moved = await newest();
  const headers = { "sampan-tag-version": "?" };
  const head = await fetch(`${source.url}/v2/library/app/manifests/prod`, {
    method: "HEAD",
    headers,
  });
  assert.equal(head.headers.get("sampan-tag-origin"), "local");
  await source.remove("library/app", "prod");
  await caughtUp(source, policy.id);
  const deleted = await newest();
  assert.deepEqual([moved.digest, deleted.digest], [digest, null]);
  for (const { cause } of [moved, deleted]) {
    assert.equal(cause?.remote, true);
    const execution = await source.replication.findExecution(cause?.execution_id ?? 0);
    assert.equal(execution?.trigger, "event_based");
  }
  for (const [stated, type] of [
    ["import", "import"],
    ["retention 3", "push"],
  ] as const) {
    const headers = { "content-type": mediaType, "sampan-cause": stated };
    await fetch(`${replica.url}/v2/library/app/manifests/prod`, {
      method: "PUT",
      headers,
      body: bytesOf(stated),
    });
    assert.deepEqual((await newest()).cause, { type });
  }
});
