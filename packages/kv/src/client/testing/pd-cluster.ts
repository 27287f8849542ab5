// A simulated replicated PD whose members can lose power and restart from their disks.

import { errorMessage } from "@sampan/env";
import { createSimulatedWorld, type SimulatedWorld } from "@sampan/env/simulated";
import { FailingNode } from "../../multiraft/testing/failing-node.ts";
import {
  hasMemberIdentity,
  memberRoutes,
  PdMember,
  type PdMemberOptions,
} from "../../pd/members/index.ts";
import type { Route } from "../../rpc/routes.ts";
import type { Transport } from "../transport.ts";
import { createHandlerTransport } from "./handler-transport.ts";

export interface TestMember {
  readonly name: string;
  readonly node: FailingNode;
  /** Null while the member is down. */
  routes: readonly Route[] | null;
  member: PdMember | null;
}

interface Beginning {
  readonly initial?: readonly string[];
  readonly join?: readonly string[];
}

export class PdCluster {
  readonly world: SimulatedWorld;
  readonly members: TestMember[] = [];
  /** The name of the member that is partitioned from the other members. */
  cutOff: string | null = null;
  /** The domain in the addresses of members that start from now on. */
  domain = "test";
  /** The limits of members that start from now on. */
  limits: Pick<PdMemberOptions, "logLimits" | "tableLimits"> = {};

  constructor(world: SimulatedWorld) {
    this.world = world;
  }

  /** Returns the transport of the named member or, without a name, of a client. */
  transport(own: string | null = null): Transport {
    return createHandlerTransport((address) => {
      const { cutOff } = this;
      const isCut = cutOff !== null && (own === cutOff || address === this.addressOf(cutOff));
      if (isCut && own !== null) return null;
      return this.members.find(({ name }) => this.addressOf(name) === address)?.routes ?? null;
    });
  }

  addressOf(name: string): string {
    return `${name}.${this.domain}:2379`;
  }

  get endpoints(): readonly string[] {
    return this.members.map(({ name }) => this.addressOf(name));
  }

  get leader(): TestMember | null {
    return this.members.find(({ member }) => member?.isLeading === true) ?? null;
  }

  async start(names: readonly string[]): Promise<void> {
    await Promise.all(names.map((name) => this.add(name, { initial: names })));
  }

  /** `machine` distinguishes a new host from an earlier one with the same member name. */
  async add(name: string, beginning: Beginning, machine = ""): Promise<TestMember> {
    const node = new FailingNode(this.world, `${name}${machine}`);
    const member: TestMember = { name, node, routes: null, member: null };
    this.members.push(member);
    await this.#open(member, beginning);
    return member;
  }

  async losePower(member: TestMember, awayMs: number, beginning: Beginning = {}): Promise<void> {
    member.routes = null;
    member.member = null;
    await member.node.losePower(awayMs);
    await this.#open(member, beginning);
  }

  /** Stops a member permanently. */
  stop(member: TestMember): void {
    member.routes = null;
    member.member = null;
    member.node.life.kill();
  }

  async #open(member: TestMember, { initial = [], join = [] }: Beginning): Promise<void> {
    const { name, node } = member;
    const urlOf = (each: string) => `http://${this.addressOf(each)}`;
    const { data, life, logs } = node;
    const transport = this.transport(name);
    const connect = (url: string) => transport.connect(url.replace("http://", ""));
    let opened: PdMember | null = null;
    const isNew = !(await hasMemberIdentity(logs));
    const options = {
      ...this.limits,
      name,
      url: urlOf(name),
      join: join.map(urlOf),
      placement: {},
      initial: initial.map((each) => ({ name: each, url: urlOf(each) })),
    };
    member.routes = memberRoutes(() => opened, { isNew, initial: options.initial });
    const { signal } = new AbortController();
    opened = await PdMember.open(life.env, { data, logs, connect }, options, signal);
    member.member = opened;
    opened.run(signal).catch((error: unknown) => {
      this.world.trace(`a member ended: ${errorMessage(error)}`);
      throw error;
    });
  }
}

/** Runs the body in a simulated world with the given seed. */
export async function withPdCluster(
  seed: number,
  body: (cluster: PdCluster) => Promise<void>,
): Promise<void> {
  const cluster = new PdCluster(createSimulatedWorld(seed));
  const run = async (): Promise<void> => {
    await body(cluster);
    for (const { node } of cluster.members) node.life.kill();
  };
  await cluster.world.drive(run());
}
