// `sampan kv cluster status|remove|keep|evict|unevict`: the stores of a cluster and the members of its
// placement driver, and which of them are to leave it or to lead nothing.

import { setTimeout as sleep } from "node:timers/promises";
import type { Command } from "commander";
import { CommandFailure } from "../failure.ts";
import { printJson, printTable } from "../output.ts";
import type { Terminal } from "../terminal.ts";
import { addClusterOptions, type ClusterOptions } from "./cluster.ts";
import { askDriver, type DriverAnswer, type Question } from "./driver-pages.ts";

const storeWords = "its number, as `kv cluster status` shows it";
const memberWords = "a store's number, or a member's name, as `kv cluster status` shows them";

const evictLeader = "evict-leader-scheduler";
const evictionLookMs = 250;
/** Without a leader less for so long, the wait is given up. */
const evictionStallMsMax = 30_000;

/** `cluster` is the noun's command. */
export function addStores(cluster: Command, terminal: Terminal): void {
  addClusterOptions(cluster.command("status"))
    .summary("show which stores have how many regions, and who keeps the placement driver")
    .description(
      "Show the stores of a cluster: whether each answers, how many regions it has, and how many of them " +
        "it leads. Then the members of its placement driver.",
    )
    .addHelpText("after", "\nExamples:\n  sampan kv cluster status")
    .action((options: ClusterOptions) => status(terminal, options));
  addClusterOptions(cluster.command("remove").argument("<NAME>", memberWords))
    .summary("have a store's regions go to others, or take a member from the placement driver")
    .description(
      "Have the regions of a store go to others, as far as there are enough. Nothing is lost meanwhile; " +
        "when `sampan kv cluster status` lists it no more, its process can be stopped for good. A member " +
        "of the placement driver has left when the command is done.",
    )
    .addHelpText(
      "after",
      "\nExamples:\n  sampan kv cluster remove 4\n  sampan kv cluster remove pd-2",
    )
    .action((name: string, options: ClusterOptions) =>
      /^\d+$/.test(name) ? remove(terminal, name, options) : removeMember(terminal, name, options),
    );
  addClusterOptions(cluster.command("keep").argument("<STORE>", storeWords))
    .summary("let a store stay that was to leave")
    .description("Let a store stay, and get regions again, after `sampan kv cluster remove`.")
    .addHelpText("after", "\nExamples:\n  sampan kv cluster keep 4")
    .action((store: string, options: ClusterOptions) => keep(terminal, store, options));
  addEviction(cluster, terminal);
}

function addEviction(cluster: Command, terminal: Terminal): void {
  addClusterOptions(cluster.command("evict").argument("<STORE>", storeWords))
    .summary("move all leaders off a store, before it is restarted")
    .description(
      "Have other stores lead the regions of this one, and wait until it leads none. It keeps its data, " +
        "and gets no leaders until `sampan kv cluster unevict`, not after a restart either.",
    )
    .addHelpText("after", "\nExamples:\n  sampan kv cluster evict 4")
    .action((store: string, options: ClusterOptions) => evict(terminal, store, options));
  addClusterOptions(cluster.command("unevict").argument("<STORE>", storeWords))
    .summary("let a store lead regions again")
    .description("Let a store lead regions again, after `sampan kv cluster evict`.")
    .addHelpText("after", "\nExamples:\n  sampan kv cluster unevict 4")
    .action((store: string, options: ClusterOptions) => unevict(terminal, store, options));
}

interface StoresPage {
  readonly stores: readonly {
    readonly store: {
      readonly id: number;
      readonly address: string;
      readonly state_name: string;
    };
    readonly status: {
      readonly leader_count?: number;
      readonly region_count?: number;
      readonly unreported_region_count?: number;
      readonly liveness?: string;
    };
  }[];
}

