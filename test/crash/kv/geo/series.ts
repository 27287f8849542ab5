// Site loss rounds. Three sites in network namespaces, with a round trip of 40 ms between any two,
// have five stores (two, two and one) and a PD member each. Every region has five voters. A round
// moves all leaders to one site, and then cuts off each site in turn, starting with that one.
//
// Two kinds of clients run meanwhile. The simulator's workloads reach both sides of a cut, and their
// history must pass its checkers. An application at each site (site-client.ts) has the site's
// delays and cuts; it measures writes and stale reads.

import { setTimeout as sleep } from "node:timers/promises";
import { Count } from "@sampan/sim/kv-node";
import { eventually, waitFor } from "../../../harness/wait.ts";
import type { PlainOptions } from "../../command-line.ts";
import { LocalCluster, regionMoves } from "../cluster.ts";
import { runRounds, underLoad } from "../cluster-series.ts";
import { createHosts, type Link, whileCut } from "../network.ts";
import { inTime, type KvSeriesResult } from "../series.ts";
import { delayLinks } from "./delay.ts";
import { Site } from "./site.ts";
import type { Audit } from "./site-client.ts";

export interface ReadTimes {
  readonly count: number;
  readonly medianMs: number;
  readonly p90Ms: number;
}

export interface CutReport {
  readonly site: string;
  readonly hadPdLeader: boolean;
  readonly regionLeaders: number;
  /** From the cut until both other sites have written a raw key and committed a transaction. */
  readonly pauseMs: number;
  /** From the end of the cut until the site writes and its stale reads see what it missed. */
  readonly recoveryMs: number;
  /** At the site, while it was cut off. */
  readonly staleReads: ReadTimes;
}

export interface GeoReport {
  readonly round: number;
  readonly seed: number;
  readonly operations: Readonly<Record<string, number>>;
  /** At a site without leaders, before the cuts. Null if the round failed earlier. */
  readonly far: { readonly timestampMs: number; readonly staleReads: ReadTimes } | null;
  readonly cuts: readonly CutReport[];
  readonly failures: readonly string[];
}

export const roundTripMs = 40;
const siteNames = ["east", "west", "north"];
const voters = 5;
const pauseMsMax = 10_000;
/** The limit for the median. */
const staleReadMsMax = roundTripMs / 4;
/** A cut lasts until writes have resumed, and at least this long: several election timeouts. */
const cutMsMin = 4_000;
/** Longer than a region takes to hibernate. */
const idleMs = 4_000;
const auditsMin = 30;
const auditPauseMs = 50;
const pollMs = 250;
/** The workloads only need a history, and should leave the CPU to the measured clients. */
const load = { clients: 3, pauseMsMax: 100 };

/** Stops at the first round that fails. */
export async function runGeoSeries(
  options: Pick<PlainOptions, "rounds" | "seed" | "isTimed">,
  report: (round: GeoReport) => void,
): Promise<KvSeriesResult> {
  const hosts = createHosts(siteNames.length).map((host, at) => {
    return { ...host, zone: siteNames[at] ?? "" };
  });
  await delayLinks(hosts, roundTripMs / 2);
  const layout = { hosts: [...hosts, ...hosts], replicas: voters };
  let bank: Promise<Bank> | null = null;
  const openBank = async (cluster: LocalCluster): Promise<Bank> => {
    const sites = hosts.map((host) => new Site(host, cluster.endpoints));
    return { sites, total: (await sites[0]?.call("setUp")) ?? 0 };
  };
  return await runRounds(options, {
    start: (directory) => LocalCluster.start(directory, voters, layout),
    runRound: async (cluster, round, seed) => {
      bank ??= inTime(openBank(cluster));
      const done = await new Round(cluster, await bank).run(round, seed);
      return { ...done, failures: [...done.failures, ...(options.isTimed ? tooSlow(done) : [])] };
    },
    report,
  });
}

interface Bank {
  readonly sites: readonly Site[];
  readonly total: number;
}

