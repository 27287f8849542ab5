// Push and pull policies between two Sampans and with the CNCF distribution registry, without faults.

import { equal, ok } from "node:assert/strict";
import { eventually } from "../../harness/wait.ts";
import type { Check } from "../client.ts";
import {
  createProject,
  expectRelease,
  type Fixture,
  pushRelease,
  waitForDigest,
  waitForImage,
} from "./fixture.ts";
import { expectOk } from "./registry-client.ts";
import type { Site } from "./sites.ts";

export function policyChecks(fixture: Fixture): Check[] {
  return [
    {
      name: "pushes an index with its accessories to a Sampan, and creates the project there",
      run: () => pushToSampan(fixture),
    },
    {
      name: "pulls an index with its accessories from a Sampan into another namespace",
      run: () => pullFromSampan(fixture),
    },
    {
      name: "pushes an index with its accessories to distribution, and pulls them from there",
      run: () => copyThroughDistribution(fixture),
    },
    {
      name: "follows pushes, moved tags and deletions to a Sampan and to distribution",
      run: () => followEvents(fixture),
    },
    {
      name: "runs both ways between two Sampans without a loop",
      run: () => runBothWays(fixture),
    },
  ];
}

async function pushToSampan({ east, west, endpoints, ...make }: Fixture): Promise<void> {
  const release = make.release();
  await createProject("pushed", east);
  await pushRelease(east, "pushed/app", release);
  await east.registry.push("pushed/app", make.image(), "nightly");
  const policy = await east.api.addPolicy({
    name: "push",
    direction: "push",
    endpoint: endpoints.eastToWest,
    repositories: "pushed/**",
    tags: "v*",
    trigger: "manual",
  });
  await east.api.replicate(policy);
  await expectRelease(west, "pushed/app", release);
  equal(await west.registry.resolve("pushed/app", "nightly"), null, "the tag filter was ignored");
}

async function pullFromSampan({ east, west, endpoints, ...make }: Fixture): Promise<void> {
  const release = make.release();
  await createProject("pulled", east);
  await pushRelease(east, "pulled/team/app", release);
  const policy = await west.api.addPolicy({
    name: "pull",
    direction: "pull",
    endpoint: endpoints.westToEast,
    repositories: "pulled/**",
    namespace: "mirror",
    trigger: "manual",
  });
  await west.api.replicate(policy);
  await expectRelease(west, "mirror/team/app", release);
}

async function copyThroughDistribution(fixture: Fixture): Promise<void> {
  const { east, west, distribution, endpoints } = fixture;
  const release = fixture.release();
  await createProject("relayed", east);
  await pushRelease(east, "relayed/app", release);
  const policy = { name: "relayed", repositories: "relayed/**", trigger: "manual" } as const;
  const push = { ...policy, direction: "push", endpoint: endpoints.eastToDistribution } as const;
  await east.api.replicate(await east.api.addPolicy(push));
  await expectRelease(distribution, "relayed/app", release);
  const pull = { ...policy, direction: "pull", endpoint: endpoints.westToDistribution } as const;
  await west.api.replicate(await west.api.addPolicy(pull));
  await expectRelease(west, "relayed/app", release);
}

async function followEvents(fixture: Fixture): Promise<void> {
  const { east, west, distribution, endpoints } = fixture;
  const targets = [west, distribution];
  await createProject("live", east);
  const earlier = fixture.image();
  await east.registry.push("live/app", earlier, "earlier");
  for (const endpoint of [endpoints.eastToWest, endpoints.eastToDistribution]) {
    await east.api.addPolicy({
      name: `live-${endpoint}`,
      direction: "push",
      endpoint,
      repositories: "live/**",
      trigger: "event_based",
    });
  }
  for (const target of targets) await waitForImage(target, "live/app:earlier", earlier);

  for (const image of [fixture.image(), fixture.image()]) {
    await east.registry.push("live/app", image, "latest");
    for (const target of targets) await waitForImage(target, "live/app:latest", image);
  }

  const release = fixture.release();
  await pushRelease(east, "live/app", release);
  for (const target of targets)
    await eventually("the copy", () => expectRelease(target, "live/app", release));

  const path = `/v2/live/app/manifests/${earlier.manifest.digest}`;
  await expectOk(east.registry.request("DELETE", path));
  for (const target of targets) {
    await waitForDigest(target, "live/app:earlier", null);
    await expectRelease(target, "live/app", release);
  }
}

async function runBothWays(fixture: Fixture): Promise<void> {
  const { east, west, endpoints } = fixture;
  await createProject("shared", east, west);
  const policy = {
    name: "shared",
    direction: "push",
    repositories: "shared/**",
    trigger: "event_based",
  } as const;
  await east.api.addPolicy({ ...policy, endpoint: endpoints.eastToWest });
  await west.api.addPolicy({ ...policy, endpoint: endpoints.westToEast });
  const directions = [
    [east, west],
    [west, east],
  ] as const;

  for (const [from, to] of directions) {
    const image = fixture.image();
    await from.registry.push("shared/app", image, "latest");
    await waitForImage(to, "shared/app:latest", image);
  }

  // Each site has its own image under one tag. A loop would swap the two forever.
  await Promise.all([
    east.registry.push("shared/app", fixture.image(), "contested"),
    west.registry.push("shared/app", fixture.image(), "contested"),
  ]);
  await expectOk(east.registry.request("DELETE", "/v2/shared/app/manifests/latest"));
  await waitForDigest(west, "shared/app:latest", null);

  await eventually("the lag to end", async () => {
    for (const site of [east, west]) await expectNoLag(site, policy.name);
    const winner = await east.registry.resolve("shared/app", "contested");
    equal(typeof winner, "string", "the contested tag was lost");
    equal(await west.registry.resolve("shared/app", "contested"), winner);
  });
  for (const site of [east, west]) {
    equal(await site.registry.resolve("shared/app", "latest"), null, "a deleted tag came back");
  }
}

interface PolicyStatus {
  readonly name: string;
  readonly pending: number;
  readonly unread_events: number;
  readonly comparing: boolean;
}

/** Reads the lag from `sampan replication status`. */
async function expectNoLag(site: Site, policy: string): Promise<void> {
  const output = await site.sampan("replication", "status", "--json");
  const statuses: PolicyStatus[] = JSON.parse(output);
  const status = statuses.find(({ name }) => name === policy);
  const isCurrent = status?.pending === 0 && status.unread_events === 0 && !status.comparing;
  ok(isCurrent, `${site.name} is behind: ${JSON.stringify(status)}`);
}
