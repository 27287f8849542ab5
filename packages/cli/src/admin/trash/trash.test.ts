// `sampan trash`, `--permanent` and the period's settings, against a real server.

import { deepEqual, equal, match } from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { pushImage, startAdminSession } from "../../testing/admin-session.ts";
import { createDirectory, password, run, up } from "../../testing/running-server.ts";

const [failure, usage] = [{ code: 1 }, { code: 2 }];

test("each kind of deletion is undone by the command that it prints", async (context) => {
  const { sampan, url } = await startAdminSession(context);
  const environment = { SAMPAN_URL: url, SAMPAN_PASSWORD: password };
  const tags = async () => (await sampan("tag list team/app -q")).trim().split("\n").sort();
  await sampan("project create team --trash-retention 2w");
  for (const tag of ["a", "b", "c"]) await pushImage(url, "team/app", tag);
  await sampan("retention add team --last-pushed 1");
  for (const line of [
    "retention run team",
    "tag delete team/app:a",
    "artifact delete team/app:a",
    "repository delete team/app",
    "project delete team",
  ]) {
    const { out, err } = await run([...line.split(" "), "--yes"], { environment });
    const [, who, undo] =
      /to undo this within 14d \(at least 1d if the disk fills up\)(.*), run: sampan (.*)/.exec(
        out + err,
      ) ?? [];
    deepEqual(who, line.startsWith("project") ? " as a system administrator" : "");
    await sampan(`${undo} --dry-run`, /would restore/);
    await sampan(`${undo} --yes`, /^restored /m);
    deepEqual(await tags(), ["a", "b", "c"], line);
  }

  await sampan("retention run team --yes", /spared 2 that no rule retains/);
  const before = new Date().toISOString();
  await sampan("artifact delete team/app:a", /You can undo this for 14d/, usage);
  await sampan("artifact delete team/app:a --yes");
  await sampan("gc status", /^recycle bin: 1 entry, /m);
  await sampan("project update team --trash-retention 3m", /older than 3m. Pass --yes/, usage);
  await sampan("config set trash_retention off", /This purges them. Pass --yes/, usage);
  const listed = await sampan("trash list", /^team\/app +a .* admin +user /m);
  await sampan(`trash restore ${/sha256:(\w{12})/.exec(listed)?.[1]}`, /with the tag a\n/);
  await sampan("artifact delete team/app:b --yes");
  await sampan(`trash restore team --at ${before}`, /restore 1 artifact .* Pass --yes/, usage);
  equal(
    JSON.parse(await sampan(`trash restore team --at ${before} --yes --json`)).status,
    "Success",
  );
  deepEqual(await tags(), ["a", "b", "c"]);
  await sampan(`trash restore team/app --at ${before} --yes`, /^nothing to restore\n/);
  await sampan(`trash restore team/ap --at ${before} --yes`, /team\/ap not found/, failure);

  const access = [
    ["repository", "push"],
    ["project", "update"],
  ].map(([resource, action]) => ({ resource, action }));
  const permissions = [{ kind: "project", namespace: "team", access }];
  const created = await fetch(`${url}/api/v2.0/robots`, {
    method: "POST",
    headers: {
      authorization: `Basic ${btoa(`admin:${password}`)}`,
      "content-type": "application/json",
    },
    body: JSON.stringify({ name: "ci", level: "project", duration: -1, permissions }),
  });
  const { name, secret } = (await created.json()) as { name: string; secret: string };
  const robot = { environment: { SAMPAN_USER: name, SAMPAN_PASSWORD: secret } };
  await sampan("tag create team/app:a tmp");
  await sampan("tag delete team/app:tmp");
  await sampan("artifact delete team/app:a --yes");
  await sampan("trash purge team/app:tmp", /2 entries/, usage);
  await sampan("trash restore team/app:a", /^restored/, robot);
  await sampan("project update team --trash-retention off --yes", /project:delete/, {
    ...robot,
    ...failure,
  });
  await sampan("trash purge library", /Pass --yes/, usage);

  await sampan("artifact delete team/app:a --permanent --yes");
  await sampan("trash purge team/app:a --yes", /not in the recycle bin/, failure);
  await sampan("artifact delete team/app:b --yes");
  await sampan("artifact delete team/app:b --permanent", /trash purge team\/app:b/, failure);
  await sampan("tag create team/app:c b");
  await sampan("trash restore team/app:b", /only with --overwrite/, failure);
  const preview = await run(["trash", "restore", "team/app:b", "--dry-run"], { environment });
  match(preview.err, /the tag b now points at/);
  await sampan("trash purge --yes", /name what to purge/, usage);
  await sampan("trash purge team/app: --yes", /invalid artifact/, usage);
  await sampan("trash purge team/app:b", /1 entry .* cannot be undone/, usage);
  await sampan("trash purge team/app:b --yes", /^purged 1 entry\n/);
  await sampan("project delete team --yes");
  await sampan("project create team");
  await sampan("trash status team", /7d \(the default\)\n +content +empty/);
  await sampan("trash restore team --yes", /--deleted-project 2 --as NAME/, failure);
  await sampan("trash restore --deleted-project 2 --yes", /pass --as NAME/, failure);
  await sampan("trash restore --deleted-project 2 --as old --yes");
  await sampan("tag list old/app -q", /^[bc]\n[bc]\n$/);
});

