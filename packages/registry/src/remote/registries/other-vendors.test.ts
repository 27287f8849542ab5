// Registries under a path, token services that demand a scope, and Artifactory, against stand-ins.

import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { computeDigest } from "@sampan/oci/model";
import { bytesSource } from "@sampan/oci/remote";
import { basic } from "../../access/auth/testing/auth-world.ts";
import { repository, value } from "../../base/meta/testing/meta-world.ts";
import { guarded, type Handler, openStandIn } from "./testing/stand-in.ts";

const credentials = { username: "ann", password: "s3cret" };
const login = basic("ann", "s3cret");
const app = repository("app");
const blob = Buffer.from("layer");
const digest = computeDigest(blob);
const next = (url: string) => ({ link: `<${url}>; rel="next"` });
const base = "nexus.test/repository/images";
const underPath = { type: "docker-registry", url: `https://${base}`, credentials } as const;

test("a registry under a path is pinged and listed there, whatever path its links have", async (t) => {
  for (const prefix of ["", "/repository/images", "https://nexus.test/internal"]) {
    const { client } = await openStandIn(t, underPath, {
      [`GET ${base}/v2/`]: {},
      [`GET ${base}/v2/_catalog`]: {
        json: { repositories: ["app"] },
        headers: next(`${prefix}/v2/_catalog?last=app`),
      },
      [`GET ${base}/v2/_catalog?last=app`]: { json: { repositories: ["team/web"] } },
      [`GET ${base}/v2/app/tags/list`]: {
        json: { tags: ["v1"] },
        headers: next(`${prefix}/v2/app/tags/list?last=v1`),
      },
      [`GET ${base}/v2/app/tags/list?last=v1`]: { json: { tags: ["v2"] } },
    });
    equal(value(await client.ping()), null);
    deepEqual(value(await client.listRepositories("")), ["app", "team/web"]);
    deepEqual(value(await client.repository(app).listTags()), ["v1", "v2"]);
  }
});

test("a portal's page under a wrong path does not pass the ping", async (t) => {
  const { client } = await openStandIn(t, underPath, {
    "GET *": { headers: { "content-type": "text/html" } },
  });
  equal((await client.ping()).ok, false);
});

test("an upload stays under the path, unless its location names another place", async (t) => {
  const upload = "v2/app/blobs/uploads/1";
  for (const [location, expected] of [
    [`/${upload}`, `${base}/${upload}`],
    [`https://nexus.test/${upload}`, `${base}/${upload}`],
    [`https://${base}/${upload}`, `${base}/${upload}`],
    ["/v2/images/app/blobs/uploads/1", "nexus.test/v2/images/app/blobs/uploads/1"],
    [`https://store.test/${upload}`, `store.test/${upload}`],
  ] as const) {
    const { client } = await openStandIn(t, underPath, {
      [`POST ${base}/v2/app/blobs/uploads/`]: { status: 202, headers: { location } },
      [`POST ${base}/v2/app/blobs/uploads/?mount=${digest}&from=web`]: { status: 201 },
      [`PATCH ${expected}`]: { status: 202, headers: { location } },
      [`PUT ${expected}`]: { status: 201 },
    });
    const push = async (options: object) =>
      value(await client.repository(app).pushBlob(digest, bytesSource(blob), options));
    for (const options of [{}, { chunkBytes: 2 }, { mountFrom: "other" }])
      equal(await push(options), "pushed");
    equal(await push({ mountFrom: "web" }), "mounted");
  }
});

test("a Harbor under a path has its API there too", async (t) => {
  const list = "/api/v2.0/projects/acme/repositories";
  const { client } = await openStandIn(
    t,
    { ...underPath, type: "harbor" },
    {
      [`GET ${base}${list}`]: { json: [{ name: "acme/a" }], headers: next(`${list}?page=2`) },
      [`GET ${base}${list}?page=2`]: { json: [{ name: "acme/b" }] },
    },
  );
  deepEqual(value(await client.listRepositories("acme/*")), ["acme/a", "acme/b"]);
});

test("a token service that demands a repository's scope allows the ping and the catalog", async (t) => {
  const challenge = 'Bearer realm="https://strict.test/token"';
  for (const [status, isHealthy] of [
    [200, true],
    [403, true],
    [401, false],
  ] as const) {
    const token: Handler = ({ line }) =>
      line.includes("scope=repository:") ? { status, json: { token: "t" } } : { status: 400 };
    const { client } = await openStandIn(
      t,
      { ...underPath, url: "https://strict.test" },
      {
        "GET strict.test/token": token,
        "GET *": guarded("Bearer t", { json: { repositories: ["app"] } }, challenge),
      },
    );
    equal((await client.ping()).ok, isHealthy);
    equal((await client.listRepositories("")).ok, status === 200);
  }
});

const artifactory = { type: "jfrog-artifactory", url: "https://jfrog.test", credentials } as const;
const api = "jfrog.test/artifactory/api";

test("Artifactory has a catalog for each key, and leaves the key out of its links", async (t) => {
  const routes = {
    [`GET ${api}/repositories?packageType=docker`]: guarded(login, {
      json: [{ key: "dev" }, { key: "prod" }],
    }),
    [`GET ${api}/docker/dev/v2/_catalog`]: {
      json: { repositories: ["app"] },
      headers: next("/v2/_catalog?last=app"),
    },
    [`GET ${api}/docker/dev/v2/_catalog?last=app`]: { json: { repositories: ["team/web"] } },
    [`GET ${api}/docker/prod/v2/_catalog`]: { json: { repositories: ["app"] } },
    "GET jfrog.test/v2/dev/app/tags/list": {
      json: { tags: ["v1"] },
      headers: next("/v2/app/tags/list?last=v1"),
    },
    "GET jfrog.test/v2/dev/app/tags/list?last=v1": { json: { tags: ["v2"] } },
  };
  const { client } = await openStandIn(t, artifactory, routes);
  deepEqual(value(await client.listRepositories("")), ["dev/app", "dev/team/web", "prod/app"]);
  deepEqual(value(await client.listRepositories("{prod,gone}/*")), ["prod/app"]);
  deepEqual(value(await client.repository(repository("dev/app")).listTags()), ["v1", "v2"]);
  const one = await openStandIn(t, { ...artifactory, url: `https://${api}/docker/dev` }, routes);
  deepEqual(value(await one.client.listRepositories("")), ["app", "team/web"]);
});

test("a push to Artifactory creates only a missing repository, and sends content by PATCH", async (t) => {
  const opened = { status: 202, headers: { location: "/v2/new/app/blobs/uploads/1" } };
  const { client, seen } = await openStandIn(t, artifactory, {
    [`GET ${api}/repositories`]: { json: [{ key: "dev" }] },
    [`PUT ${api}/repositories/new`]: {},
    "POST *": opened,
    "PATCH *": opened,
    "PUT *": { status: 201 },
  });
  for (const name of ["dev/app", "new/app"])
    value(await client.prepareRepository(repository(name)));
  value(await client.repository(repository("new/app")).pushBlob(digest, bytesSource(blob)));
  deepEqual(
    seen.filter(({ body }) => body !== "").map(({ line, body }) => `${line} ${body}`),
    [
      `PUT ${api}/repositories/new {"key":"new","rclass":"local","packageType":"docker"}`,
      "PATCH jfrog.test/v2/new/app/blobs/uploads/1 layer",
    ],
  );
});
