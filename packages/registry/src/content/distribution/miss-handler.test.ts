import assert from "node:assert/strict";
import { probeHeader } from "@sampan/oci/model";
import { condemnRepository } from "../features/projects/repository-deletion.store.ts";
import { by } from "../meta/testing/deletion-world.ts";
import { repository, value } from "../meta/testing/meta-world.ts";
import { worldTest } from "./testing/registry-world.ts";

worldTest("to a probe, a repository that is being deleted is absent", {}, async (world) => {
  const name = repository("library/app");
  const { digest } = await world.pushImage(name, "v1", "old");
  value(await condemnRepository(world.store, { repository: name, ...by }));
  await world.restart();
  const probe = { headers: { [probeHeader]: "true" } };
  const { headers } = await world.expect(404, "HEAD", `/v2/${name}/manifests/${digest}`, probe);
  assert.equal(headers[probeHeader], "absent");
});
