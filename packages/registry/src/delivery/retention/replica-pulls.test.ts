// Retention by pull time at a registry that replicates its deletions.

import { deepEqual, equal } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { RepositoryName } from "@sampan/oci/model";
import { createConnect } from "../../remote/registries/connection.ts";
import {
  caughtUp,
  openPlainPeer,
  openSite,
  type Site,
  until,
} from "../../remote/replication/testing/sites.ts";
import { createReplicaPulls } from "./replica-pulls.ts";
import { ruleOf, runPolicy, setPolicy } from "./testing/retention-world.ts";

const app = "library/app";
const tags = ["here", "there", "idle"];

async function pushAll(site: Site): Promise<void> {
  for (const tag of tags) await site.push(`${app}:${tag}`, tag);
}

async function pull(site: Site, repository: string, reference: string): Promise<void> {
  await until(() => site.digestOf(repository, reference));
  const response = await fetch(`${site.url}/v2/${repository}/manifests/${reference}`);
  equal(response.status, 200, await response.text());
  const path = `${repository.replace("/", "/repositories/")}/artifacts/${reference}`;
  await until(async () =>
    /"pull_time":"2/.test(await (await fetch(`${site.url}/api/v2.0/projects/${path}`)).text()),
  );
}

/** Returns a function that runs the rule and lists the tags that are left. */
async function retain(t: TestContext, site: Site, template: string, amount: number) {
  const { env, store } = site;
  await setPolicy({ env, calm: store }, [ruleOf(template, amount)]);
  const connect = createConnect(env, { store }, { retriesMax: 0 });
  t.after(() => connect.close());
  return async () => {
    await runPolicy(env, { store, replicaPulls: createReplicaPulls(env, { store, connect }) });
    const digests = await Promise.all(tags.map((tag) => site.digestOf(app, tag)));
    return tags.filter((_, index) => digests[index] !== null);
  };
}

test("a pull counts through a chain with a cycle, and nothing goes while a site is down", async (t) => {
  const [source, middle, edge] = await Promise.all([openSite(t), openSite(t), openSite(t)]);
  await source.link(middle);
  await middle.link({ ...source, type: "harbor" });
  await middle.link({ ...edge, type: "harbor" }, { destNamespace: "edge" });
  await pushAll(source);
  await pull(edge, "edge/app", "there");
  const run = await retain(t, source, "nDaysSinceLastPull", 90);
  for (const site of [middle, edge]) {
    site.faults.intercept = (_, response) => Boolean(response.writeHead(500).end());
    deepEqual(await run(), tags);
    site.faults.intercept = null;
  }
  deepEqual(await run(), ["there"]);
});

test("a pull in Harbor's artifact list counts, and displaces no pull at the source", async (t) => {
  const [source, replica] = await Promise.all([openSite(t), openSite(t)]);
  replica.faults.intercept = ({ url = "" }, response) =>
    url.includes("/pull-times") && Boolean(response.writeHead(404).end());
  await source.link({ ...replica, type: "harbor" });
  await pushAll(source);
  await pull(source, app, "here");
  await pull(replica, app, "there");
  deepEqual(await (await retain(t, source, "latestPulledN", 1))(), ["here", "there"]);
});

test("a pull of one platform of a reduced index retains the source's index", async (t) => {
  const [source, replica] = await Promise.all([openSite(t), openSite(t)]);
  const imageOf = async (architecture: string) => {
    const platform = { os: "linux", architecture };
    return { ...(await source.push(app, architecture, {}, platform)), platform };
  };
  const arm = await imageOf("arm64");
  await source.pushIndex(`${app}:there`, [arm, await imageOf("amd64")]);
  const { id } = await source.link({ ...replica, type: "harbor" }, { platforms: ["linux/arm64"] });
  await caughtUp(source, id);
  await pull(replica, app, arm.digest);
  deepEqual(await (await retain(t, source, "nDaysSinceLastPull", 1))(), ["there"]);
});

test("a replica without pull times keeps only what a rule by pull time deletes", async (t) => {
  const [source, replica] = await Promise.all([openSite(t), openPlainPeer(t)]);
  const { id } = await source.link(replica);
  const left = async (references: readonly string[]) => {
    await caughtUp(source, id);
    const digests = await Promise.all(references.map((each) => replica.digestOf(app, each)));
    return references.filter((_, index) => digests[index] !== null);
  };
  await pushAll(source);
  const child = await source.push(app, "child");
  await source.pushIndex(`${app}:index`, [child]);
  const all = [...tags, "index", child.digest];
  deepEqual(await left(all), all);
  await pull(source, app, "here");
  deepEqual(await (await retain(t, source, "nDaysSinceLastPull", 1))(), ["here"]);
  deepEqual(await left(all), all);

  await source.push(`${app}:idle`, "idle");
  await caughtUp(source, id);
  for (const tag of ["here", "idle"]) await source.remove(app, tag);
  deepEqual(await left(tags), ["there"]);
});

test("nothing goes if a replica would pass the deletion on to one without pull times", async (t) => {
  const [source, middle, edge] = await Promise.all([openSite(t), openSite(t), openPlainPeer(t)]);
  const { id } = await source.link(middle);
  await middle.link(edge);
  await pushAll(source);
  await caughtUp(source, id);
  deepEqual(await (await retain(t, source, "nDaysSinceLastPull", 1))(), tags);
});

test("a replica whose proxy keeps returning 503 is not asked about every repository", async (t) => {
  const [source, replica] = await Promise.all([openSite(t), openSite(t)]);
  await source.link(replica);
  let requests = 0;
  replica.faults.intercept = ({ url = "" }, response) => {
    if (url.endsWith("/systeminfo")) requests += 1;
    return Boolean(response.writeHead(503).end());
  };
  const { env, store } = source;
  const connect = createConnect(env, { store }, { retriesMax: 0 });
  t.after(() => connect.close());
  const readPulls = createReplicaPulls(env, { store, connect });
  for (let count = 0; count < 10; count += 1)
    equal((await readPulls(`${app}-${count}` as RepositoryName))?.isComplete, false);
  equal(requests, 3);
});
