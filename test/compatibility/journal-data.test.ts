// Rebuilds the metadata of a released registry from the journal beside its blobs. The journal spans several
// starts, between which an image was deleted. In 0.5.0 a tag also moved. In 0.6.0, an image's label was
// replaced by another, and an image was purged. In 0.7.0, two images were blocked, and one of the blocks
// was undone.

import assert from "node:assert/strict";
import { rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { formatAddress } from "@sampan/server/config";
import { assertContains } from "./contains.ts";
import { type Fixture, openFixture } from "./fixture.ts";
import type { Expected as Expected050 } from "./registry-0.5.0.ts";
import type { Expected } from "./registry-0.6.0.ts";
import { blockedImage } from "./registry-0.7.0.ts";
import {
  adminPassword,
  assertContent,
  assertStatuses,
  assertViews,
  createClient,
  type Send,
} from "./registry-client.ts";
import { registryRole } from "./sandbox.ts";
import { sampan } from "./terminal.ts";

test("the journal of release 0.5.0 brings back its images, but not a deleted one", async (context) => {
  const send = await rebuild(await openFixture(context, "registry-0.5.0"), null);

  // That journal has no labels, so the rules that may depend on them wait.
  const queues: { job_type: string; hold?: string }[] = (
    await send("GET", "jobservice/queues")
  ).json();
  for (const name of ["RETENTION", "REPLICATION"]) {
    const queue = queues.find((it) => it.job_type === name);
    assert.match(queue?.hold ?? "", /on hold until `sampan store accept-loss`/, name);
  }
});

for (const [store, earlier] of [
  ["an empty store", null],
  ["an earlier copy of the store", "earlier-kv"],
] as const) {
  test(`the journal of release 0.6.0 applies its labels and its purge to ${store}`, async (context) => {
    const fixture = await openFixture(context, "registry-0.6.0");
    const { purged } = await fixture.read<Expected>("expected.json");
    const send = await rebuild(fixture, earlier);

    const image = await send("GET", "projects/team/repositories/app/artifacts/v1?with_label=true");
    const label = { name: "approved", description: "approved for production", color: "#00AB9A" };
    assertContains(image.json().labels, [{ ...label, scope: "p" }], "labels");
    assertContains((await send("GET", "labels?scope=g")).json(), [{ name: "candidate" }], "global");

    // A lost deletion that is not a purge would move the image to the recycle bin.
    assert.equal((await send("GET", purged)).status, 404);
    const bin = earlier === null ? [] : [{ tags: ["deleted"] }];
    assertContains((await send("GET", "projects/team/trash")).json(), bin, "bin");
  });
}

test("the journal of release 0.7.0 brings back a block, but not an undone one", async (context) => {
  const send = await rebuild(await openFixture(context, "registry-0.7.0"), null);
  await assertStatuses(send, { [blockedImage]: 451, "/v2/team/app/manifests/lifted": 200 });
  await assertViews(send, {
    "system/blocks": [{ image: "team/app:blocked", reason: "leaked-key" }],
  });
});

/**
 * Deletes the metadata, or replaces it with the archive's directory `earlier`. Checks the images after
 * the rebuild, and returns a client of the running registry.
 */
async function rebuild(fixture: Fixture, earlier: string | null): Promise<Send> {
  const { sandbox, path, createEnv, read, withClock } = fixture;
  const { content, binned, referrers, views } = await read<Expected050>("expected.json");
  const [data, masterKeyFile] = [join(path, "data"), join(path, "master.key")];
  await rm(join(data, "kv"), { recursive: true });
  if (earlier !== null) await rename(join(path, earlier), join(data, "kv"));
  const environment = {
    SAMPAN_ADMIN_PASSWORD: adminPassword,
    SAMPAN_MASTER_KEY_FILE: masterKeyFile,
  };
  await withClock(() => sampan(["store", "rebuild", "--yes", "--data", data], environment));

  const flags = { supernodeListen: "off", masterKeyFile };
  const { listen } = await sandbox.start(registryRole(createEnv(), data, flags));
  const send = createClient(`http://${formatAddress(listen)}`);
  await assertContent(send, content);
  await assertViews(send, { [referrers]: views[referrers] });
  assert.equal((await send("GET", binned[0][0])).status, 404);
  return send;
}
