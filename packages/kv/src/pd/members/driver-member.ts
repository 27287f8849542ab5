// One of several processes that keep the placement driver together, as a raft group. The one that leads
// answers clients and stores; the others say who that is, and take its place within some seconds.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { isVoter, type Message } from "@sampan/raft";
import type { Engine } from "../../engine/engine.ts";
import type { JoinAnswer, JoinRequest } from "../../proto/driverpb.ts";
import type { Draft } from "../../proto/message.ts";
import type { Group } from "../../replication/group.ts";
import { Groups } from "../../replication/groups.ts";
import { type LogLimits, logLimitsUsual } from "../../replication/long-logs.ts";
import type { Envelope } from "../../replication/message-form.ts";
import { isMarkedStale } from "../../replication/stale-log.ts";
import { StoreLinks } from "../../replication/store-links.ts";
import type { RpcConnection } from "../../rpc/client.ts";
import { readClusterId } from "../cluster-id.ts";
import type { DriverMembers } from "../driver-members.ts";
import type { PlacementDriverOptions } from "../pd.ts";
import { DriverMachine } from "./driver-machine.ts";
import { LedDriver, leadsIn, notLeader } from "./led-driver.ts";
import { type DriverPlace, memberMessage } from "./member-records.ts";
import { Membership } from "./membership.ts";
import { hasJoined, openSeat, type SeatOptions } from "./seat.ts";

export interface DriverMemberParts {
  readonly data: Engine;
  /** Of the group's log alone. */
  readonly logs: Engine;
  /** To another member, by its URL. */
  readonly connect: (url: string) => RpcConnection;
}

export interface DriverMemberOptions extends SeatOptions {
  readonly placement: PlacementDriverOptions["placement"];
  /** When its raft log is compacted; absent: at 8 MiB. */
  readonly logLimits?: LogLimits;
}

interface Seated {
  readonly group: Group;
  readonly membership: Membership;
}

const tickMs = 100;
const lookMs = 50;
const handOverMsMax = 2_000;
const failureLookMs = 1_000;
/** Several elections. */
const leaderlessMsMax = 10_000;

export class DriverMember {
  readonly #env: Env;
  readonly #parts: DriverMemberParts;
  readonly #options: DriverMemberOptions;
  readonly #machine: DriverMachine;
  readonly #groups: Groups;
  readonly #links: StoreLinks;
  #clusterId: bigint | null = null;
  /** Null: it is being opened. */
  #seat: Seated | null = null;
  #led: LedDriver | null = null;

