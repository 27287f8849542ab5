// Sends the same random requests to etcd and to PD, and compares the responses, errors and events.

import assert from "node:assert/strict";
import { Channel } from "@sampan/env/async";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { type Draft, etcdserverpb as pb } from "@sampan/kv/proto";
import { connectRpc, type RpcConnection } from "@sampan/kv/rpc/client";
import { eventually } from "../../../harness/wait.ts";
import { Requests } from "./requests.ts";

export interface Comparison {
  readonly etcd: string;
  /** PD's members, which take turns. */
  readonly endpoints: readonly string[];
  readonly seed: number;
  readonly steps: number;
}

/** Long enough that no lease expires. */
const ttl = 3_600n;
const eventsTimeoutMs = 10_000;

export async function compareWithEtcd({ endpoints, etcd, seed, steps }: Comparison): Promise<void> {
  const random = createSimulatedRandom(seed, "requests");
  const requests = new Requests(random);
  const reference = connect(etcd);
  const members = endpoints.map(connect);
  let turn = seed;
  const member = () => members[turn++ % members.length] as RpcConnection;
  const streams = [new WatchStream(reference), new WatchStream(member())] as const;

  async function both<Request extends object>(
    request: Request,
    call: (
      connection: RpcConnection,
      request: Request,
    ) => Promise<{ readonly header: pb.ResponseHeader | null }>,
  ): Promise<void> {
    const outcomes = [reference, member()].map(async (side) => {
      const response = await call(side, request);
      requests.revision = response.header?.revision ?? requests.revision;
      return show(response);
    });
    const [expected, actual] = await Promise.all(outcomes.map((each) => each.catch(showError)));
    assert.ok(actual === expected, `${show(request)}\netcd: ${expected}\nPD:   ${actual}`);
  }

  /** Waits until both streams have delivered the same. */
  async function sameEvents(): Promise<void> {
    await streams[1].send({ type: "progress", value: {} });
    const compare = () => assert.deepEqual(streams[1].seen, streams[0].seen);
    await eventually("the same events", compare, { timeoutMs: eventsTimeoutMs, pollMs: 10 });
  }

  async function watch(request: Draft<pb.WatchRequest>): Promise<void> {
    await Promise.all(streams.map((stream) => stream.send(request)));
  }

  async function createWatch(): Promise<void> {
    const wanted = requests.recentRevision();
    const canRead = (revision: bigint) =>
      reference
        .client(pb.KV)
        .Range({ key: Buffer.of(0), revision })
        .then(
          () => true,
          () => false,
        );
    // etcd 3.4 loses the deletes of the compacted revision, which PD delivers.
    const isCompactedRevision = (await canRead(wanted)) && !(await canRead(wanted - 1n));
    const startRevision = isCompactedRevision ? 0n : wanted;
    const watchId = BigInt(random.int(3) === 0 ? random.int(20) : 0);
    await watch({ type: "create", value: { ...requests.watch(), startRevision, watchId } });
  }

  async function step(): Promise<void> {
    const kind = random.int(100);
    const id = requests.leaseId();
    if (kind < 25) await both(requests.range(), (to, each) => to.client(pb.KV).Range(each));
    else if (kind < 50) await both(requests.put(), (to, each) => to.client(pb.KV).Put(each));
    else if (kind < 55)
      await both(requests.deleteRange(), (to, each) => to.client(pb.KV).DeleteRange(each));
    else if (kind < 86) await both(requests.txn(), (to, each) => to.client(pb.KV).Txn(each));
    else if (kind < 90) await both({ id, ttl }, (to, each) => to.client(pb.Lease).LeaseGrant(each));
    else if (kind < 92) await both({ id }, (to, each) => to.client(pb.Lease).LeaseRevoke(each));
    else if (kind < 95) await both({ id }, describeLease);
    else if (kind < 98) await createWatch();
    else if (kind < 99) {
      await sameEvents();
      const [watchId] = streams[1].active;
      if (watchId !== undefined) await watch({ type: "cancel", value: { watchId } });
    } else {
      await sameEvents();
      if (requests.revision > 1n) await untilWatchesSynced(reference);
      const compaction = { revision: requests.recentRevision(), physical: true };
      await both(compaction, (to, each) => to.client(pb.KV).Compact(each));
    }
  }

  try {
    for (let done = 0; done < steps; done++) await step();
    await sameEvents();
    assert.match(streams[0].seen.join(), /modRevision/);
  } finally {
    for (const stream of streams) stream.close();
    for (const connection of [reference, ...members]) connection.close();
  }
}