async function status(terminal: Terminal, options: ClusterOptions): Promise<void> {
  const { stores } = await read<StoresPage>(terminal, options, "stores");
  const evictedIds = await evictedStores(terminal, options);
  const found = stores.map(({ status: { leader_count, region_count }, store }) => ({
    ...{ id: store.id, address: store.address, state: store.state_name },
    ...{ regions: region_count ?? 0, leads: leader_count ?? 0 },
    evicted: evictedIds.includes(store.id),
  }));
  const { leader, members } = await read<MembersPage>(terminal, options, "members");
  const healthy = await read<HealthPage>(terminal, options, "health");
  const drivers = members.map(({ client_urls, name }) => {
    const isUp = healthy.some((each) => each.name === name && each.health);
    const address = client_urls.map(addressOf).join(",");
    return { name, address, state: isUp ? "Up" : "Down", leads: name === leader?.name };
  });
  const withoutMajority = await regionsWithoutMajority(terminal, options, { stores });
  if (options.json === true)
    return printJson(terminal, { stores: found, drivers, withoutMajority });
  const rows = found.map(({ evicted, leads, ...store }) => {
    return [...Object.values(store).map(String), evicted ? `${leads} (evicted)` : `${leads}`];
  });
  printTable(terminal, ["STORE", "ADDRESS", "STATE", "REGIONS", "LEADS"], rows);
  terminal.out("\n");
  const driverRows = drivers.map(({ address, leads, name, state }) => {
    return [name, address, state, leads ? "yes" : ""];
  });
  printTable(terminal, ["DRIVER", "ADDRESS", "STATE", "LEADS"], driverRows);
  if (withoutMajority.length === 0) return;
  const regions =
    withoutMajority.length === 1 ? "1 region has" : `${withoutMajority.length} regions have`;
  terminal.out(
    `\n${regions} no majority, so no reads or writes: start the stores that are not Up\n`,
  );
}

interface RegionsPage {
  readonly regions: readonly {
    readonly id: number;
    readonly peers: readonly { readonly store_id: number; readonly role_name: string }[];
  }[];
}

/** Of each region the stores that have a voter. */
export async function readVoters(
  terminal: Terminal,
  options: ClusterOptions,
): Promise<readonly { readonly region: number; readonly stores: readonly number[] }[]> {
  const { regions } = await read<RegionsPage>(terminal, options, "regions");
  return regions.map(({ id, peers }) => {
    const voters = peers.filter(({ role_name }) => role_name !== "Learner");
    return { region: id, stores: voters.map(({ store_id }) => store_id) };
  });
}

async function regionsWithoutMajority(
  terminal: Terminal,
  options: ClusterOptions,
  { stores }: StoresPage,
): Promise<readonly number[]> {
  const silent = stores.filter(({ status, store }) =>
    ["Disconnected", "Down"].includes(status.liveness ?? store.state_name),
  );
  if (silent.length === 0) return [];
  const isSilent = (id: number) => silent.some(({ store }) => store.id === id);
  return (await readVoters(terminal, options))
    .filter((voters) => 2 * voters.stores.filter(isSilent).length >= voters.stores.length)
    .map(({ region }) => region);
}

type HealthPage = readonly { readonly name: string; readonly health: boolean }[];

interface MembersPage {
  readonly members: readonly { readonly name: string; readonly client_urls: readonly string[] }[];
  readonly leader: { readonly name: string } | null;
}

