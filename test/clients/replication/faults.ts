// Replication between two Sampans with faults: an outage, an immutable tag and a wrong password.

import { equal, match } from "node:assert/strict";
import type { Check } from "../client.ts";
import { createProject, type Fixture, waitForDigest, waitForImage } from "./fixture.ts";
import { credentialOf } from "./management-client.ts";
import { expectOk } from "./registry-client.ts";

export function faultChecks(fixture: Fixture): Check[] {
  return [
    { name: "catches up after the target was stopped", run: () => catchUp(fixture) },
    {
      name: "fails the task of a tag that is immutable at the target, and copies the others",
      run: () => meetImmutableTag(fixture),
    },
    {
      name: "reports a wrong password, and succeeds once it is corrected",
      run: () => meetWrongPassword(fixture),
    },
  ];
}

async function catchUp({ east, west, endpoints, image }: Fixture): Promise<void> {
  await createProject("outage", east);
  await east.api.addPolicy({
    name: "outage",
    direction: "push",
    endpoint: endpoints.eastToWest,
    repositories: "outage/**",
    trigger: "event_based",
  });
  const first = image();
  for (const tag of ["moved", "deleted"]) {
    await east.registry.push("outage/app", first, tag);
    await waitForImage(west, `outage/app:${tag}`, first);
  }

  const last = image();
  const added = image();
  await west.stop();
  try {
    await east.registry.push("outage/app", image(), "moved");
    await east.registry.push("outage/app", last, "moved");
    await east.registry.push("outage/other", added, "added");
    await expectOk(east.registry.request("DELETE", "/v2/outage/app/manifests/deleted"));
  } finally {
    await west.start();
  }
  await waitForImage(west, "outage/app:moved", last);
  await waitForImage(west, "outage/other:added", added);
  await waitForDigest(west, "outage/app:deleted", null);
}

async function meetImmutableTag({ east, west, endpoints, image }: Fixture): Promise<void> {
  await createProject("frozen", east, west);
  const original = image();
  await west.registry.push("frozen/app", original, "v1");
  await west.api.send("POST", "/projects/frozen/immutabletagrules", {
    action: "immutable",
    template: "immutable_template",
    tag_selectors: [{ kind: "doublestar", decoration: "matches", pattern: "v1" }],
    scope_selectors: {
      repository: [{ kind: "doublestar", decoration: "repoMatches", pattern: "**" }],
    },
  });
  const other = image();
  await east.registry.push("frozen/app", image(), "v1");
  await east.registry.push("frozen/app", other, "v2");
  const policy = await east.api.addPolicy({
    name: "frozen",
    direction: "push",
    endpoint: endpoints.eastToWest,
    repositories: "frozen/**",
    trigger: "manual",
  });
  const execution = await east.api.waitForEnd(await east.api.start(policy));
  equal(execution.status, "Failed");
  equal(execution.failed, 1);
  match(await east.api.failureLogs(execution.id), /immutable/);
  await west.registry.expectImage("frozen/app", "v1", original);
  await west.registry.expectImage("frozen/app", "v2", other);
}

async function meetWrongPassword({ east, west, image }: Fixture): Promise<void> {
  await createProject("locked", east, west);
  const allowed = ["--project", "locked", "--allow", "repository:pull,push"];
  const robot = JSON.parse(await west.sampan("robot", "create", "east", ...allowed, "--json"));
  const endpoint = await east.api.addEndpoint({
    name: "west-as-robot",
    type: "harbor",
    host: west.host,
    login: { username: robot.name, password: robot.secret },
  });
  // The password changes at the target, as in a rotation.
  const password = "Rotated-secret-1";
  await west.api.send("PATCH", `/robots/${robot.id}`, { secret: password });

  const pushed = image();
  await east.registry.push("locked/app", pushed, "v1");
  const policy = await east.api.addPolicy({
    name: "locked",
    direction: "push",
    endpoint,
    repositories: "locked/**",
    trigger: "manual",
  });
  const execution = await east.api.waitForEnd(await east.api.start(policy));
  equal(execution.status, "Failed");
  match(await east.api.failureLogs(execution.id), /401|unauthorized|credentials|password/i);
  equal(await west.registry.resolve("locked/app", "v1"), null);

  const corrected = credentialOf({ username: robot.name, password });
  await east.api.send("PUT", `/registries/${endpoint}`, corrected);
  await east.api.replicate(policy);
  await west.registry.expectImage("locked/app", "v1", pushed);
}
