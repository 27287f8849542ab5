import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { play } from "../agent/testing/virtual-cluster.ts";
import type { NodeId } from "../wire/index.ts";

const content = randomBytes(1024 * 1024);

for (const fault of ["sends wrong content", "does not answer"]) {
  test(`a layer comes from the registry if its holder ${fault}`, async () => {
    await play(async (cluster, clock) => {
      const digest = cluster.source.putBlob("library/app", content);
      const { address } = cluster.supernode();
      const node = "0".repeat(32) as NodeId;
      const dialer = cluster.network.dialer({
        node,
        role: "agent",
        name: "h",
        address: "",
        zone: "",
      });
      const link = await dialer.dial(address, { role: "supernode" }, new AbortController().signal);
      let reads = 0;
      link.receive((message) => {
        if (message.type !== "read-held") return;
        reads++;
        const { request, start, end } = message;
        if (fault === "does not answer") return;
        link.send({ type: "held-part", request, content: new Uint8Array(end - start) });
      });
      link.send({ type: "holds", added: [digest], removed: [] });
      await clock.sleep(100);
      const agent = cluster.agent("a");
      assert.ok((await agent.get(digest)).body.equals(content));
      assert.ok(reads > 0);
      assert.equal(agent.agent.received().supernode, content.length);
    });
  });
}
