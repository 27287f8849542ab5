import assert from "node:assert/strict";
import { probeHeader } from "@sampan/oci/model";
import { by } from "../../base/meta/testing/deletion-world.ts";
import { repository, value } from "../../base/meta/testing/meta-world.ts";
import { condemnRepository } from "../repositories/repository-deletion.store.ts";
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
