// Proves that the features simulation can fail, and that its seeds do what the invariant is about.

import assert from "node:assert/strict";
import { test } from "node:test";
import { seedRunner } from "../testing/seed-runner.ts";

const name = "features";
/** Only about one seed in 15 shows `proxy-pulls`, and any change to the registry changes which. */
const seedsMax = 60;

const losses = {
  "agent-pulls": /has lost a tag of .* \(pulled recently\)/,
  "proxy-pulls": /^build has lost a tag of .* \(pulled recently\)/,
  "push-order": /^production has lost a tag of .* \(pushed recently\)/,
  signatures: /^production has lost a cosign signature/,
  "local-tags": /^production has lost a tag of .* \(promoted\)/,
  "restore-quota": /left neither the old nor the new images/,
  "mirror-host": /serves the wrong image for quay.io/,
  "local-projects": /serves the wrong image/,
  "bin-holds": /cannot restore/,
};

for (const [fault, loss] of Object.entries(losses)) {
  test(`the checker catches the planted fault ${fault}`, async (t) => {
    const run = seedRunner(t, name, fault);
    for (let seed = 1; seed <= seedsMax; seed += 1) {
      const { problems } = await run(seed);
      if (problems.some((problem) => loss.test(problem))) return;
    }
    assert.fail(`${seedsMax} seeds have not shown the loss`);
  });
}

const expected = [
  "push index to build",
  "push image to production",
  "sign with a referrer at production",
  "delete one of two tags 202",
  "pull from the proxy cache ok",
  "pull from an agent of build ok",
  "pull from an agent of the proxy cache ok",
  "checked at build: pulled recently",
  "checked at production: pushed recently",
  "checked at production: promoted",
  "checked at production: immutable",
  "checked at production: cosign signature",
  "checked at production: referrer signature",
  "deleted at build: manifest by retention",
  "deleted at build: manifest by garbage collection",
  "deleted at production: manifest by retention",
  "deleted at production: manifest by request",
  "deleted at production: blob",
  "undo: restore 200",
  "undo: purge 200",
  "undo: roll back 200",
  "undo: undo a retention run Success",
  "undo: go back in time Success",
  "undo: go back within a quota, after nothing: Success",
  "checked at build: in the bin",
  "restored at build: deleted by retention",
  "restored at production: deleted by replication",
  "mirrors: override",
  "mirrors: push refused",
  "mirrors: push to a user's project",
  "mirrors: pull from edge",
  "mirrors: pull from an agent",
  "no bytes left after purge",
  "no bytes left after expiry",
];

test("without a planted fault, a few seeds pass and cover every rule, route and deletion", async (t) => {
  const run = seedRunner(t, name);
  const missing = new Set(expected);
  for (let seed = 1; seed <= seedsMax && missing.size > 0; seed += 1) {
    const { operations, problems } = await run(seed);
    assert.deepEqual(problems, [], `npm run sim -- ${name} --seed ${seed}`);
    for (const operation of operations.keys()) missing.delete(operation);
  }
  assert.deepEqual([...missing], []);
});
