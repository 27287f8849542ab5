// A running registry, with requests that are repeated while its store is unavailable.

import { ok } from "node:assert/strict";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { randomImage, seededRandom } from "@sampan/oci/testing";
import type { ApiHealthReport } from "@sampan/registry/schema";
import { type Call, createClient } from "../crash/registry/client.ts";
import { waitFor } from "../harness/wait.ts";
import { adminPassword, newFolder, spawnRegistry, type Variables } from "./registry-process.ts";

const repository = "/v2/library/app";
const random = seededRandom(1);

export async function startRegistry(t: TestContext, variables: Variables, blobs = newFolder()) {
  const data = newFolder();
  symlinkSync(blobs, join(data, "blobs"));
  const running = await spawnRegistry(t, data, { ...variables, SAMPAN_LOG_LEVEL: "info" });
  await running.ready();
  const url = `http://${running.listen}`;
  const client = createClient(url, adminPassword);
  t.after(() => client.close());
  async function send(call: Call, statuses = [200, 201]) {
    const what = `${call.method} ${call.path}`;
    const answer = await waitFor(what, () => client.send(call), {
      until: ({ status }) => status !== 503,
    });
    ok(statuses.includes(answer.status), `${what}: ${answer.body}\n${running.log()}`);
    return answer;
  }
  function post(path: string, json: object) {
    const headers = { "content-type": "application/json" };
    const body = Buffer.from(JSON.stringify(json));
    return send({ method: "POST", path: `/api/v2.0/${path}`, headers, body });
  }
  return {
    url,
    post,
    stop: running.stop,
    ready: running.ready,
    log: running.log,
    /** Returns the ID of the new object. */
    async create(path: string, json: object): Promise<number> {
      return Number(
        String((await post(path, json)).headers["location"])
          .split("/")
          .at(-1),
      );
    },
    /** Returns the digest of a new image. */
    async push(tag: string): Promise<string> {
      const { layers, config, manifest } = randomImage(random, { layers: 1, layerBytes: 10_000 });
      for (const { digest, bytes } of [...layers, config]) {
        const path = `${repository}/blobs/uploads/?digest=${digest}`;
        await send({ method: "POST", path, body: Buffer.from(bytes) });
      }
      const headers = { "content-type": manifest.mediaType };
      const path = `${repository}/manifests/${tag}`;
      await send({ method: "PUT", path, headers, body: Buffer.from(manifest.bytes) });
      return manifest.digest;
    },
    async resolve(tag: string): Promise<string | null> {
      const path = `${repository}/manifests/${tag}`;
      const { status, headers } = await send({ method: "HEAD", path }, [200, 404]);
      return status === 200 ? String(headers["docker-content-digest"]) : null;
    },
    async pull(tag: string): Promise<void> {
      await send({ method: "GET", path: `${repository}/manifests/${tag}` });
    },
    async get(path: string): Promise<unknown> {
      return JSON.parse(String((await send({ method: "GET", path: `/api/v2.0/${path}` })).body));
    },
    async findings(): Promise<string[]> {
      const { body } = await send({ method: "GET", path: "/api/v2.0/system/health?refresh=true" });
      return (JSON.parse(String(body)) as ApiHealthReport).findings.map(({ check }) => check);
    },
  };
}
