import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import test from "node:test";
import { type ImportReport, openRows } from "@sampan/state/harbor";
import { linesOf } from "./content-sides.ts";
import { failuresOf } from "./import-command.ts";
import { startReplay } from "./import-replay.ts";

const team = "/projects/acme-team";
const merge = ["acme-team"];

const messageOf = ({ findings }: ImportReport, subject: string) =>
  findings.find((each) => each.subject === subject)?.message ?? "";

test("retention gets no schedule while it would count a tag that Harbor has deleted", async (t) => {
  const { sampan, edit, run, read } = await startReplay(t);
  const artifacts = `${team}/repositories/group%252Fapp-0/artifacts`;
  await run();
  await sampan.api.send("PUT", "/configurations", { trash_retention: "off" });
  edit(artifacts, '"name":"v0"', '"name":"v1"');
  deepEqual(failuresOf(await run({ finish: true })), ["missing retention schedule acme-team"]);
  equal((await read()).team?.retention?.schedule, undefined);
  await sampan.api.send("DELETE", `${artifacts}/v0/tags/v0`);
  deepEqual(failuresOf(await run()), []);
  equal((await read()).team?.retention?.schedule, "0 3 29 2 *");
});

test("a pull policy that is lifted in Harbor for a run stays on in Sampan", async (t) => {
  const { edit, run, read } = await startReplay(t);
  const on = '"enable_content_trust_cosign":"true","prevent_vul":"true"';
  const off = on.replaceAll("true", "false");
  const subjects = ["enable_content_trust_cosign", "prevent_vul"].map(
    (key) => `project metadata acme-team ${key}`,
  );
  const policies = async () => {
    const metadata = (await read()).team?.metadata;
    return [metadata?.enable_content_trust_cosign, metadata?.prevent_vul].filter(Boolean).length;
  };
  edit(team, '"retention_id"', `${on},"severity":"high","retention_id"`);
  const survey = await run({ dryRun: true });
  await run();
  edit(team, on, off);
  const lifted = await run({ finish: true });
  equal(await policies(), 2);
  deepEqual(
    failuresOf(lifted),
    subjects.map((subject) => `conflict ${subject}`),
  );
  // If it were off in the first run, Sampan would never get it.
  match(messageOf(survey, "content of project acme-team"), /pull policy.*leave it on/);

  edit(team, off, on);
  deepEqual(failuresOf(await run()), []);
  edit(team, on, off);
  const overwritten = await run({ overwrite: true });
  for (const subject of subjects) match(messageOf(overwritten, subject), /switched off/);
  deepEqual([await policies(), failuresOf(overwritten)], [0, []]);
});

test("--merge publishes neither side's private images, and warns of retention", async (t) => {
  const { sampan, edit, run, read } = await startReplay(t);
  await sampan.api.create("/projects", { project_name: "acme-team", public: true });
  const refused = await run({ merge, newIds: true });
  deepEqual(await sampan.api.read(`${team}/repositories`), []);
  match(messageOf(refused, "project acme-team"), /private in Harbor/);

  await sampan.api.send("PUT", team, { metadata: { internal: "true" } });
  match(messageOf(await run({ merge }), "project acme-team"), /private in Harbor/);

  await sampan.api.send("PUT", team, { metadata: { internal: "false" } });
  const merged = await run({ merge });
  deepEqual([failuresOf(merged), merged.content.copied], [[], 2]);
  match(messageOf(merged, "project acme-team"), /retention/);

  edit("/projects?page", '"false","retention_id":"2"', '"true","retention_id":"2"');
  match(messageOf(await run(), "project acme-team"), /has its own \(it differs in: public/);
  ok(!(await read()).team?.public);
});

test("a project that Harbor has created again is closed to its former members and robots", async (t) => {
  const { edit, empty, run, read, replies } = await startReplay(t);
  await run();
  empty(`${team}/members`);
  empty("/robots?q=Level%3Dproject%2CProjectID%3D5");
  edit("/projects", /"project_id":5/g, '"project_id":6');
  for (const [path, reply] of Object.entries(replies))
    replies[path.replace(/(_id=|ID%3D)5&/, (_, key) => `${key}6&`)] = reply;
  ok(failuresOf(await run()).includes("conflict project acme-team"));
  deepEqual(failuresOf(await run({ merge })), []);
  const { members, robots } = (await read()).team ?? {};
  deepEqual([members, robots], [undefined, undefined]);
});

test("a run without the database says what it cannot see", async (t) => {
  const { sides, run } = await startReplay(t);
  const admin = (await sides.harbor.api.send("GET", "/users/1")).body as { creation_time: string };
  const database = openRows(
    [
      { kind: "schema", name: "190", value: "false" },
      { kind: "user", name: "admin", value: "", created: Date.parse(admin.creation_time) },
    ],
    new Uint8Array(16),
  );
  doesNotMatch(linesOf(await run({ database })).join(), /passwords and|accessories/);
  const report = await run({ finish: true });
  match(messageOf(report, "passwords and secrets"), /--database/);
  match(messageOf(report, "untagged accessories"), /--database/);
});

test("an administrator's project gets a shared name, as replication may have made it", async (t) => {
  const { sampan, run } = await startReplay(t);
  deepEqual(failuresOf(await run()), []);
  const project = await sampan.api.read<{ shared_name?: true }>("/projects/acme-open");
  deepEqual(project.shared_name, true);
});
