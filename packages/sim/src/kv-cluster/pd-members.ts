// The PD members of a simulated cluster. Each runs on its own machine, with its own faults.

import type { Env, Random } from "@sampan/env";
import type { SimulatedWorld } from "@sampan/env/simulated";
import { openPdClient, type PdClient } from "@sampan/kv/client";
import type { HttpApiRequest, MergeOptions } from "@sampan/kv/pd";
import { hasMemberIdentity, memberRoutes, PdMember } from "@sampan/kv/pd/members";
import { driverpb } from "@sampan/kv/proto";
import type { LogLimits, TableLimits } from "@sampan/kv/store";
import { RaftSafety } from "../checkers/raft-safety.ts";
import { planDrift } from "../faults/drift.ts";
import type { Faults } from "../faults/faults.ts";
import type { Host } from "../faults/outages.ts";
import { planFaults, planHangs } from "../faults/plan.ts";
import { Machine } from "../machine.ts";
import type { ClusterWire } from "./cluster-wire.ts";
import { DualEngineDisk } from "./dual-engine-disk.ts";

export interface PdMembersDeps {
  readonly wire: ClusterWire;
  readonly faults: Faults;
  readonly problem: (text: string) => void;
}

export interface PdMembersOptions {
  /** With a single member, PD is unavailable whenever that machine is down. */
  readonly count: number;
  readonly storeDownMs: number;
  readonly replicas: number;
  readonly merge: MergeOptions;
  readonly logLimits: LogLimits;
  readonly tableLimits: TableLimits;
  readonly diskDelayMsMax: number;
}

/** One planned fault in this many is applied, because stores do little while PD is down. */
const plansPerFault = 3;
const retryPauseMs = 500;

export class PdMembers {
  readonly #world: SimulatedWorld;
  readonly #parts: PdMembersDeps;
  readonly #options: PdMembersOptions;
  readonly hosts: readonly string[];
  readonly machines: readonly Machine<DualEngineDisk>[];
  readonly #safety = new RaftSafety();
  /** The members that are up. */
  readonly #members = new Map<string, PdMember>();

  constructor(world: SimulatedWorld, parts: PdMembersDeps, options: PdMembersOptions) {
    this.#world = world;
    this.#parts = parts;
    this.#options = options;
    this.hosts = Array.from({ length: options.count }, (_, at) => `pd-${at + 1}`);
    this.machines = this.hosts.map((name) => this.#newMachine(name));
  }

  get endpoints(): readonly string[] {
    return this.hosts.map(addressOf);
  }

  /** The leader's address, for a client that cannot discover it. */
  get leader(): string {
    const leading = this.hosts.find((name) => this.#members.get(name)?.isLeading);
    return addressOf(leading ?? this.hosts[0] ?? "");
  }

  link(env: Env, from: Host, signal: AbortSignal): PdClient {
    const { endpoints } = this;
    return openPdClient(env, this.#parts.wire.transportOf(env, from), { endpoints, signal });
  }

  async start(): Promise<void> {
    for (const machine of this.machines) machine.start();
    for (const machine of this.machines) await machine.up();
  }

  async haveCaughtUp(): Promise<boolean> {
    const all = await Promise.all(this.hosts.map((name) => this.#members.get(name)?.hasCaughtUp()));
    return all.every(Boolean);
  }

  injectFaults(random: Random, durationMs: number): void {
    for (const machine of this.machines) {
      const faults = [...planFaults(random, durationMs), ...planHangs(random, durationMs)];
      for (const fault of faults) if (random.int(plansPerFault) === 0) machine.apply(fault);
    }
  }

  /** Calls PD's HTTP API as an administrator would, retrying until the leader responds with 200. */
  async callApi(question: HttpApiRequest): Promise<string> {
    const { env } = this.#world;
    for (;;) {
      const { Page } = this.#parts.wire.to(this.leader).connect(env).client(driverpb.Driver);
      const answer = await Page(question).catch(() => null);
      if (answer?.status === 200) return Buffer.from(answer.body).toString();
      await env.clock.sleep(retryPauseMs);
    }
  }

  #newMachine(name: string): Machine<DualEngineDisk> {
    const { faults, problem } = this.#parts;
    const wire = this.#parts.wire.to(addressOf(name));
    const drifting = planDrift(this.#world.env.random, faults, name);
    const cut = () => {
      wire.cut();
      this.#members.delete(name);
    };
    const parts = {
      name,
      firstEngine: (env: Env) => DualEngineDisk.create(env, { readsPerWait: 0 }),
      boot: async (env: Env, disk: DualEngineDisk) => {
        const stopping = new AbortController();
        const member = await this.#open(drifting(env), name, disk);
        this.#members.set(name, member);
        const running = member.run(stopping.signal);
        return {
          stop: async () => {
            await member.resign();
            cut();
            stopping.abort();
            await running;
          },
        };
      },
      onCrash: cut,
      faults,
      problem,
    };
    return new Machine(this.#world, parts, this.#options.diskDelayMsMax);
  }

  async #open(env: Env, name: string, { data, logs }: DualEngineDisk): Promise<PdMember> {
    const { merge, replicas, storeDownMs } = this.#options;
    const { wire } = this.#parts;
    let member: PdMember | null = null;
    const isNew = !(await hasMemberIdentity(logs));
    wire.to(addressOf(name)).serve(
      memberRoutes(() => member, { isNew }),
      env,
    );
    const transport = wire.transportOf(env, name);
    const connect = (url: string) => transport.connect(url.replace("http://", ""));
    const initial = this.hosts.map((each) => ({ name: each, url: `http://${addressOf(each)}` }));
    const identity = { name, url: `http://${addressOf(name)}`, initial, join: [] };
    member = await PdMember.open(
      env,
      { data, logs, connect },
      { ...identity, ...scaledDown(this.#options), placement: { merge, replicas, storeDownMs } },
      new AbortController().signal,
    );
    return this.#watched(member);
  }

  /** Applies the same Raft safety checks as for regions, and counts the snapshots with table files. */
  #watched(member: PdMember): PdMember {
    const receive = member.receive.bind(member);
    member.receive = (envelope) => {
      const wrong = this.#safety.check(envelope);
      if (wrong !== null) this.#parts.problem(`PD, ${wrong}`);
      receive(envelope);
    };
    const receiveTables = member.receiveTables.bind(member);
    member.receiveTables = async (head, chunks) => {
      await receiveTables(head, chunks);
      this.#parts.faults.add("pd-snapshot-tables");
    };
    return member;
  }
}

/** PD writes far less than a region, so with the stores' limits it would seldom need a snapshot. */
function scaledDown({ logLimits, tableLimits }: PdMembersOptions) {
  const { entriesKept, logBytesMax } = logLimits;
  const { inlineBytesMax = 0 } = tableLimits;
  return {
    logLimits: { ...logLimits, logBytesMax: logBytesMax >> 7, entriesKept: entriesKept >> 2 },
    tableLimits: { ...tableLimits, inlineBytesMax: inlineBytesMax >> 1 },
  };
}

function addressOf(name: string): string {
  return `${name}:2379`;
}
