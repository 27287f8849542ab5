// The login, listing and deletion conventions of each provider, against stand-ins.

import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import test from "node:test";
import type { Result } from "@sampan/env";
import { computeDigest } from "@sampan/oci/model";
import { bytesSource, type RemoteFailure } from "@sampan/oci/remote";
import { basic } from "../../access/auth/testing/auth-world.ts";
import { repository, tag, value } from "../../base/meta/testing/meta-world.ts";
import { parseEcrUrl, registryTypes } from "./registry-type.core.ts";
import { guarded, type Handler, openStandIn, type Seen } from "./testing/stand-in.ts";

const credentials = { username: "ann", password: "s3cret" };
const login = basic("ann", "s3cret");
const app = repository("acme/app");
const v1 = tag("v1");
const named = (...names: string[]) => names.map((name) => ({ name }));
const nextPage = (url: string) => ({ link: `<${url}>; rel="next"` });
const lines = (seen: readonly Seen[]) => seen.map(({ line }) => line);
const challenge = (realm: string, scope = "") => `Bearer realm="https://${realm}",scope="${scope}"`;

function failureOf(result: Result<unknown, RemoteFailure>): string {
  assert.ok(!result.ok);
  return `${result.error.code}: ${result.error.message}`;
}

/** Issues a token that spells out the requested scopes. */
const tokenService: Handler = (request) => {
  const scopes = new URLSearchParams(request.line.split("?")[1]).getAll("scope");
  return guarded(login, { json: { token: `for:${scopes.join("+")}` } })(request);
};

const ecrHost = "123456789012.dkr.ecr.eu-west-1.amazonaws.com";

test("a name filter without wildcards sends no request", async (context) => {
  for (const type of registryTypes) {
    const { client, seen } = await openStandIn(
      context,
      { type, url: `https://${ecrHost}`, credentials },
      {},
    );
    assert.deepEqual(value(await client.listRepositories("acme/{web,app}")), [
      "acme/app",
      "acme/web",
    ]);
    assert.match(failureOf(await client.listRepositories("acme/{")), /invalid name filter/);
    assert.deepEqual(seen, []);
  }
});

test("Docker Hub: short names, and the Hub API with its own token", async (context) => {
  const list = "hub.docker.com/v2/namespaces/acme/repositories";
  const hub = { type: "docker-hub", url: "https://hub.docker.com" } as const;
  const { client, seen } = await openStandIn(
    context,
    { ...hub, credentials },
    {
      "GET auth.docker.io/token": tokenService,
      "GET registry-1.docker.io/v2/library/alpine/tags/list": guarded(
        "Bearer for:repository:library/alpine:pull",
        { json: { tags: ["3"] } },
        challenge("auth.docker.io/token"),
      ),
      "POST hub.docker.com/v2/auth/token": { json: { access_token: "hub" } },
      "GET hub.docker.com/v2/repositories/namespaces": guarded("Bearer hub", {
        json: { namespaces: ["acme"] },
      }),
      [`GET ${list}`]: guarded("Bearer hub", {
        json: { results: named("web", "app"), next: `https://${list}?page=2` },
      }),
      [`GET ${list}?page=2`]: guarded("Bearer hub", {
        json: { results: named("api"), next: null },
      }),
      "DELETE hub.docker.com/v2/repositories/acme/app/tags/v1/": guarded("Bearer hub", {
        status: 204,
      }),
    },
  );
  assert.deepEqual(value(await client.listArtifacts(repository("alpine"))), [
    { reference: "3", digest: null, pushedMs: null, labels: [] },
  ]);
  assert.deepEqual(value(await client.listRepositories("acme/a*")), ["acme/api", "acme/app"]);
  assert.deepEqual(value(await client.listRepositories("*/web")), ["acme/web"]);
  value(await client.repository(app).deleteManifest({ type: "tag", tag: v1 }));
  const logins = seen.filter(({ line }) => line.startsWith("POST")).map(({ body }) => body);
  assert.deepEqual(logins, ['{"identifier":"ann","secret":"s3cret"}']);

  const anonymous = await openStandIn(context, { ...hub, credentials: null }, {});
  assert.match(
    failureOf(await anonymous.client.listRepositories("")),
    /must start with a Docker Hub namespace/,
  );
});

