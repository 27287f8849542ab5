import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { probeHeader } from "@sampan/oci/model";
import { buildArtifact, content } from "@sampan/oci/testing";
import { parseMirrorHost } from "../../base/settings/values/hosts.core.ts";
import { attachCopy } from "../../content/lazy-pull/testing/attach-copy.ts";
import { adminLogin } from "../proxy-cache/testing/proxy-world.ts";
import {
  inside,
  insideDigest,
  json,
  open,
  other,
  otherDigest,
  outside,
  outsideDigest,
} from "./testing/routing-world.ts";

test("a host has one name for all its spellings", () => {
  for (const [text, host] of [
    ["Registry-1.Docker.io:443", "docker.io"],
    ["https://hub.docker.com/", "docker.io"],
    ["r.example:8080", "r.example:8080"],
    ["docker.io.example", "docker.io.example"],
    ["r.example/path", null],
    ["", null],
  ] as const)
    equal(parseMirrorHost(text), host);
});

test("a mirror answers for its host only, with the permissions of its project", async (context) => {
  const { upstream, api, create, resolve, get, send, token, stored, addUser, flushPulls } =
    await open(context);
  upstream.add(outside, "v1");
  upstream.add(other, "v1", "library/nginx");
  for (const query of ["", "?ns=docker.io", "?ns=registry-1.docker.io"]) {
    for (const name of ["team/app", "hub/team/app"])
      equal(await resolve(name, `v1${query}`), outsideDigest);
    for (const name of ["nginx", "library/nginx"])
      equal(await resolve(name, `v1${query}`), otherDigest);
  }
  equal(await resolve("library/nginx", "v1?ns=quay.io"), 404);
  await stored("v1");
  await resolve("team/app");
  await flushPulls();
  match(
    (await api(200, "GET", "/projects/hub/repositories/team%252Fapp")).body.toString(),
    /"pull_count":[1-9]/,
  );

  upstream.contents.set(
    "team/app/tags/list",
    content("application/json", Buffer.from('{"tags":["v2"]}')),
  );
  const tags = await get("team/app", "tags/list?ns=docker.io&n=1");
  deepEqual(json(tags), { name: "team/app", tags: ["v1"] });
  equal(tags.headers["link"], '</v2/team/app/tags/list?ns=docker.io&n=1&last=v1>; rel="next"');

  await api(200, "PUT", "/projects/hub", { public: false });
  const ann = await addUser({ hub: { role_id: 1 } });
  equal(await resolve("library/nginx"), 401);
  equal(await resolve("team/app", "v1", ann), outsideDigest);
  const unscoped = await send(
    "GET",
    "/v2/team/app/manifests/v1",
    await token("library/x:pull", ann),
  );
  match(unscoped.headers["www-authenticate"] ?? "", /scope="repository:team\/app:pull"/);
  const headers = { authorization: ann, "content-type": "application/json" };
  for (const [mirror, status] of [
    [true, 200],
    [false, 403],
  ]) {
    equal(
      (await send("PUT", "/api/v2.0/projects/hub", { headers, body: JSON.stringify({ mirror }) }))
        .status,
      status,
    );
  }

  const second = { registry_id: 1, mirror_host: "docker.io" };
  await api(400, "PUT", "/projects/corp", { mirror: true });
  await create("second", second, 409);
  await api(200, "PUT", "/projects/hub", { mirror: false });
  equal(await resolve("library/nginx"), 404);
  await create("second", second);
  await api(200, "DELETE", "/projects/second");
  await create("third", second);
});

