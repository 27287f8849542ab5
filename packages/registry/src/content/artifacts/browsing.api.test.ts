// Repository sizes, the search for artifacts, and the deletion of a project with its contents.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import type { Api } from "../../access/api/testing/api-world.ts";
import { basic } from "../../access/auth/testing/auth-world.ts";
import { allRepositories } from "../../base/core/repository-limit.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import {
  digestOf,
  nowMs,
  pushImage,
  repository,
  testImage,
  uploadBlobs,
  value,
} from "../../base/meta/testing/meta-world.ts";
import {
  type ApiArtifactSearch,
  type ApiPurged,
  sumRepositorySize,
} from "../../base/schema/index.ts";
import { library } from "../../delivery/retention/testing/retention-world.ts";
import {
  checkApi,
  digestAt,
  presence,
  pushSigned,
} from "../../projects/undo/testing/restore-world.ts";
import { condemnRepository } from "../repositories/repository-deletion.store.ts";
import { finishDeletion } from "../repositories/repository-removal.ts";
import { findArtifacts } from "./search/search.store.ts";

const [app, web, open] = [
  repository("team/app"),
  repository("team/web"),
  repository("library/app"),
];
const appPath = "/projects/team/repositories/app";
const blobBytes = 7;

async function robot(
  { call }: Api,
  permissions: string[],
  repositories?: string[],
): Promise<string> {
  const access = permissions
    .map((each) => each.split(":"))
    .map(([resource, action]) => ({ resource, action }));
  const grant = { kind: "project", namespace: "team", access, repositories };
  const body = { name: "ci", level: "project", duration: -1, permissions: [grant] };
  const { json, status, text } = await call("POST /api/v2.0/robots", { body });
  equal(status, 201, text);
  return basic(json.name, json.secret);
}

checkApi(
  "a size counts each layer once, and separates what other repositories and the bin keep",
  async (api) => {
    const { store, must, ask } = api;
    const layers = ["own", "before", "after", "binned"];
    // The layers have more references than the first read returns.
    const images = Array.from({ length: 9 }, (_, at) => testImage(`${at}`, { layers }));
    for (const image of images) await pushImage(store, app, image);
    await pushImage(store, open, testImage("open", { layers: ["before"] }));
    await pushImage(store, web, testImage("web", { layers: ["after"] }));
    await pushImage(store, app, testImage("old", { layers: ["binned", "after", "gone"] }), ["old"]);
    await must(`DELETE ${appPath}/artifacts/old`);
    await uploadBlobs(store, app, [digestOf("unreferenced")]);
    const size = images.reduce((sum, { bytes }) => sum + bytes.length + blobBytes, 4 * blobBytes);
    deepEqual(await must(`GET ${appPath}/size`), {
      size,
      reclaimable_size: size - 2 * blobBytes,
      shared_size: 2 * blobBytes,
      trash_size: blobBytes,
    });
    const limited = await robot(api, ["artifact:list", "repository:delete"], ["app"]);
    deepEqual((await ask(`GET ${appPath}/size`, undefined, limited)).json, { size });
    equal((await ask(`GET ${appPath}/size?cursor=blob-x`)).status, 400);
  },
);

checkApi("a large repository is measured in parts that add up", async ({ store, must }) => {
  let size = 0;
  for (let at = 0; at < 21; at += 1) {
    const image = testImage(`${at}`, {
      layers: Array.from({ length: 99 }, (_, layer) => `${at}.${layer}`),
    });
    await pushImage(store, app, image);
    size += image.bytes.length + 100 * blobBytes;
  }
  const part = (cursor = "") => must(`GET ${appPath}/size?cursor=${cursor}`);
  ok((await sumRepositorySize(part, 1)).next);
  deepEqual(await sumRepositorySize(part), {
    size,
    reclaimable_size: size,
    shared_size: 0,
    trash_size: 0,
  });
});

