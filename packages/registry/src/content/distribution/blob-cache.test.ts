// The blob cache behind /v2/. The blob store counts its reads, and returns streams as S3 does.

import assert from "node:assert/strict";
import { parseRepositoryName, uncountedHeaders } from "@sampan/oci/model";
import { checkParts } from "@sampan/oci/testing";
import { streamBlobBody } from "../../base/blobs/body-stream.ts";
import { overriding } from "../../base/blobs/overriding.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { findBlob } from "../blobs/blob-links.ts";
import { type RegistryWorld, type WorldOptions, worldTest } from "./testing/registry-world.ts";

const parsed = parseRepositoryName("library/app");
assert.ok(parsed.ok);
const repository = parsed.value;
const layer = Buffer.from("the bytes of a layer");
let reads = 0;

function cached(signedUrl?: string): WorldOptions {
  return {
    blobCache: { memoryBytes: 1024 * 1024, disk: null },
    wrapBlobs: (blobs) =>
      overriding(blobs, {
        body: (location, range) => ({
          type: "stream",
          bytes: range.end - range.start,
          async open() {
            reads++;
            return streamBlobBody(blobs.body(location, range));
          },
          ...(signedUrl !== undefined && { signedUrl: async () => signedUrl }),
        }),
      }),
  };
}

/** Pushes and pulls the layer. */
async function warm(world: RegistryWorld) {
  const digest = await world.pushBlob(repository, layer);
  const path = `/v2/${repository}/blobs/${digest}`;
  await world.expect(200, "GET", path);
  reads = 0;
  return { digest, path };
}

worldTest("a cached blob is served only where its record is", cached(), async (world) => {
  const { digest, path } = await warm(world);
  assert.deepEqual((await world.expect(200, "GET", path)).body, layer);
  const part = await world.expect(206, "GET", path, { headers: { range: "bytes=4-8" } });
  assert.equal(part.body.toString(), "bytes");
  await world.expect(404, "GET", `/v2/library/other/blobs/${digest}`);
  await world.expect(202, "DELETE", path);
  await world.expect(404, "GET", path);
  await world.expect(404, "HEAD", path);
  assert.equal(reads, 0);
});

worldTest("replication reads the blob store, locally and from outside", cached(), async (world) => {
  const { digest, path } = await warm(world);
  await world.expect(200, "GET", path, { headers: uncountedHeaders });
  const local = await world.parts.localRepository(repository, "replication").getBlob(digest);
  assert.ok(local.ok);
  for await (const part of local.value.stream) assert.deepEqual(Buffer.from(part), layer);
  assert.equal(reads, 2);
});

worldTest("a push repairs a lost object although its bytes are cached", cached(), async (world) => {
  const { digest, path } = await warm(world);
  const locate = async () => {
    const found = await withSnapshot(world.store, (reader) => findBlob(reader, repository, digest));
    assert.ok(found !== null);
    return found.location;
  };
  await world.blobs.delete(await locate());
  assert.deepEqual((await world.expect(200, "GET", path)).body, layer);
  await world.expect(404, "HEAD", path, { headers: uncountedHeaders });
  await world.pushBlob(repository, layer);
  assert.equal((await world.blobs.stat(await locate()))?.bytes, layer.length);
});

worldTest(
  "redirects apply to small blobs too",
  cached("http://127.0.0.1/signed"),
  async (world) => {
    const digest = await world.pushBlob(repository, layer);
    reads = 0;
    const answer = await world.expect(307, "GET", `/v2/${repository}/blobs/${digest}`);
    assert.equal(answer.headers.location, "http://127.0.0.1/signed");
    assert.equal(reads, 0);
  },
);

worldTest(
  "only the ranges of Ollama are redirected",
  cached("http://127.0.0.1/signed"),
  async (world) => {
    const path = `/v2/${repository}/blobs/${await world.pushBlob(repository, layer)}`;
    const first = await world.expect(200, "GET", path, {
      headers: { "user-agent": "ollama/0.24.0" },
    });
    await world.expect(307, "GET", first.headers.location ?? "", {
      headers: { range: "bytes=0-2" },
    });
  },
);

worldTest("several ranges are not redirected", cached("http://127.0.0.1/signed"), async (world) => {
  const path = `/v2/${repository}/blobs/${await world.pushBlob(repository, layer)}`;
  await world.expect(307, "GET", path, { headers: { range: "bytes=0-2" } });
  const { headers, body } = await world.expect(206, "GET", path, {
    headers: { range: "bytes=0-2,4-8" },
  });
  assert.equal(checkParts(headers["content-type"], body, layer), "0-2,4-8");
});

worldTest("several ranges of a lost object get an error status", cached(), async (world) => {
  const digest = await world.pushBlob(repository, layer);
  for (const location of await world.blobs.list(null, 10)) await world.blobs.delete(location);
  const headers = { range: "bytes=0-2,4-8" };
  await world.expect(500, "GET", `/v2/${repository}/blobs/${digest}`, { headers });
});
