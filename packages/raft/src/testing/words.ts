// Formats entries, messages and configurations as the scripts expect them.

import type { Entry } from "../entry.ts";
import type { Role } from "../event.ts";
import type { HardState, Snapshot } from "../log/storage.ts";
import type { ConfChange, MemberChange } from "../members/conf-change.ts";
import type { Configuration } from "../members/configuration.ts";
import { sorted } from "../members/configuration.ts";
import { noPeer, type PeerId } from "../members/peer-id.ts";
import type { Progress } from "../members/progress.ts";
import { appendThread, applyThread, type Message, type MessageType } from "../message.ts";
import type { Ready } from "../ready.ts";

export const messageNames: Readonly<Record<MessageType, string>> = {
  propose: "MsgProp",
  "read-index": "MsgReadIndex",
  "read-index-response": "MsgReadIndexResp",
  "transfer-leader": "MsgTransferLeader",
  append: "MsgApp",
  "append-response": "MsgAppResp",
  vote: "MsgVote",
  "vote-response": "MsgVoteResp",
  "pre-vote": "MsgPreVote",
  "pre-vote-response": "MsgPreVoteResp",
  snapshot: "MsgSnap",
  heartbeat: "MsgHeartbeat",
  "heartbeat-response": "MsgHeartbeatResp",
  "timeout-now": "MsgTimeoutNow",
  "storage-append": "MsgStorageAppend",
  "storage-append-response": "MsgStorageAppendResp",
  "storage-apply": "MsgStorageApply",
  "storage-apply-response": "MsgStorageApplyResp",
};

export const roleNames: Readonly<Record<Role, string>> = {
  follower: "StateFollower",
  "pre-candidate": "StatePreCandidate",
  candidate: "StateCandidate",
  leader: "StateLeader",
};

const progressNames = {
  probe: "StateProbe",
  replicate: "StateReplicate",
  snapshot: "StateSnapshot",
} as const;

const changeLetters: Readonly<Record<MemberChange["type"], string>> = {
  "add-voter": "v",
  "add-learner": "l",
  remove: "r",
  update: "u",
};

/** Parses changes such as `v1 l2 r3`. */
export function changesOf(text: string): MemberChange[] {
  const words = text.split(/\s+/).filter((word) => word !== "");
  return words.map((word) => {
    const found = Object.entries(changeLetters).find(([, letter]) => letter === word[0]);
    if (found === undefined) throw new Error(`${word} is no change`);
    return { type: found[0] as MemberChange["type"], peer: Number(word.slice(1)) };
  });
}

export function wordsOf({ changes }: ConfChange): string {
  return changes.map(({ type, peer }) => `${changeLetters[type]}${peer}`).join(" ");
}

export function peerText(peer: PeerId): string {
  if (peer === noPeer) return "None";
  if (peer === appendThread) return "AppendThread";
  return peer === applyThread ? "ApplyThread" : peer.toString(16);
}

const peersText = (peers: Iterable<PeerId>): string => {
  return `(${sorted(peers)
    .map((peer) => peer.toString(16))
    .join(" ")})`;
};

export function configurationText(configuration: Configuration): string {
  const { incoming, outgoing, learners, learnersNext, autoLeave } = configuration;
  const parts = [`voters=${peersText(incoming)}`];
  if (outgoing.size > 0) parts.push(`&&${peersText(outgoing)}`);
  if (learners.size > 0) parts.push(` learners=${peersText(learners)}`);
  if (learnersNext.size > 0) parts.push(` learners_next=${peersText(learnersNext)}`);
  return parts.join("") + (autoLeave ? " autoleave" : "");
}

