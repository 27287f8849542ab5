// containerd pulls a private image with a robot account on one node. The registry then stops, and with
// it its token service. The other node must still get the image, but only with that login.

import { equal, notEqual, rejects } from "node:assert/strict";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import type { ApiRobotCreated } from "@sampan/registry/schema";
import type { Bench, Check, Client } from "../client.ts";
import { containerdNeeds } from "../registry/containerd.ts";
import { pushWithSkopeo } from "../registry/containers-tools.ts";
import { createImageSet } from "../registry/images.ts";
import { type OwnRegistry, startSampan } from "../registry/registry-under-test.ts";
import { answersOf, end, startAgent, startSupernode } from "./cluster.ts";
import { startRuntimes } from "./node-runtimes.ts";

export const agentOutage: Client = {
  name: "agent-outage",
  needs: [
    ...containerdNeeds,
    { command: "skopeo", packages: ["skopeo"] },
    { command: "podman", packages: ["podman"] },
  ],
  needsRoot: true,
  onlyWay: "http",
  prepare,
};

const environment = { SAMPAN_OFFLINE_LOGIN_MAX_AGE: "1h" };

async function prepare(outer: Bench): Promise<readonly Check[]> {
  const folder = join(outer.folder, "outage");
  await mkdir(folder);
  const host = await freeAddress();
  const registry = await startSampan(folder, {
    listen: host,
    host,
    authority: null,
    environment: {},
  });
  outer.atEnd(() => registry.stop());
  const bench: Bench = { ...outer, registry };
  const layout = await createImageSet(998, 4).large(folder);
  const image = `${host}/${registry.privateProject}/app:v1`;
  const publicImage = `${host}/${registry.publicProject}/app:v1`;
  const supernode = await startSupernode(join(folder, "supernode"), environment);
  bench.atEnd(() => end(supernode.daemon));
  const start = async (name: string) => {
    const { invitation } = supernode;
    const agent = await startAgent({ folder: join(folder, name), invitation, environment });
    bench.atEnd(() => agent.stop());
    const runtimes = await startRuntimes(bench, agent, host);
    const { configuration } = runtimes.containerd;
    await runtimes.agent(
      "setup",
      "containerd",
      "--config",
      configuration,
      "--mirror",
      agent.mirror,
    );
    return { agent, runtimes };
  };
  const push = async (): Promise<void> => {
    for (const name of [image, publicImage]) await pushWithSkopeo(bench, layout, { image: name });
  };
  const [one, two, robot] = await Promise.all([
    start("one"),
    start("two"),
    createRobot(registry),
    push(),
  ]);
  let imageId = "";
  return [
    {
      name: "gets a private image with a login, and a public one without",
      run: async () => {
        imageId = await one.runtimes.pullAs(image, robot);
        const before = await answersOf(one.agent);
        notEqual(before, "", "the private pull bypassed the agent");
        await one.runtimes.pull.ctr(publicImage, layout);
        notEqual(await answersOf(one.agent), before, "the public pull bypassed the agent");
      },
    },
    {
      name: "refuses other logins while the registry is down",
      run: async () => {
        await registry.stop();
        await supernode.restart();
        await Promise.all([one.agent.restart(), two.agent.restart()]);
        const { password, username } = registry;
        for (const login of [null, { ...robot, password: "wrong" }, { username, password }]) {
          await rejects(two.runtimes.pullAs(image, login));
        }
      },
    },
    {
      name: "gets the private image on the other node while the registry is down",
      run: async () => equal(await two.runtimes.pullAs(image, robot), imageId),
    },
  ];
}

async function createRobot({ host, password, privateProject, username }: OwnRegistry) {
  const access = [{ resource: "repository", action: "pull" }];
  const permissions = [{ kind: "project", namespace: privateProject, access }];
  const response = await fetch(`http://${host}/api/v2.0/robots`, {
    method: "POST",
    headers: {
      authorization: `Basic ${btoa(`${username}:${password}`)}`,
      "content-type": "application/json",
    },
    body: JSON.stringify({ name: "puller", level: "project", duration: 7, permissions }),
  });
  equal(response.status, 201);
  const { name, secret } = (await response.json()) as ApiRobotCreated;
  return { username: name, password: secret };
}
