// A single peer of a three-voter group with a given log. A test sends it messages and checks the
// responses.

import { type Entry, noBytes, type Term } from "../entry.ts";
import { MemoryStorage } from "../log/memory-storage.ts";
import type { HardState } from "../log/storage.ts";
import type { PeerId } from "../members/peer-id.ts";
import { type Message, type MessageFields, type MessageType, newMessage } from "../message.ts";
import type { RaftSettings } from "../options.ts";
import { createRaft, type RaftNode } from "../raft-node.ts";

export interface LonePeer {
  readonly node: RaftNode;
  readonly disk: MemoryStorage;
  /** Delivers a message from another peer, persists the result and returns the messages sent. */
  hear(type: MessageType, from: PeerId, fields: MessageFields): readonly Message[];
  /** Handles all pending Readys and returns the messages sent. */
  run(): readonly Message[];
}

interface LoneSettings extends Partial<RaftSettings> {
  readonly voters?: readonly PeerId[];
}

/** Creates peer 1. `terms` are the terms of its entries, starting at index 1. */
export function lonePeer(
  terms: readonly Term[],
  state: Partial<HardState> = {},
  { voters = [1, 2, 3], ...settings }: LoneSettings = {},
): LonePeer {
  const disk = new MemoryStorage();
  disk.applySnapshot({
    index: 0,
    term: 0,
    data: noBytes,
    members: { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false },
  });
  disk.append(entriesOf(terms));
  disk.setHardState({ term: terms.at(-1) ?? 0, vote: 0, commit: 0, ...state });
  const random = { int: () => 0 };
  const plain = { preVotes: false, checksQuorum: false, electionTicks: 5, heartbeatTicks: 1 };
  const node = createRaft({ ...plain, ...settings, id: 1, storage: disk, random });
  const run = (): readonly Message[] => {
    const sent: Message[] = [];
    while (node.hasReady) {
      const { entries, hardState, messages } = node.ready();
      if (hardState !== null) disk.setHardState(hardState);
      disk.append(entries);
      sent.push(...messages);
      node.advance();
    }
    return sent;
  };
  const hear: LonePeer["hear"] = (type, from, fields) => {
    node.step(newMessage(type, 1, { from, ...fields }));
    return run();
  };
  return { node, disk, hear, run };
}

/** Builds consecutive entries. Each has its term as its data. */
export function entriesOf(terms: readonly Term[], first = 1): Entry[] {
  return terms.map((term, at) => {
    return { term, index: first + at, data: Buffer.from(`${term}`), change: null };
  });
}

export function termsOf(disk: MemoryStorage): Term[] {
  const all = disk.entries(disk.firstIndex, disk.lastIndex + 1, Number.POSITIVE_INFINITY) ?? [];
  return all.map(({ term }) => term);
}
