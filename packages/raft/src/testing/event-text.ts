// Formats events as the log lines of etcd/raft, which the scripts expect.

import type { EventOf, RaftEvent } from "../event.ts";
import type { LogPositions } from "../log/log-event.ts";
import type { Snapshot } from "../log/storage.ts";
import type { ConfChange } from "../members/conf-change.ts";
import type { PeerId } from "../members/peer-id.ts";
import type { Message } from "../message.ts";
import { configurationText, messageNames, progressText, roleNames } from "./words.ts";

/** In order of increasing severity. `NONE` disables all output. */
export const levels = ["DEBUG", "INFO", "WARN", "ERROR", "FATAL", "NONE"] as const;
export type Level = (typeof levels)[number];

export interface Line {
  readonly level: Level;
  readonly text: string;
}

type Texts = {
  readonly [Type in RaftEvent["type"]]: (event: EventOf<Type>, id: string) => Line;
};

const debug = (text: string): Line => ({ level: "DEBUG", text });
const info = (text: string): Line => ({ level: "INFO", text });
const warn = (text: string): Line => ({ level: "WARN", text });

const hex = (peer: PeerId): string => peer.toString(16);
const nameOf = ({ type }: Message): string => messageNames[type];
const placeOf = ({ index, term }: Snapshot): string => `[index: ${index}, term: ${term}]`;

