// Deletes the metadata of a registry of release 0.5.0, and rebuilds it from the journal beside its blobs.
// The journal spans several starts, between which a tag moved and an image was deleted.

import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { formatAddress } from "@sampan/server/config";
import { openFixture } from "./fixture.ts";
import type { Expected } from "./registry-0.5.0.ts";
import { adminPassword, assertContent, assertViews, createClient } from "./registry-client.ts";
import { registryRole } from "./sandbox.ts";
import { sampan } from "./terminal.ts";

test("the journal of release 0.5.0 brings back its images, but not a deleted one", async (context) => {
  const { sandbox, path, createEnv, read, withClock } = await openFixture(
    context,
    "registry-0.5.0",
  );
  const { content, binned, referrers, views } = await read<Expected>("expected.json");
  const data = join(path, "data");
  await rm(join(data, "kv"), { recursive: true });
  await withClock(() =>
    sampan(["store", "rebuild", "--yes", "--data", data], { SAMPAN_ADMIN_PASSWORD: adminPassword }),
  );

  const flags = { supernodeListen: "off" };
  const { listen } = await sandbox.start(registryRole(createEnv(), data, flags));
  const send = createClient(`http://${formatAddress(listen)}`);
  await assertContent(send, content);
  await assertViews(send, { [referrers]: views[referrers] });
  assert.equal((await send("GET", binned[0][0])).status, 404);

  // That journal has no labels, so the rules that may depend on them wait.
  const queues: { job_type: string; hold?: string }[] = (
    await send("GET", "jobservice/queues")
  ).json();
  for (const name of ["RETENTION", "REPLICATION"]) {
    const queue = queues.find((it) => it.job_type === name);
    assert.match(queue?.hold ?? "", /on hold until `sampan store accept-loss`/, name);
  }
});
