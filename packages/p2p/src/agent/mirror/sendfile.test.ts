// Pulls from an agent whose cache is on disk, so that they go by `sendfile`.

import { equal, ok, rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtemp, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { IoError } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { sendfileAddon } from "@sampan/env/sendfile";
import { openFilePieces } from "../../pieces/files.ts";
import { createMemorySource } from "../../source/index.ts";
import { Download } from "../downloads/download.ts";
import { get, startAgent } from "../testing/node.ts";
import { MiB } from "../testing/parts.ts";

const onLinux = { skip: process.platform !== "linux" && "needs Linux" };
const content = Buffer.alloc(6 * MiB, randomBytes(100_003));

async function cached(t: TestContext) {
  const addon = sendfileAddon();
  ok(addon !== null, "the sendfile addon is missing; run `npm run build`");
  const directory = await mkdtemp(join(tmpdir(), "sendfile-"));
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const store = await openFilePieces(env, { directory, bytesMax: 64 * MiB });
  const source = createMemorySource();
  const digest = source.putBlob("library/app", content);
  const { url } = await startAgent(t, source, undefined, { store });
  t.after(() => store.close().finally(() => rm(directory, { recursive: true })));
  const blob = `${url}/v2/library/app/blobs/${digest}?ns=registry.example`;
  ok((await get(blob)).body.equals(content));
  const { sendFile } = addon;
  const { mock } = t.mock.method(addon, "sendFile");
  const afterFirstCall = (work: () => Promise<unknown>): void =>
    mock.mockImplementationOnce((target, file, start) =>
      sendFile(target, file, start, MiB).finally(work),
    );
  const damage = async (position: number): Promise<void> => {
    const file = await open(join(directory, `${digest.replace(":", "-")}.data`), "r+");
    await file.write("damaged bytes", position);
    // File times are coarse.
    await file.utimes(1, 1);
    await file.close();
  };
  return { blob, mock, afterFirstCall, damage };
}

test("a resumed pull goes by sendfile, and a closed range is copied", onLinux, async (t) => {
  const { blob, mock } = await cached(t);
  const closed = await get(blob, { headers: { range: "bytes=5-999999" } });
  ok(closed.body.equals(content.subarray(5, 1_000_000)));
  equal(mock.callCount(), 0);
  ok((await get(blob, { headers: { range: "bytes=77-" } })).body.equals(content.subarray(77)));
  ok(Number(await mock.calls[0]?.result) > 0);
});

test("damage ahead of a response is repaired", onLinux, async (t) => {
  const { blob, afterFirstCall, damage } = await cached(t);
  afterFirstCall(() => damage(5 * MiB));
  ok((await get(blob)).body.equals(content));
});

for (const isRepaired of [false, true]) {
  const even = isRepaired ? ", even after its repair" : "";
  test(`damage to bytes in the socket cuts the response short${even}`, onLinux, async (t) => {
    const { blob, afterFirstCall, damage } = await cached(t);
    afterFirstCall(() => damage(20_000).then(() => (isRepaired ? get(blob) : null)));
    await rejects(get(blob));
    ok((await get(blob)).body.equals(content));
  });
}

test("if the cache fails, the registry supplies what sendfile has not sent", onLinux, async (t) => {
  const { blob, afterFirstCall } = await cached(t);
  const read = t.mock.method(Download.prototype, "read").mock;
  const fail = () => Promise.reject(new IoError("io", "the disk has failed"));
  afterFirstCall(async () => read.mockImplementation(fail));
  ok((await get(blob)).body.equals(content));
  equal(read.callCount(), 2);
});
