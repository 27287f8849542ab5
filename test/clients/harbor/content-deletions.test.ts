import { deepEqual, equal, match, ok } from "node:assert/strict";
import test from "node:test";
import { buildArtifact, content, randomImage, seededRandom } from "@sampan/oci/testing";
import { copyContent, surveyContent } from "@sampan/state/harbor";
import { options, path, repository, start } from "./content-replay.ts";
import { linesOf } from "./content-sides.ts";

const local = randomImage(seededRandom(5), { layers: 1, layerBytes: 10 });
type World = Awaited<ReturnType<typeof start>>;

/** Leaves Harbor's repository without artifacts. */
function deleteAll({ listed, replies }: World): void {
  listed.length = 0;
  for (const key of Object.keys(replies))
    if (/\/artifacts\/|\/tags\/list/.test(key)) delete replies[key];
}

async function digestsIn({ api }: World): Promise<string[]> {
  const artifacts = await api.read<{ digest: string }[]>(`${path}/artifacts?page_size=100`);
  return artifacts.map(({ digest }) => digest).sort();
}

test("what Harbor has deleted goes to the bin, and stays once it is restored", async (t) => {
  const world = await start(t);
  const { sides, copy, differences, api, registry, tagged } = world;
  await copy();
  const before = await digestsIn(world);
  deleteAll(world);
  ok((await surveyContent(sides, options)).deleted > 0);
  deepEqual(await digestsIn(world), before);
  await copy();
  deepEqual([await digestsIn(world), await differences()], [[], []]);
  const entries = await api.read<{ digest: string }[]>("/projects/shop/trash?page_size=100");
  deepEqual(entries.map(({ digest }) => digest).sort(), before);
  await api.send("POST", "/projects/shop/trash/restore", { repository, reference: tagged.digest });
  equal((await copy()).deleted, 0);
  equal(await registry.resolve(repository, "v0"), tagged.digest);
});

test("a repository's deletions never overlap, so signatures stay with their images", async (t) => {
  const world = await start(t);
  await world.copy();
  deleteAll(world);
  const { api } = world.sides.sampan;
  const send = api.send.bind(api);
  let [open, most] = [0, 0];
  t.mock.method(api, "send", (...request: Parameters<typeof send>) => {
    if (!request[1].endsWith("/deletions")) return send(...request);
    most = Math.max(most, ++open);
    return send(...request).finally(() => open--);
  });
  await world.copy();
  equal(most, 1);
});

test("what was pushed, tagged or signed in Sampan stays, also in a deleted repository", async (t) => {
  const world = await start(t);
  const { copy, differences, api, registry, bodies, listed, tagged, untagged, replyOf } = world;
  await copy();
  await registry.push(repository, local, "own");
  await api.send("POST", `${path}/artifacts/${tagged.digest}/tags`, { name: "mine" });
  const manifestOf = ({ digest }: { digest: string }) => {
    const { type = "", base64 = "" } = replyOf("manifests", digest);
    return content(type, Buffer.from(base64, "base64"));
  };
  const note = buildArtifact(
    "text/plain",
    content("text/plain", Buffer.from("a")),
    manifestOf(untagged),
  );
  await registry.push(repository, note, note.manifest.digest);
  const chart = listed.at(-1);
  ok(chart);
  const { mediaType: contentType, bytes: body } = manifestOf(chart);
  await registry.request("PUT", `/v2/${repository}/manifests/${chart.digest}`, {
    contentType,
    body,
  });
  deleteAll(world);
  (bodies("/repositories?")[0] as object[]).length = 0;
  await copy();
  const kept = [local.manifest, tagged, untagged, chart].map(({ digest }) => digest);
  deepEqual(await digestsIn(world), kept.sort());
  for (const { digest } of tagged.accessories ?? [])
    equal(await registry.resolve(repository, digest), digest);
  ok((await differences()).includes(`changed artifact ${repository}@${untagged.digest}`));
});

test("nothing is deleted without a bin, without Harbor's own answer, or beside another Harbor", async (t) => {
  const world = await start(t);
  const { sides, copy, api, replies, bodies } = world;
  await copy();
  const before = await digestsIn(world);
  deleteAll(world);
  const [repositories] = bodies("/repositories?") as object[][];
  const lookUp = `/api/v2.0${path}`;
  const list = Object.keys(replies).find((key) => key.includes("/repositories?")) ?? "";
  const listed = replies[list];
  ok(repositories && listed);

  equal((await copyContent(sides, { ...options, shared: ["shop"] })).deleted, 0);
  replies[list] = { status: 403 };
  deepEqual(linesOf(await copy()), ["missing content of project shop"]);
  replies[list] = listed;
  repositories.length = 0;
  for (const reply of [{ status: 404 }, { status: 200, json: {} }]) {
    replies[lookUp] = reply;
    equal((await copy()).deleted, 0);
  }
  delete replies[lookUp];
  await api.send("PUT", "/projects/shop", { metadata: { trash_retention: "off" } });
  equal((await copy()).deleted, 0);
  match((await surveyContent(sides, options)).findings[0]?.message ?? "", /bin is off/);
  deepEqual(await digestsIn(world), before);

  await api.send("PUT", "/projects/shop", { metadata: { trash_retention: "1d" } });
  deepEqual(linesOf(await copy()), [`changed repository ${repository}`]);
  deepEqual(await api.read("/projects/shop/repositories"), []);
});

test("an immutable tag in a deleted repository is reported with its remedy", async (t) => {
  const world = await start(t);
  const { sides, copy, api, bodies, registry, tagged } = world;
  await copy();
  const selector = (decoration: string) => [{ kind: "doublestar", decoration, pattern: "**" }];
  await api.send("POST", "/projects/shop/immutabletagrules", {
    tag_selectors: selector("matches"),
    scope_selectors: { repository: selector("repoMatches") },
  });
  deleteAll(world);
  (bodies("/repositories?")[0] as object[]).length = 0;
  await copy();
  equal(await registry.resolve(repository, "v0"), tagged.digest);
  const { deleted, findings } = await surveyContent(sides, options);
  equal(deleted, 0);
  match(findings[0]?.message ?? "", /a tag is immutable/);
});
