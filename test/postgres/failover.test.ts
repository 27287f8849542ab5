// A registry through the failover of a real primary to an asynchronous standby.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { startPostgres, startRelay } from "@sampan/kv/postgres/testing";
import { waitFor } from "../harness/wait.ts";
import { adminPassword, newFolder, sampan, spawnRegistry } from "./registry-process.ts";

const skip = process.env["SAMPAN_TEST_POSTGRES"] !== "1" && "needs npm run postgres";

test("a registry restarts after a failover that lost its last start", { skip }, async (t) => {
  const primary = await startPostgres();
  t.after(() => primary.close());
  const name = await startRelay(primary.port);
  t.after(() => name.close());
  const url = (await primary.createDatabase()).replace(`:${primary.port}`, `:${name.port}`);
  const data = newFolder();
  const start = (more = {}) =>
    spawnRegistry(t, data, { SAMPAN_STORE: url, SAMPAN_STORE_WAIT: "5m", ...more });

  const first = await start();
  await first.ready();
  await first.addProject("kept");
  const standby = await startPostgres({ standbyOf: primary });
  t.after(() => standby.close());
  await standby.stop();
  await first.stop();
  const second = await start();
  await second.ready();
  const witnesses = () =>
    readdirSync(join(data, "blobs/sampan.epochs")).filter((file) => file.startsWith("witness-"));
  await second.addProject("lost");
  await waitFor("a witness of each process", () => witnesses().length >= 2);
  await primary.kill();
  await standby.restart();
  name.redirect(standby.port);

  const pull = await fetch(`http://${second.listen}/v2/library/app/manifests/v1`, {
    headers: { authorization: `Basic ${btoa(`admin:${adminPassword}`)}` },
  });
  for (const response of [pull, await second.api("/projects", { project_name: "during" })]) {
    equal(response.status, 503, await response.text());
    ok(response.headers.has("retry-after"));
  }
  equal((await second.probe("/healthz")).status, 200);
  await second.stop();

  const third = await start();
  await waitFor("the warning", () => third.log().includes("read-only standby"));
  await standby.query("SELECT pg_promote()");
  await third.ready();
  await third.addProject("new");
  deepEqual(await third.projects(), ["kept", "library", "new"]);
  const login = { SAMPAN_URL: `http://${third.listen}`, SAMPAN_PASSWORD: adminPassword };
  const checked = await sampan(["store", "check"], login);
  equal(checked.code, 0, checked.stderr + checked.stdout);
  const isReported = async () =>
    (await (await third.api("/system/health?refresh=true")).text()).includes(
      "store has lost commits: ",
    );
  equal(await isReported(), true);
  equal((await sampan(["store", "accept-loss", "--yes"], login)).code, 0);
  equal(await isReported(), false);
  await third.stop();

  // The old primary may still need the blobs, so deletion resumes only after a take-over.
  const [, code] = /no blobs are deleted.*--blobs-take-over (\w+)/.exec(third.log()) ?? [];
  const fourth = await start({ SAMPAN_BLOBS_TAKE_OVER: code });
  await fourth.ready();
  match((await fourth.probe("/metrics")).text, /^sampan_blob_deletion_paused\S* 0$/m);
});