const texts: Texts = {
  started: ({ log, term, voters }, id) => {
    const { index, term: lastTerm } = log.last;
    const state = `term: ${term}, commit: ${log.committed}, applied: ${log.applied}`;
    const last = `lastindex: ${index}, lastterm: ${lastTerm}`;
    return info(`newRaft ${id} [peers: [${voters.map(hex).join(",")}], ${state}, ${last}]`);
  },
  configuration: ({ configuration }, id) =>
    info(`${id} switched to configuration ${configurationText(configuration)}`),
  role: ({ role, term }, id) => info(`${id} became ${role} at term ${term}`),
  "newer-term": ({ message, ours }, id) => {
    const sender = `from ${hex(message.from)} [term: ${message.term}]`;
    return info(
      `${id} [term: ${ours}] received a ${nameOf(message)} message with higher term ${sender}`,
    );
  },
  "older-term": ({ message, ours }, id) => {
    const sender = `from ${hex(message.from)} [term: ${message.term}]`;
    return info(
      `${id} [term: ${ours}] ignored a ${nameOf(message)} message with lower term ${sender}`,
    );
  },
  "older-write": ({ message, ours }, id) => {
    const what = `a ${nameOf(message)} message with lower term [term: ${message.term}]`;
    return info(`${id} [term: ${ours}] ignored entry appends from ${what}`);
  },

  election: ({ term }, id) => info(`${id} is starting a new election at term ${term}`),
  "no-election": ({ reason, term }, id) => {
    if (reason === "leads") return debug(`${id} ignoring MsgHup because already leader`);
    if (reason === "has-no-vote") return warn(`${id} is unpromotable and can not campaign`);
    const why = "there are still pending configuration changes to apply";
    return warn(`${id} cannot campaign at term ${term} since ${why}`);
  },
  "vote-asked": ({ kind, last, term, to }, id) => {
    const log = `[logterm: ${last.term}, index: ${last.index}]`;
    return info(`${id} ${log} sent ${messageNames[kind]} request to ${hex(to)} at term ${term}`);
  },
  "vote-answered": ({ answer, last, leaseTicks, request, term, vote }, id) => {
    const ours = `[logterm: ${last.term}, index: ${last.index}, vote: ${hex(vote)}]`;
    const theirs = `[logterm: ${request.logTerm}, index: ${request.index}] at term ${term}`;
    const name = nameOf(request);
    const sender = hex(request.from);
    if (answer === "granted") return info(`${id} ${ours} cast ${name} for ${sender} ${theirs}`);
    if (answer === "rejected")
      return info(`${id} ${ours} rejected ${name} from ${sender} ${theirs}`);
    const lease = `lease is not expired (remaining ticks: ${leaseTicks})`;
    return info(`${id} ${ours} ignored ${name} from ${sender} ${theirs}: ${lease}`);
  },
  vote: ({ answer, term }, id) => {
    const name = `${nameOf(answer)}${answer.reject ? " rejection" : ""}`;
    return info(`${id} received ${name} from ${hex(answer.from)} at term ${term}`);
  },
  votes: ({ granted, kind, rejected }, id) => {
    const counts = `${granted} ${messageNames[kind]} votes and ${rejected} vote rejections`;
    return info(`${id} has received ${counts}`);
  },

  "quorum-lost": (_, id) => warn(`${id} stepped down to follower since quorum is not active`),
  transfer: ({ step, term, to }, id) => {
    const at = `${id} [term ${term}]`;
    const peer = hex(to);
    switch (step) {
      case "begins":
        return info(`${at} starts to transfer leadership to ${peer}`);
      case "under-way": {
        const what = `transfer leadership to ${peer} is in progress`;
        return info(`${at} ${what}, ignores request to same node ${peer}`);
      }
      case "given-up":
        return info(`${at} abort previous transferring leadership to ${peer}`);
      case "to-learner":
        return debug(`${id} is learner. Ignored transferring leadership`);
      case "to-itself":
        return debug(`${id} is already leader. Ignored transferring leadership to self`);
      case "asked-at-once": {
        const why = `as ${peer} already has up-to-date log`;
        return info(`${id} sends MsgTimeoutNow to ${peer} immediately ${why}`);
      }
      case "asked-after-append":
        return info(`${id} sent MsgTimeoutNow to ${peer} after received MsgAppResp`);
      case "no-leader":
        return info(`${id} no leader at term ${term}; dropping leader transfer msg`);
    }
  },
  "timeout-now": ({ from, role, term }, id) => {
    const sender = hex(from);
    if (role === "follower") {
      const what = `received MsgTimeoutNow from ${sender}`;
      return info(`${id} [term ${term}] ${what} and starts an election to get leadership.`);
    }
    const state = `[term ${term} state ${roleNames[role]}]`;
    return debug(`${id} ${state} ignored MsgTimeoutNow from ${sender}`);
  },
  "leader-forgotten": ({ leader, term }, id) =>
    info(`${id} forgetting leader ${hex(leader)} at term ${term}`),
  "leader-not-forgotten": () => {
    return { level: "ERROR", text: "ignoring MsgForgetLeader due to ReadOnlyLeaseBased" };
  },

  "proposal-dropped": ({ leader, reason, term, transferee }, id) => {
    if (reason === "no-leader") return info(`${id} no leader at term ${term}; dropping proposal`);
    if (reason === "not-forwarded") {
      const what = `not forwarding to leader ${hex(leader)} at term ${term}`;
      return info(`${id} ${what}; dropping proposal`);
    }
    if (reason === "transfer") {
      const what = `transfer leadership to ${hex(transferee)} is in progress`;
      return debug(`${id} [term ${term}] ${what}; dropping proposal`);
    }
    const why = "appending new entries to log would exceed uncommitted entry size limit";
    return warn(`${id} ${why}; dropping proposal`);
  },
  "read-dropped": ({ term }, id) =>
    info(`${id} no leader at term ${term}; dropping index reading msg`),
  "change-refused": ({ applied, change, configuration, pending, reason }, id) => {
    const why = {
      "unapplied-change": `possible unapplied conf change at index ${pending} (applied to ${applied})`,
      joint: "must transition out of joint config first",
      "not-joint": "not in joint state; refusing empty conf change",
      "already-joint": "config is already joint",
      "no-voters-yet": "can't make a zero-voter config joint",
      "no-voters-left": "removed all voters",
      "several-voters": "more than one voter changed without entering joint config",
    }[reason];
    const at = `at config ${configurationText(configuration)}`;
    return info(`${id} ignoring conf change ${longChangeText(change)} ${at}: ${why}`);
  },
  "leaving-joint": ({ configuration, isProposed }) => {
    const what = `automatic transition out of joint configuration ${configurationText(configuration)}`;
    if (isProposed) return info(`initiating ${what}`);
    return debug(`not initiating ${what}: raft proposal dropped`);
  },

  "append-rejected": ({ append, ours }, id) => {
    const theirs = `[logterm: ${append.logTerm}, index: ${append.index}] from ${hex(append.from)}`;
    return debug(`${id} [logterm: ${ours}, index: ${append.index}] rejected MsgApp ${theirs}`);
  },
  "append-refused": ({ answer }, id) => {
    const { from, index, logTerm, rejectHint } = answer;
    const hint = `hint: (index ${rejectHint}, term ${logTerm})`;
    return debug(
      `${id} received MsgAppResp(rejected, ${hint}) from ${hex(from)} for index ${index}`,
    );
  },
  "probing-lower": ({ peer, progress }, id) =>
    debug(`${id} decreased progress of ${hex(peer)} to [${progressText(progress)}]`),
  unreachable: ({ peer, progress }, id) => {
    const why = `because it is unreachable [${progressText(progress)}]`;
    return debug(`${id} failed to send message to ${hex(peer)} ${why}`);
  },
  "unknown-peer": ({ peer }, id) => debug(`${id} no progress available for ${hex(peer)}`),

  "snapshot-sent": ({ log, progress, snapshot, to }, id) => {
    const ours = `[firstindex: ${log.firstIndex}, commit: ${log.committed}]`;
    const receiver = `to ${hex(to)} [${progressText(progress)}]`;
    return debug(`${id} ${ours} sent snapshot${placeOf(snapshot)} ${receiver}`);
  },
  "snapshot-not-sent": ({ reason, to }, id) => {
    const peer = hex(to);
    if (reason === "inactive") {
      return debug(`ignore sending snapshot to ${peer} since it is not recently active`);
    }
    const why = "because snapshot is temporarily unavailable";
    return debug(`${id} failed to send snapshot to ${peer} ${why}`);
  },
  replication: ({ peer, progress, step }, id) => {
    const receiver = `sending replication messages to ${hex(peer)} [${progressText(progress)}]`;
    if (step === "paused") return debug(`${id} paused ${receiver}`);
    const what = {
      resumed: "recovered from needing snapshot",
      "snapshot-arrived": "snapshot succeeded",
      "snapshot-lost": "snapshot failed",
    }[step];
    return debug(`${id} ${what}, resumed ${receiver}`);
  },
  "snapshot-received": ({ log, snapshot, step }, id) => {
    const commit = `commit: ${log.committed}`;
    const place = placeOf(snapshot);
    if (step === "not-a-member") {
      return warn(`${id} attempted to restore snapshot but it is not in the ConfState`);
    }
    if (step === "answered") return info(`${id} [${commit}] restored snapshot ${place}`);
    if (step === "ignored") return info(`${id} [${commit}] ignored snapshot ${place}`);
    const { index, term } = log.last;
    const what = step === "known" ? "fast-forwarded commit to" : "restored";
    const ours = `[${commit}, lastindex: ${index}, lastterm: ${term}]`;
    return info(`${id} ${ours} ${what} snapshot ${place}`);
  },

  "log-restoring": ({ log, snapshot }) =>
    info(`log [${logText(log)}] starts to restore snapshot ${placeOf(snapshot)}`),
  conflict: ({ index, ours, theirs }) => {
    const terms = `[existing term: ${ours}, conflicting term: ${theirs}]`;
    return info(`found conflict at index ${index} ${terms}`);
  },
  "tail-replaced": ({ index }) => info(`replace the unstable entries from index ${index}`),
  "tail-cut": ({ index }) => info(`truncate the unstable entries before index ${index}`),
  "stored-is-gone": ({ index }) =>
    info(`entry at index ${index} missing from unstable log; ignoring`),
  "stored-is-snapshot": ({ index }) =>
    info(`entry at index ${index} matched unstable snapshot; ignoring`),
  "stored-is-other": ({ ours, stored: { index, term } }) => {
    const theirs = `entry at (index,term)=(${index},${term})`;
    return info(`${theirs} mismatched with entry at (${index},${ours}) in unstable log; ignoring`);
  },
};

export function lineOf(event: RaftEvent, peer: PeerId): Line {
  const text = texts[event.type] as (event: RaftEvent, id: string) => Line;
  return text(event, hex(peer));
}

function logText({ applied, applying, committed, tail }: LogPositions): string {
  const places = `committed=${committed}, applied=${applied}, applying=${applying}`;
  const sent = `unstable.offsetInProgress=${tail.unsent}`;
  const count = `len(unstable.Entries)=${tail.count}`;
  return `${places}, unstable.offset=${tail.start}, ${sent}, ${count}`;
}

const transitionNames = {
  auto: "ConfChangeTransitionAuto",
  implicit: "ConfChangeTransitionJointImplicit",
  explicit: "ConfChangeTransitionJointExplicit",
} as const;

const changeNames = {
  "add-voter": "ConfChangeAddNode",
  "add-learner": "ConfChangeAddLearnerNode",
  remove: "ConfChangeRemoveNode",
  update: "ConfChangeUpdateNode",
} as const;

function longChangeText({ changes, transition }: ConfChange): string {
  const all = changes.map(({ peer, type }) => {
    return ` changes:{type:${changeNames[type]} node_id:${peer}}`;
  });
  return `transition:${transitionNames[transition]}${all.join("")}`;
}
