// The container runtimes of two nodes pull through their agents from `sampan up` and its supernode.
// The checks of agent-faults.ts follow.

import { access, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import type { Bench, Check, Client } from "../client.ts";
import { expectEqual } from "../registry/comparison.ts";
import { containerdNeeds } from "../registry/containerd.ts";
import { credentials, pushWithSkopeo } from "../registry/containers-tools.ts";
import { createImageSet, type Layout } from "../registry/images.ts";
import { type OwnRegistry, startSampan } from "../registry/registry-under-test.ts";
import { type Relay, startRelay } from "../relay.ts";
import { faultChecks } from "./agent-faults.ts";
import {
  type AgentNode,
  answersOf,
  askAdmin,
  invite,
  receivedBytes,
  type SwarmStatus,
  startAgent,
} from "./cluster.ts";
import { contentStoreCheck } from "./content-store.ts";
import { type NodeRuntimes, type RuntimeName, startRuntimes } from "./node-runtimes.ts";

export const agent: Client = {
  name: "agent",
  needs: [
    ...containerdNeeds,
    { command: "skopeo", packages: ["skopeo"] },
    { command: "podman", packages: ["podman"] },
    { command: "conmon", packages: ["conmon"] },
  ],
  needsRoot: true,
  // Other clients cover the remaining ways to connect.
  onlyWay: "http",
  prepare,
};

/** Enough for every node to have something that others lack. */
const imageMB = 40;
/**
 * An agent that receives nothing for a second may read from the source, which happens on a busy
 * machine. The supernode grants at most 5% of a blob's pieces (p2p/src/core/source-budget.ts), and
 * that is slightly more of its bytes if the last piece is short.
 */
const grantedShareMax = 0.06;

interface World {
  readonly bench: Bench;
  readonly registry: OwnRegistry;
  readonly adminListen: string;
  readonly nodes: readonly [Node, Node];
  readonly image: string;
  readonly layout: Layout;
}

interface Node {
  readonly agent: AgentNode;
  readonly runtimes: NodeRuntimes;
  /** The relay through which other nodes fetch this node's pieces. */
  readonly wire: Relay;
}

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const world = await createWorld(bench);
  return [
    ...setupChecks(world),
    ...pullChecks(world),
    ...privateChecks(world),
    wireCheck(world),
    undoCheck(world),
    ...(await faultChecks(bench)),
    contentStoreCheck(bench),
  ];
}

/** Starts `sampan up` with its supernode, and two agents. */
async function createWorld(bench: Bench): Promise<World> {
  const folder = join(bench.folder, "cluster");
  await mkdir(folder);
  const host = await freeAddress();
  const adminListen = await freeAddress();
  const supernodeListen = await freeAddress();
  const registry = await startSampan(folder, {
    listen: host,
    host,
    authority: null,
    environment: { SAMPAN_ADMIN_LISTEN: adminListen, SAMPAN_SUPERNODE_LISTEN: supernodeListen },
  });
  bench.atEnd(() => registry.stop());
  const own: Bench = { ...bench, registry };
  const layout = await createImageSet(999, imageMB).large(folder);
  const image = `${host}/library/fleet/app:v1`;
  await pushWithSkopeo(own, layout, { image });
  const invitation = await invite(join(folder, "data"), supernodeListen);
  const start = async (name: string): Promise<Node> => {
    const pieces = await freeAddress();
    const wire = await startRelay({ to: () => pieces, records: true });
    bench.atEnd(() => wire.close());
    const node = await startAgent({
      folder: join(folder, name),
      invitation,
      environment: { SAMPAN_PIECES_LISTEN: pieces, SAMPAN_PIECES_ADDRESS: wire.address },
    });
    bench.atEnd(() => node.stop());
    return { agent: node, runtimes: await startRuntimes(own, node, host), wire };
  };
  const nodes = [await start("one"), await start("two")] as const;
  return { bench: own, registry, adminListen, nodes, image, layout };
}

const hostsFile = ({ runtimes }: Node) =>
  join(runtimes.containerd.hostsFolder, "_default", "hosts.toml");
const setupArgs = ({ agent: { mirror }, runtimes }: Node) => {
  const configuration = ["--config", runtimes.containerd.configuration];
  return { containerd: ["containerd", ...configuration, "--mirror", mirror] };
};

function setupChecks({ image, nodes, registry }: World): Check[] {
  return [
    {
      name: "is set up for containerd and podman, and its doctor finds no problem",
      run: async () => {
        for (const node of nodes) {
          const { agent: served, runtimes } = node;
          const { containerd } = setupArgs(node);
          await runtimes.agent("setup", ...containerd);
          const podman = ["podman", "--user", "--mirror", served.mirror];
          await runtimes.agent("setup", ...podman, "--registry", registry.host);
          const doctor = ["doctor", ...containerd, "--admin", served.adminListen];
          // This fetches only the manifest and a small layer, which leaves the rest for the pulls.
          const reports = [
            await runtimes.agent(...doctor, "--image", image),
            await runtimes.agent("doctor", ...podman, "--admin", served.adminListen),
          ];
          const unproven = reports.find((report) => !report.includes("reached the agent"));
          if (unproven !== undefined) throw new Error(`the route was not verified: ${unproven}`);
          expectEqual(await runtimes.podman("images", "--quiet"), "", "images left in podman");
        }
      },
    },
  ];
}

