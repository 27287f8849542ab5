// The sorts and filters that clean-up scripts use, on artifacts, tags and repositories.

import assert from "node:assert/strict";
import { mediaTypes } from "@sampan/oci/model";
import { scanBatch } from "../../access/api/listing.ts";
import { type Api, check } from "../../access/api/testing/api-world.ts";
import { app, pushContent, pushJson } from "../../access/api/testing/content.ts";
import {
  pushImage,
  repository,
  tag,
  testImage,
  value,
} from "../../base/meta/testing/meta-world.ts";
import { addPulls } from "../pulls/pulls.store.ts";

const project = "/api/v2.0/projects/library";
const artifacts = `${project}/repositories/app/artifacts`;
const january = (day: number): number => Date.UTC(2026, 0, day);
const config = (bytes: string) => ({ mediaType: mediaTypes.ociConfig, bytes });

interface Named {
  readonly name?: string;
  readonly tags?: readonly Named[] | null;
}

/** Checks the names, or the first tags, that each query returns. */
async function expect({ call }: Api, path: string, table: Record<string, string>): Promise<void> {
  for (const [query, names] of Object.entries(table)) {
    const { status, json, text } = await call(`GET ${path}?${query}`);
    assert.equal(status, 200, `${query}: ${text}`);
    const found = json.map((each: Named) => each.name ?? each.tags?.[0]?.name ?? "untagged");
    assert.equal(found.join(" "), names, query);
  }
}

check("artifacts and tags are sorted and filtered by pull time and size", async (api) => {
  const old = await pushContent(api, { config: config("{}") }, ["old", "Other"]);
  const recent = await pushContent(api, { config: config("{}".padEnd(500)) }, ["recent"]);
  await pushContent(api, { config: config("{}".padEnd(5_000)) }, ["never"]);
  const pulledMs = new Map([
    [old.digest, january(1)],
    [recent.digest, january(20)],
  ]);
  const tags = new Map([[tag("old"), { digest: old.digest, pulledMs: january(1) }]]);
  value(await addPulls(api.store, [{ repository: app, count: 2, pulledMs, tags }]));
  const common = {
    "sort=-pull_time": "recent Other never",
    "sort=pull_time&page=2&page_size=2": "recent",
    "sort=-size": "never recent Other",
    "q=pull_time=[~2026-01-10T00:00:00]": "Other",
    "q=size__gt=600,pull_time__gte=2026-01-01": "recent",
    "q=push_time=[2020-01-01T00:00:00~]&sort=size": "Other recent never",
    "q=push_time=[~2020-01-01T00:00:00]": "",
    "q=tags=~OLD": "",
    "q=tags=~e,tags=old": "Other",
    "q=tags=(old Other)": "Other",
    "q=tags=(old recent)": "",
    [`q=digest=${recent.digest}`]: "recent",
  };
  const encoded = Object.entries(common).map(([query, names]) => [query.replace(" ", "+"), names]);
  await expect(api, artifacts, Object.fromEntries(encoded));
  await expect(api, `${project}/artifacts`, Object.fromEntries(encoded));
  await expect(api, `${artifacts}/old/tags`, {
    "sort=-pull_time": "old Other",
    "q=pull_time=[2026-01-01~]": "old",
    "q=name=~oTH": "Other",
  });
  const { json } = await api.call(`GET ${artifacts}/old`);
  const times = json.tags.map((each: { pull_time?: string }) => each.pull_time);
  assert.deepEqual(times, ["0001-01-01T00:00:00.000Z", "2026-01-01T00:00:00.000Z"]);
});

check("a filter finds the children of an index only with base=*, and no accessory", async (api) => {
  const child = await pushContent(api, { config: config("{}") });
  const subject = await pushJson(api, mediaTypes.ociIndex, { manifests: [child] }, ["index"]);
  await pushContent(api, { config: config("{}"), more: { subject, artifactType: "text/a" } });
  await expect(api, artifacts, {
    "q=tags=nil": "",
    "sort=size": "index",
    "q=base=*,tags=nil": "untagged",
    [`q=digest=${child.digest}`]: "",
  });
});

check("a filter sees all artifacts and tags of a repository longer than a batch", async (api) => {
  const count = scanBatch + 20;
  for (let index = 0; index < count; index += 1) {
    const tags = index % 500 === 0 ? [] : [`a${index}`, `b${index}`];
    await pushJson(
      api,
      mediaTypes.ociIndex,
      { manifests: [], annotations: { index: `${index}` } },
      tags,
    );
  }
  const totals = { "tags=nil": 3, "tags=*": count - 3, "tags=~b": count - 3, "tags=a7": 1 };
  for (const [q, total] of Object.entries(totals)) {
    const { headers } = await api.call(`GET ${artifacts}?q=${q}`);
    assert.equal(headers.get("x-total-count"), String(total), q);
  }
});

check("repositories are sorted and filtered by their counts and descriptions", async (api) => {
  for (const [name, count] of Object.entries({ a: 10, b: 9, c: 100 })) {
    const own = repository(`library/${name}`);
    await pushImage(api.store, own, testImage(name));
    value(await addPulls(api.store, [{ repository: own, count, pulledMs: new Map() }]));
  }
  await pushImage(api.store, repository("library/b"), testImage("second"));
  await api.call(`PUT ${project}/repositories/a`, { body: { description: "Deprecated" } });
  const table = {
    "sort=-pull_count": "library/c library/a library/b",
    "sort=-artifact_count,-name": "library/b library/c library/a",
    "q=pull_count=[~10]": "library/a library/b",
    "q=description=~deprecated": "library/a",
    "q=name=~RY/B&sort=-update_time": "library/b",
    "q=update_time=[~2020-01-01]": "",
    "q=project_id=1,pull_count__gt=10": "library/c",
  };
  await expect(api, `${project}/repositories`, table);
  await expect(api, "/api/v2.0/repositories", table);
});