test("a mirror sends no overridden name upstream, even one that is unpushed or deleted", async (context) => {
  const { upstream, api, resolve, push, send, token } = await open(context);
  for (const name of ["library/nginx", "corp/app"]) upstream.add(outside, "v2", name);
  for (const [path, actions] of [
    ["manifests/v2", "pull,push"],
    [`blobs/${outside.config.digest}`, "pull"],
  ]) {
    equal(
      (
        await send(
          "HEAD",
          `/v2/library/nginx/${path}`,
          await token(`library/nginx:${actions}`, adminLogin),
        )
      ).status,
      404,
    );
  }
  for (const name of ["library/nginx", "corp"]) await api(200, "PUT", `/overrides?name=${name}`);
  await push("library/nginx", inside);
  equal(await resolve("library/nginx", "v1?ns=docker.io"), insideDigest);
  const expectMisses = async () => {
    for (const name of ["library/nginx", "nginx", "corp/app"])
      equal(await resolve(name, "v2?ns=docker.io", adminLogin), 404);
    equal(await resolve("corp/app", "v2"), 401);
  };
  await expectMisses();
  await api(404, "DELETE", "/reserved-names?name=corp");
  await api(200, "DELETE", "/projects/library/repositories/nginx");
  await api(200, "DELETE", "/projects/corp");
  await expectMisses();
  deepEqual(upstream.requests, []);
  for (const name of ["library/nginx", "corp"])
    await api(200, "DELETE", `/reserved-names?name=${name}`);
  for (const name of ["library/nginx", "corp/app"]) equal(await resolve(name, "v2"), outsideDigest);
});

test("a virtual project sends no name of a local member upstream, whatever the order", async (context) => {
  const { upstream, api, create, resolve, push, get, addUser } = await open(context);
  await api(200, "PUT", "/projects/hub", { mirror: false });
  await create("all", { virtual_members: ["hub", "corp"] });
  for (const name of ["app", "corp/app", "public"]) upstream.add(outside, "v1", name);
  for (const name of ["corp/app", "corp/mine"]) await push(name, inside);
  const ann = await addUser({ corp: { role_id: 3, repositories: ["mine"] } });
  for (const name of ["all/app", "all/corp/app"])
    equal(await resolve(name, "v1", adminLogin), insideDigest);
  equal(await resolve("all/app", "v2", adminLogin), 404);
  equal(await resolve("all/app"), 401);
  await api(200, "PUT", "/overrides?name=apart");
  for (const name of ["all/corp/new", "all/apart/app"])
    equal(await resolve(name, "v1", adminLogin), 404);
  equal(await resolve("all/mine", "v1", ann), insideDigest);
  for (const path of ["manifests/v1", "tags/list", `blobs/${inside.config.digest}`])
    equal((await get("all/app", path, ann)).status, 404);
  const hidden = (await get("all/app", "manifests/v1", ann)).body.toString();

  for (const name of ["app", "mine"])
    await api(200, "DELETE", `/projects/corp/repositories/${name}`);
  equal(await resolve("all/app", "v1", adminLogin), 404);
  await api(200, "DELETE", "/projects/corp");
  await create("corp");
  await push("corp/app", other);
  equal(await resolve("all/app", "v1", adminLogin), 404);
  deepEqual(json(await api(200, "GET", "/projects/all")).virtual_members, ["hub"]);
  deepEqual(upstream.requests, []);
  equal(
    (await get("all/none", "manifests/v1", ann)).body.toString(),
    hidden.replace("all/app", "all/none"),
  );
  equal(await resolve("all/public"), outsideDigest);
  await api(200, "PUT", "/projects/all", { public: false });
  equal(await resolve("all/public"), 401);
});

test("a virtual project serves TAG-esgz only for the image that it serves as TAG", async (context) => {
  const { store, create, resolve, push } = await open(context);
  await create("all", { virtual_members: ["corp", "library"] });
  await push("library/app", other);
  const copy = await attachCopy(store, "library/app", other.manifest);
  equal(await resolve("all/app", "v1-esgz", adminLogin), copy.digest);
  await push("corp/app", inside);
  equal(await resolve("all/app", "v1-esgz", adminLogin), 404);
});