function pullChecks({ adminListen, image, layout, nodes }: World): Check[] {
  const [one, two] = nodes;
  const pulls: readonly [string, Node, RuntimeName][] = [
    ["lets containerd pull by ctr", one, "ctr"],
    ["lets containerd pull by CRI on the other node", two, "cri"],
    ["lets podman pull", one, "podman"],
    ["lets skopeo pull on the other node", two, "skopeo"],
  ];
  return [
    ...pulls.map(([name, { agent: served, runtimes }, runtime]) => ({
      name,
      run: async () => {
        const before = await answersOf(served);
        await runtimes.pull[runtime](image, layout);
        if ((await answersOf(served)) === before) throw new Error("the pull bypassed the agent");
      },
    })),
    {
      name: "takes one copy from the registry, and the other node's pieces",
      run: async () => {
        const { swarms } = (await askAdmin(adminListen, "/swarms")) as { swarms: SwarmStatus[] };
        const copies = Math.max(...swarms.map(({ sourceCopies }) => sourceCopies));
        if (swarms.length === 0 || copies > 1 + grantedShareMax) {
          throw new Error(`${copies} copies were read`);
        }
        const first = await one.agent.status();
        const second = await two.agent.status();
        const direct = first.receivedBytes.fromSource + second.receivedBytes.fromSource;
        if (direct > imageMB * 1_000_000 * grantedShareMax) {
          throw new Error(`the agents read ${direct} bytes directly from the source`);
        }
        if (second.receivedBytes.fromPeers === 0)
          throw new Error("nothing came from the other node");
        if (receivedBytes(first) === 0) throw new Error("nothing was received");
      },
    },
  ];
}

function privateChecks({ bench, nodes, registry }: World): Check[] {
  const [{ agent: served, runtimes }] = nodes;
  const { host, password, privateProject, username } = registry;
  const image = `${host}/${privateProject}/secret:v1`;
  const own: Bench = { ...bench, registry };
  return [
    {
      name: "serves a cached private image only to authorized clients",
      run: async () => {
        const layout = await bench.images.small(join(served.folder));
        await pushWithSkopeo(own, layout, { image });
        const pulled = await runtimes.pullAs(image, { username, password });
        if (pulled === "") throw new Error("an authorized pull returned no image");
        const blobs = `http://${served.mirror}/v2/${privateProject}/secret/blobs`;
        const url = `${blobs}/${await firstLayer(layout)}?ns=${host}`;
        const status = async (login: string | null) => {
          const basic = `Basic ${Buffer.from(login ?? "").toString("base64")}`;
          const response = await fetch(
            url,
            login === null ? {} : { headers: { authorization: basic } },
          );
          await response.arrayBuffer();
          return `${response.status}`;
        };
        expectEqual(await status(credentials(own)), "200", "with valid credentials");
        expectEqual(await status(null), "401", "anonymously");
        expectEqual(await status("unknown:wrong-password"), "401", "with a wrong login");
        expectEqual(await status(credentials(own)), "200", "with valid credentials again");
      },
    },
    {
      name: "serves podman a private image after a login at the agent",
      run: async () => {
        const mirrorPath = `${served.mirror}/${host.replace(":", "_")}`;
        const login = ["--tls-verify=false", "-u", username, "-p", password, mirrorPath];
        await runtimes.podman("login", ...login);
        const before = await answersOf(served);
        await runtimes.podman("pull", "--quiet", "--tls-verify=false", image);
        if ((await answersOf(served)) === before) throw new Error("the pull bypassed the agent");
      },
    },
  ];
}

async function firstLayer(layout: Layout): Promise<string> {
  const { readFile } = await import("node:fs/promises");
  const at = (digest: string) => join(layout.path, "blobs", "sha256", digest.split(":")[1] ?? "");
  const manifest = JSON.parse(await readFile(at(layout.digest), "utf8"));
  return String(manifest.layers[0].digest);
}

const windowBytes = 32;
const windowsCount = 50;

function wireCheck({ layout, nodes }: World): Check {
  return {
    name: "encrypts image data between the nodes",
    run: async () => {
      const { readdir, readFile } = await import("node:fs/promises");
      const heard = Buffer.concat(nodes.map(({ wire }) => wire.recorded()));
      const folder = join(layout.path, "blobs", "sha256");
      for (const name of await readdir(folder)) {
        const blob = await readFile(join(folder, name));
        for (let count = 0; count < windowsCount; count++) {
          const start = Math.floor((count * (blob.length - windowBytes)) / windowsCount);
          const part = blob.subarray(start, start + windowBytes);
          if (heard.includes(part))
            throw new Error(`the bytes at offset ${start} of ${name} were sent unencrypted`);
        }
      }
      // Without traffic, the check would prove nothing.
      if (heard.length < 1_000_000) throw new Error(`only ${heard.length} bytes went between them`);
    },
  };
}

function undoCheck({ image, layout, nodes }: World): Check {
  const [node] = nodes;
  return {
    name: "is bypassed after setup --undo",
    run: async () => {
      const { containerd } = setupArgs(node);
      await node.runtimes.agent("setup", ...containerd, "--undo");
      await node.runtimes.agent("setup", "podman", "--user", "--undo");
      const left = await access(hostsFile(node)).then(
        () => true,
        () => false,
      );
      if (left) throw new Error(`${hostsFile(node)} is still there`);
      const before = await answersOf(node.agent);
      await node.runtimes.pull.ctr(image, layout);
      await node.runtimes.pull.skopeo(image, layout);
      expectEqual(await answersOf(node.agent), before, "responses of the agent");
    },
  };
}
