import { deepEqual, match, ok } from "node:assert/strict";
import test from "node:test";
import { failuresOf } from "./import-command.ts";
import { startReplay } from "./import-replay.ts";

const team = "/projects/acme-team";

test("what Harbor cannot return is named, and is not taken as deleted", async (t) => {
  const { replies, run, read } = await startReplay(t);
  await run();
  const before = await read();
  const broken =
    /^\/api\/v2.0\/(retentions\/2|usergroups|users\?|robots\?.*%3D5&|projects\/acme-team\/immutable)/;
  for (const path of Object.keys(replies)) if (broken.test(path)) replies[path] = { status: 404 };
  deepEqual(
    [...new Set(failuresOf(await run()))],
    ["group", "immutability rule acme-team", "member acme-team/acme-engineers"]
      .concat("project robot acme-team", "retention policy acme-team", "user")
      .map((subject) => `missing ${subject}`),
  );
  deepEqual(await read(), before);
});

test("--finish lists the images that Harbor serves and Sampan denies", async (t) => {
  const { edit, run, replies } = await startReplay(t);
  edit(team, '"retention_id"', '"enable_content_trust":"true","retention_id"');
  const denied = async (dryRun: boolean) =>
    (await run({ finish: true, dryRun })).findings.filter(({ type }) => type === "denied");
  const [first, ...others] = await denied(false);
  match(first?.message ?? "", /blocked by the signature policy/);
  const digest = first?.subject.split("@")[1] ?? "none";
  const paths = Object.keys(replies).filter((path) => path.endsWith(`/manifests/${digest}`));
  ok(paths.length > 0);
  for (const path of paths) replies[path] = { status: 412 };
  deepEqual(await denied(true), others);
});
