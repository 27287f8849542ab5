// Lists from a server that pages without end or returns invalid names.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ok } from "@sampan/env";
import { computeDigest, mediaTypes } from "../../model/index.ts";
import { createHttpClient } from "../http-client.ts";
import { createJsonApi } from "../json-api.ts";
import { json, stallMs, stillEnv, withRemote } from "../testing/client.ts";
import type { Handler } from "../testing/server.ts";
import { BoundedList } from "./lists-limit.ts";

/** Returns the same page for ever, each time with a new link. */
function endless(page: unknown): Handler {
  const answer = json(page);
  let count = 0;
  return () => ({ ...answer, headers: { link: `<?page=${++count}>; rel="next"` } });
}

test("an endless list fails at the page that exceeds the limit", async () => {
  const names = Array<string>(350_000).fill("a");
  const tooMany = { code: "too-large", message: /more than 1000000 entries/ };
  await withRemote(endless({ tags: names, repositories: names }), async (bench) => {
    await assert.rejects(bench.repository.listTags(), tooMany);
    await assert.rejects(bench.remote.listRepositories(), tooMany);

    const env = stillEnv();
    const origin = bench.server.url;
    const http = createHttpClient(env, { registry: origin, stallMs, connectionsMax: 1 });
    const authorization = { header: async () => ok(null), challenged: async () => ok(null) };
    let pages = 0;
    const items = () => {
      pages += 1;
      return names;
    };
    const api = createJsonApi(env, { http, authorization }, { origin });
    await assert.rejects(api.list({ path: "/api", signal: undefined, items }), tooMany);
    http.close();
    assert.equal(pages, 3);
  });
});

test("a list of referrers with large annotations is limited by its size", async () => {
  const digest = computeDigest(Buffer.from("{}"));
  const annotations = { large: "x".repeat(3_000_000) };
  const manifests = [{ mediaType: mediaTypes.ociManifest, digest, size: 2, annotations }];
  const index = { schemaVersion: 2, mediaType: mediaTypes.ociIndex, manifests };
  await withRemote(endless(index), async ({ repository }) => {
    await assert.rejects(repository.listReferrers(digest), /more than 33554432 bytes/);
  });
});

test("empty pages count towards the limit on pages", () => {
  const list = new BoundedList("a list", { pagesMax: 1 });
  list.addPage([]);
  assert.throws(() => list.addPage([]), /cannot read a list: it has more than 1 pages/);
});

test("invalid names are skipped and logged", async () => {
  const still = stillEnv();
  const warnings: string[] = [];
  const log = Object.create(still.log);
  log.warn = (message: string, fields: object) =>
    warnings.push(`${message} ${Object.values(fields)}`);
  const names = ["a", "../a", null, "b"];
  await withRemote(
    () => json({ tags: names, repositories: names }),
    async ({ remote, repository }) => {
      assert.deepEqual(await repository.listTags(), ok(["a", "b"]));
      assert.deepEqual(await remote.listRepositories(), ok(["a", "b"]));
    },
    { env: { ...still, log } },
  );
  assert.match(
    warnings[0] ?? "",
    /^skipped invalid names in the tag list of .*library\/a 2,.*\.\.\/a/,
  );
  assert.match(warnings[1] ?? "", /^skipped invalid names in the catalog of /);
});
