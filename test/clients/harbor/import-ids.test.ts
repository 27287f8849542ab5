import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import test from "node:test";
import type { Api } from "@sampan/state";
import { linesOf } from "./content-sides.ts";
import { failuresOf, idsOf } from "./import-command.ts";
import { startReplay } from "./import-replay.ts";

const team = "/projects/acme-team";
const idFindings = (report: Parameters<typeof linesOf>[0]) =>
  linesOf(report).filter((line) => / IDs?\b/.test(line));

test("objects keep their IDs, also if Harbor renames them or creates them again", async (t) => {
  const { sides, sampan, edit, run } = await startReplay(t);
  const expectSame = async () => {
    const report = await run();
    deepEqual([failuresOf(report), idFindings(report)], [[], []]);
    deepEqual(await idsOf(sides.sampan.api), await idsOf(sides.harbor.api));
  };
  await expectSame();
  edit("/labels?scope=g", /"name":"/, '"name":"renamed-');
  edit(`${team}/webhook`, '"name":"deploy"', '"name":"release"');
  edit(`${team}/immutabletagrules`, "{release,stable}-*", "release-*");
  edit("/robots?q=Level%3Dsystem", /"id":(\d+)/g, '"id":10$1');
  edit(`${team}/members`, /"id":(\d+)/g, '"id":10$1');
  await expectSame();
  const [rule] = await sampan.api.read<{ id: number }[]>(`${team}/immutabletagrules`);
  edit(`${team}/immutabletagrules`, "release-*", "v1, v2");
  await run();
  ok(await sampan.api.send("DELETE", `${team}/immutabletagrules/${rule?.id}`));
  // Harbor may create more objects before the cut-over.
  ok((await sampan.api.create("/projects", { project_name: "own" })) > 1_000_000);
});

test("a taken ID stops the import before any change, even that of a deleted project", async (t) => {
  const { sampan, run, read } = await startReplay(t);
  await sampan.api.create("/projects", { project_name: "trial" });
  await rejects(run(), /project acme-\w+: Harbor's ID 2 is that of Sampan's project trial/);
  await sampan.api.send("DELETE", "/projects/trial");
  const before = await read();
  const survey = await run({ dryRun: true });
  deepEqual([failuresOf(survey), idFindings(survey).length], [["conflict IDs"], 2]);
  await rejects(run(), /has deleted\n.*--new-ids/);
  deepEqual(await read(), before);
  deepEqual(await sampan.api.read("/system/import-ledger"), { entries: [] });

  equal(idFindings(await run({ newIds: true })).length, 1);
  await rejects(sampan.api.read("/projects/2"), /404/);
  deepEqual(failuresOf(await run()), []);
});

test("an import that began without IDs goes on, and reports them", async (t) => {
  const { sides, sampan, run } = await startReplay(t);
  const { api } = sides.sampan;
  // Release 0.3.0 sends no reservations, and has no entry about them in the ledger.
  const send: Api["send"] = async (method, path, body) => {
    const isNew = path === "/imports/ids" || JSON.stringify(body ?? "").includes('/ids"');
    if (!isNew) return api.send(method, path, body);
    return { status: 200, headers: new Headers(), text: "", body: { states: [] } };
  };
  await run({ newIds: true }, { ...api, send });
  const before = await idsOf(api);
  const report = await run({ finish: true });
  deepEqual(failuresOf(report), []);
  match(idFindings(report).join(), /changed ID of project acme-/);
  deepEqual(await idsOf(api), before);
  ok(await sampan.registry.resolve("acme-team/group/app-0", "v0"));
});