test("Harbor: projects, labels, project creation and tag deletion", async (context) => {
  const projects = "harbor.test/api/v2.0/projects";
  const artifacts = `${projects}/acme/repositories/a%252Fb/artifacts`;
  const { client, seen } = await openStandIn(
    context,
    { type: "harbor", url: "https://harbor.test", credentials },
    {
      [`GET ${projects}`]: guarded(login, { json: named("acme"), headers: nextPage("?page=2") }),
      [`GET ${projects}?page=2`]: guarded(login, { json: named("empty") }),
      [`GET ${projects}/acme/repositories`]: guarded(login, { json: named("acme/a/b") }),
      [`GET ${projects}/empty/repositories`]: { json: null },
      "GET harbor.test/v2/acme/a/b/tags/list": { json: { tags: ["v1", "v2"] } },
      [`GET ${artifacts}`]: guarded(login, {
        json: [
          { tags: named("v1"), labels: named("stable") },
          { tags: null, labels: named("old") },
          { tags: named("v2"), labels: null },
        ],
      }),
      [`POST ${projects}`]: ({ body }) => ({ status: body.includes("acme") ? 409 : 403 }),
      "DELETE harbor.test/v2/acme/a/b/manifests/v1": { status: 400 },
      [`DELETE ${artifacts}/v1/tags/v1`]: guarded(login, {}),
    },
  );
  const name = repository("acme/a/b");
  assert.deepEqual(value(await client.listRepositories("")), [name]);
  assert.deepEqual(value(await client.listArtifacts(name)), [
    { reference: "v1", digest: null, pushedMs: null, labels: ["stable"] },
    { reference: "v2", digest: null, pushedMs: null, labels: [] },
  ]);
  seen.length = 0;
  value(await client.listArtifacts(name, undefined, { selects: (tag) => tag === "v1" }));
  assert.equal(seen.length, 1);
  assert.deepEqual(value(await client.listArtifacts(app)), []);
  value(await client.prepareRepository(name));
  assert.match(failureOf(await client.prepareRepository(repository("other/app"))), /^denied/);
  value(await client.repository(name).deleteManifest({ type: "tag", tag: v1 }));
});

test("GHCR: packages of an organization or a user, and no tag deletion", async (context) => {
  const query = "packages?package_type=container&per_page=100";
  const { client, seen } = await openStandIn(
    context,
    { type: "github-ghcr", url: "https://ghcr.io", credentials },
    {
      [`GET api.github.com/orgs/acme/${query}`]: guarded("Bearer s3cret", { json: named("app") }),
      [`GET api.github.com/users/ann/${query}`]: guarded("Bearer s3cret", { json: named("a/b") }),
      [`GET api.github.com/orgs/moved/${query}`]: {
        json: [],
        headers: nextPage("https://other.test/"),
      },
    },
  );
  assert.deepEqual(value(await client.listRepositories("{acme,ann}/**")), ["acme/app", "ann/a/b"]);
  assert.match(failureOf(await client.listRepositories("**")), /starts with the owner/);
  assert.match(failureOf(await client.deleteTag(app, v1)), /GHCR cannot delete a tag/);
  await assert.rejects(client.listRepositories("moved/*"), /points to another host/);
  assert.ok(seen.every(({ line }) => line.startsWith("GET api.github.com/")));

  const other = await openStandIn(
    context,
    { type: "github-ghcr", url: "https://ghe.test", credentials },
    {},
  );
  await other.client.listRepositories("acme/*");
  assert.deepEqual(lines(other.seen), ["GET ghe.test/v2/_catalog"]);
});

test("Quay: no catalog or delete scope, and Harbor's JSON login", async (context) => {
  const json = JSON.stringify({
    account_name: "ann",
    docker_cli_password: "s3cret",
    oauth2_token: "oauth",
  });
  const logins = [
    [credentials, null],
    [{ username: "json_file", password: json }, "Bearer oauth"],
  ] as const;
  const list = "GET quay.io/api/v1/repository?public=true&namespace=acme";
  const realm = challenge("quay.io/v2/auth");
  for (const [stored, apiLogin] of logins) {
    const { client } = await openStandIn(
      context,
      { type: "quay", url: "https://quay.io", credentials: stored },
      {
        "GET quay.io/v2/auth": (request) =>
          /catalog|delete/.test(request.line) ? { status: 400 } : tokenService(request),
        "GET quay.io/v2/": guarded("Bearer for:", {}, realm),
        "HEAD quay.io/v2/": guarded("Bearer for:", {}, realm),
        "GET quay.io/v2/_catalog": ({ authorization }) => ({
          json: {
            repositories: authorization === "Bearer for:" ? ["acme/private", "ann/own"] : [],
          },
        }),
        [list]: guarded(apiLogin, { json: { repositories: named("app"), next_page: "x=" } }),
        [`${list}&next_page=x=`]: guarded(apiLogin, { json: { repositories: named("web") } }),
        "DELETE quay.io/v2/acme/app/manifests/v1": guarded(
          "Bearer for:repository:acme/app:pull,push",
          { status: 202 },
          realm,
        ),
      },
    );
    assert.deepEqual(value(await client.listRepositories("acme/*")), [
      "acme/app",
      "acme/private",
      "acme/web",
    ]);
    value(await client.ping());
    value(await client.repository(app).deleteManifest({ type: "tag", tag: v1 }));
  }
});