function addressOf(url: string): string {
  return url.replace(/^https?:\/\//, "");
}

async function removeMember(
  terminal: Terminal,
  name: string,
  options: ClusterOptions,
): Promise<void> {
  const asked = { method: "DELETE", path: `members/name/${encodeURIComponent(name)}` } as const;
  const answer = await askDriver(terminal, options, asked);
  if (answer.status === 404) {
    throw new CommandFailure(`there is no member ${name}: sampan kv cluster status shows all`);
  }
  required(answer);
  terminal.out(`${name} has left the placement driver: its process can be stopped for good\n`);
}

/** By their addresses. */
export async function storeIds(
  terminal: Terminal,
  options: ClusterOptions,
): Promise<ReadonlyMap<string, number>> {
  const { stores } = await read<StoresPage>(terminal, options, "stores");
  return new Map(stores.map(({ store }) => [store.address, store.id]));
}

async function remove(terminal: Terminal, store: string, options: ClusterOptions): Promise<void> {
  const path = `store/${idOf(store)}`;
  await askAboutStore(terminal, options, { method: "DELETE", path, store });
  const { "max-replicas": replicas } = await read<ReplicationPage>(
    terminal,
    options,
    "config/replicate",
  );
  const { stores } = await read<StoresPage>(terminal, options, "stores");
  const others = stores.filter(({ store: { state_name } }) => state_name === "Up").length;
  const missing = replicas - others;
  terminal.out(
    missing > 0
      ? `store ${store} cannot leave yet: each region needs ${replicas} stores, so start ${missing} more. ` +
          `To undo: sampan kv cluster keep ${store}\n`
      : `store ${store} leaves: its regions go to others (sampan kv cluster status)\n`,
  );
}

interface ReplicationPage {
  readonly "max-replicas": number;
}

async function read<Page>(
  terminal: Terminal,
  options: ClusterOptions,
  path: string,
): Promise<Page> {
  const answer = await askDriver(terminal, options, { method: "GET", path });
  return JSON.parse(required(answer).text) as Page;
}

async function keep(terminal: Terminal, store: string, options: ClusterOptions): Promise<void> {
  const path = `store/${idOf(store)}/state?state=Up`;
  await askAboutStore(terminal, options, { method: "POST", path, store });
  terminal.out(`store ${store} stays\n`);
}

async function evict(terminal: Terminal, store: string, options: ClusterOptions): Promise<void> {
  const id = idOf(store);
  const body = JSON.stringify({ name: evictLeader, store_id: id });
  await askAboutStore(terminal, options, { method: "POST", path: "schedulers", body, store });
  const undo = `sampan kv cluster unevict ${id}`;
  terminal.out(`store ${id} is evicted until: ${undo}\n`);
  let fewest = { leads: Number.POSITIVE_INFINITY, atMs: 0 };
  for (; ; await sleep(evictionLookMs)) {
    const page = await read<StoresPage["stores"][number]>(terminal, options, `store/${id}`);
    const { leader_count = 0, unreported_region_count = 0 } = page.status;
    const leads = Math.max(leader_count, unreported_region_count);
    if (leads === 0) break;
    const does = unreported_region_count > 0 ? "may still lead" : "still leads";
    const left = `store ${id} ${does} ${leads} ${leads === 1 ? "region" : "regions"}`;
    if (leads < fewest.leads) {
      fewest = { leads, atMs: performance.now() };
      terminal.out(`${left}\n`);
    } else if (performance.now() - fewest.atMs > evictionStallMsMax) {
      const why = "it takes another store that has the data, is up and is not evicted";
      throw new CommandFailure(`${left}: ${why}. The eviction goes on until: ${undo}`);
    }
  }
  terminal.out(`store ${id} leads no region\n`);
}

async function unevict(terminal: Terminal, store: string, options: ClusterOptions): Promise<void> {
  const id = idOf(store);
  const path = `schedulers/${evictLeader}-${id}`;
  const answer = await askDriver(terminal, options, { method: "DELETE", path });
  // A store that is not evicted is as it should be, if there is one.
  if (answer.status === 404)
    await askAboutStore(terminal, options, { method: "GET", path: `store/${id}`, store });
  else required(answer);
  terminal.out(`store ${id} may lead regions\n`);
}

async function evictedStores(
  terminal: Terminal,
  options: ClusterOptions,
): Promise<readonly number[]> {
  const path = `scheduler-config/${evictLeader}/list`;
  const answer = await askDriver(terminal, options, { method: "GET", path });
  if (answer.status === 404) return [];
  const page = JSON.parse(required(answer).text) as { readonly "store-id-ranges": object };
  return Object.keys(page["store-id-ranges"]).map(Number);
}

async function askAboutStore(
  terminal: Terminal,
  options: ClusterOptions,
  asked: Question & { readonly store: string },
): Promise<void> {
  const answer = await askDriver(terminal, options, asked);
  if (answer.status === 404) {
    throw new CommandFailure(
      `there is no store ${asked.store}: sampan kv cluster status shows all`,
    );
  }
  required(answer);
}

function idOf(store: string): number {
  if (/^\d{1,15}$/.test(store)) return Number(store);
  throw new CommandFailure(
    `${store} is no number of a store: sampan kv cluster status shows them`,
    2,
  );
}

function required(answer: DriverAnswer): DriverAnswer {
  if (answer.status === 200) return answer;
  throw new CommandFailure(`the placement driver refuses: ${reasonOf(answer)}`);
}

/** Ours says it in a field, PD as text. */
function reasonOf({ status, text }: DriverAnswer): string {
  const [, reason] = /^\{"error":(".*")\}$/.exec(text.trim()) ?? [];
  return reason === undefined ? `${status} ${text.trim()}` : (JSON.parse(reason) as string);
}