export function progressText(progress: Progress): string {
  const { inflights, match, next, pendingSnapshot, state } = progress;
  const words = [progressNames[state], `match=${match}`, `next=${next}`];
  if (progress.isLearner) words.push("learner");
  if (progress.isPaused) words.push("paused");
  if (pendingSnapshot > 0) words.push(`pendingSnap=${pendingSnapshot}`);
  if (!progress.isActive) words.push("inactive");
  if (inflights.count > 0) {
    words.push(`inflight=${inflights.count}${inflights.isFull ? "[full]" : ""}`);
  }
  return words.join(" ");
}

export function progressLines(all: ReadonlyMap<PeerId, Progress>): string {
  return [...all].map(([peer, progress]) => `${peer}: ${progressText(progress)}\n`).join("");
}

export function entryText({ change, data, index, term }: Entry): string {
  const place = `${term}/${index}`;
  if (change === null)
    return `${place} EntryNormal ${JSON.stringify(Buffer.from(data).toString())}`;
  const name = change.version === 1 ? "EntryConfChange" : "EntryConfChangeV2";
  return `${place} ${name} ${wordsOf(change)}`.trimEnd();
}

export const entryLines = (entries: readonly Entry[]): string => {
  return entries.map((entry) => `${entryText(entry)}\n`).join("");
};

export function snapshotText({ index, members, term }: Snapshot): string {
  const list = (peers: readonly PeerId[]) => `[${peers.join(" ")}]`;
  const { voters, votersOutgoing, learners, learnersNext, autoLeave } = members;
  return [
    `Index:${index} Term:${term} ConfState:Voters:${list(voters)}`,
    `VotersOutgoing:${list(votersOutgoing)} Learners:${list(learners)}`,
    `LearnersNext:${list(learnersNext)} AutoLeave:${autoLeave}`,
  ].join(" ");
}

export function messageText(message: Message, indent = ""): string {
  const { commit, entries, from, index, logTerm, responses, snapshot, term, to, vote } = message;
  const ends = `${peerText(from)}->${peerText(to)}`;
  let text = `${indent}${ends} ${messageNames[message.type]} Term:${term} Log:${logTerm}/${index}`;
  if (message.reject) text += ` Rejected (Hint: ${message.rejectHint})`;
  if (commit !== 0) text += ` Commit:${commit}`;
  if (vote !== noPeer) text += ` Vote:${vote}`;
  const lines = entries.map(entryText);
  if (lines.length === 1) text += ` Entries:[${lines[0]}]`;
  if (lines.length > 1) {
    text += ` Entries:[${lines.map((line) => `\n${indent}  ${line}`).join("")}\n${indent}]`;
  }
  if (snapshot !== null) text += `\n${indent}  Snapshot: ${snapshotText(snapshot)}`;
  if (responses.length > 0) {
    const answers = responses.map((answer) => `\n${messageText(answer, `${indent}  `)}`).join("");
    text += ` Responses:[${answers}\n${indent}]`;
  }
  return text;
}

function hardStateText({ commit, term, vote }: HardState): string {
  return `Term:${term}${vote === noPeer ? "" : ` Vote:${vote}`} Commit:${commit}`;
}

export function readyText(ready: Ready): string {
  const { committedEntries, entries, hardState, messages, snapshot, softState } = ready;
  const lines: string[] = [];
  if (softState !== null) {
    lines.push(`Lead:${softState.leader} State:${roleNames[softState.role]}\n`);
  }
  if (hardState !== null) lines.push(`HardState ${hardStateText(hardState)}\n`);
  if (entries.length > 0) lines.push(`Entries:\n${entryLines(entries)}`);
  if (snapshot !== null) lines.push(`Snapshot ${snapshotText(snapshot)}\n`);
  if (committedEntries.length > 0) lines.push(`CommittedEntries:\n${entryLines(committedEntries)}`);
  if (messages.length > 0) {
    lines.push(`Messages:\n${messages.map((message) => `${messageText(message)}\n`).join("")}`);
  }
  if (lines.length === 0) return "<empty Ready>";
  return `Ready MustSync=${ready.mustSync}:\n${lines.join("")}`;
}
