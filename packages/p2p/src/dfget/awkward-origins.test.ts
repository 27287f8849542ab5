import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import type { RequestListener } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { ok } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { fileAt } from "../files/conformance.ts";
import { createOriginSource } from "../files/origin-source.ts";
import { awkwardOrigins, handlerOf, send } from "../files/testing/awkward-origins.ts";
import { serveHttp } from "../files/testing/served-files.ts";
import { downloadFile } from "./download.ts";
import { bytesIn, planSegments, type Span } from "./ranges.ts";

const real = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
/** No timeout fires, so a busy machine cannot make a first response expire. */
const env = { ...real, clock: { ...real.clock, timer: () => ({ cancel() {} }) } };
/** Large enough for two connections. */
const content = randomBytes(4 * 1024 * 1024 + 5_000);

async function download(t: TestContext, handle: RequestListener): Promise<Buffer> {
  const folder = await mkdtemp(join(tmpdir(), "sampan-origins-"));
  t.after(() => rm(folder, { recursive: true, force: true }));
  const source = createOriginSource(env, { hosts: null, stallMs: 60_000, connectionsMax: 4 });
  t.after(() => source.close());
  const all = {
    route: { source, connections: 4 },
    fallback: null,
    acquireLock: async () => ok({ release: async () => {} }),
    throttle: async () => {},
    file: fileAt(`${await serveHttp(t, handle)}/file`),
    output: join(folder, "file"),
    overwrite: false,
    digest: null,
    timeoutMs: null,
    observer: { started() {}, received() {}, notice() {} },
  };
  await downloadFile(env, all, all, new AbortController().signal);
  return await readFile(all.output);
}

for (const [name, origin] of Object.entries(awkwardOrigins)) {
  test(`a file is downloaded from a server that ${name}`, async (t) => {
    for (const expected of [content, Buffer.alloc(0)]) {
      assert.ok((await download(t, handlerOf(origin, expected))).equals(expected));
    }
  });
}

test("a large download needs no request after its first ones, also if it resumes", () => {
  const bytes = 100e9;
  const cases: Span[][] = [[], [[0, 1e9]], [[40e9, 41e9]]];
  for (const done of cases) {
    const segments = planSegments(done, bytes, 4);
    assert.deepEqual([segments.length, bytesIn(segments)], [4, bytes - bytesIn(done)]);
  }
});

test("servers with different content, and a file that is replaced, are never mixed", async (t) => {
  const versions = [content, Buffer.alloc(content.length)];
  const choices = [(n: number) => n % 2, (n: number) => Math.min(n, 1)];
  for (const [expected, choose] of choices.entries()) {
    const handle = handlerOf((visit) => {
      const version = choose(visit.count);
      send({ ...visit, content: versions[version] ?? content }, { etag: `"${version}"` });
    }, content);
    assert.ok(versions[expected]?.equals(await download(t, handle)));
  }
});