/**
 * etcd serves all watches that start in the past in one periodic pass, and cancels those that a
 * compaction overtakes. A watch of the whole history gets events or its cancellation in that pass.
 */
async function untilWatchesSynced(etcd: RpcConnection): Promise<void> {
  const stream = new WatchStream(etcd);
  const value = { key: Buffer.of(0), rangeEnd: Buffer.of(0), startRevision: 1n };
  try {
    await stream.send({ type: "create", value });
    const check = () => assert.ok(stream.seen.length > 1);
    await eventually("etcd's watches", check, { timeoutMs: eventsTimeoutMs, pollMs: 10 });
  } finally {
    stream.close();
  }
}

/** Renews a lease, and returns all that is reported about it except the time that it has left. */
async function describeLease(connection: RpcConnection, request: { readonly id: bigint }) {
  const leases = connection.client(pb.Lease);
  const renewals = new Channel<typeof request>();
  renewals.push(request);
  renewals.end();
  const renewed: object[] = [];
  for await (const reply of leases.LeaseKeepAlive(renewals)) renewed.push(reply);
  const { keys, ttl: left, ...rest } = await leases.LeaseTimeToLive({ ...request, keys: true });
  const ids = (await leases.LeaseLeases({})).leases.map(({ id }) => id).sort();
  return { ...rest, renewed, ids, isGone: left === -1n, keys: [...keys].sort(Buffer.compare) };
}

/** Records what each watch of a stream receives, regardless of how the events are batched. */
class WatchStream {
  readonly #requests = new Channel<Draft<pb.WatchRequest>>();
  readonly #over = new AbortController();
  readonly #lines = new Map<bigint, string[]>();
  readonly #receiving: Promise<void>;
  readonly active = new Set<bigint>();
  #acknowledge: () => void = () => undefined;

  constructor(connection: RpcConnection) {
    this.#receiving = this.#receive(connection);
    this.#receiving.catch(() => undefined);
  }

  get seen(): readonly string[] {
    const watches = [...this.#lines].sort(([a], [b]) => Number(a - b));
    return watches.flatMap(([id, lines]) => lines.map((line) => `${id} ${line}`));
  }

  /** Resolves when the request has been answered. */
  async send(request: Draft<pb.WatchRequest>): Promise<void> {
    const answered = new Promise<void>((resolve) => {
      this.#acknowledge = resolve;
    });
    this.#requests.push(request);
    await Promise.race([answered, this.#receiving]);
  }

  close(): void {
    this.#over.abort();
  }

  async #receive(connection: RpcConnection): Promise<void> {
    const { signal } = this.#over;
    for await (const reply of connection.client(pb.Watch).Watch(this.#requests, { signal })) {
      const { events, header: _, watchId, ...flags } = reply;
      const lines = this.#lines.get(watchId) ?? [];
      this.#lines.set(watchId, lines);
      lines.push(...events.map(show));
      if (flags.created || flags.canceled) lines.push(show(flags));
      if (flags.created) this.active.add(watchId);
      if (flags.canceled) this.active.delete(watchId);
      if (events.length === 0 && flags.compactRevision === 0n) this.#acknowledge();
    }
  }
}

function connect(address: string): RpcConnection {
  const { hostname: host, port } = new URL(`http://${address}`);
  return connectRpc({ host, port: Number(port) });
}

/** Keeps only the revision of a header. etcd leaves the header of a nested transaction empty. */
function show(message: object): string {
  return JSON.stringify(message, function (this: Record<string, unknown>, name, value: unknown) {
    const original = this[name];
    if (original instanceof Uint8Array) return Buffer.from(original).toString("latin1");
    if (name === "header") {
      const isNested = this !== message && "succeeded" in this;
      return isNested ? undefined : `${(value as pb.ResponseHeader | null)?.revision}`;
    }
    return typeof value === "bigint" ? `${value}` : value;
  });
}

function showError(error: { readonly code?: number; readonly details?: string }): string {
  if (error.code === undefined) throw error;
  return `status ${error.code}: ${error.details}`;
}
