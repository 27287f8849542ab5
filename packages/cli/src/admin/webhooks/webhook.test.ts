// `sampan webhook` against a real server and a real target.

import { deepEqual, doesNotMatch, equal, ok } from "node:assert/strict";
import { createHmac } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { pushImage, startAdminSession } from "../../testing/admin-session.ts";
import { createDirectory } from "../../testing/running-server.ts";
import { startScriptedServer } from "../../testing/scripted-server.ts";

const usage = { code: 2 };
const failure = { code: 1 };
const pollMs = 50;

test("webhooks are edited, and their deliveries are listed, repeated and skipped", async (context) => {
  const { sampan, url } = await startAdminSession(context, {
    SAMPAN_WEBHOOK_ALLOW: "127.0.0.1/32",
  });
  const webhook: typeof sampan = (line, ...rest) => sampan(`webhook ${line}`, ...rest);
  const until = async (line: string, expected: RegExp) => {
    while (!expected.test(await webhook(line))) await sleep(pollMs);
  };
  const target = await startScriptedServer(context, ({ path }) => ({
    status: path === "/down" ? 503 : 200,
    body: "",
  }));
  const directory = await createDirectory(context);
  const secret = join(directory, "secret");
  const header = join(directory, "header");
  await writeFile(secret, "\u{feff}open-sesame\r\n");
  await writeFile(header, "Authorization: Bearer sail\n");

  await webhook("create library ci 127.0.0.1/up", /must start with https:/, usage);
  const create = `create library ci ${target.url}/up`;
  await webhook(`${create} --event pushed`, /"pushed" is not an event; expected push,/, usage);
  await webhook(`${create} --secret-file ${directory}/none`, /secret file/, usage);
  await webhook(`${create} --secret-file ${secret} --auth-header-file ${header}`, /events: push\n/);
  await webhook("update library ci", /nothing to update/, usage);
  await webhook(`update library ci --address ${target.url}/x`, /pass --secret-file or/, usage);
  await webhook("update library ci --event all");
  await webhook("list library", /^ci +enabled +0 +all /m);
  await webhook("update library ci --format CloudEvents --event push,DELETE_ARTIFACT");
  await webhook(`target add library ci ${target.url}/down --format slack`, /^added target 2/);
  await webhook("update library ci --insecure", /has 2 targets; choose one/, usage);
  await webhook("show library other", /webhook other not found/, failure);

  await pushImage(url, "library/app", "1.0");
  await until("deliveries library ci", /succeeded/);
  await until("list library", /^ci +failing +1 +push,delete /m);
  const shown = await webhook("show library ci", /cloudevents\n +signed +yes.*slack.*error .*503/s);
  doesNotMatch(shown + (await webhook("show library ci --json")), /open-sesame|Bearer/);
  const sent = (await webhook("deliveries library ci --state succeeded -q", /^\d+\n$/)).trim();
  const stuck = (await webhook("deliveries library ci --state waiting -q", /^\d+\n$/)).trim();
  await webhook(`logs library ci ${stuck}`, /state +waiting\n.*503/s);
  await webhook(`logs library ci #${sent}`, /payload .*harbor\.artifact\.pushed/);
  await webhook(`skip library ci ${sent} --yes`, /has already finished/, failure);
  await webhook(`skip library ci ${stuck}`, /Pass --yes/, usage);
  await webhook(`skip library ci ${stuck} --yes`, /^skipped/);
  await until("deliveries library ci", /stopped/);

  const again = (await webhook(`redeliver library ci ${sent} -q`)).trim();
  await until("deliveries library ci --limit 1", new RegExp(`^${again} .* succeeded `, "m"));
  const [first, second] = target.asked.filter(({ path }) => path === "/up");
  ok(first && second);
  deepEqual(JSON.parse(second.body).data, JSON.parse(first.body).data);
  equal(first.headers.authorization, "Bearer sail");
  const signature = createHmac("sha256", "open-sesame").update(first.body).digest("hex");
  equal(first.headers["x-sampan-signature-256"], `sha256=${signature}`);

  await webhook("target remove library ci 2 --yes", /^removed target 2/);
  await webhook("target remove library ci 1 --yes", /cannot remove the only target/, failure);
  await webhook("update library ci --no-secret --disable");
  const { enabled, targets } = JSON.parse(await webhook("show library ci --json"));
  deepEqual([enabled, targets[0].has_secret, targets[0].has_auth_header], [false, false, true]);
  await webhook("delete library ci --yes", /^deleted webhook ci/);
  await webhook("list library -q", /^$/);
});
