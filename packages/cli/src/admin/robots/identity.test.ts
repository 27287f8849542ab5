import { deepEqual, equal, match } from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { done, scriptedApi } from "../../testing/scripted-api.ts";

test("a rule is sent with its claims and the key set of a file", async (context) => {
  const directory = await mkdtemp(join(tmpdir(), "sampan-jwks-"));
  context.after(() => rm(directory, { recursive: true }));
  const file = join(directory, "keys.json");
  const put = "PUT /robots/4/workload-identities/pods";
  const run = await scriptedApi(context, {
    "GET /robots?q=Level%3Dsystem%2Cname%3Dci&page_size=100": [{ id: 4, name: "robot$ci" }],
    [put]: done,
  });
  const set = ["robot", "identity", "set", "ci", "pods", "--issuer=i", "--audience=a"];
  const claims = ["--claim", "sub=a=1", "--claim", "ref = main", "--claim", "sub=b*"];
  await writeFile(file, '\ufeff{"keys": [{"kty": "EC"}]}\r\n');
  const saved = await run([...set, ...claims, "--jwks", file]);
  equal(saved.code, 0, saved.err);
  deepEqual(JSON.parse(saved.asked.at(-1)?.slice(put.length) ?? ""), {
    issuer: "i",
    audience: "a",
    claims: { sub: ["a=1", "b*"], ref: ["main"] },
    jwks: { keys: [{ kty: "EC" }] },
  });
  await writeFile(file, "");
  match((await run([...set, ...claims, "--jwks", file])).err, /not a JSON Web Key Set/);
  match((await run([...set, "--claim", "sub="])).err, /expected NAME=PATTERN/);
});