test("piece hashes follow a name to the repository that has the blob", async (context) => {
  const { create, get, push, send, upstream } = await open(context);
  await push("corp/app", inside);
  const blob = content("application/octet-stream", Buffer.alloc(1024 * 1024));
  const statusOf = async (name: string, login?: string): Promise<number> => {
    const { status } = await get(name, `_sampan/pieces/${blob.digest}`, login);
    return status === 202 ? await statusOf(name, login) : status;
  };
  const asked = { headers: { authorization: adminLogin }, body: blob.bytes };
  await send("POST", `/v2/corp/app/blobs/uploads/?digest=${blob.digest}`, asked);
  await create("all", { virtual_members: ["library", "corp"] });
  deepEqual([await statusOf("all/app", adminLogin), await statusOf("all/app")], [200, 401]);
  // A mirror has hashes only for what it has cached.
  upstream.contents.set(`team/app/blobs/${blob.digest}`, blob);
  equal(await statusOf("team/app"), 404);
  equal((await get("team/app", `blobs/${blob.digest}`)).status, 200);
  while ((await statusOf("team/app")) === 404);
  equal(await statusOf("hub/team/app"), 200);
});

test("a virtual project merges its members, stops at a refusal and takes no changes", async (context) => {
  const { api, create, resolve, push, get, send } = await open(context);
  await create("all", { virtual_members: ["corp", "library"] });
  const sbom = buildArtifact(
    "application/spdx+json",
    content("text/plain", Buffer.from("x")),
    inside.manifest,
  );
  for (const tag of ["v1", "v3"]) await push("corp/app", inside, tag);
  for (const tag of ["v1", "v2"]) await push("library/app", other, tag);
  await push("corp/app", sbom, sbom.manifest.digest);
  equal(await resolve("all/app", "v1", adminLogin), insideDigest);
  equal(await resolve("all/app", "v2", adminLogin), otherDigest);
  const first = await get("all/app", "tags/list?n=2", adminLogin);
  deepEqual(json(first).tags, ["v1", "v2"]);
  equal(first.headers["link"], '</v2/all/app/tags/list?n=2&last=v2>; rel="next"');
  deepEqual(json(await get("all/app", "tags/list?n=2&last=v2", adminLogin)).tags, ["v3"]);
  equal(
    json(await get("all/app", `referrers/${insideDigest}`, adminLogin)).manifests[0].digest,
    sbom.manifest.digest,
  );
  deepEqual(json(await get("all/app", `referrers/${insideDigest}`)).manifests, []);
  deepEqual(json(await send("GET", "/api/v2.0/projects/all")).virtual_members, ["library"]);

  const policy = { metadata: { enable_content_trust_cosign: "true" } };
  await api(400, "PUT", "/projects/all", policy);
  await api(200, "PUT", "/projects/corp", policy);
  equal(await resolve("all/app", "v1", adminLogin), 412);
  await api(200, "PUT", "/projects/all", { virtual_members: ["library", "corp"] });
  equal(await resolve("all/app", "v1", adminLogin), otherDigest);
  await push("library/corp/app", other);
  equal(await resolve("all/corp/app", "v1", adminLogin), 412);

  for (const [method, path] of [
    ["POST", `blobs/uploads/?mount=${inside.config.digest}&from=corp/app`],
    ["PUT", "manifests/v1"],
    ["DELETE", "manifests/v1"],
  ] as const) {
    const refused = await send(method, `/v2/all/app/${path}`, {
      headers: { authorization: adminLogin },
    });
    match(`${refused.status} ${refused.body}`, /^403 .*it is a virtual project/);
  }
  await api(405, "POST", "/projects/all/repositories/app/artifacts?from=library/app:v1");
  for (const members of [["all"], ["none"], ["hub", "hub"]])
    await create("bad", { virtual_members: members }, 400);
  await api(400, "PUT", "/projects/corp", { virtual_members: ["hub"] });
});