test("GitLab: the API on the host of the token service", async (context) => {
  const api = "gitlab.test/api/v4";
  const listed = (path: string) =>
    guarded("Bearer s3cret", { json: [{ id: 2, project_id: 9, path }] });
  const target = { type: "gitlab", url: "https://registry.gitlab.test", credentials } as const;
  const { client } = await openStandIn(context, target, {
    "GET registry.gitlab.test/v2/": guarded("-", {}, challenge("gitlab.test/jwt/auth")),
    [`GET ${api}/groups/acme/registry/repositories`]: listed("acme/App"),
    [`GET ${api}/projects/acme%2Fapp/registry/repositories`]: listed("acme/app/db"),
    [`GET ${api}/projects?membership=true&per_page=100`]: {
      json: [{ id: 7 }, { id: 8, container_registry_enabled: false }],
    },
    [`GET ${api}/projects/7/registry/repositories`]: listed("ann/own"),
    [`GET ${api}/projects/8/registry/repositories`]: { status: 403 },
    [`DELETE ${api}/projects/9/registry/repositories/2/tags/v1`]: guarded("Bearer s3cret", {}),
  });
  assert.deepEqual(value(await client.listRepositories("acme/*")), ["acme/app"]);
  assert.deepEqual(value(await client.listRepositories("ann/*")), ["ann/own"]);
  value(
    await client.repository(repository("acme/app/db")).deleteManifest({ type: "tag", tag: v1 }),
  );

  const plain = await openStandIn(context, target, {
    "GET registry.gitlab.test/v2/": guarded("-", {}, 'Bearer realm="http://gitlab.test/jwt/auth"'),
  });
  await assert.rejects(plain.client.listRepositories("acme/*"), /secure GitLab token service/);
  assert.deepEqual(
    plain.seen.map(({ authorization }) => authorization),
    [null],
  );
});

test("ACR: the scope from the challenge, and its own tag deletion", async (context) => {
  const realm = "a.azurecr.io/oauth2/token";
  const read = "repository:acme/app:metadata_read";
  const { client } = await openStandIn(
    context,
    { type: "azure-acr", url: "https://a.azurecr.io", credentials },
    {
      [`GET ${realm}`]: tokenService,
      "GET a.azurecr.io/v2/_catalog": guarded(
        "Bearer for:registry:catalog:*",
        { json: { repositories: [app] } },
        challenge(realm),
      ),
      "GET a.azurecr.io/v2/acme/app/tags/list": guarded(
        `Bearer for:repository:acme/app:pull+${read}`,
        { json: { tags: [v1] } },
        challenge(realm, read),
      ),
      "DELETE a.azurecr.io/acr/v1/acme/app/_tags/v1": guarded(
        "Bearer for:repository:acme/app:delete",
        { status: 202 },
        challenge(realm),
      ),
    },
  );
  assert.deepEqual(value(await client.listRepositories("**")), [app]);
  assert.deepEqual(value(await client.listArtifacts(app)), [
    { reference: v1, digest: null, pushedMs: null, labels: [] },
  ]);
  value(await client.repository(app).deleteManifest({ type: "tag", tag: v1 }));
});

test("Google: a JSON key as the password, and no chunked uploads", async (context) => {
  const key = { username: "_json_key", password: '{\n  "type": "service_account"\n}' };
  const v2 = "us-docker.pkg.dev/v2";
  const blob = Buffer.alloc(5 * 1024 * 1024);
  const session = {
    status: 202,
    headers: { location: "/v2/upload", range: `0-${blob.length - 1}` },
  };
  const { client, seen } = await openStandIn(
    context,
    { type: "google-gcr", url: "https://us-docker.pkg.dev", credentials: key },
    {
      [`GET ${v2}/token`]: guarded(basic(key.username, key.password), { json: { token: "t" } }),
      [`GET ${v2}/_catalog`]: guarded(
        "Bearer t",
        { json: { repositories: ["p/r/app", "q/r/app"] } },
        challenge(`${v2}/token`),
      ),
      [`POST ${v2}/acme/app/blobs/uploads/`]: session,
      [`PATCH ${v2}/upload`]: session,
      [`PUT ${v2}/upload`]: { status: 201 },
    },
  );
  assert.deepEqual(value(await client.listRepositories("p/**")), ["p/r/app"]);
  value(
    await client
      .repository(app)
      .pushBlob(computeDigest(blob), bytesSource(blob), { chunkBytes: 1024 * 1024 }),
  );
  assert.deepEqual(
    seen.map(({ body }) => body.length).filter((bytes) => bytes > 0),
    [blob.length],
  );
});

