// What the console of a cluster shows. Its port has no login, so it never shows a key, the name of a backup
// or of a client, or an error text that PD has written. It also hides addresses, labels and the names of
// members if PD's own port may be better protected.

import { type Env, err, ok, type Result } from "@sampan/env";
import {
  bindChecks,
  type CheckInfo,
  checkFailed,
  clockLeap,
  createHealthMonitor,
  type Finding,
  findMute,
  statusOf,
} from "@sampan/env/health";
import { createGrpcTransport } from "@sampan/kv/client";
import {
  type ClusterCheckDeps,
  type ClusterState,
  clusterChecks,
  createStateReader,
  readPeerCertificate,
} from "@sampan/kv/health";
import type { Route } from "@sampan/kv/rpc";
import type { KvReport, StoreFailure } from "@sampan/registry";
import type { ConsoleDeps } from "@sampan/registry/console";
import type { ApiHealthFinding, ApiHealthReport } from "@sampan/registry/schema";
import { type ClusterSources, createClusterSources } from "./cluster-sources.ts";
import type { KvIdentity } from "./identity.ts";
import { createLocalTransport } from "./local-transport.ts";
import { tlsOf } from "./remote-pd.ts";

/** The address of a member, which finds the leader, or the methods of a PD that has no other members. */
export type OwnPd = string | readonly Route[];

export interface ClusterConsoleDeps {
  readonly pd: OwnPd;
  readonly identity: KvIdentity | null;
  readonly hidesAddresses: boolean;
  /** Returns null unless this process is PD's leader. */
  readonly leaderFindings: () => readonly Finding[] | null;
}

const checks: readonly CheckInfo[] = [...clusterChecks, clockLeap, checkFailed];
const noLeader = "PD's leader does not respond";
/** Any other object may be a backup's destination, a client's name or an address. */
const publicObject = /^(store-\d+|regions|pd|gc|keys|safe-point)$/;

/** The connection to PD is closed when the signal is aborted. */
export function describeCluster(
  env: Env,
  deps: ClusterConsoleDeps,
  signal: AbortSignal,
): ConsoleDeps {
  signal.throwIfAborted();
  const { clock } = env;
  const { identity, pd } = deps;
  const reader =
    typeof pd === "string"
      ? createStateReader(env, createGrpcTransport(tlsOf(identity)), [pd])
      : createStateReader(env, createLocalTransport(pd), ["localhost:0"]);
  signal.addEventListener("abort", () => reader.close());

  // The leader's checks run all the time. Any other member runs them only while a page is open.
  let latest: ClusterState | undefined;
  const checkDeps: ClusterCheckDeps = {
    clock,
    async state() {
      latest = await reader.read();
      return latest;
    },
    certificateOf: (address) => readPeerCertificate(clock, address, identity?.asClient() ?? null),
  };
  const monitor = createHealthMonitor(
    clock,
    bindChecks(checkDeps, clusterChecks).map((check) => ({ intervalMs: 0, ...check })),
  );
  async function check(): Promise<Finding[]> {
    await monitor.refresh("due");
    return monitor
      .findings()
      .filter((each) => !latest || !findMute(each, latest.mutes, latest.nowMs));
  }

  return {
    part: "store",
    sources: sourcesForVisitors(
      createClusterSources(reader, { hideKeys: true }),
      deps.hidesAddresses,
    ),
    health: async () => reportForVisitors(deps.leaderFindings() ?? (await check())),
  };
}

/** Replaces each finding's own text with that of its check, since the text may quote any name. */
export function reportForVisitors(found: readonly Finding[]): ApiHealthReport {
  const findings = new Map<string, ApiHealthFinding>();
  for (const { check, object, severity, sinceMs } of found) {
    const { description, remedy } = checks.find(({ name }) => name === check) ?? checkFailed;
    const shown = publicObject.test(object) ? object : "";
    const since = new Date(sinceMs).toISOString();
    findings.set(`${check} ${severity} ${shown}`, {
      check,
      severity,
      object: shown,
      message: description,
      remedy,
      since,
    });
  }
  return {
    status: statusOf(found),
    findings: [...findings.values()],
    mutes: [],
    checks: checks.map(({ name }) => name),
    titles: Object.fromEntries(checks.map(({ name, title = name }) => [name, title])),
  };
}

/** Names are replaced here, before the routes filter or sort by them. */
export function sourcesForVisitors(
  { history, kv, store }: ClusterSources,
  hidesAddresses: boolean,
): ClusterSources {
  const rejectPlainly = (): never => {
    throw new Error(noLeader);
  };
  const plainly = <Value>(result: Result<Value, StoreFailure>) =>
    result.ok || result.error.kind === "unsupported"
      ? result
      : err({ ...result.error, message: noLeader });
  const refuse = async () =>
    err<StoreFailure>({ kind: "refused", message: "a console is read-only" });
  return {
    kv: {
      read: () => kv.read().then(hidesAddresses ? withoutAddresses : undefined, rejectPlainly),
    },
    history: { store: (span) => history.store(span).catch(rejectPlainly) },
    store: {
      async sites() {
        const sites = plainly(await store.sites());
        if (!sites.ok || !hidesAddresses) return sites;
        const named = sites.value.map((site) => ({
          ...site,
          name: siteName(site.name, site.stores),
        }));
        return ok(named.sort((a, b) => (a.stores[0] ?? 0) - (b.stores[0] ?? 0)));
      },
      moves: () => store.moves().then(plainly),
      heatMap: (figure, span) => store.heatMap(figure, span).then(plainly),
      restoreTimes: () => store.restoreTimes().then(plainly),
      setRemoving: refuse,
      setEvicted: refuse,
    },
  };
}

function withoutAddresses({ status: { cluster }, stores }: KvReport): KvReport {
  const members =
    cluster?.members.map((member, at) => ({ ...member, name: `#${at + 1}`, urls: [] })) ?? [];
  return {
    status: cluster ? { cluster: { ...cluster, members } } : {},
    stores: stores.map((store) => {
      const ids = stores.filter(({ site }) => site === store.site).map(({ id }) => id);
      return { ...store, address: "", labels: [], site: siteName(store.site ?? "", ids) };
    }),
  };
}

/** A hidden site is named after its first store. */
function siteName(name: string, stores: readonly number[]): string {
  return name === "" ? "" : `#${Math.min(...stores)}`;
}
