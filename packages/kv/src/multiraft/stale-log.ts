// Detects a stale disk. A log that lacks entries that its node acknowledged comes from an old copy
// of the disk and may lack votes too. The finding is persisted in the log engine (raft column
// family, key 01 73), because the next leader would not detect it.

import type { Message, RaftNode } from "@sampan/raft";
import type { Engine, WriteBatch } from "../engine/engine.ts";
import { createWriteBatch } from "../engine/write-batch.ts";

const staleKey = Buffer.of(0x01, 0x73);

/** A heartbeat's commit index is never above what the follower has acknowledged to that leader. */
export function provesStaleLog(node: RaftNode, message: Message): boolean {
  if (message.type !== "heartbeat") return false;
  const { lastIndex, term } = node.status;
  return message.term >= term && message.commit > lastIndex;
}

export function staleMark(): WriteBatch {
  const batch = createWriteBatch();
  batch.put("raft", staleKey, Buffer.of(1));
  return batch;
}

export async function isMarkedStale(logs: Engine): Promise<boolean> {
  return (await logs.get("raft", staleKey, null)) !== null;
}
