// Preheats images and a file with `sampan preheat` and with Harbor's requests. skopeo then pulls
// through each agent, and no blob may move.

import { randomBytes } from "node:crypto";
import { mkdir, mkdtemp, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { run, tryRun } from "../../harness/command.ts";
import { waitFor } from "../../harness/wait.ts";
import type { Bench, Check, Client } from "../client.ts";
import { expectEqual, expectSameBlobs } from "../registry/comparison.ts";
import {
  containersEnvironment,
  credentials,
  pushWithSkopeo,
} from "../registry/containers-tools.ts";
import type { Layout } from "../registry/images.ts";
import { sampanProgram, startSampan } from "../registry/registry-under-test.ts";
import { startRelay } from "../relay.ts";
import { type AgentNode, invite, receivedBytes, startAgent } from "./cluster.ts";

export const preheat: Client = {
  name: "preheat",
  needs: [{ command: "skopeo", packages: ["skopeo"] }],
  needsRoot: false,
  onlyWay: "http",
  prepare,
};

const token = "a-preheat-token-for-this-test";

async function prepare(outer: Bench): Promise<readonly Check[]> {
  const folder = join(outer.folder, "cluster");
  await mkdir(folder);
  const host = await freeAddress();
  const supernodeListen = await freeAddress();
  const preheatListen = await freeAddress();
  const registry = await startSampan(folder, {
    listen: host,
    host,
    authority: null,
    environment: {
      SAMPAN_SUPERNODE_LISTEN: supernodeListen,
      SAMPAN_PREHEAT_LISTEN: preheatListen,
      SAMPAN_PREHEAT_TOKEN: token,
    },
  });
  outer.atEnd(() => registry.stop());
  const bench: Bench = { ...outer, registry };
  // Nodes know the registry by the relay's address, so the relay sees all that they read from it.
  const origin = await startRelay({ to: () => host, records: true });
  bench.atEnd(() => origin.close());
  const invitation = await invite(join(folder, "data"), supernodeListen);
  const startIn = async (zone: string): Promise<AgentNode> => {
    const environment = { SAMPAN_ZONE: zone };
    const agent = await startAgent({ folder: join(folder, zone), invitation, environment });
    bench.atEnd(() => agent.stop());
    return agent;
  };
  const agents = [await startIn("east"), await startIn("west")];
  const environment = await containersEnvironment(bench);
  const local = ["--data", join(folder, "data")];

  const command = (args: readonly string[], input = "") => {
    return tryRun(process.execPath, [sampanProgram(), "preheat", ...args], { environment, input });
  };
  const expectPreheat = async (args: readonly string[], nodes: number, input = "") => {
    const { code, stderr, stdout } = await command(args, input);
    if (code === 0 && stdout.includes(`on ${nodes} of ${nodes} nodes`)) return;
    throw new Error(`sampan preheat exited with ${code}: ${stdout}${stderr}`);
  };
  const traffic = async (agent: AgentNode): Promise<string> => {
    // A request for the first byte only authorizes the client.
    const requests = origin.recorded().toString("latin1");
    const blobs = requests.match(/GET \/v2\/\S+\/blobs\/[\s\S]*?\r\n\r\n/g) ?? [];
    const reads = blobs.filter((request) => !request.includes("bytes=0-0\r\n"));
    if (reads.length === 0) throw new Error("the relay saw no blob reads");
    return `${reads.length} origin reads, ${receivedBytes(await agent.status())} swarm bytes`;
  };
  const expectLocalPulls = async (name: string, layout: Layout, options: readonly string[]) => {
    for (const agent of agents) {
      const before = await traffic(agent);
      const pulled = await mkdtemp(join(folder, "pulled-"));
      const from = `docker://${agent.mirror}/${origin.address.replace(":", "_")}/${name}`;
      const copy = ["copy", "--src-tls-verify=false", ...options, from, `oci:${pulled}:v1`];
      await run("skopeo", copy, { environment });
      await expectSameBlobs(layout, pulled);
      expectEqual(await traffic(agent), before, "the traffic after a pull");
    }
  };

  return [
    {
      name: "loads a private image on all nodes, which then pull it without moving a blob",
      run: async () => {
        const repository = `${registry.privateProject}/app`;
        const layout = await bench.images.small(folder);
        await pushWithSkopeo(bench, layout, { image: `${host}/${repository}:v1` });
        const image = `${origin.address}/${repository}:v1`;
        const denied = await command([image, ...local]);
        expectEqual(`${denied.code}`, "1", "the exit code without a login");
        await expectPreheat([image, "--creds-stdin", ...local], 2, `${credentials(bench)}\n`);
        for (const { mirror } of agents) {
          const url = `http://${mirror}/v2/${repository}/manifests/${layout.digest}`;
          const response = await fetch(`${url}?ns=${origin.address}`);
          expectEqual(`${response.status}`, "401", "an anonymous request at an agent");
        }
        await expectLocalPulls(`${repository}:v1`, layout, ["--src-creds", credentials(bench)]);
      },
    },
    {
      name: "loads an index of small blobs through the requests of Harbor's Dragonfly driver",
      run: async () => {
        const layout = await bench.images.multi(folder);
        const to = { image: `${host}/library/multi:v1`, options: ["--all"] };
        await pushWithSkopeo(bench, layout, to);
        const url = `http://${origin.address}/v2/library/multi/manifests/v1`;
        const args = { type: "image", url, headers: {}, scope: "all_peers", platform: "all" };
        const headers = { authorization: `Bearer ${token}` };
        const jobs = `http://${preheatListen}/oapi/v1/jobs`;
        const body = JSON.stringify({ type: "preheat", args, scheduler_cluster_ids: null });
        let job = (await (await fetch(jobs, { method: "POST", headers, body })).json()) as Job;
        await waitFor("the preheat job", async () => {
          job = (await (await fetch(`${jobs}/${job.id}`, { headers })).json()) as Job;
          return job.state !== "PENDING";
        });
        expectEqual(job.state, "SUCCESS", JSON.stringify(job));
        await expectLocalPulls("library/multi:v1", layout, ["--all"]);
      },
    },
    {
      name: "loads a file in one zone through a remote supernode",
      run: async () => {
        const content = randomBytes(500_000);
        const server = createServer((_, response) => {
          response.writeHead(200, { etag: '"1"', "content-length": content.length }).end(content);
        });
        await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
        bench.atEnd(async () => server.close().closeAllConnections());
        const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/model.bin`;
        const tokenFile = join(folder, "token");
        await writeFile(tokenFile, `${token}\r\n`);
        const remote = ["--supernode", `http://${preheatListen}`, "--token-file", tokenFile];
        const received = () => {
          return Promise.all(agents.map(async (agent) => receivedBytes(await agent.status())));
        };
        const before = await received();
        await expectPreheat([url, "--zone", "west", ...remote], 1);
        const added = (await received()).map((bytes, index) => bytes - (before[index] ?? 0));
        expectEqual(added.join(), `0,${content.length}`, "the bytes that the zones received");
      },
    },
  ];
}

interface Job {
  readonly id: number;
  readonly state: string;
}
