// Connects the sending and receiving of table files to a store's regions.

import { type Clock, type Env, IoError } from "@sampan/env";
import type { Message } from "@sampan/raft";
import type { RegionId, StoreId } from "../../core/index.ts";
import type { TableFiles } from "../../engine/tables/tables.ts";
import type { Envelope } from "../../multiraft/message-form.ts";
import { TableReceiver } from "../../multiraft/snapshots/table-receiver.ts";
import {
  type SendTables,
  type TableLimits,
  TableSender,
} from "../../multiraft/snapshots/table-sender.ts";
import type { ReceiveTables } from "../../multiraft/snapshots/table-stream.ts";
import type { FullDisks } from "./full-disks.ts";
import type { PeerRoutes } from "./peer-routes.ts";
import { regionOfSnapshot } from "./region-replica.ts";
import type { Replicas } from "./replicas.ts";

export interface TableTransport extends TableLimits {
  readonly send: SendTables<StoreId, Envelope>;
}

export interface RegionTables extends TableTransport {
  readonly files: TableFiles;
  readonly isEnabled: () => boolean;
}

interface ReceiverDeps {
  readonly fullDisks: FullDisks;
  readonly replicas: Replicas;
}

export function createTableSender(env: Env, tables: RegionTables, routes: PeerRoutes): TableSender {
  const send: SendTables<RegionId, Message> = async (group, message, ...stream) => {
    const to = routes.storeOf(group, message.to);
    if (to === null) throw new IoError("stale-region", `peer ${message.to} was removed`);
    await tables.send(to, { group, message, about: routes.about(group, message) }, ...stream);
  };
  return new TableSender(env, { ...tables, send }, tables);
}

export function createTableReceiver(
  clock: Clock,
  files: TableFiles,
  deps: ReceiverDeps,
): ReceiveTables {
  const refusal = (head: Envelope) => refusalOf(head, deps);
  const deliver = (envelope: Envelope): Promise<void> => {
    if (refusal(envelope) === null) deps.replicas.receive(envelope);
    return deps.replicas.untilIngested();
  };
  const receiver = new TableReceiver({ clock, files, refusal, deliver });
  return (head, chunks) => receiver.receive(head, chunks);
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
