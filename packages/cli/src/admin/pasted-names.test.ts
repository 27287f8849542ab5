// Commands accept names as the portal, docker and other commands print them.

import { equal, match } from "node:assert/strict";
import { test } from "node:test";
import { pushImage, startAdminSession, waitForOutput } from "../testing/admin-session.ts";

test("projects, images, tags and roles are accepted as they are printed", async (context) => {
  const { sampan, url } = await startAdminSession(context);
  const { host } = new URL(url);
  for (const tag of ["one", "two"]) await pushImage(url, "library/app", tag);

  await sampan(`project show ${host}/library`, /^library\n/);
  await sampan(`repo ls ${url}/library/ -q`, /^library\/app\n$/);
  await waitForOutput(sampan, `audit list --project ${host}/library --since PT1H`, /library\/app/);
  await sampan("project show docker://docker.io/library", /with sampan artifact copy/, { code: 2 });
  await sampan("repo show library/app:one", /^library\/app\n/);
  await sampan("repo delete library/app:one --yes", /invalid repository/, { code: 2 });
  await sampan(`image ls ${host}/library/app:one`, /^TAGS.*\none .*\n$/);

  await sampan(`tag create library/app:one ${host}/library/app:uno`, /as library\/app:uno/);
  await sampan("tag create library/app:one library/web:uno", /another repository/, { code: 2 });
  await sampan("tag create library/app:one eins");
  await sampan("tag delete library/app:eins --yes", /^deleted tag/);
  await sampan("tag ls library/app:uno -q", /^(one\nuno|uno\none)\n$/);
  equal(await sampan("image rm library/app:two --yes"), "deleted library/app:two\n");
  await sampan("image rm library/app:one --yes", /^deleted library\/app:one with the tag uno\n$/);

  await sampan("user create ann --email ann@example.com --new-password-stdin", /ann/, {
    input: "Ann-secret-1",
  });
  await sampan("member add library ann --role limitedGuest", /as limited-guest/);

  await sampan(`registry create self ${url} --type harbor`);
  await sampan("project create hub --proxy self --proxy-size-limit 2GiB --proxy-rate-limit 1MiB/s");
  match(await sampan("project show hub"), /size limit +2\.0 GiB\n.*rate limit +1\.0 MiB\/s\n/);
});