class Round {
  readonly #cluster: LocalCluster;
  readonly #sites: readonly Site[];
  readonly #total: number;
  readonly #operations = new Count();

  constructor(cluster: LocalCluster, { sites, total }: Bank) {
    this.#cluster = cluster;
    this.#sites = sites;
    this.#total = total;
  }

  async run(round: number, seed: number): Promise<GeoReport> {
    const first = (seed + this.#sites.length - 1) % this.#sites.length;
    const order = [...this.#sites.slice(first), ...this.#sites.slice(0, first)];
    const [leading, , farSite] = order as [Site, Site, Site];
    const operations = this.#operations;
    const cuts: CutReport[] = [];
    let far: GeoReport["far"] = null;
    const failures = await underLoad(this.#cluster, { seed, operations, load }, async () => {
      await this.#everywhere((site) => site.call("write", "idle"));
      await this.#everywhere((site) => site.call("startTransfers"));
      await step(`moving the leaders to ${leading.name}`, this.#moveLeaders(leading));
      await step(
        "the first stale reads",
        this.#everywhere((site) => this.#catchUp(site)),
      );
      far = await step(`reading at ${farSite.name}`, this.#measureFar(farSite));
      for (const site of order) cuts.push(await this.#cutOff(site));
      await step(
        "the last checks",
        this.#everywhere((site) => this.#finish(site)),
      );
    });
    return { round, seed, operations: Object.fromEntries(operations.tally), far, cuts, failures };
  }

  async #everywhere(work: (site: Site) => Promise<unknown>): Promise<void> {
    await Promise.all(this.#sites.map(work));
  }

  async #moveLeaders(site: Site): Promise<void> {
    const cluster = this.#cluster;
    const member = cluster.pdMembers.find(({ host }) => host === site.host);
    const rule = { group_id: "pd", start_key: "", end_key: "", location_labels: ["zone"] };
    const label_constraints = [{ key: "zone", op: "in", values: [site.name] }];
    const rules = [
      { ...rule, id: "leader", role: "leader", count: 1, label_constraints },
      { ...rule, id: "default", role: "voter", count: voters - 1 },
    ];
    let hasRules = false;
    const move = async () => {
      hasRules ||= await cluster.post("config/rules", rules);
      const leaders = await this.#leadersAt(site);
      if (!leaders.hasPd) await cluster.post(`leader/transfer/${member?.name}`);
      return leaders.hasPd && hasRules && leaders.regions === leaders.regionsInAll;
    };
    await waitFor(`the leaders to move to ${site.name}`, move, { ...regionMoves, pollMs });
  }

  /** Retries while PD has no leader. */
  async #leadersAt({ host }: Site) {
    const cluster = this.#cluster;
    const read = () => Promise.all([cluster.pdLeader(), cluster.leaders()]);
    const [pd, stores] = await eventually("a PD leader", read, { pollMs });
    const regions = stores.filter((id) => cluster.byId(id)?.host === host).length;
    return { hasPd: pd.host === host, regions, regionsInAll: stores.length };
  }

  /** Waits until the site's stale reads see everything that was committed before this call. */
  async #catchUp(site: Site): Promise<void> {
    const now = await site.call("timestamp");
    await waitFor(`${site.name} to catch up`, () => site.call("audit"), {
      until: ({ readTs }) => readTs >= now,
      pollMs,
    });
  }

  /** A timestamp takes one round trip to PD's leader, which shows that the links are delayed. */
  async #measureFar(site: Site): Promise<NonNullable<GeoReport["far"]>> {
    const audits = await this.#auditUntil(site, sleep(idleMs));
    let timestampMs = Number.POSITIVE_INFINITY;
    for (let left = 5; left > 0; left -= 1) {
      timestampMs = Math.min(timestampMs, await timed(site.call("timestamp")));
    }
    const { hasPd } = await this.#leadersAt(site);
    if (timestampMs < roundTripMs && !hasPd) throw new Error("the links have no delay");
    return { timestampMs, staleReads: timesOf(audits) };
  }

