// Starts a member of a placement driver (PD) cluster, which may have just this one member.

import type { Env } from "@sampan/env";
import { parseAddress } from "@sampan/env/parse";
import type { Engine } from "@sampan/kv/engine";
import type { PlacementDriverOptions } from "@sampan/kv/pd";
import { callMemberApi, hasMemberIdentity, memberRoutes, PdMember } from "@sampan/kv/pd/members";
import { connectRpc, type RpcConnection } from "@sampan/kv/rpc/client";
import type { Closers } from "../closers.ts";
import { formatAddress } from "../config/config.ts";
import type { KvConfig } from "../config/kv-config.ts";
import type { KvIdentity } from "./identity.ts";
import { listenForPlacement, type OpenPlacementPort, urlOf } from "./open-placement.ts";
import { tlsOf } from "./remote-pd.ts";

export interface MemberDeps {
  readonly config: KvConfig;
  readonly data: Engine;
  readonly logs: Engine;
  readonly identity: KvIdentity | null;
  readonly placement: PlacementDriverOptions["placement"];
}

export interface OpenMember extends Pick<OpenPlacementPort, "drain"> {
  readonly member: PdMember;
  /** `host:port` */
  readonly pd: string;
}

export async function openMember(
  env: Env,
  { config, identity, placement, ...engines }: MemberDeps,
  closers: Closers,
  signal: AbortSignal,
): Promise<OpenMember> {
  let member: PdMember | null = null;
  const isNew = !(await hasMemberIdentity(engines.logs));
  const connect = (url: string) => connectTo(url, identity);
  const initial = config.initialCluster.map(({ address, name }) => {
    return { name, url: urlOf(formatAddress(address), identity) };
  });
  const port = {
    config,
    identity,
    answers: memberRoutes(() => member, { initial, isNew }),
    ask: async (question: Parameters<typeof callMemberApi>[1]) => {
      return await callMemberApi(member, question, connect, env.clock);
    },
  };
  const { address: pd, drain, url } = await listenForPlacement(env, port, closers);
  // The member advertises its address from the initial cluster, since the other members use that
  // one.
  const own = initial.find(({ name }) => name === config.name)?.url ?? url;
  const zone = config.labels.find(({ key }) => key === "zone")?.value ?? "";
  const memberOptions = { zone, name: config.name, url: own, initial };
  const join = config.join.map((each) => urlOf(formatAddress(each), identity));
  member = await PdMember.open(
    env,
    { ...engines, connect },
    { ...memberOptions, join, placement },
    signal,
  );
  return { member, pd, drain };
}

function connectTo(url: string, identity: KvIdentity | null): RpcConnection {
  const place = parseAddress(url, { allowUrl: true });
  const target = place.ok ? place.value : { host: "", port: 0 };
  return connectRpc(target, tlsOf(identity));
}
