// The status port of a placement driver (PD) member: the console, metrics and health checks without TLS.

import { IoError } from "@sampan/env";
import type { NodeEnv } from "@sampan/env/node";
import type { PdMember } from "@sampan/kv/pd/members";
import { createAdminServer } from "../admin/admin-server.ts";
import type { LoadConsole } from "../admin/console.ts";
import type { Health } from "../admin/health.ts";
import type { Closers } from "../closers.ts";
import { isLoopback, localUrl } from "../config/config.ts";
import type { KvConfig } from "../config/kv-config.ts";
import { listen } from "../http/listener.ts";
import { createSlowScoreGauge } from "./slow-score-gauge.ts";

export interface PdStatusDeps {
  readonly config: Pick<KvConfig, "name" | "pdListen" | "pdStatusListen">;
  readonly console: LoadConsole;
  readonly life: Health;
  /** Returns null while the member waits for the others at its first start. */
  readonly member: () => PdMember | null;
}

/** The stores of a host count up from 20160, and their status ports from 20180. */
const defaultPort = 20150;
/** Requests to this port are short. */
const drainMs = 1_000;

/** Opens the port if one is configured. A member is ready while it is part of a working quorum. */
export async function openPdStatusPort(
  env: NodeEnv,
  { config, console, life, member }: PdStatusDeps,
  closers: Closers,
): Promise<void> {
  const { pdListen, pdStatusListen } = config;
  const isAuto = pdStatusListen === "auto";
  if (pdStatusListen === null || (isAuto && !isLoopback(pdListen.host))) return;
  // This port opens before PD's own, and must not take it.
  const autoPort = pdListen.port === defaultPort ? 0 : defaultPort;
  const address = isAuto ? { host: pdListen.host, port: autoPort } : pdStatusListen;
  let hasCaughtUp = false;
  const health: Health = {
    phase: () => (life.phase() === "ready" && !hasCaughtUp ? "waiting" : life.phase()),
    async refresh() {
      hasCaughtUp = life.phase() === "ready" && (await member()?.hasCaughtUp()) === true;
    },
  };
  const debug = () => {
    const rows = [
      ["name", config.name],
      ["leader", member()?.leader?.name ?? "none"],
    ] as const;
    return [{ title: "Placement driver", rows }];
  };
  const setSlowScore = createSlowScoreGauge(env);
  const refresh = async () => setSlowScore(member()?.slowScore ?? 1);
  const server = () =>
    createAdminServer(
      env,
      { health, debug, pages: {}, refresh, console },
      { title: "sampan pd", loopbackOnly: isLoopback(address.host) },
    );
  const listenAt = (port: number) =>
    listen(env, server(), { address: { ...address, port }, flag: "--pd-status-listen" });
  const first = await listenAt(address.port);
  const opened = !first.ok && isAuto ? await listenAt(0) : first;
  if (!opened.ok) throw new IoError("cannot-listen", opened.error);
  closers.add("status port", () => opened.value.drain(drainMs));
  env.log.info("the status port is open", { console: `${localUrl(opened.value.address)}/` });
}