test("while an upstream is down, a later member serves only the tags that it has cached", async (context) => {
  const { upstream, create, resolve, stored } = await open(context);
  await create("first", { registry_id: 1 });
  await create("all", { virtual_members: ["first", "hub"] });
  upstream.add(outside, "v1");
  await resolve("hub/team/app");
  await stored("v1");
  upstream.intercept = (_, response) => Boolean(response.writeHead(500).end());
  equal(await resolve("all/team/app"), outsideDigest);
  equal(await resolve("all/team/app", "v2"), 503);
  equal(upstream.requests.filter((request) => request.endsWith("/v2")).length, 1);
});

test("an upstream that refuses a cached name is not replaced by a later one", async (context) => {
  const { upstream, create, resolve, stored } = await open(context);
  await create("later", { registry_id: 1 });
  await create("all", { virtual_members: ["hub", "later"] });
  upstream.add(outside, "v1");
  await resolve("all/team/app");
  await stored("v1");
  upstream.intercept = (_, response) => Boolean(response.writeHead(403).end());
  for (const [name, asked] of [
    ["team/app", 1],
    ["team/unknown", 2],
  ] as const) {
    equal(await resolve(`all/${name}`, "v2"), 404);
    equal(
      upstream.requests.filter((request) => request.endsWith(`${name}/manifests/v2`)).length,
      asked,
    );
  }
});

for (const status of [401, 403]) {
  test(`a ${status} to an endpoint's login passes no name to a later upstream`, async (context) => {
    const { api, upstream, create, get, publish, resolve } = await open(context);
    const second = await open(context);
    const internal = second.upstream;
    const { url } = json(await second.api(200, "GET", "/registries/1"));
    const credential = { type: "basic", access_key: "robot", access_secret: "secret" };
    const endpoint = { name: "internal", type: "docker-registry", url, credential };
    await api(201, "POST", "/registries", endpoint);
    await create("internal", { registry_id: 2 });
    await create("all", { virtual_members: ["corp", "internal", "hub"] });
    for (const name of ["team/app", "vendor/db", "vendor/tool"]) publish(name, outside);
    equal(await resolve("all/vendor/db"), outsideDigest);

    internal.intercept = (request, response) =>
      request.includes("/manifests/") && Boolean(response.writeHead(status).end());
    equal(await resolve("all/team/app", "v1", adminLogin), 404);
    const { body } = await get("all/team/app", "manifests/v1", adminLogin);
    match(String(body), /update internal --proxy-filter/);
    // A repository of the private member gets the same response.
    equal(await resolve("all/team/app"), 401);
    equal(upstream.requests.filter((request) => request.includes("team/app")).length, 0);

    const setFilter = (proxy_cache_filter_pattern: string) =>
      api(200, "PUT", "/projects/internal", { metadata: { proxy_cache_filter_pattern } });
    await setFilter("team/**");
    equal(await resolve("all/vendor/tool"), outsideDigest);
  });
}

test("a mirror does not reveal the repositories of a private library", async (context) => {
  const { api, get, push } = await open(context);
  await api(200, "PUT", "/projects/library", { public: false });
  const paths = [
    "manifests/v1",
    "manifests/sha256-0.sig",
    "tags/list",
    `referrers/${insideDigest}`,
  ];
  const probe = () =>
    Promise.all(paths.map(async (path) => String((await get("library/secret", path)).body)));
  const before = await probe();
  await api(200, "PUT", "/overrides?name=library/secret");
  await push("library/secret", inside);
  deepEqual(await probe(), before);
});

