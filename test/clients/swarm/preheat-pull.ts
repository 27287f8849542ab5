// `sampan preheat --pull` loads images into a real containerd.

import assert from "node:assert/strict";
import { join } from "node:path";
import { run, tryRun } from "../../harness/command.ts";
import type { Bench, Check, Client } from "../client.ts";
import { containerdNeeds, startContainerd } from "../registry/containerd.ts";
import {
  containersEnvironment,
  credentials,
  pushWithSkopeo,
} from "../registry/containers-tools.ts";
import { connectImageService } from "../registry/cri-service.ts";
import { sampanProgram } from "../registry/registry-under-test.ts";
import { end, sampan, startAgent, startSupernode } from "./cluster.ts";

export const preheatPull: Client = {
  name: "preheat-pull",
  needs: [...containerdNeeds, { command: "skopeo", packages: ["skopeo"] }],
  needsRoot: true,
  onlyWay: "http",
  notInShortRun: true,
  prepare,
};

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const { atEnd, folder, images, registry } = bench;
  const { configuration, socket } = await startContainerd(bench, false);
  const service = connectImageService(socket);
  atEnd(async () => service.close());
  const { daemon, invitation } = await startSupernode(join(folder, "supernode"));
  atEnd(() => end(daemon));
  const startNode = async (name: string, environment: Readonly<Record<string, string>>) => {
    const agent = await startAgent({ folder: join(folder, name), invitation, environment });
    atEnd(agent.stop);
    return agent;
  };
  const { mirror } = await startNode("a", { SAMPAN_RUNTIME_SOCKET: `unix://${socket}` });
  const environment = await containersEnvironment(bench);
  const preheat = async (image: string): Promise<string> => {
    const flags = ["--pull", "--creds-stdin", "--data", join(folder, "supernode", "data")];
    const args = [sampanProgram(), "preheat", image, ...flags];
    const input = `${credentials(bench)}\n`;
    const { code, stdout, stderr } = await tryRun(process.execPath, args, { environment, input });
    return `${code} ${stdout}${stderr}`;
  };
  const image = `${registry.host}/${registry.privateProject}/preheated:v1`;
  await pushWithSkopeo(bench, await images.small(folder), { image });

  return [
    {
      name: "explains that a private image needs the agent as the mirror",
      run: async () => assert.match(await preheat(image), /^1 .*this agent as its mirror/s),
    },
    {
      name: "unpacks a private image under its tag, and leaves containerd no access",
      run: async () => {
        await sampan([
          "agent",
          "setup",
          "containerd",
          "--config",
          configuration,
          "--mirror",
          mirror,
        ]);
        assert.match(await preheat(image), /^0 .*preheated and pulled .* on 1 of 1 nodes/s);
        assert.deepEqual((await service.status(image))?.repoTags, [image]);
        const check = ["-a", socket, "-n", "k8s.io", "images", "check", `name==${image}`];
        assert.match(await run("ctr", check), /UNPACKED.* complete .* true/s);
        await assert.rejects(service.pull(image, null), /authoriz|denied/i);
      },
    },
    {
      name: "pulls a public index by digest, and names the nodes without a runtime",
      run: async () => {
        const layout = await images.multi(folder);
        const name = `${registry.host}/library/preheated`;
        await pushWithSkopeo(bench, layout, { image: `${name}:v1`, options: ["--all"] });
        await startNode("b", {});
        await startNode("c", { SAMPAN_RUNTIME_SOCKET: join(folder, "absent.sock") });
        const result = await preheat(`${name}@${layout.digest}`);
        assert.match(result, /^1 .*2 of 3 nodes failed/s);
        assert.match(result, /start it with --runtime-socket/);
        assert.match(result, /cannot reach the container runtime: .*absent\.sock/);
        assert.notEqual(await service.status(`${name}@${layout.digest}`), null);
      },
    },
  ];
}
