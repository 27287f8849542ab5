import assert from "node:assert/strict";
import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import type { Message } from "@sampan/raft";
import { Replication } from "../../proto/replicationpb.ts";
import { connectRpc } from "../../rpc/client.ts";
import { routes, serveRpc } from "../../rpc/server.ts";
import type { Envelope } from "../message-form.ts";
import { replicationHandlers, StoreLink } from "../store-links.ts";
import { pieceBytes } from "./snapshot-pieces.ts";

const empty: Message = {
  type: "heartbeat",
  from: 1,
  to: 2,
  term: 3,
  logTerm: 0,
  index: 0,
  commit: 0,
  vote: 0,
  entries: [],
  snapshot: null,
  reject: false,
  rejectHint: 0,
  context: 0,
  responses: [],
};
const members = {
  voters: [1],
  votersOutgoing: [],
  learners: [2],
  learnersNext: [],
  autoLeave: false,
};

function snapshotOf(group: number, bytes: number): Envelope {
  const data = Buffer.alloc(bytes, `group ${group} `);
  const message = { ...empty, type: "snapshot", snapshot: { data, index: 7, term: 3, members } };
  return { group, message: message as Message, about: Buffer.alloc(0) };
}

test("a large snapshot arrives complete and does not delay other messages", async () => {
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const ending = new AbortController();
  const taken: Envelope[] = [];
  const handlers = replicationHandlers((envelope) => void taken.push(envelope));
  const place = { host: "127.0.0.1", port: 0 };
  const server = await serveRpc(env, routes(Replication, handlers), place);
  const link = new StoreLink(env, {
    connect: async () => connectRpc({ ...place, port: server.port }),
    lost: () => assert.fail("nothing is lost"),
  });
  const running = link.run(ending.signal);
  const sent = [
    snapshotOf(1, 30 * pieceBytes + 5),
    snapshotOf(2, 2 * pieceBytes),
    snapshotOf(3, 9),
  ];
  for (const envelope of sent) link.send(envelope);
  link.send({ group: 4, message: empty, about: Buffer.alloc(0) });
  while (taken.length < sent.length + 1) await new Promise((resolve) => setTimeout(resolve, 5));
  assert.deepEqual(
    taken.map(({ group }) => group),
    [3, 4, 1, 2],
  );
  for (const envelope of sent) {
    const found = taken.find(({ group }) => group === envelope.group);
    assert.deepEqual(found?.message.snapshot, envelope.message.snapshot);
  }
  ending.abort();
  await running;
  await server.drain(0);
});
