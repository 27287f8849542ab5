// What Harbor's scripts expect of /v2/ beyond the OCI specification.

import assert from "node:assert/strict";
import type { ProjectName } from "../../base/core/project-name.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { repository, value } from "../../base/meta/testing/meta-world.ts";
import { createImmutableRule } from "../immutability/immutable-tags.store.ts";
import { listTimedTags } from "../tags/tags.ts";
import { ociManifest, worldTest } from "./testing/registry-world.ts";

const manifests = "/v2/library/app/manifests";
const headers = { "content-type": ociManifest };

worldTest("an anonymous pull sets the pull time of its tag only", {}, async (world) => {
  const { digest, manifest } = await world.pushImage("library/app", "pulled", "one");
  await world.expect(201, "PUT", `${manifests}/unused`, { headers, body: manifest });
  const stop = new AbortController();
  const running = runLoops(world.env, [world.pulls.loop], stop.signal);
  await world.expect(200, "GET", `${manifests}/pulled`);
  await world.expect(200, "GET", `${manifests}/${digest}`);
  stop.abort();
  await running;
  const reader = await world.store.snapshot();
  const of = { digests: [digest], limit: 10 };
  const [tags = []] = await listTimedTags(reader, repository("library/app"), of);
  reader.release();
  const pulled = tags.filter(({ pulledMs }) => pulledMs !== null).map(({ tag }) => tag);
  assert.deepEqual(pulled, ["pulled"]);
});

worldTest("errors about an immutable tag contain Harbor's phrase", {}, async (world) => {
  const { digest } = await world.pushImage("library/app", "v1", "one");
  const other = await world.pushImage("library/app", "v2", "two");
  const every = { pattern: "**", excludes: false };
  const rule = { disabled: false, repositories: every, tags: every };
  const project = "library" as ProjectName;
  value(await createImmutableRule(world.store, { project, rule, actor: "admin", nowMs: 0 }));
  const responses = [
    await world.expect(412, "PUT", `${manifests}/v1`, { headers, body: other.manifest }),
    await world.expect(412, "DELETE", `${manifests}/v1`),
    await world.expect(412, "DELETE", `${manifests}/${digest}`),
  ];
  for (const { body } of responses) assert.match(body.toString(), /configured as immutable/);
});
