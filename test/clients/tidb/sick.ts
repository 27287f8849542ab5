// The bank on three nodes, while a leader's disk hangs, is slow or is full, or its packets are dropped in
// one direction. Transfers must commit during each fault, and the node must be ready again after it.

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type ClusterPdMember, type ClusterStore, LocalCluster } from "../../crash/kv/cluster.ts";
import { createHosts, type Link, whileCut } from "../../crash/kv/network.ts";
import { type DiskFault, sickDiskEnvironment, whileSick } from "../../crash/kv/sick-disk.ts";
import { waitFor } from "../../harness/wait.ts";
import type { Check } from "../client.ts";
import { accountCounts, openBank } from "./bank.ts";
import { openSession, type Site, startTidb } from "./servers.ts";

type Member = ClusterStore | ClusterPdMember;

/** Finds a leader, without asking the member that is sick. */
type Aim = (sick?: Member) => Promise<Member>;

/** The fault lasts while `work` runs. */
type Fault = (victim: Member, work: () => Promise<void>) => Promise<void>;

type HealthPage = readonly { readonly health: boolean; readonly slow_score?: number }[];

/** Longer than any lease, so that the transfers after it cannot depend on the sick member. */
const holdMs = 10_000;

/** Must run in its own namespaces. */
export async function sickChecks(seed: number, site: Site): Promise<Check[]> {
  const hosts = createHosts(3);
  const environment = sickDiskEnvironment();
  const cluster = await LocalCluster.start(join(site.folder, "store"), hosts.length, {
    hosts,
    release: { pdEnvironment: environment },
    storeEnvironment: environment,
  });
  site.atEnd(() => cluster.end());
  await cluster.placed();
  const port = await startTidb({ pd: cluster.endpoints.join(",") }, site);
  const bank = await openBank([port], { accountCount: accountCounts.calm, seed }, site);
  const operator = await openSession(port, site);

  // Every transfer writes to the ledger.
  const aimAtStore: Aim = () =>
    waitFor("the ledger to have a leader", async () => {
      const [region] = await operator.rows("show table bank.ledger regions");
      return cluster.byId(Number(region?.[4]));
    });
  const aimAtPd: Aim = (sick) => cluster.pdLeader(cluster.pdMembers.filter((pd) => pd !== sick));
  const disk = (fault: DiskFault): Fault => {
    return (victim, work) => whileSick(victim.data, fault, work);
  };
  const cut = (isOutgoing: boolean): Fault => {
    return ({ host }, work) => {
      const others = hosts.filter((other) => other !== host);
      return whileCut(
        others.map((other): Link => (isOutgoing ? [host, other] : [other, host])),
        work,
      );
    };
  };
  const faults: Readonly<Record<string, Fault>> = {
    "has a hung disk": disk("hung"),
    "has a slow disk": disk("slow"),
    // After a failed write, a process writes nothing until it is restarted.
    "has a full disk": (victim, work) =>
      disk("full")(victim, work).finally(async () => {
        await victim.server?.kill();
        await ("name" in victim ? cluster.startPd(victim) : cluster.start(victim));
      }),
    "cannot send to the other nodes": cut(true),
    "cannot receive from the other nodes": cut(false),
  };

  const run = (aim: Aim, fault: Fault) =>
    bank.during(async (moreTransfers) => {
      const victim = await aim();
      await fault(victim, async () => {
        await sleep(holdMs);
        await moreTransfers("during the fault");
        await waitFor("another leader", async () => (await aim(victim)) !== victim, {
          pollMs: 1_000,
        });
      });
      await healed(cluster);
      await moreTransfers("after the fault");
    });
  const check = (what: string, aim: Aim, fault: Fault): Check => ({
    name: `keeps a bank's total while ${what}`,
    run: () => run(aim, fault),
  });
  return [
    // PD has no reserve.
    check("a leading store's disk is full up to its reserve", aimAtStore, disk("nearly full")),
    ...Object.entries(faults).flatMap(([what, fault]) => [
      check(`a leading store ${what}`, aimAtStore, fault),
      check(`PD's leader ${what}`, aimAtPd, fault),
    ]),
  ];
}

async function healed(cluster: LocalCluster): Promise<void> {
  for (const { server } of cluster.stores) await server?.ready();
  await waitFor("PD's members to be healthy", () => cluster.page("health") as Promise<HealthPage>, {
    until: (members) => members.every((each) => each.health && each.slow_score === undefined),
    pollMs: 500,
  });
}
