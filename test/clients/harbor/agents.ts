// skopeo pulls from Harbor through two agents and a supernode.

import { equal, ok, rejects } from "node:assert/strict";
import { mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { randomImage, seededRandom } from "@sampan/oci/testing";
import { run } from "../../harness/command.ts";
import { eventually } from "../../harness/wait.ts";
import type { Check } from "../client.ts";
import { createProject } from "../replication/fixture.ts";
import { type AgentNode, end, startAgent, startSupernode } from "../swarm/cluster.ts";
import { type Site, uniqueName } from "./servers.ts";

const layerBytes = 8_000_000;

export async function agentChecks({ harbor, folder, atEnd }: Site): Promise<Check[]> {
  const plainHttp = { SAMPAN_PLAIN_HTTP: harbor.url.startsWith("http:") ? harbor.host : "none" };
  const { daemon, invitation } = await startSupernode(join(folder, "supernode"), plainHttp);
  atEnd(() => end(daemon));
  const agents: AgentNode[] = [];
  for (const name of ["first", "second"]) {
    const environment = { ...plainHttp, SAMPAN_DEFAULT_REGISTRY: harbor.host };
    const agent = await startAgent({ folder: join(folder, name), invitation, environment });
    atEnd(agent.stop);
    agents.push(agent);
  }

  const project = uniqueName("nodes");
  await createProject(project, harbor);
  const image = randomImage(seededRandom(1), { layers: 1, layerBytes });
  await harbor.registry.push(`${project}/app`, image, "v1");
  const robotOf = async (namespace: string) => {
    const permissions = [
      { kind: "project", namespace, access: [{ resource: "repository", action: "pull" }] },
    ];
    const response = await harbor.api.send("POST", "/robots", {
      name: project,
      level: "project",
      duration: 1,
      permissions,
    });
    const { name, secret } = (await response.json()) as { name: string; secret: string };
    return `--src-creds=${name}:${secret}`;
  };
  const [member, outsider] = [await robotOf(project), await robotOf("library")];
  const pull = async ({ mirror }: AgentNode, login: string) => {
    const to = await mkdtemp(join(folder, "pulled-"));
    await run("skopeo", [
      "copy",
      "--src-tls-verify=false",
      login,
      `docker://${mirror}/${project}/app:v1`,
      `dir:${to}`,
    ]);
    equal(
      (await run("skopeo", ["manifest-digest", join(to, "manifest.json")])).trim(),
      image.manifest.digest,
    );
  };

  return [
    {
      name: "serves a private image to its robot through the swarm",
      async run() {
        for (const agent of agents) {
          await pull(agent, member);
          const { fromPeers, fromSupernode, fromSource } = (await agent.status()).receivedBytes;
          ok(fromPeers + fromSupernode >= layerBytes, `${fromSource} bytes came from Harbor`);
        }
      },
    },
    {
      name: "keeps the cached image from visitors, other robots and wrong secrets",
      async run() {
        for (const agent of agents) {
          for (const login of ["--src-no-creds", outsider, `${member}x`]) {
            await rejects(pull(agent, login), /unauthorized|denied|authentication required/i);
          }
          const blob = `http://${agent.mirror}/v2/${project}/app/blobs/${image.layers[0]?.digest}`;
          equal((await fetch(blob)).status, 401);
        }
      },
    },
    {
      name: "serves the image to visitors once the project is public",
      async run() {
        await harbor.api.send("PUT", `/projects/${project}`, { metadata: { public: "true" } });
        for (const agent of agents)
          await eventually("an anonymous pull", () => pull(agent, "--src-no-creds"));
      },
    },
  ];
}