  private constructor(
    env: Env,
    parts: DriverMemberParts,
    { machine, ...options }: DriverMemberOptions & { readonly machine: DriverMachine },
  ) {
    const { data, logs } = parts;
    this.#env = env;
    this.#parts = parts;
    this.#options = options;
    this.#machine = machine;
    this.#links = new StoreLinks(env, {
      connect: async (peer) => parts.connect(this.#seated.membership.urlOf(peer)),
      lost: ({ group, message }) => this.#groups.lost(group, message),
    });
    const send = (id: number, message: Message) => this.#send(id, message);
    const { logLimits = logLimitsUsual } = options;
    this.#groups = new Groups(env, { logs, data, send }, { tickMs, ...logLimits });
  }

  /** Waits for the members that it is to join, until the signal. */
  static async open(
    env: Env,
    parts: DriverMemberParts,
    options: DriverMemberOptions,
    signal: AbortSignal,
  ): Promise<DriverMember> {
    if (await isMarkedStale(parts.logs)) throw staleDisk(options.name);
    const seat = await openSeat(env, parts, options, signal);
    const machine = await DriverMachine.open(parts.data);
    const member = new DriverMember(env, parts, { ...options, machine });
    const { group: id, peer } = seat;
    const group = await member.#groups.open({ id, peer, machine, isEmpty: hasJoined(seat) });
    const { initial, url } = options;
    const places = { initial, url };
    const membership = new Membership(env, { groups: member.#groups, group, machine, ...places });
    member.#seat = { group, membership };
    const { incoming, outgoing } = group.node.status.configuration;
    if (isVoter({ incoming, outgoing }, peer) && incoming.size === 1 && outgoing.size === 0) {
      // Nobody else could.
      group.node.campaign();
      member.#groups.wake(group);
    }
    return member;
  }

  get members(): readonly DriverPlace[] {
    return this.#machine.members;
  }

  /** Whom clients and stores are to ask; null: nobody answers now. */
  get leader(): DriverPlace | null {
    // Who hears and counts nothing any more would name the one of before for ever.
    if (this.hasFailed) return null;
    const { id, leader } = this.#seated.group.node.status;
    if (leader === id && this.#led === null) return null;
    return this.members.find((place) => place.id === leader) ?? null;
  }

  /** As clients are told. */
  get asTold(): DriverMembers {
    const { leader } = this;
    const { membership } = this.#seated;
    const absent = this.members.filter(({ id }) => !membership.isPresent(id));
    return {
      all: this.members.map(memberMessage),
      leader: leader === null ? null : memberMessage(leader),
      absent: new Set(absent.map(({ name }) => name)),
    };
  }

  /** Null: the first leader has not drawn it yet, or this member has no data. */
  async clusterId(): Promise<bigint | null> {
    this.#clusterId ??= await readClusterId(this.#parts.data);
    return this.#clusterId;
  }

  get isLeading(): boolean {
    return this.#led !== null;
  }

  /** Its disk takes no more: only a new start helps. */
  get hasFailed(): boolean {
    return this.#groups.hasFailed;
  }

  /** Why it has failed, for the operator; null: it has not. */
  get failure(): string | null {
    if (this.#groups.isStale) return staleDisk(this.#options.name).message;
    return this.hasFailed ? "a disk of the placement driver fails; its log says why" : null;
  }

  get #seated(): Seated {
    if (this.#seat === null) throw notLeader();
    return this.#seat;
  }

  /** The driver, while no other member can have taken its place. Else `CallRefused`. */
  async driver(): Promise<LedDriver> {
    const led = this.#led;
    if (led === null) throw notLeader();
    const { group } = this.#seated;
    if (group.ledTerm !== led.term) {
      const isSure = await this.#groups.read(group).then(
        () => leadsIn(group, led.term),
        () => false,
      );
      if (!isSure) throw notLeader();
    }
    led.signal.throwIfAborted();
    return led;
  }

  /** From another member. */
  receive(envelope: Envelope): void {
    const { group: id, message } = envelope;
    const { group, membership } = this.#seated;
    if (id !== group.id || message.to !== group.node.status.id) return;
    membership.heard(envelope);
    this.#groups.receive(id, message);
  }

  /** As `Membership` has it, at the leader alone. */
  async join(request: JoinRequest): Promise<Draft<JoinAnswer>> {
    await this.driver();
    return await this.#seated.membership.join(request);
  }

  /** As `Membership` has it, at the leader alone: it has to hand over before it goes itself. */
  async remove(name: string): Promise<boolean> {
    await this.driver();
    return await this.#seated.membership.remove(name);
  }

  /** To the member of the name, or to any. Resolves when this one leads no more, or after some seconds. */
  async handOver(name: string | null = null): Promise<void> {
    const { group } = this.#seated;
    const { configuration, id, progress, role, term } = group.node.status;
    if (role !== "leader") return;
    const ready = this.members.filter((place) => {
      const isReady = progress.get(place.id)?.state === "replicate";
      return place.id !== id && isReady && isVoter(configuration, place.id);
    });
    const heir = ready.find((place) => name === null || place.name === name);
    if (heir === undefined) return;
    group.handOver(heir.id);
    this.#groups.wake(group);
    const { clock } = this.#env;
    const end = clock.monotonic() + handOverMsMax;
    while (leadsIn(group, term) && clock.monotonic() < end) await clock.sleep(lookMs);
  }

  /** Resolves when any member answers clients, this one fails, or the signal is aborted. */
  async untilLed(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#env;
    const saysSo = clock.timer(leaderlessMsMax, () => {
      const members = this.members.map(({ name, url }) => `${name} ${url}`).join(", ");
      log.warn("waiting for more than half of the placement driver's members", { members });
    });
    while (this.leader === null && !this.hasFailed && !signal.aborted) {
      await clock.sleep(lookMs, signal).catch(() => undefined);
    }
    saysSo.cancel();
  }

  /** Resolves when its disk fails, or the signal is aborted. */
  async untilFailed(signal: AbortSignal): Promise<void> {
    while (!this.hasFailed && !signal.aborted) {
      await this.#env.clock.sleep(failureLookMs, signal).catch(() => undefined);
    }
  }

  /** Until the signal. */
  async run(signal: AbortSignal): Promise<void> {
    const running = [this.#groups.run(signal), this.#links.run(signal)];
    while (!signal.aborted) {
      await this.#look();
      await this.#env.clock.sleep(lookMs, signal).catch(() => undefined);
    }
    this.#led?.end();
    await Promise.all(running);
  }

  async #look(): Promise<void> {
    const { group, membership } = this.#seated;
    const led = this.#led;
    const isOver = this.hasFailed || led?.signal.aborted === true;
    if (led !== null && (isOver || !leadsIn(group, led.term))) {
      led.end();
      this.#led = null;
    }
    if (group.node.status.role !== "leader" || this.hasFailed) return;
    try {
      this.#led ??= await this.#begin(group);
      await membership.note(this.#led.engine);
      await membership.promote();
    } catch (error) {
      if (!(error instanceof IoError)) throw error;
      this.#env.log.debug("the placement driver waits", { error: errorMessage(error) });
    }
  }

  async #begin(group: Group): Promise<LedDriver> {
    const parts = { data: this.#parts.data, groups: this.#groups, group };
    const { placement = {}, url } = this.#options;
    const members = () => this.asTold;
    const led = await LedDriver.begin(this.#env, parts, { clientUrls: [url], members, placement });
    this.#env.log.info("leads the placement driver", {
      term: led.term,
      members: this.members.length,
    });
    return led;
  }

  #send(group: number, message: Message): void {
    // With every word but those that carry much.
    const about = message.type === "append" ? Buffer.alloc(0) : Buffer.from(this.#options.url);
    this.#links.send(message.to, { group, message, about });
  }
}

function staleDisk(name: string): IoError {
  const cause = `the data directory of member ${name} is an old copy, or has lost synced writes`;
  const way = `remove it (sampan kv cluster remove ${name}), and --join with a new name and directory`;
  return new IoError("stale-disk", `${cause}, so it could vote twice: ${way}`);
}
