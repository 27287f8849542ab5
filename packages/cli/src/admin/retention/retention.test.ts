// `sampan retention` against a real server.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { pushImage, startAdminSession } from "../../testing/admin-session.ts";
import { password, run } from "../../testing/running-server.ts";
import { scriptedApi } from "../../testing/scripted-api.ts";

const usage = { code: 2 };
const failure = { code: 1 };

test("retention rules are edited and previewed, and delete only after a confirmation", async (context) => {
  const { sampan, url } = await startAdminSession(context);
  const retention: typeof sampan = (line, ...rest) => sampan(`retention ${line}`, ...rest);
  const tags = async () => (await sampan("tag list library/app -q")).trim().split("\n").sort();
  for (const tag of ["v1", "b1", "b2"]) await pushImage(url, "library/app", tag);

  await retention("show library", /has no retention policy; add a rule with/, failure);
  await retention("add library", /exactly one of --last-pushed/, usage);
  await retention("add library --always --last-pushed 1", /exactly one of/, usage);
  await retention("add library --last-pushed 1.5", /is not a whole number/, usage);
  await retention("add library --always --tag=", /is empty/, usage);
  await retention("add library --pulled-within 1.000", /write 1000 or 1\)/, usage);
  await retention("add library --always --tag .*", /use "\*\*"/, failure);
  await retention("add library --always --exclude-repository library/app", /use "app"/, failure);
  await retention(
    "add library --last-pushed 1 --exclude-tag v*",
    /^added rule 1: .*\n.* 2 tags in 1 repository\n/,
  );
  await retention("add library --pulled-within 2w --untagged", /14 days .*, and untagged\)/);
  await retention("add library --always --tag v*,stable -q", /^3\n$/);
  await retention("disable library 2", /^disabled rule 2/);
  await retention("show library", /rule 1 .*tags except v\*\)\n +rule 2 +disabled: /);
  await retention("remove library 2", /^removed rule 2: retain those pulled/);
  await sampan("label create keep");
  await retention(
    "add library --last-versions 2 --tag semver:>=1,<3 --label keep --expiry",
    /2 highest versions .*tags semver:>=1,<3; labels keep; those with an expiry/,
  );
  await retention("remove library 3", /labels keep; those with an expiry/);
  await retention("enable library 3", /has no retention rule 3/, failure);
  await retention("update library --schedule weekly", /schedule +0 0 0 \* \* 0\n/);
  await retention("show library", /rule 2 +retain all .*\{v\*,stable\}\).*next +\d{4}-/s);
  await retention("update library --schedule often", /cron/, failure);
  await retention("update library --schedule never", /schedule +never/);

  await retention("run library --dry-run", /^app +succeeded +3 +2 .*would delete 1 artifact /ms);
  const preview = JSON.parse(await retention("logs library --repository library/app --json"));
  ok(preview.freed_bytes > 0);
  await retention("logs library", /library\/app succeeded\n.*\| b1 [^\n]* DEL /s);
  await retention("deletions library", /\nlibrary\/app +b1 +sha256:\S+\n(?!library)/);
  await retention("logs library --repository web", /did not cover repository web/, failure);
  await retention("run library", /most recently pushed.*Pass --yes to confirm/s, usage);
  await retention("run library", /cancelled/, { ...failure, answers: ["n"] });
  deepEqual(await tags(), ["b1", "b2", "v1"]);
  const real = JSON.parse(await retention("run library --json", /^/, { answers: ["y"] }));
  equal(real.freed_bytes, preview.freed_bytes);
  deepEqual(await tags(), ["b2", "v1"]);

  await sampan("tag create library/app:v1 b3");
  await sampan("tag create library/app:v1 b4");
  await retention("update library --unit tags", /unit +tags/);
  await retention("run library --yes", /deleted 1 artifact and 2 tags/);
  deepEqual(await tags(), ["b4", "v1"]);

  await retention("executions library", /manual +succeeded +would delete 1 artifact/);
  await retention("stop library", /has already finished/, failure);
  await retention("logs library 999", /has no execution 999/, failure);
  await retention("delete library --yes", /^deleted the retention policy/);
  await retention("run library --dry-run", /has no retention policy/, failure);
});

test("a repository pattern that starts with the project causes a warning", async (context) => {
  const sampan = await scriptedApi(context, {
    "GET /projects/team": { project_id: 2, name: "team", metadata: {} },
    "POST /retentions": { status: 201, body: "" },
  });
  const add = (...options: string[]) =>
    sampan(["retention", "add", "team", "--always", ...options]);
  match((await add("--repository", "team/app")).err, /^warning: repository patterns omit/);
  match((await add("--exclude-repository", "web,team/app")).err, /^warning: /);
  equal((await add("--repository", "team-tools/*")).err, "");
});

test("a rule keeps its reading of versions through edits, an export and an older file", async (context) => {
  const { sampan } = await startAdminSession(context);
  await sampan("retention add library --always --versions strict", /--versions/, usage);
  await sampan("retention add library --last-versions 5 --versions strict", /only X.Y.Z/);
  await sampan("retention add library --last-versions 3");
  await sampan("retention disable library 2");
  const input = await sampan("export", /versions: strict.*versions: loose/s);
  const older = input.replace(/^ *versions: \w+\n/gm, "");
  for (const flags of ["", " --prune"]) {
    await sampan(`apply -f -${flags}`, /^no changes\n$/, { input: older });
  }
  await sampan("retention delete library --yes");
  await sampan("apply -f -", /applied/, { input });
  equal(await sampan("export"), input);
});

test("saving a rule and a dry run name all repositories that would be emptied", async (context) => {
  const { url } = await startAdminSession(context);
  // These names do not all fit into the server's warnings.
  const names = [..."abcdefgh"].map((letter) => letter.repeat(100));
  for (const name of names) await pushImage(url, `library/${name}`, "main");
  const all = new RegExp(`warning: retention: a run would empty ${names.join(".*")}`, "s");
  const environment = { SAMPAN_URL: url, SAMPAN_PASSWORD: password };
  for (const line of ["add library --always --tag v*", "run library --dry-run"]) {
    match((await run(`retention ${line}`.split(" "), { environment })).err, all);
  }
});
