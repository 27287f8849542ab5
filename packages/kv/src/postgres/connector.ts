// Opens connections. Of several servers, the one that last worked is tried first, and the next one
// when it has failed or is slow. So a dead or hung server delays only the connections that find it so.

import { isIP } from "node:net";
import type { ConnectionOptions } from "node:tls";
import { type Clock, type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import { sleepUnlessAborted, unlessAborted } from "@sampan/env/async";
import pg from "pg";
import { watchAuthentication } from "./authentication.ts";
import {
  type ConnectionSettings,
  formatServer,
  isSocket,
  type Server,
  type Target,
} from "./connection-settings.ts";
import { type Credentials, createCredentials } from "./credentials.ts";
import { connectError, isTimeout, lacksTls, Timeout } from "./errors.ts";
import { findDefaultCertificate } from "./tls-files.ts";

export interface Connection {
  readonly client: pg.Client;
  readonly server: Server;
}

interface Candidate {
  readonly server: Server;
  readonly credentials: Credentials;
  /** Their address names only this server, if there are several. */
  readonly settings: ConnectionSettings;
}

/** How long a server is tried alone. */
const headStartMs = 1_000;

export class Connector {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  /** In the order in which they are tried. */
  #candidates: readonly Candidate[];

  constructor(env: Env, settings: ConnectionSettings, timeoutMs: number) {
    this.#clock = env.clock;
    this.#timeoutMs = settings.connectTimeoutMs ?? timeoutMs;
    const { servers, shufflesServers } = settings;
    this.#candidates = servers
      .map((server) => ({ server, rank: shufflesServers ? env.random.fraction() : 0 }))
      .sort((a, b) => a.rank - b.rank)
      .map(({ server }) => {
        const own = servers.length > 1 ? { ...settings, address: formatServer(server) } : settings;
        return { server, settings: own, credentials: createCredentials(env, own, server) };
      });
  }

  /** Returns false if another server has taken over since the connection was opened. */
  isCurrent({ server }: Connection): boolean {
    return server === this.#candidates[0]?.server;
  }

  /** Fails with an `IoError`, for which `isTimeout` holds if any server did not answer. */
  async connect(signal: AbortSignal): Promise<Connection> {
    const race = new AbortController();
    const stop = (): void => race.abort();
    signal.addEventListener("abort", stop);
    if (signal.aborted) stop();
    const failures: IoError[] = [];
    const attempts: Promise<void>[] = [];
    const winners: Connection[] = [];
    for (const candidate of this.#candidates) {
      if (race.signal.aborted) break;
      const ended = new AbortController();
      const won = (client: pg.Client): void => {
        if (race.signal.aborted) {
          disconnect(client);
          return;
        }
        winners.push({ client, server: candidate.server });
        this.#candidates = [candidate, ...this.#candidates.filter((each) => each !== candidate)];
        stop();
      };
      const lost = (error: unknown): void => {
        failures.push(connectError(candidate.settings.address, error));
      };
      attempts.push(
        this.#connectTo(candidate, race.signal)
          .then(won, lost)
          .then(() => ended.abort()),
      );
      race.signal.addEventListener("abort", () => ended.abort());
      await sleepUnlessAborted(this.#clock, headStartMs, ended.signal);
    }
    await Promise.all(attempts);
    signal.removeEventListener("abort", stop);
    if (winners[0] !== undefined) return winners[0];
    throw combine(failures);
  }

  async #connectTo(candidate: Candidate, signal: AbortSignal): Promise<pg.Client> {
    const sslMode = isSocket(candidate.server) ? "disable" : candidate.settings.sslMode;
    const needsTls = candidate.settings.channelBinding === "require";
    const usesTls = sslMode !== "disable" && (sslMode !== "allow" || needsTls);
    try {
      return await this.#logIn(candidate, usesTls, signal);
    } catch (error) {
      // These two modes try the other way if the server or its pg_hba.conf rejects the first.
      const mayChange = (sslMode === "allow" || sslMode === "prefer") && !needsTls;
      if (!mayChange || !(lacksTls(error) || errorCode(error) === "28000")) throw error;
      return this.#logIn(candidate, !usesTls, signal).catch((second: unknown) => {
        const isSecondVague = lacksTls(second) || errorCode(second) === "28000";
        throw isSecondVague && !lacksTls(error) ? error : second;
      });
    }
  }

  async #logIn(candidate: Candidate, usesTls: boolean, signal: AbortSignal): Promise<pg.Client> {
    const { settings, credentials } = candidate;
    if (!usesTls) return this.#open(candidate, null, signal);
    try {
      return await this.#open(candidate, await credentials.tls(), signal);
    } catch (error) {
      // The default certificate may be meant for another server, and this one may need none.
      const isOtherCause =
        error instanceof pg.DatabaseError || error instanceof Timeout || lacksTls(error);
      if (isOtherCause || (await findDefaultCertificate(settings)) === null) throw error;
      const tls = await credentials.anonymousTls().catch(() => Promise.reject(error));
      return this.#open(candidate, tls, signal).catch((second: unknown) => {
        throw /client certificate/.test(errorMessage(second)) ? error : second;
      });
    }
  }

  async #open(
    candidate: Candidate,
    tls: ConnectionOptions | null,
    signal: AbortSignal,
  ): Promise<pg.Client> {
    const { server, settings, credentials } = candidate;
    const usesTls = tls !== null;
    const { host, hostAddress, port } = server;
    const names = { host, ...(isIP(host) === 0 && { servername: host }) };
    const config = {
      host: hostAddress ?? host,
      port,
      user: settings.user,
      database: settings.database,
      password: () => credentials.password(),
      ssl: usesTls && { ...tls, ...names },
      sslnegotiation: usesTls ? settings.sslNegotiation : "postgres",
      application_name: settings.applicationName,
      options: settings.serverOptions ?? undefined,
      enableChannelBinding: usesTls && settings.channelBinding !== "disable",
      keepAlive: settings.keepAliveMs !== null,
      keepAliveInitialDelayMillis: settings.keepAliveMs ?? 0,
    } as const;
    signal.throwIfAborted();
    const client = new pg.Client(config);
    // A request in flight gets the error too.
    client.on("error", () => undefined);
    const checkAuthentication = watchAuthentication(client.connection, settings, usesTls);
    const login = client
      .connect()
      .finally(checkAuthentication)
      .then(() => checkTarget(client, settings.target));
    try {
      await within(this.#clock, this.#timeoutMs, unlessAborted(login, signal));
      return client;
    } catch (error) {
      disconnect(client);
      throw error;
    }
  }
}

