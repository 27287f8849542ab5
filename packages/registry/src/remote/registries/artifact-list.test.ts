// The push times and untagged artifacts that each provider's API adds to a tag list.

import assert from "node:assert/strict";
import test from "node:test";
import { computeDigest, type RepositoryName } from "@sampan/oci/model";
import { openStandIn } from "./testing/stand-in.ts";

const app = "acme/app" as RepositoryName;
const tagged = computeDigest(Buffer.from("tagged"));
const untagged = computeDigest(Buffer.from("untagged"));
const time = "2024-05-06T07:08:09.123456Z";
const pushedMs = Date.UTC(2024, 4, 6, 7, 8, 9, 123);
const credentials = { username: "user", password: "secret" };
const manifests = [
  { digest: tagged, tags: ["v1"] },
  { digest: untagged, tags: [] },
];
const expected = [
  { reference: "v1", digest: tagged, pushedMs, labels: [] },
  { reference: untagged, digest: untagged, pushedMs, labels: [] },
];

const providers = [
  {
    type: "harbor",
    host: "harbor.test",
    route: "harbor.test/api/v2.0/projects/acme/repositories/app/artifacts",
    json: [
      {
        digest: tagged,
        push_time: "2020-01-01T00:00:00Z",
        tags: [{ name: "v1", push_time: time }],
      },
      { digest: untagged, push_time: time, tags: null },
    ],
  },
  {
    type: "azure-acr",
    host: "a.azurecr.io",
    route: "a.azurecr.io/acr/v1/acme/app/_manifests",
    json: { manifests: manifests.map((each) => ({ ...each, createdTime: time })) },
  },
  {
    type: "github-ghcr",
    host: "ghcr.io",
    route: "api.github.com/users/acme/packages/container/app/versions",
    json: manifests.map(({ digest, tags }) => ({
      name: digest,
      created_at: time,
      metadata: { container: { tags } },
    })),
  },
  {
    type: "google-gcr",
    host: "eu-docker.pkg.dev",
    route: "eu-docker.pkg.dev/v2/acme/app/tags/list",
    json: {
      tags: ["v1"],
      manifest: Object.fromEntries(
        manifests.map(({ digest, tags }) => [digest, { tag: tags, timeUploadedMs: `${pushedMs}` }]),
      ),
    },
  },
] as const;

for (const { type, host, route, json } of providers) {
  test(`${type} lists untagged artifacts and push times`, async (t) => {
    const { client } = await openStandIn(
      t,
      { type, url: `https://${host}`, credentials },
      {
        [`GET ${host}/v2/acme/app/tags/list`]: { json: { tags: ["v1"] } },
        [`GET ${route}`]: { json },
      },
    );
    assert.deepEqual(await client.listArtifacts(app), { ok: true, value: expected });
  });
}

test("Docker Hub lists the push times of tags", async (t) => {
  const target = { type: "docker-hub", url: "https://hub.docker.com", credentials: null } as const;
  const { client } = await openStandIn(t, target, {
    "GET registry-1.docker.io/v2/acme/app/tags/list": { json: { tags: ["v1"] } },
    "GET hub.docker.com/v2/namespaces/acme/repositories/app/tags": {
      json: { results: [{ name: "v1", digest: tagged, tag_last_pushed: time }] },
    },
  });
  assert.deepEqual(await client.listArtifacts(app), { ok: true, value: expected.slice(0, 1) });
});

test("a refused API leaves the tags and a warning, unless labels are needed", async (t) => {
  const [{ type, host, route }] = providers;
  const { client } = await openStandIn(
    t,
    { type, url: `https://${host}`, credentials },
    {
      [`GET ${host}/v2/acme/app/tags/list`]: { json: { tags: ["v1"] } },
      [`GET ${route}`]: { status: 403 },
    },
  );
  const warnings: string[] = [];
  const listed = await client.listArtifacts(app, undefined, {
    warn: (text) => warnings.push(text),
  });
  assert.deepEqual(listed.ok && listed.value.map(({ reference }) => reference), ["v1"]);
  assert.match(warnings.join(), /untagged artifacts of acme\/app: .* 403/);
  assert.equal((await client.listArtifacts(app, undefined, { withLabels: true })).ok, false);
});

test("aws-ecr lists untagged artifacts and push times", async (t) => {
  const host = "123456789012.dkr.ecr.eu-west-1.amazonaws.com";
  const imageDetails = manifests.map(({ digest, tags }) => ({
    imageDigest: digest,
    imagePushedAt: pushedMs / 1_000,
    ...(tags.length === 0 ? {} : { imageTags: tags }),
  }));
  const authorizationData = [{ authorizationToken: "token", proxyEndpoint: `https://${host}` }];
  const { client } = await openStandIn(
    t,
    { type: "aws-ecr", url: `https://${host}`, credentials },
    {
      [`GET ${host}/v2/acme/app/tags/list`]: { json: { tags: ["v1"] } },
      "POST api.ecr.eu-west-1.amazonaws.com/": ({ operation }) => ({
        json: operation === "DescribeImages" ? { imageDetails } : { authorizationData },
      }),
    },
  );
  assert.deepEqual(await client.listArtifacts(app), { ok: true, value: expected });
});