  async #cutOff(site: Site): Promise<CutReport> {
    const others = this.#sites.filter((other) => other !== site);
    const links = others.flatMap((other): Link[] => [
      [site.host, other.host],
      [other.host, site.host],
    ]);
    const leaders = await step("finding the leaders", this.#leadersAt(site));
    const { pauseMs, audits, stranded } = await whileCut(links, async () => {
      let isWritten = false;
      const stranded = site.call("write", "geo/write").then(() => {
        isWritten = true;
      });
      stranded.catch(() => undefined);
      const writes = others.flatMap((at) => [
        at.call("write", "geo/write"),
        at.call("write", "idle"),
      ]);
      const resumed = step(`writing without ${site.name}`, timed(Promise.all(writes)));
      const reading = this.#auditUntil(site, Promise.all([resumed, sleep(cutMsMin)]));
      const [pauseMs, audits] = await Promise.all([
        resumed,
        step(`reading at ${site.name} while it is cut off`, reading),
      ]);
      if (isWritten) throw new Error(`${site.name} acknowledged a write while it was cut off`);
      return { pauseMs, audits, stranded };
    });
    const back = Promise.all([stranded, this.#catchUp(site)]);
    return {
      site: site.name,
      hadPdLeader: leaders.hasPd,
      regionLeaders: leaders.regions,
      pauseMs,
      recoveryMs: await step(`the return of ${site.name}`, timed(back)),
      staleReads: timesOf(audits),
    };
  }

  /** Checks stale reads at the site until `end` has settled. */
  async #auditUntil(site: Site, end: Promise<unknown>): Promise<readonly Audit[]> {
    let isOver = false;
    const stop = () => {
      isOver = true;
    };
    end.then(stop, stop);
    const audits: Audit[] = [];
    for (; !isOver || audits.length < auditsMin; await sleep(auditPauseMs)) {
      const audit = await site.call("audit");
      const what = `a stale read at ${site.name}, at timestamp ${audit.readTs},`;
      const total = audit.balances.reduce((sum, each) => sum + each, 0);
      if (total !== this.#total) {
        throw new Error(`${what} saw ${audit.balances.join(" + ")}, not ${this.#total}`);
      }
      if (audit.remoteRequests > 0) throw new Error(`${what} went to another site`);
      this.#operations.add("site stale read");
      audits.push(audit);
    }
    return audits;
  }

  async #finish(site: Site): Promise<void> {
    const transfers = await site.call("stopTransfers");
    if (transfers === 0) throw new Error(`no transfer from ${site.name} was committed`);
    const lost = await site.call("findLost");
    if (lost.length > 0) throw new Error(`acknowledged writes are lost: ${lost.join(", ")}`);
  }
}

function tooSlow({ cuts, far }: GeoReport): readonly string[] {
  const slow: string[] = [];
  if (far !== null && far.staleReads.medianMs >= staleReadMsMax) {
    slow.push(`stale reads at the far site took ${staleReadMsMax} ms or more`);
  }
  for (const { pauseMs, site, staleReads } of cuts) {
    if (pauseMs > pauseMsMax) slow.push(`writes without ${site} took over ${pauseMsMax} ms`);
    if (staleReads.medianMs < staleReadMsMax) continue;
    slow.push(`stale reads took ${staleReadMsMax} ms or more while ${site} was cut off`);
  }
  return slow;
}

/** Applies a timeout, and names the step in its error. */
function step<T>(name: string, work: Promise<T>): Promise<T> {
  return inTime(work).catch((error: Error) => {
    throw new Error(`${name}: ${error.message}`);
  });
}

async function timed(work: Promise<unknown>): Promise<number> {
  const start = performance.now();
  await work;
  return performance.now() - start;
}

function timesOf(audits: readonly Audit[]): ReadTimes {
  const times = audits.map(({ ms }) => ms).sort((one, other) => one - other);
  const at = (share: number) => times[Math.floor(times.length * share)] ?? 0;
  return { count: times.length, medianMs: at(0.5), p90Ms: at(0.9) };
}
