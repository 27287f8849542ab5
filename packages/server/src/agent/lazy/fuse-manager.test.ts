// `npm run clients -- lazy-manager` runs the real programs. bbolt 1.4.3 wrote the database, with branch,
// overflow and inline pages. It has `layer-1` to `layer-200`, and its last transaction deleted `layer-201`.

import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readFile, rm, truncate, writeFile } from "node:fs/promises";
import { createServer } from "node:http2";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { Message } from "../grpc.ts";
import { mountMissingLayers } from "./fuse-manager.ts";
import { readSnapshotIds } from "./snapshot-ids.ts";

async function createRoot(context: TestContext) {
  const root = await mkdtemp(join(tmpdir(), "sampan-"));
  context.after(() => rm(root, { recursive: true }));
  const database = join(root, "snapshotter/metadata.db");
  const packed = new URL("../../../src/agent/lazy/testdata/metadata.db.gz", import.meta.url);
  await mkdir(join(root, "snapshotter"));
  await writeFile(database, gunzipSync(await readFile(packed)));
  return { root, database };
}

test("snapshot IDs come from the last transaction, and a damaged file is an error", async (context) => {
  const { database } = await createRoot(context);
  const ids = Array.from({ length: 200 }, (_, index) => [`layer-${index + 1}`, index + 1] as const);
  deepEqual(await readSnapshotIds(database), new Map(ids));
  await truncate(database, 8_192);
  await rejects(readSnapshotIds(database), { code: "io" });
  await writeFile(database, Buffer.alloc(8_192));
  await rejects(readSnapshotIds(database), /not a bbolt database/);
});

test("an unreadable image does not keep the others from being mounted", async (context) => {
  const { root } = await createRoot(context);
  const asked: string[] = [];
  const server = createServer(async (request, response) => {
    const mount = new Message((await buffer(request)).subarray(5));
    asked.push(mount.text(1));
    response
      .writeHead(200, { "grpc-status": mount.map(2).get("image") === "public" ? 0 : 2 })
      .end();
  });
  const socket = join(root, "s");
  await once(server.listen(socket), "listening");
  context.after(() => server.close());
  const layer = (id: number, parent: number, source: string | null) => ({
    name: `layer-${id}`,
    parent: `layer-${parent}`,
    source,
    labels: new Map([["image", source ?? ""]]),
  });
  const warnings: unknown[] = [];
  const log = { info() {}, warn: (_: string, fields?: object) => void warnings.push(fields) };
  await mountMissingLayers(log, { root, socket }, [
    layer(1, 0, "private"),
    layer(2, 1, "private"),
    layer(3, 0, "public"),
    layer(4, 3, "public"),
    layer(5, 4, null),
    layer(201, 0, "public"),
  ]);
  const directoryOf = (id: number) => join(root, `snapshotter/snapshots/${id}/fs`);
  deepEqual(asked.sort(), [1, 3, 4].map(directoryOf));
  equal(existsSync(directoryOf(2)), true);
  match(JSON.stringify(warnings), /"image":"private"/);
});