test("a probe finds an image that is not cached, and none of a private member", async (context) => {
  const { api, create, push, send, token, upstream } = await open(context);
  await create("all", { virtual_members: ["corp", "hub"] });
  await push("corp/team/own", inside);
  upstream.add(outside, "v1");
  const probe = async (name: string, digest: unknown) => {
    const headers = { ...(await token(`${name}:pull`)).headers, [probeHeader]: "true" };
    return (await send("HEAD", `/v2/${name}/manifests/${digest}`, { headers })).status;
  };
  equal(await probe("all/team/app", outsideDigest), 200);
  equal(await probe("all/team/app", otherDigest), 401);
  for (const digest of [insideDigest, otherDigest]) equal(await probe("all/team/own", digest), 401);
  await api(200, "PUT", "/projects/hub", { public: false });
  equal(await probe("all/team/app", outsideDigest), 401);
  await api(200, "PUT", "/projects/hub", { public: true });
  upstream.intercept = (_, response) => Boolean(response.writeHead(500).end());
  equal(await probe("all/team/app", insideDigest), 401);
});

test("the 404 to a probe says whether the image is absent or its upstream has failed", async (context) => {
  const { api, create, push, send, token, upstream } = await open(context);
  await push("corp/team/own", inside);
  await api(200, "PUT", "/projects/corp", { public: true });
  const missOf = async (name: string) => {
    const headers = { ...(await token(`${name}:pull`)).headers, [probeHeader]: "true" };
    const reply = await send("HEAD", `/v2/${name}/manifests/${otherDigest}`, { headers });
    equal(reply.status, 404);
    return reply.headers[probeHeader];
  };
  await create("all", { virtual_members: ["corp", "hub"], public: true });
  await create("local", { virtual_members: ["corp"], public: true });
  equal(await missOf("corp/team/own"), "absent");
  equal(await missOf("local/team/own"), "absent");
  equal(await missOf("all/team/app"), undefined);
  equal(await missOf("hub/team/app"), undefined);
  upstream.intercept = (_, response) => Boolean(response.writeHead(500).end());
  equal(await missOf("hub/team/app"), "upstream-failed");
  equal(await missOf("all/team/app"), "upstream-failed");
});

test("a virtual project refuses rules that would have no effect, and says why", async (context) => {
  const { api, create } = await open(context);
  await create("all", { virtual_members: ["corp"] });
  const ref = json(await api(200, "GET", "/projects/all")).project_id;
  const id = json(await api(200, "GET", "/projects/hub")).registry_id;
  const any = (decoration: string) => [{ kind: "doublestar", decoration, pattern: "**" }];
  const rule = {
    tag_selectors: any("matches"),
    scope_selectors: { repository: any("repoMatches") },
  };
  for (const [path, body] of Object.entries({
    "/projects/all/immutabletagrules": rule,
    "/projects/all/preheat/policies": { name: "releases" },
    "/retentions": { scope: { ref }, rules: [{ ...rule, action: "retain", template: "always" }] },
    "/replication/policies": {
      name: "in",
      src_registry: { id },
      dest_namespace: "all",
      enabled: true,
    },
  })) {
    match(String((await api(400, "POST", path, body)).body), /all is (a )?virtual/);
  }
  const missing = await api(404, "GET", "/projects/all/repositories/app/artifacts");
  match(String(missing.body), /use one of its members/);
});

test("oras-py gets the 403 after which it replaces its token, and no wider token", async (context) => {
  const { api, send, addUser, skip } = await open(context);
  const ann = await addUser({ corp: { role_id: 2 } });
  const issue = async (actions: string, client: string) => {
    const headers = { authorization: ann, "user-agent": client };
    const path = `/service/token?scope=repository:corp/app:${actions}`;
    return `Bearer ${json(await send("GET", path, { headers })).token}`;
  };
  const upload = async (authorization: string, client = "python-requests/2.32.3") => {
    const { status, headers } = await send("POST", "/v2/corp/app/blobs/uploads/", {
      headers: { authorization, "user-agent": client },
    });
    return [status, /:pull,push"(?:,error=")?(\w*)/.exec(headers["www-authenticate"] ?? "")?.[1]];
  };
  const pull = await issue("pull", "oras-py");
  deepEqual(await upload(pull), [403, "insufficient_scope"]);
  deepEqual(await upload(pull, "sampan/0.3.0"), [401, "insufficient_scope"]);
  deepEqual(await upload(await issue("pull", "python-requests/2.32.3")), [
    401,
    "insufficient_scope",
  ]);
  const push = await issue("pull,push", "oras-py");
  deepEqual(await upload(push), [202, undefined]);
  await api(200, "PUT", "/configurations", { read_only: true });
  deepEqual(await upload(push), [403, ""]);
  skip(3_600_000);
  deepEqual(await upload(push), [403, "invalid_token"]);
});