test("a backup has the bin, the history and the periods", async (context) => {
  const { sampan, url } = await startAdminSession(context, { SAMPAN_GC_GRACE: "2h" });
  const directory = await createDirectory(context);
  await sampan("trash status", /7d \(the default\)/);
  await sampan("config set trash_retention off");
  await sampan("trash restore library/app:a", /the recycle bin is off/, failure);
  await sampan("config set trash_retention 7", /has no unit/, failure);
  await sampan("project update library --trash-retention 72h", /is now 3d/);
  const file = join(directory, "sampan.yaml");
  await sampan("config set trash_retention default");
  const exported = await sampan("export", /trash_retention: 3d/);
  await writeFile(file, exported.replace(": 3d", ": 48 hours"));
  await sampan(`apply -f ${file}`, /leave the recycle bin.*applied 1 change/s);
  await sampan(`apply -f ${file}`, /^no changes/m);
  await pushImage(url, "library/app", "a");
  await sampan("artifact delete library/app:a --yes");

  const environment = { SAMPAN_BACKUP_PASSPHRASE: password };
  await sampan(`backup create ${directory}/backups`, /^/, { environment });
  await sampan(`backup restore ${directory}/backups --data ${directory}/copy`, /^/, {
    environment,
  });
  const copy = await up(context, join(directory, "copy"), { SAMPAN_TRASH_RETENTION: "12h" });
  const there = (line: string) => sampan(`${line} --url ${copy.url}`);
  match(await there("trash status"), /12h \(the server's setting/);
  match(await there("trash status library"), /2d \(set for the project\)\n +content +1 entry/);
  match(await there("store check"), /^no damage found: 3 blobs and manifests/);
  match(await there("tag history library/app:a"), /deleted/);
  match(await there("trash restore library/app:a"), /^restored/);
  await there("config set trash_retention 1d");
  match(await there("trash status"), /1d \(the system setting/);
  await copy.stop();
});

test("a confirmed deletion or purge spares what arrives while it asks", async (context) => {
  const { sampan, url } = await startAdminSession(context);
  const asking = (whileAsking: () => Promise<unknown>) => ({ answers: ["y"], whileAsking });
  const discard = async (tag: string): Promise<void> => {
    await pushImage(url, "team/old", tag);
    await sampan(`artifact delete team/old:${tag} --yes`);
  };
  await sampan("project create team --trash-retention 2w");
  await discard("seen");
  for (const [target, tag] of [
    ["team", "later"],
    ["team/old", "latest"],
  ] as const) {
    await sampan(
      `trash purge ${target}`,
      /^purged 1 entry/,
      asking(() => discard(tag)),
    );
    const left: { tags: string[] }[] = JSON.parse(await sampan("trash list team --json"));
    deepEqual(
      left.map(({ tags }) => tags),
      [[tag]],
    );
  }

  await pushImage(url, "team/app", "a");
  for (const [line, repository] of [
    ["repository delete team/app --permanent", "team/app"],
    ["project delete team --permanent", "team/web"],
  ] as const) {
    const pushing = asking(() => pushImage(url, repository, "b"));
    await sampan(line, /nothing was done, because/, { ...pushing, ...failure });
    await sampan(`tag list ${repository} -q`, /^b$/m);
    await sampan(line, /^deleted /, { answers: ["y"] });
  }
});
