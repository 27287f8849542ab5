// Decides whether the store takes the table files of a snapshot, and passes them to its region.

import { type Env, errorMessage, IoError } from "@sampan/env";
import type { TableFiles } from "../../engine/engine.ts";
import type { Envelope } from "../../multiraft/message-form.ts";
import { TableReceiver } from "../../multiraft/snapshots/table-receiver.ts";
import type { ReceiveTables } from "../../multiraft/snapshots/table-stream.ts";
import type { FullDisks } from "./full-disks.ts";
import { regionOfSnapshot } from "./region-replica.ts";
import type { Replicas } from "./replicas.ts";

interface ReceiverDeps {
  readonly fullDisks: FullDisks;
  readonly replicas: Replicas;
}

export interface SnapshotReceiver {
  /** Receives a snapshot with table files. */
  readonly receiveTables: ReceiveTables;
  /** Receives a snapshot that is one write batch. Its sender cannot be told of a refusal. */
  readonly receiveBatch: ReceiveTables;
}

export function createTableReceiver(
  { clock, log }: Env,
  files: TableFiles,
  deps: ReceiverDeps,
): SnapshotReceiver {
  const refusal = (head: Envelope) => refusalOf(head, deps);
  const deliver = (envelope: Envelope): Promise<void> => {
    if (refusal(envelope) === null) deps.replicas.receive(envelope);
    return deps.replicas.untilIngested();
  };
  const receiver = new TableReceiver({ clock, files, refusal, deliver });
  return {
    receiveTables: (head, chunks) => receiver.receive(head, chunks),
    receiveBatch: (head, chunks) =>
      receiver.receiveBatch(head, chunks).catch((error: unknown) => {
        if (!(error instanceof IoError)) throw error;
        const fields = { group: head.group, error: errorMessage(error) };
        log.warn("cannot receive a Raft snapshot; its leader will send it again", fields);
      }),
  };
}

function refusalOf(head: Envelope, { fullDisks, replicas }: ReceiverDeps): string | null {
  const { snapshot, term, to } = head.message;
  const status = replicas.group(head.group)?.node.status;
  if (replicas.hasFailed) return "the store's disk has failed";
  if (fullDisks.refuses(head)) return "the store's disk is full";
  if (status?.id !== to) return `the store has no peer ${to}`;
  if (status.term > term) return "the region has a newer leader";
  const isBlocked = snapshot !== null && replicas.isBlocked(regionOfSnapshot(snapshot.data));
  return isBlocked ? "the store still has another region in that range" : null;
}