checkApi(
  "a search finds tags, digests and labels, and only those that the caller may list",
  async (api) => {
    const { store, must, ask } = api;
    const image = testImage("one", { layers: ["base"] });
    await pushImage(store, open, image, ["1.0-RC1"]);
    await pushImage(store, app, image, ["1.0"]);
    await pushImage(store, web, image, ["1.0", "1.0.1"]);
    await must("POST /labels", { name: "已审核 QA", scope: "g" });
    const [{ id }] = await must("GET /labels?scope=g");
    await must("POST /projects/team/repositories/web/artifacts/1.0/labels", { id });
    const find = async (query: string, authorization?: string) => {
      const { artifacts, complete }: ApiArtifactSearch = (
        await ask(`GET /search/artifacts?q=${query}`, undefined, authorization)
      ).json;
      return (
        artifacts.map((each) => `${each.repository_name}:${each.tags}`).join(" ") +
        (complete ? "" : " …")
      );
    };
    equal(await find("1.0"), "team/app:1.0 team/web:1.0 library/app:1.0-RC1 team/web:1.0.1");
    equal(await find("1.0&limit=1"), "team/app:1.0 …");
    equal(await find("1.0&project=team&repository=APP&limit=1"), "team/app:1.0");
    equal(await find("rc"), "library/app:1.0-RC1");
    for (const label of ["qa", "审核&by=label"]) equal(await find(label), "team/web:1.0,1.0.1");
    const short = image.digest.slice(7, 14);
    const visible = "library/app:1.0-RC1 team/app:1.0";
    for (const digest of [
      image.digest,
      short.toUpperCase(),
      `${image.digest.slice(0, 11)}…`,
      digestOf("base"),
    ]) {
      equal(await find(digest), `${visible} team/web:1.0,1.0.1`);
    }
    const otherDigit = short.slice(0, -1) + (short.endsWith("0") ? "1" : "0");
    for (const none of ["app", "qa&by=tag", otherDigit, "%00", "f".repeat(255)])
      equal(await find(none), "");
    for (const bad of ["%20", "abc&by=digest"])
      equal((await ask(`GET /search/artifacts?q=${bad}`)).status, 400);

    const limited = await robot(api, ["artifact:list"], ["app"]);
    for (const text of [short, "1."])
      equal(await find(`${text}&project=team&limit=1`, limited), "team/app:1.0");
    equal(await find("qa", limited), "");
    const { json } = await api.call(`GET /api/v2.0/search/artifacts?q=${short}`, {
      authorization: null,
    });
    deepEqual([json.artifacts.length, json.artifacts[0].repository_name], [1, open]);

    value(await condemnRepository(store, { repository: web, actor: "ann", nowMs }));
    equal(await find(short), visible);
    value(await finishDeletion(store, web));
    equal(await find(short), visible);
  },
);

checkApi(
  "a search that exhausts its budget is incomplete, but still finds a whole tag",
  async ({ env, store }) => {
    await pushSigned(store, "many", {
      tags: [...Array.from({ length: 2_000 }, (_, at) => `a${at}`), "z", "zz"],
    });
    const projects = [{ id: 1, name: library, repositories: allRepositories }];
    const search = { text: "z", projects, isEverywhere: false, repository: "", limit: 10 };
    const find = async (budget: number) => {
      const found = await withSnapshot(store, (reader) =>
        findArtifacts(env, reader, { ...search, budget }),
      );
      return [found.isComplete, ...found.matches.map((each) => each.value)];
    };
    deepEqual(await find(1_000), [false, "z"]);
    deepEqual(await find(5_000), [true, "z", "zz"]);
  },
);

checkApi(
  "a project is deleted with its contents only if all of them may go, and can be restored",
  async (api) => {
    const { store, must, ask, ended } = api;
    const { all } = await pushSigned(store, "dev", { to: app });
    for (const to of [web, open]) await pushImage(store, to, testImage("web"), ["v1"]);
    const selector = (decoration: string, pattern: string) => [
      { kind: "doublestar", decoration, pattern },
    ];
    const rules = "/projects/team/immutabletagrules";
    await must(`POST ${rules}`, {
      tag_selectors: selector("matches", "v*"),
      scope_selectors: { repository: selector("repoMatches", "**") },
    });
    const deletion = "DELETE /projects/team?recursive=true";
    match((await ask(deletion)).text, /team\/web:v1 is immutable, so nothing was deleted/);
    equal((await must("GET /projects/team/_deletable?recursive=true")).deletable, false);
    await must(`DELETE ${rules}/${(await must(`GET ${rules}`))[0].id}`);
    equal((await ask("DELETE /projects/team")).status, 412);
    match(
      (await ask(deletion, undefined, await robot(api, ["project:delete"]))).text,
      /lack the permission repository:delete/,
    );
    deepEqual(await presence(store, all, app), [true]);

    const { project_id: id } = await must("GET /projects/team");
    await must(deletion);
    deepEqual(await presence(store, all, app), [false]);
    await ended((await must(`POST /trash/projects/${id}/restore`, {})).job);
    deepEqual(await presence(store, all, app), [true]);
    ok(await digestAt(store, "v1", web));

    const { held }: ApiPurged = await must(`${deletion}&permanent=true`);
    equal(held.filter(({ holder }) => holder === "artifact").length, 2);
    deepEqual(await must("GET /trash/projects"), []);
  },
);