function ecrApi(repositories: Set<string>, proxyEndpoint = `https://${ecrHost}`): Handler {
  return ({ operation, body, authorization }) => {
    const fail = (type: string) => ({ status: 400, json: { __type: type, message: "no" } });
    if (!/^AWS4-HMAC-SHA256 Credential=ann\/\d+\/eu-west-1\/ecr\//.test(authorization ?? "")) {
      return fail("UnrecognizedClientException");
    }
    const input = JSON.parse(body);
    if (operation === "GetAuthorizationToken") {
      return {
        json: { authorizationData: [{ authorizationToken: btoa("AWS:temporary"), proxyEndpoint }] },
      };
    }
    if (operation === "CreateRepository") repositories.add(input.repositoryName);
    if (operation === "BatchDeleteImage") {
      const failureCode = input.imageIds[0].imageTag === "v1" ? "ImageNotFound" : "KmsError";
      return { json: { failures: [{ failureCode, failureReason: failureCode }] } };
    }
    if (input.repositoryNames && !repositories.has(input.repositoryNames[0]))
      return fail("RepositoryNotFoundException");
    const index = Number(input.nextToken ?? 0);
    const nextToken = index + 1 < repositories.size ? String(index + 1) : undefined;
    return { json: { repositories: [{ repositoryName: [...repositories][index] }], nextToken } };
  };
}

test("ECR: a temporary password for the registry only, and the API for the rest", async (context) => {
  const api = "api.ecr.eu-west-1.amazonaws.com";
  const digest = computeDigest(Buffer.from("{}"));
  const password = basic("AWS", "temporary");
  for (const host of [ecrHost, api]) {
    const { client, seen } = await openStandIn(
      context,
      { type: "aws-ecr", url: `https://${host}`, credentials },
      {
        [`POST ${api}/`]: ecrApi(new Set(["old"])),
        [`GET ${ecrHost}/v2/`]: guarded(password, {}),
        [`GET ${ecrHost}/v2/acme/app/blobs/${digest}`]: guarded(password, {
          status: 307,
          headers: { location: "https://s3.test/layer" },
        }),
        "GET s3.test/layer": guarded(null, { json: {}, headers: { "content-length": "2" } }),
      },
    );
    const logins = () =>
      seen.filter(({ operation }) => operation === "GetAuthorizationToken").length;
    value(await client.ping());
    value(await client.prepareRepository(app));
    assert.deepEqual(value(await client.listRepositories("")), [app, "old"]);
    const { stream } = value(await client.repository(app).getBlob(digest));
    assert.equal(await text(stream), "{}");
    value(await client.deleteTag(app, v1));
    assert.match(failureOf(await client.deleteTag(app, tag("v2"))), /KmsError/);
    assert.equal(logins(), 1);
  }

  const target = { type: "aws-ecr", url: `https://${api}` } as const;
  const routes = { [`POST ${api}/`]: ecrApi(new Set(), "https://other.test") };
  const wrong = await openStandIn(
    context,
    { ...target, credentials: { ...credentials, username: "bob" } },
    routes,
  );
  assert.match(failureOf(await wrong.client.ping()), /^unauthorized: .*UnrecognizedClient/);
  const moved = await openStandIn(context, { ...target, credentials }, routes);
  await assert.rejects(moved.client.ping(), /outside ECR/);
  assert.deepEqual(lines(moved.seen), [`POST ${api}/`]);
  for (const host of [`${ecrHost}.other.test`, "api.ecr.s3-us-west-2.amazonaws.com"]) {
    assert.equal(parseEcrUrl(`https://${host}`), null);
  }
});

test("a registry that deletes only by digest loses one tag, or nothing", async (context) => {
  const v2 = "old.test/v2/acme/app";
  const mediaType = "application/vnd.oci.image.manifest.v1+json";
  for (const status of [202, 405]) {
    const routes: Record<string, Handler> = {
      [`DELETE ${v2}/manifests/v1`]: () => ({ status: 400 }),
      [`HEAD ${v2}/manifests/v1`]: () => ({ headers: { "content-type": mediaType } }),
      [`POST ${v2}/blobs/uploads/`]: () => ({ status: 202, headers: { location: "/v2/upload" } }),
      "PUT old.test/v2/upload": () => ({ status: 201 }),
      "PUT *": ({ body }) => {
        routes[`DELETE ${v2}/manifests/${computeDigest(Buffer.from(body))}`] = () => ({ status });
        return { status: 201 };
      },
    };
    const target = { type: "docker-registry", url: "https://old.test", credentials: null } as const;
    const { client, seen } = await openStandIn(context, target, routes);
    const deleted = await client.repository(app).deleteManifest({ type: "tag", tag: v1 });
    const isMoved = lines(seen).includes(`PUT ${v2}/manifests/v1`);
    assert.deepEqual([deleted.ok, isMoved], [status === 202, status === 202]);
    assert.match(lines(seen).at(-1) ?? "", /^DELETE .*sha256:/);
  }
});
