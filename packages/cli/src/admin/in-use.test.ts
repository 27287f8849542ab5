// Deleting running images by hand, and `sampan running forget`, against a real server.

import { equal, match } from "node:assert/strict";
import { test } from "node:test";
import { changesOf, type Digest, nodeImagesOf } from "@sampan/oci/model";
import { pushImage, startAdminSession } from "../testing/admin-session.ts";
import { password, run } from "../testing/running-server.ts";

const [failure, usage] = [{ code: 1 }, { code: 2 }];

test("every deletion of a running image names its nodes and asks", async (context) => {
  const { sampan, url } = await startAdminSession(context);
  await sampan("project create team");
  for (const tag of ["a", "b"]) await pushImage(url, "team/app", tag);
  const digest: Digest = JSON.parse(await sampan("artifact show team/app:a --json")).digest;
  const images = nodeImagesOf([{ digest, image: "team/app:a", name: "web" }]);
  const name = "work\ner";
  const reports = ["1", "2"].map((node) => ({ node, name, ...changesOf(null, images) }));
  const { status } = await fetch(`${url}/api/v2.0/running/reports`, {
    method: "POST",
    headers: {
      authorization: `Basic ${btoa(`admin:${password}`)}`,
      "content-type": "application/json",
    },
    body: JSON.stringify({ reports }),
  });
  equal(status, 200);
  const asks = new RegExp(
    `team/app@${digest} is running on 2 nodes: work\ufffder, work\ufffder\\..*--yes`,
    "s",
  );

  await sampan("retention add team --last-pushed 1");
  await sampan("retention run team --dry-run", /kept 1 because of running containers/);
  await sampan("retention logs team", /it runs on 2 nodes +\| RUNNING/);
  await sampan("tag create team/app:a other");
  await sampan("tag delete team/app:other");
  for (const line of ["tag delete team/app:a", "repository delete team/app", "project delete team"])
    await sampan(line, asks, usage);
  const environment = { SAMPAN_URL: url, SAMPAN_PASSWORD: password };
  const forced = await run(["tag", "delete", "team/app:a", "--yes"], { environment });
  match(forced.err, /^warning: .* is running on 2 nodes/);
  await sampan(`artifact delete team/app@${digest}`, asks, usage);
  await sampan(`artifact delete team/app@${digest} --yes`);
  await sampan(`running nodes team/app@${digest}`, / user:admin /);
  for (const line of ["trash purge team", "repository delete team/app --permanent"])
    await sampan(line, asks, usage);
  await sampan("project delete team --yes");
  await sampan("trash purge team", asks, usage);

  await sampan("running silent", /^$/);
  await sampan("running forget", /name a node/, usage);
  await sampan("running forget --silent --yes", /^forgot 0 nodes/);
  await sampan(`running forget ${name} --yes`, /several nodes match/, failure);
  await sampan("running forget 1 --source agents --yes", /not found/, failure);
  for (const node of ["1", name]) await sampan(`running forget ${node} --yes`, /^forgot 1 node/);
  await sampan("trash purge team", /^(?!.*is running).*--yes/s, usage);
});
