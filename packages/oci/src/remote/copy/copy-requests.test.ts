// The concurrency of a copy of many signed platforms: its order and its limits.

import assert from "node:assert/strict";
import test from "node:test";
import type { Digest, Reference } from "../../model/index.ts";
import { formatReference } from "../../model/index.ts";
import {
  buildArtifact,
  buildIndex,
  content,
  randomImage,
  seededRandom,
} from "../../testing/index.ts";
import type { ManifestContent } from "../distribution/manifests.ts";
import type { PushOptions } from "../distribution/push.ts";
import { referrersTag } from "../distribution/referrers.ts";
import { type BlobSource, bytesSource } from "../distribution/uploads.ts";
import type { RemoteRepository } from "../remote.ts";
import { byDigest, tag, withRemote } from "../testing/client.ts";
import { type TinyRegistryOptions, tinyRegistry } from "../testing/registry.ts";
import { copyArtifact } from "./copy.ts";
import { createSpareRequests, forEachRequest, spareRequestsMax } from "./copy-requests.ts";
import type { CopyTarget } from "./copy-target.ts";

const random = seededRandom(5);
const images = Array.from({ length: 24 }, () =>
  randomImage(random, { layers: 1, layerBytes: 900 }),
);
const signatures = images.map(({ manifest }, at) =>
  buildArtifact("application/x.signature", content("application/x", Buffer.from([at])), manifest),
);
const cosigned = images.map(({ manifest }) => ({
  name: `${referrersTag(manifest.digest)}.sig`,
  ...randomImage(random, { layers: 1, layerBytes: 10 }),
}));
const index = buildIndex(images).manifest;
const blobsAtOnce = 3;

interface Trace {
  /** `start NAME` and `end NAME` for each manifest that is pushed. */
  readonly puts: string[];
  /** The most concurrent calls of each method. */
  readonly most: Record<string, number>;
}

function traced(repository: RemoteRepository, { most, puts }: Trace): RemoteRepository {
  const running: Record<string, number> = {};
  const counted =
    <Args extends unknown[], Value>(name: string, call: (...args: Args) => Promise<Value>) =>
    (...args: Args): Promise<Value> => {
      running[name] = (running[name] ?? 0) + 1;
      most[name] = Math.max(most[name] ?? 0, running[name]);
      return call(...args).finally(() => {
        running[name] = (running[name] ?? 0) - 1;
      });
    };
  return {
    ...repository,
    getManifest: counted("getManifest", repository.getManifest),
    headManifest: counted("headManifest", repository.headManifest),
    headBlob: counted("blob", repository.headBlob),
    pushBlob: counted("blob", (digest: Digest, source: BlobSource, options?: PushOptions) => {
      const isLarge = source.bytes > (options?.chunkBytes ?? Infinity);
      const push = isLarge ? counted("large", repository.pushBlob) : repository.pushBlob;
      return push(digest, source, options);
    }),
    putManifest: counted("putManifest", (reference: Reference, manifest: ManifestContent) => {
      puts.push(`start ${formatReference(reference)}`);
      const put = repository.putManifest(reference, manifest);
      return put.finally(() => puts.push(`end ${formatReference(reference)}`));
    }),
  };
}

async function copy(wanted: Partial<CopyTarget>, registry: TinyRegistryOptions = {}) {
  const trace: Trace = { puts: [], most: {} };
  const spareRequests = createSpareRequests();
  const listed: Digest[] = [];
  let isCopied = false;
  await withRemote(tinyRegistry(), async ({ repository: source }) => {
    for (const { config, layers, manifest } of [...images, ...signatures, ...cosigned]) {
      for (const blob of [config, ...layers])
        await source.pushBlob(blob.digest, bytesSource(blob.bytes));
      await source.putManifest(byDigest(manifest.digest), manifest);
    }
    for (const { name, manifest } of cosigned) await source.putManifest(tag(name), manifest);
    await source.putManifest(tag("v"), index);
    await withRemote(tinyRegistry(registry), async ({ repository: target }) => {
      const from = { reference: tag("v"), platform: null, referrers: true, signal: undefined };
      const to = { reference: tag("v"), mountFrom: null, blobsAtOnce, spareRequests, ...wanted };
      const copied = await copyArtifact(
        { ...from, repository: traced(source, trace) },
        { ...to, repository: traced(target, trace) },
        { planned() {}, moved() {}, finished() {} },
      );
      isCopied = copied.ok;
      for (const { manifest } of images) {
        const found = await target.listReferrers(manifest.digest);
        if (found.ok) listed.push(...found.value.descriptors.map(({ digest }) => digest));
      }
    });
  });
  assert.ok(spareRequests.hasRoom(spareRequestsMax), "every permit is returned");
  return { ...trace, isCopied, listed };
}

for (const withoutReferrers of [false, true]) {
  const kind = withoutReferrers ? "without" : "with";
  test(`images follow their signatures, and the tag is last, ${kind} the referrers API`, async () => {
    const { isCopied, listed, most, puts } = await copy(
      { existing: "replace" },
      { withoutReferrers },
    );
    assert.ok(isCopied);
    assert.deepEqual(
      listed,
      signatures.map(({ manifest }) => manifest.digest),
    );
    const assertOrder = (first: string | undefined, second: string | undefined): void => {
      const end = puts.indexOf(`end ${first}`);
      assert.ok(end >= 0 && end < puts.indexOf(`start ${second}`), `${first} precedes ${second}`);
    };
    images.forEach(({ manifest }, at) => {
      assertOrder(signatures[at]?.manifest.digest, manifest.digest);
      assertOrder(cosigned[at]?.manifest.digest, cosigned[at]?.name);
      assertOrder(cosigned[at]?.name, manifest.digest);
    });
    assert.deepEqual(puts.slice(-2), ["start v", "end v"]);
    const limit = blobsAtOnce + spareRequestsMax;
    assert.deepEqual(most, {
      getManifest: limit,
      headManifest: limit,
      blob: limit,
      putManifest: limit,
    });
  });
}

test("blobs in several requests, or under a bandwidth limit, take no spare requests", async () => {
  const limiter = { throttle: (chunks) => chunks } as NonNullable<CopyTarget["limiter"]>;
  assert.equal((await copy({ limiter })).most["blob"], blobsAtOnce);
  assert.equal((await copy({ chunkBytes: 99 })).most["large"], blobsAtOnce);
});

test("after one refused manifest, neither its image nor the tag is pushed", async () => {
  const refused = signatures[7]?.manifest.digest ?? "";
  const { isCopied, puts } = await copy(
    {},
    { fault: ({ target }) => (target.endsWith(`/manifests/${refused}`) ? { status: 400 } : null) },
  );
  assert.ok(!isCopied);
  assert.ok(!puts.includes(`start ${images[7]?.manifest.digest}`) && !puts.includes("start v"));
});

test("copies share the spare requests, and one that finds none still has its own", async () => {
  const limits = { blobsAtOnce, spareRequests: createSpareRequests() };
  const { promise, resolve } = Promise.withResolvers<void>();
  let running = 0;
  const visit = async () => {
    running++;
    await promise;
    return { ok: true, value: null } as const;
  };
  const both = [forEachRequest(limits, images, visit), forEachRequest(limits, images, visit)];
  assert.equal(running, 2 * blobsAtOnce + spareRequestsMax);
  resolve();
  await Promise.all(both);
  assert.equal(running, 2 * images.length);
});
