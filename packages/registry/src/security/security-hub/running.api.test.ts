// Where images run, and the searches of running images, over HTTP.

import { deepEqual, equal, ok } from "node:assert/strict";
import { type Answer, type Api, check, codeOf } from "../../access/api/testing/api-world.ts";
import {
  digestOf,
  pushImage,
  pushManifest,
  repository,
  testImage,
  testIndex,
  value,
} from "../../base/meta/testing/meta-world.ts";
import type { ApiRunningImage, ApiVulnerabilityItem } from "../../base/schema/index.ts";
import { tieCopy } from "../../content/manifests/lazy-copies.ts";
import { runOn } from "../../content/running/testing/nodes.ts";
import { finding, pushScanned, storeReport } from "./testing/scanned.ts";

const v2 = "GET /api/v2.0";
const web = `${v2}/projects/library/repositories/web/artifacts`;
const flaw = finding("CVE-2024-0001", "Critical", 9.8);
const foreign = digestOf("an image of another registry");

async function seed(api: Api) {
  const { store } = api;
  const image = await pushScanned(store, "library/web:amd64", [flaw]);
  const index = testIndex([testImage("library/web:amd64")]);
  value(await pushManifest(store, repository("library/web"), index, ["v1"]));
  await pushScanned(store, "library/web:idle", [flaw]);
  const app = await pushScanned(store, "team/app:v1", [flaw]);
  const unscanned = testImage("unscanned");
  await pushImage(store, repository("team/new"), unscanned, ["v1"]);
  await runOn(api, "n-10", [index, index, app]);
  await runOn(api, "n-2", [index, { digest: foreign }, unscanned]);
  return { image, index, app };
}

const rowsOf = ({ json }: Answer): string[] =>
  json.items.map((it: ApiRunningImage) => `${it.repository_name} ${it.status}`).sort();

check("an artifact has counts for its readers, and names for administrators", async (api) => {
  const startMs = api.env.clock.now();
  const outsider = await api.addUser("olga");
  await pushScanned(api.store, "library/web:early", []);
  equal((await api.call(`${web}/early?with_running=true`)).json.running, undefined);
  const { image, index } = await seed(api);
  const counts = { nodes: 2, containers: 3 };
  for (const reference of ["v1", "amd64"]) {
    const path = `${web}/${reference}?with_running=true`;
    deepEqual((await api.call(path)).json.running, { ...counts, node_names: ["n-2", "n-10"] });
    deepEqual((await api.call(path, outsider)).json.running, counts);
    equal((await api.call(path, { authorization: null })).json.running, undefined);
    deepEqual((await api.call(`${web}/${reference}/running`, outsider)).json, counts);
  }
  const idle = await api.call(`${web}?with_running=true&q=tags=idle`, outsider);
  deepEqual(idle.json[0].running, { nodes: 0, containers: 0 });

  const page = await api.call(`${web}/v1/running?page=2&page_size=1`);
  equal(page.headers.get("x-total-count"), "2");
  const confirmed = page.json.items[0].confirmed_time;
  equal(Date.parse(confirmed) >= startMs, true);
  deepEqual(page.json.items, [
    {
      source: "agents",
      source_name: "agents",
      node: "n-10",
      name: "n-10",
      image: "registry.example.com/app:1",
      containers: 2,
      container_names: ["pod-0", "pod-1"],
      confirmed_time: confirmed,
    },
  ]);
  await runOn(api, "n-2", [index, image]);
  deepEqual((await api.call(`${web}/v1/running`, outsider)).json, { nodes: 2, containers: 4 });
});

check("running images are listed by state, and only to their readers", async (api) => {
  const list = `${v2}/running/images`;
  equal((await api.call(list)).json.reported, false);
  const { app } = await seed(api);
  const [outsider, guest] = [await api.addUser("olga"), await api.addUser("gus", "guest")];
  const ofTeam = ["team/app scanned", "team/new not-scanned"];
  const all = await api.call(list);
  deepEqual(rowsOf(all), ["library/web scanned", ...ofTeam, "undefined unknown"]);
  deepEqual(all.json.totals, { scanned: 2, not_scanned: 1, unknown: 1 });
  deepEqual([all.json.items[0].tags, all.json.items[0].severity], [["v1"], "Critical"]);
  deepEqual(rowsOf(await api.call(`${list}?project=team`)), ofTeam);
  deepEqual(rowsOf(await api.call(`${list}?status=unknown`)), ["undefined unknown"]);
  equal(codeOf(await api.call(`${list}?status=clean`)), "400 BAD_REQUEST");
  const seen = await api.call(list, outsider);
  deepEqual(rowsOf(seen), ["library/web scanned"]);
  deepEqual(seen.json.totals, { scanned: 1, not_scanned: 0, unknown: 0 });
  ok(!/n-2|example\.com/.test(seen.text));
  equal((await api.call(`${list}/${foreign}`)).json.items[0].name, "n-2");
  equal(codeOf(await api.call(`${list}/latest`)), "400 BAD_REQUEST");

  const body = { metadata: { trash_retention: "7d" } };
  equal((await api.call("PUT /api/v2.0/projects/team", { body })).status, 200);
  const deletion = `DELETE /api/v2.0/projects/team/repositories/app/artifacts/${app.digest}`;
  await runOn(api, "n-10", []);
  equal((await api.call(deletion)).status, 200);
  await runOn(api, "n-10", [app]);
  deepEqual(rowsOf(await api.call(`${list}?status=unknown`, guest)), ["team/app unknown"]);
  deepEqual(rowsOf(await api.call(`${list}?status=unknown`, outsider)), []);
});

