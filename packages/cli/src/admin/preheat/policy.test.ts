// `sampan preheat-policy` and `sampan preheat-instance` against a real server.

import { equal, match } from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { createDirectory, password, run, up } from "../../testing/running-server.ts";

test("preheat instances and policies are created, run, updated and deleted", async (context) => {
  const data = join(await createDirectory(context), "data");
  const { url } = await up(context, data, { SAMPAN_ADMIN_PASSWORD: password });
  const environment = { SAMPAN_URL: url, SAMPAN_PASSWORD: password };
  async function preheat(line: string, expected: RegExp, code = 0, input = "") {
    const result = await run(`preheat-${line}`.split(" "), { environment, input });
    match(code === 0 ? result.out : result.err, expected, `${line}: ${result.err}`);
    equal(result.code, code);
  }

  const add = `instance add edge ${url}/api/none --auth basic --credential-stdin --default`;
  await preheat(add, /must be USER:PASSWORD/, 2, "robot\n");
  await preheat(add, /^added preheat instance edge\n$/, 0, "robot:secret\n");
  await preheat("instance ping edge", /unhealthy: \/healthy returned 404/, 1);
  await preheat("instance update edge --description far", /^updated/);
  await preheat("instance list", /^edge +dragonfly +http\S+ +yes +enabled$/m);

  await preheat("policy create library p --instance x", /instances are: sampan, edge/, 1);
  await preheat("policy create library p --tag v* --label a --trigger event", /^created/);
  await preheat("policy update library p --repository app", /^updated/);
  await preheat("policy update library p --scope supernode", /^updated/);
  await preheat("policy list library --json", /all_seed_peers/);
  await preheat("policy update library p --scope nodes", /is not a scope; expected one of all,/, 2);
  await preheat("policy list library", /^p +app:v\* \[a\] +event +edge +enabled$/m);
  await preheat("policy run library p", /succeeded: 0 of 0 preheated\nno image matches/);
  await preheat("policy executions library p", / manual +succeeded /);
  await preheat("policy logs library p", /no image matches/);
  await preheat("policy stop library p", /nothing to stop/, 1);
  await preheat("policy update library p --disable", /^updated/);
  await preheat("policy run library p", /policy p is disabled/, 1);
  await preheat("instance delete edge --yes", /is used by policy p/, 1);
  await preheat("policy delete library p --yes", /^deleted/);
  await preheat("instance delete edge --yes", /^deleted/);
});
