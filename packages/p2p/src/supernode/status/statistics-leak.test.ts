// A member's statistics must be freed with its link, even if it left the swarm earlier.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedRandom, createSimulatedWorld } from "@sampan/env/simulated";
import { MiB, TestCluster, wantedAs } from "../testing/cluster.ts";
import { SwarmStatistics } from "./statistics.ts";

test("a supernode keeps no link of a member that left the swarm before it went", async () => {
  const noted = new Set<unknown>();
  const { note, forget } = SwarmStatistics.prototype;
  SwarmStatistics.prototype.note = function (member, ...rest) {
    noted.add(member);
    return note.call(this, member, ...rest);
  };
  SwarmStatistics.prototype.forget = function (member) {
    noted.delete(member);
    return forget.call(this, member);
  };
  const world = createSimulatedWorld(1);
  await world.drive(
    (async () => {
      const cluster = new TestCluster(world);
      const { clock } = world.env;
      const digest = cluster.source.putBlob(
        "team/app",
        createSimulatedRandom(1, "blob").bytes(MiB),
      );
      const stays = await cluster.node("stays");
      const goes = await cluster.node("goes");
      await stays.enter(wantedAs("", digest));
      const membership = await goes.enter(wantedAs("", digest));
      await clock.sleep(5_000);
      const word = { fromPeers: 0, fromSupernode: MiB, fromSource: 0, sent: 0 };
      if (goes.link !== null) membership.send(goes.link, { type: "progress", ...word });
      await clock.sleep(100);
      assert.equal(noted.size, 1);
      membership.leave();
      await clock.sleep(5_000);
      await goes.stop();
      await clock.sleep(600_000);
      assert.equal(noted.size, 0, "the link is kept as long as the swarm");
      await cluster.stop(stays);
    })(),
  );
});