check("the searches and the summary can cover only the running images", async (api) => {
  await seed(api);
  const found = ({ json }: Answer) =>
    json.map((it: ApiVulnerabilityItem) => `${it.repository_name} ${it.running?.nodes}`).sort();
  const affected = `${v2}/security/affected?cve_id=${flaw.id}`;
  const running = ["library/web 2", "team/app 1"];
  deepEqual(found(await api.call(affected)), ["library/web 0", ...running]);
  deepEqual(found(await api.call(`${v2}/security/vul?running=true`)), running);
  const outsider = await api.addUser("olga");
  deepEqual(found(await api.call(`${affected}&running=true`, outsider)), ["library/web 2"]);
  const pages: string[][] = [];
  for (let next: string | undefined = `${affected.slice(4)}&running=true&page_size=1`; next;) {
    const page: Answer = await api.call(`GET ${next}`);
    pages.push(found(page));
    next = /<(.*)>/.exec(page.headers.get("link") ?? "")?.[1];
  }
  deepEqual(pages, [["library/web 2"], ["team/app 1"], []]);

  const { images } = (await api.call(`${v2}/security/packages?name=curl&running=true`)).json;
  deepEqual([images.external, images.not_scanned], [2, 1]);
  const { json } = await api.call(`${v2}/security/summary?running=true`);
  deepEqual(
    [json.critical_cnt, json.scanned_cnt, json.total_artifact, json.unknown_image_cnt],
    [2, 2, 3, 1],
  );
});

check("a search lists an unscanned copy once, to those who may read it", async (api) => {
  const { store, call } = api;
  await pushScanned(store, "library/web:v1", [flaw]);
  for (const name of ["library/copy", "team/copy"])
    await pushImage(store, repository(name), testImage("library/web:v1"), ["prod"]);
  const found = async (query: string, given = {}) =>
    (await call(`${v2}/security/affected?cve_id=${flaw.id}${query}`, given)).json.map(
      (it: ApiVulnerabilityItem) => `${it.repository_name}:${it.tags} ${it.scanned_in}`,
    );
  const inLibrary = ["library/web:v1 undefined", "library/copy:prod library/web"];
  deepEqual(await found(""), [...inLibrary, "team/copy:prod library/web"]);
  deepEqual(await found("&project=library"), inLibrary);
  deepEqual(await found("", await api.addUser("olga")), inLibrary);
});

check("an unscanned copy is listed once if any scanner has found the flaw", async (api) => {
  const { store, call } = api;
  const image = testImage("shared");
  for (const [name, findings] of [
    ["library/a", []],
    ["library/b", [flaw]],
    ["library/c", [flaw]],
    ["library/copy", null],
  ] as const) {
    await pushImage(store, repository(name), image, ["v1"]);
    const pushed = { repository: repository(name), digest: image.digest };
    if (findings !== null) await storeReport(store, pushed, findings);
  }
  for (const size of [1, 10]) {
    const found: string[] = [];
    let next: string | undefined =
      `/api/v2.0/security/affected?cve_id=${flaw.id}&page_size=${size}`;
    while (next !== undefined) {
      const { json, headers }: Answer = await call(`GET ${next}`);
      found.push(
        ...json.map((it: ApiVulnerabilityItem) => `${it.repository_name} ${it.scanned_in}`),
      );
      next = /<(.*)>/.exec(headers.get("link") ?? "")?.[1];
    }
    deepEqual(found, ["library/b undefined", "library/copy library/b", "library/c undefined"]);
  }
});

check("an eStargz copy that runs stands for its original", async (api) => {
  const { store, call } = api;
  const original = await pushScanned(store, "library/web:v1", [flaw]);
  const copy = testImage("copy");
  await pushImage(store, original.repository, copy, []);
  const origin = { original: original.digest, isPushed: false };
  await store.transact(async (it) => tieCopy(it, { ...original, digest: copy.digest }, origin));
  await runOn(api, "a", [copy]);
  await runOn(api, "b", [original]);
  const { json } = await call(`${v2}/running/images`);
  deepEqual(
    json.items.map((it: ApiRunningImage) => [it.digest, it.status, it.running.nodes]),
    [[original.digest, "scanned", 2]],
  );
  await runOn(api, "b", []);
  const affected = await call(`${v2}/security/affected?cve_id=${flaw.id}&running=true`);
  deepEqual(affected.json[0].running.node_names, ["a"]);
});

check("silent nodes are listed by name, and others are not", async (api) => {
  const clock = { ...api.env.clock, now: () => api.env.clock.now() - 3_600_000 };
  await runOn({ env: { ...api.env, clock }, store: api.store }, "quiet", [{ digest: foreign }]);
  await runOn(api, "lively", [{ digest: foreign }]);
  deepEqual((await api.call(`${v2}/running/silent-nodes`)).json, {
    items: [
      { source: "agents", source_name: "agents", node: "quiet", name: "quiet", dropped: false },
    ],
    total: 1,
  });
});
