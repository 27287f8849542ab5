// `sampan artifact copy --estargz` against an in-memory registry. @sampan/oci tests the format.

import assert from "node:assert/strict";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import test, { type TestContext } from "node:test";
import { gunzipSync } from "node:zlib";
import { computeDigest, mediaTypes } from "@sampan/oci/model";
import {
  buildArtifact,
  buildImage,
  buildLayer,
  type Content,
  content,
  descriptorOf,
  type TestImage,
  tarFile,
} from "@sampan/oci/testing";
import { main } from "../main.ts";
import { createTestTerminal } from "../testing/terminal.ts";

/** All repositories share the content. The first download and upload of a layer break. */
async function startRegistry(context: TestContext, root: Content, images: readonly TestImage[]) {
  const all = [root, ...images.flatMap((image) => [image.manifest, image.config, ...image.layers])];
  const held = new Map<string, Content>(all.map((each) => [each.digest, each])).set("1", root);
  const requests: string[] = [];
  const broken = new Set<string>();
  const server = createServer(async (request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? "", "http://registry");
    const { method = "", headers } = request;
    const key = searchParams.get("digest") ?? pathname.slice(pathname.lastIndexOf("/") + 1);
    const bytes = await buffer(request);
    const found = held.get(key);
    const isLayer = (found?.bytes ?? bytes)[0] === 0x1f;
    if (isLayer && method !== "HEAD" && !broken.has(method)) {
      broken.add(method);
      return void request.socket.destroy();
    }
    requests.push(`${method} ${key}`);
    if (method === "POST") return void response.writeHead(202, { location: "/v2/upload" }).end();
    if (method === "PUT") {
      const stored = content(headers["content-type"] ?? "", bytes);
      held.set(key, stored).set(stored.digest, stored);
      return void response.writeHead(201).end();
    }
    if (found === undefined) return void response.writeHead(404).end();
    response.writeHead(200, {
      "content-type": found.mediaType,
      "content-length": found.bytes.length,
    });
    response.end(found.bytes);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  context.after(() => server.close());
  const name = `127.0.0.1:${(server.address() as AddressInfo).port}/app`;
  return {
    requests,
    bytesOf: (key: string): Buffer => Buffer.from(held.get(key)?.bytes ?? []),
    async copy(from: string, to: string, ...flags: string[]) {
      const terminal = createTestTerminal();
      const names = [`${name}:${from}`, `${name}:${to}`];
      const code = await main(["artifact", "copy", "--estargz", ...flags, ...names], terminal);
      return { code, out: terminal.output(), err: terminal.errors() };
    },
  };
}

function indexOf(manifests: readonly object[]): Content {
  const index = { schemaVersion: 2, mediaType: mediaTypes.ociIndex, manifests };
  return content(mediaTypes.ociIndex, Buffer.from(JSON.stringify(index)));
}

const shared = buildLayer([tarFile("a", "shared")]);
const odd = buildLayer([tarFile(".prefetch.landmark", "mine")]);
const amd64 = buildImage([shared]);
const arm64 = buildImage([shared, odd], { platform: { os: "linux", architecture: "arm64" } });
const attestation = buildArtifact("application/vnd.in-toto+json", odd, amd64.manifest);
const inner = indexOf([descriptorOf(amd64.manifest)]);
const index = indexOf([
  descriptorOf(inner),
  { ...descriptorOf(arm64.manifest), platform: arm64.platform },
  {
    ...descriptorOf(attestation.manifest),
    annotations: { "vnd.docker.reference.digest": arm64.manifest.digest },
  },
]);
const images = [amd64, arm64, attestation, { ...amd64, manifest: inner }];

test("a nested index is converted, its shared layer once, despite broken connections", async (context) => {
  const { copy, bytesOf, requests } = await startRegistry(context, index, images);
  const json = (key: string) => JSON.parse(bytesOf(key).toString());
  const done = await copy("1", "lazy", "--json");
  assert.equal(done.code, 0, done.err);
  const { digest, estargz } = JSON.parse(done.out);
  assert.equal(digest, computeDigest(bytesOf("lazy")));
  const kept = [{ digest: odd.digest, reason: '".prefetch.landmark" has a reserved name' }];
  assert.deepEqual(estargz, { sourceDigest: index.digest, converted: 1, kept });
  assert.match(done.err, /warning: layer sha256:\w+ was not converted: ".prefetch.landmark"/);
  assert.equal(requests.filter((request) => request === `GET ${shared.digest}`).length, 1);
  assert.ok(!requests.includes(`PUT ${attestation.manifest.digest}`));

  const [nested, second, ...rest] = json("lazy").manifests;
  assert.deepEqual([second.platform, rest], [arm64.platform, []]);
  const { config, layers } = json(second.digest);
  assert.deepEqual(json(json(nested.digest).manifests[0].digest).layers, [layers[0]]);
  assert.deepEqual(layers[1], descriptorOf(odd));
  const diffId = computeDigest(gunzipSync(bytesOf(layers[0].digest)));
  assert.deepEqual(json(config.digest).rootfs.diff_ids, [diffId, odd.diffId]);

  // A second conversion gives the same image.
  const again = await copy("lazy", "again", "--platform", "linux/arm64");
  assert.match(
    again.out,
    new RegExp(`digest +${second.digest}\n +eStargz +layers: 1 converted, 1 kept`),
  );
});

test("--referrers, an artifact and an invalid layer are refused before any write", async (context) => {
  const text = content(mediaTypes.ociLayer, Buffer.from("text ".repeat(200)));
  const invalid = buildImage([{ ...text, diffId: text.digest }]);
  for (const [image, flags, code, message] of [
    [amd64, ["--referrers"], 2, /--referrers cannot be used with --estargz/],
    [attestation, [], 1, /cannot convert sha256:\w+ to eStargz: it is not a container image/],
    [invalid, [], 1, /cannot convert layer sha256:\w+ to eStargz: the layer is not a tar archive/],
  ] as const) {
    const { copy, requests } = await startRegistry(context, image.manifest, [image]);
    const refused = await copy("1", "lazy", ...flags);
    assert.equal(refused.code, code);
    assert.match(refused.err, message);
    assert.ok(requests.every((request) => request.startsWith("GET")));
  }
});