test("Ollama downloads what an anonymous client may pull, under any of its names", async (context) => {
  const { upstream, api, create, push, send, skip } = await open(context);
  upstream.add(outside, "v1");
  await create("open");
  await create("all", { virtual_members: ["open", "corp"] });
  await push("open/tiny", inside);
  await push("corp/secret", other);
  const signature = `${"A".repeat(68)}:${"B".repeat(86)}==`;
  const asOllama = async (name: string) => {
    const issued = await send("GET", `/service/token?scope=repository:${name}:pull,push`, {
      headers: { authorization: signature },
    });
    return {
      headers: { authorization: `Bearer ${json(issued).token}`, "user-agent": "ollama/0.24.0" },
    };
  };
  const range = { headers: { range: "bytes=1-4" } };
  const locations: string[] = [];
  for (const [name, { config }] of [
    ["open/tiny", inside],
    ["all/tiny", inside],
    ["hub/team/app", outside],
    ["team/app", outside],
  ] as const) {
    const path = `/v2/${name}/blobs/${config.digest}`;
    const { location = "" } = (await send("GET", path, await asOllama(name))).headers;
    const { status, body, headers } = await send("GET", location, range);
    deepEqual([status, body], [206, Buffer.from(config.bytes.subarray(1, 5))], name);
    match(headers["cache-control"] ?? "", /^private/);
    equal((await send("GET", path, range)).status, 401);
    locations.push(location);
  }

  for (const name of ["corp/secret", "all/secret"]) {
    const denied = await send("GET", `/v2/${name}/manifests/v1`, await asOllama(name));
    equal(denied.status, 403);
    match(denied.body.toString(), /it is private or does not exist, and Ollama cannot log in/);
    const blob = await send("GET", `/v2/${name}/blobs/${other.config.digest}?client=ollama`);
    equal(blob.status, 401);
  }
  const ollama = await asOllama("open/tiny");
  const pushed = await send("POST", "/v2/open/tiny/blobs/uploads/", ollama);
  match(pushed.body.toString(), /cannot push to open\/tiny: Ollama cannot log in/);
  equal((await send("DELETE", locations[0] ?? "")).status, 401);
  equal((await send("GET", "/v2/open/tiny/manifests/v1?client=ollama")).status, 401);
  const signed = { headers: { authorization: signature } };
  equal((await send("GET", "/api/v2.0/projects", signed)).status, 401);
  // An expired token still gets the challenge.
  skip(3_600_000);
  equal((await send("GET", "/v2/open/tiny/manifests/v1", ollama)).status, 401);

  for (const project of ["open", "hub"])
    await api(200, "PUT", `/projects/${project}`, { public: false });
  for (const location of locations)
    equal((await send("GET", location, range)).status, 401, location);
});

test("a virtual project refuses a blocked image, and asks no later member", async (context) => {
  const { api, create, resolve, push } = await open(context);
  await create("all", { virtual_members: ["corp", "library"] });
  await push("corp/app", inside);
  await push("library/app", other);
  await api(201, "POST", "/system/blocks", { image: "corp/app:v1", reason: "bad" });
  for (const reference of ["v1", inside.manifest.digest])
    equal(await resolve("all/app", reference, adminLogin), 451);
  equal(await resolve("library/app"), other.manifest.digest);
});
