// The agents that have pulled through this supernode and are no longer connected. They may be cut off and
// still serve images, so they are reported to the registries for retention. So are the pulls that a connected
// agent cannot report, for example because it has restarted and has no credential for them.

import { join } from "node:path";
import type { Clock, Log } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { summarizeSilences } from "@sampan/oci/model";
import { openRecordFiles, type RecordStore } from "../../source/record-files.ts";
import { elapsedSince, needsRestamp } from "../../source/record-times.ts";
import type { Link } from "../../wire/link.ts";

interface AgentPull {
  readonly node: string;
  /** Its last pull, accurate to `stepMs`. */
  readonly pulledMs: number;
  /** The times of the pulls that it could not report. */
  readonly overdueMs?: readonly number[];
  /** Marks the record that holds the supernode's own `id`. */
  readonly isSelf?: true;
}

export type AgentPullStore = RecordStore<AgentPull>;

/** The agent whose last pull is oldest is forgotten first. */
const agentsMax = 20_000;
const stepMs = 30_000;
/** An agent that is back has this long to send the reports that it saved. */
const reportsWaitMs = 60_000;
const refreshMs = 1_000;

export class LostAgents {
  /**
   * Names the supernode to registries. Its node ID changes with every start, so this is the first one. If
   * the records are lost, the old name falls silent, which covers the forgotten agents.
   */
  readonly id: string;
  readonly #clock: Clock;
  readonly #store: AgentPullStore | undefined;
  readonly #pulls: BoundedCache<string, AgentPull>;
  /** The monotonic time from which each link's agent counts as present. */
  readonly #links = new Map<Link, number>();
  #isIdSaved: boolean;
  #summary = { lostMs: [] as number[], untilMs: Number.NEGATIVE_INFINITY };

  constructor(clock: Clock, self: string, store?: AgentPullStore) {
    this.#clock = clock;
    this.#store = store;
    this.#pulls = new BoundedCache({
      max: agentsMax,
      onEvict: ({ node }) => store?.save(node, null),
    });
    const loaded = [...(store?.loaded ?? [])].sort((a, b) => a.pulledMs - b.pulledMs);
    for (const pull of loaded) if (!pull.isSelf) this.#pulls.set(pull.node, pull);
    this.id = loaded.find(({ isSelf }) => isSelf)?.node ?? self;
    this.#isIdSaved = this.id !== self;
    for (const pull of loaded)
      if (!pull.isSelf && needsRestamp(clock, pull.pulledMs)) this.pulled(pull);
  }

  connected(link: Link): void {
    const waitMs = this.#pulls.get(link.node) === undefined ? 0 : reportsWaitMs;
    this.#links.set(link, this.#clock.monotonic() + waitMs);
    void link.closed.then(() => this.#links.delete(link));
  }

  pulled({ node }: Pick<AgentPull, "node">): void {
    const pulledMs = this.#clock.now();
    const last = this.#pulls.get(node);
    if (last !== undefined && Math.abs(pulledMs - last.pulledMs) < stepMs) return;
    this.#put({ ...last, node, pulledMs });
  }

  /** Replaces the agent's earlier list. */
  setOverdue({ node }: Pick<AgentPull, "node">, agesS: readonly number[]): void {
    const last = this.#pulls.get(node);
    if (agesS.length === 0 && !last?.overdueMs?.length) return;
    const overdueMs = agesS.map((ageS) => this.#clock.now() - ageS * 1000);
    this.#put({ node, pulledMs: last?.pulledMs ?? Math.max(...overdueMs), overdueMs });
  }

  #put(pull: AgentPull): void {
    const { node, pulledMs } = pull;
    this.#pulls.set(node, pull);
    this.#store?.save(node, pull);
    if (!this.#isIdSaved) this.#store?.save(this.id, { node: this.id, pulledMs, isSelf: true });
    this.#isIdSaved = true;
  }

  /** Returns the times of the lost agents' last pulls, and of all agents' overdue ones. */
  lostMs(): readonly number[] {
    const nowMs = this.#clock.monotonic();
    if (nowMs < this.#summary.untilMs) return this.#summary.lostMs;
    const present = new Set<string>();
    for (const [{ node }, fromMs] of this.#links) if (fromMs <= nowMs) present.add(node);
    const lost = [...this.#pulls.entries()].flatMap(([node, { pulledMs, overdueMs = [] }]) =>
      present.has(node) ? overdueMs : [pulledMs, ...overdueMs],
    );
    const wallMs = this.#clock.now();
    const believed = (ms: number): number =>
      ms <= wallMs ? ms : Math.round(wallMs - elapsedSince(this.#clock, ms));
    const lostMs = summarizeSilences(lost.map(believed));
    this.#summary = { lostMs, untilMs: nowMs + refreshMs };
    return lostMs;
  }
}

/** `cache` is the piece cache's directory. */
export function openAgentPulls(
  log: Log,
  cache: string,
): Promise<AgentPullStore & { flush(): Promise<void> }> {
  return openRecordFiles<AgentPull>(log, join(cache, "agents"), {
    keyOf: ({ node }) => node,
    format: (record) => JSON.stringify(record),
    parse(text) {
      const record: AgentPull = JSON.parse(text);
      if (record.overdueMs?.every(Number.isFinite) === false) return null;
      return typeof record.node === "string" && Number.isFinite(record.pulledMs) ? record : null;
    },
  });
}
