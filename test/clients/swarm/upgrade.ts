// A rolling upgrade: a supernode and two agents start as release 0.1.0 and are replaced by this tree
// one at a time, on their own data. Every mix of versions must exchange pieces.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { computeDigest } from "@sampan/oci/model";
import type { Bench, Check, Client } from "../client.ts";
import { run } from "../command.ts";
import { sampanProgram } from "../registry/registry-under-test.ts";
import { type AgentNode, end, type Invitation, startAgent, startNode, until } from "./cluster.ts";
import { releasedNeed, releasedProgram } from "./released.ts";

export const upgrade: Client = {
  name: "upgrade",
  needs: [releasedNeed("0.1.0")],
  needsRoot: false,
  onlyWay: "http",
  // A shallow clone or a source archive lacks the release.
  mayBeMissing: true,
  prepare,
};

const blobBytes = 12_000_000;

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const supernode = await startReleasedSupernode(bench);
  const startReleased = async (name: string): Promise<AgentNode> => {
    const agent = await startAgent({
      folder: join(bench.folder, name),
      invitation: supernode.invitation,
      environment: {},
      program: releasedProgram("0.1.0"),
    });
    bench.atEnd(() => agent.stop());
    return agent;
  };
  const first = await startReleased("first");
  const second = await startReleased("second");

  const exchangeBothWays = async (): Promise<void> => {
    await exchange(bench, first, second);
    await exchange(bench, second, first);
    for (const logFile of [supernode.logFile, first.daemon.logFile, second.daemon.logFile]) {
      assert.doesNotMatch(await readFile(logFile, "utf8"), /malformed|incompatible protocol/);
    }
  };
  return [
    {
      name: "mixes an old and a new agent under an old supernode",
      async run() {
        await second.restart(sampanProgram());
        await exchangeBothWays();
        assert.equal(await savedBytes(second.adminListen), 0);
      },
    },
    {
      name: "mixes an old and a new agent under a new supernode",
      async run() {
        await supernode.upgrade();
        for (const agent of [first, second]) {
          await until(async () =>
            (await agent.status()).supernodes.every((each) => each.reachable),
          );
        }
        await exchangeBothWays();
        assert.ok(
          (await savedBytes(supernode.adminListen)) > 0,
          "the supernode compressed nothing",
        );
      },
    },
    {
      name: "ends with agents that compress their pieces",
      async run() {
        await first.restart(sampanProgram());
        await exchangeBothWays();
        for (const { adminListen } of [first, second]) {
          assert.ok((await savedBytes(adminListen)) > 0, "an agent compressed nothing");
        }
      },
    },
  ];
}

async function startReleasedSupernode(bench: Bench) {
  const folder = join(bench.folder, "supernode");
  await mkdir(folder);
  const listen = await freeAddress();
  const adminListen = await freeAddress();
  const logFile = join(folder, "supernode.log");
  const environment = {
    SAMPAN_DATA: join(folder, "data"),
    SAMPAN_SUPERNODE_LISTEN: listen,
    SAMPAN_SUPERNODE_ADDRESS: listen,
  };
  const start = (program: string) =>
    startNode(["serve", "supernode"], { adminListen, environment, logFile, program });
  let daemon = await start(releasedProgram("0.1.0"));
  bench.atEnd(() => end(daemon));
  const args = [releasedProgram("0.1.0"), "supernode", "token", "--json"];
  const invitation = JSON.parse(await run(process.execPath, args, { environment })) as Invitation;
  return {
    invitation,
    adminListen,
    logFile,
    async upgrade(): Promise<void> {
      await end(daemon);
      daemon = await start(sampanProgram());
    },
  };
}

/**
 * Pulls new blobs on `from` and then on `to`, until `to` has received a piece from its peer. On a
 * busy machine, the supernode can deliver a whole blob before the agents have met.
 */
async function exchange(bench: Bench, from: AgentNode, to: AgentNode): Promise<void> {
  const received = async (agent: AgentNode) => (await agent.status()).receivedBytes;
  const before = { from: await received(from), to: await received(to) };
  await until(async () => {
    const content = Buffer.from(randomBytes(blobBytes / 2).toString("hex"));
    const path = await push(bench, content);
    for (const { mirror } of [from, to]) {
      const response = await fetch(`http://${mirror}${path}?ns=${bench.registry.host}`);
      assert.equal(response.status, 200);
      assert.ok(content.equals(Buffer.from(await response.arrayBuffer())), "the blob differs");
    }
    return (await received(to)).fromPeers > before.to.fromPeers;
  });
  const { fromSupernode } = await received(from);
  assert.ok(fromSupernode > before.from.fromSupernode, "the supernode sent no pieces");
}

/** Returns the blob's path. */
async function push({ registry }: Bench, content: Buffer<ArrayBuffer>): Promise<string> {
  const blobs = `/v2/${registry.publicProject}/upgrade/blobs`;
  const digest = computeDigest(content);
  const login = Buffer.from(`${registry.username}:${registry.password}`).toString("base64");
  const response = await fetch(`http://${registry.host}${blobs}/uploads/?digest=${digest}`, {
    method: "POST",
    headers: { authorization: `Basic ${login}`, "content-type": "application/octet-stream" },
    body: content,
  });
  assert.equal(response.status, 201, await response.text());
  return `${blobs}/${digest}`;
}

async function savedBytes(adminListen: string): Promise<number> {
  const metrics = await (await fetch(`http://${adminListen}/metrics`)).text();
  return Number(/^sampan_pieces_compression_saved_bytes_total (\S+)$/m.exec(metrics)?.[1] ?? 0);
}