async function checkTarget(client: pg.Client, target: Target): Promise<void> {
  if (target === "any" || target === "prefer-standby") return;
  const { rows } = await client.query<{ is_standby: boolean; is_read_only: boolean }>(
    `SELECT pg_is_in_recovery() AS is_standby,
      current_setting('transaction_read_only')::boolean AS is_read_only`,
  );
  const { is_standby: isStandby, is_read_only: isReadOnly } = rows[0] ?? {};
  const fits = {
    primary: !isStandby,
    standby: isStandby,
    "read-write": !isReadOnly,
    "read-only": isReadOnly,
  };
  if (fits[target]) return;
  const role = `${isReadOnly ? "read-only" : "read-write"} ${isStandby ? "standby" : "primary"}`;
  throw new Error(`the server is a ${role}, and a ${target} server is needed`);
}

/** The result is worth a retry unless all servers agree on another cause. */
function combine(failures: readonly IoError[]): IoError {
  const [first] = failures;
  if (first === undefined) return new IoError("unavailable", "the connection was cancelled");
  if (failures.length === 1) return first;
  const code = failures.every((each) => each.code === first.code) ? first.code : "unavailable";
  const message = failures.map((each) => errorMessage(each)).join("; ");
  return new IoError(code, message, (failures.find(isTimeout) ?? first).cause);
}

/** Fails with a `Timeout` if the work takes longer. */
export function within<T>(clock: Clock, ms: number, work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = clock.timer(ms, () => reject(new Timeout(`no reply within ${ms} ms`)));
    void work.then(resolve, reject).finally(() => timer.cancel());
  });
}

/** Says goodbye, but does not wait for a server that may never answer. */
export function disconnect(client: pg.Client): void {
  void client.end();
  client.connection.stream.destroy();
}
