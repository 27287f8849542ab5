// A pool of connections that runs one request at a time on each. A request is a single message of
// the simple query protocol and its own SQL transaction. The server therefore never waits for this
// process while it holds a lock, and no request depends on the state of a session.

import { type Clock, type Env, errorCode, IoError } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import pg from "pg";
import type { ConnectionSettings } from "./connection-settings.ts";
import { readPassword, readTlsOptions } from "./credentials.ts";
import { connectError, lacksTls, NoReplyError, queryError, readOnlyState } from "./errors.ts";

export interface DatabaseOptions {
  readonly connectionsMax: number;
  readonly timeoutMs: number;
}

/** The limit of requests that wait for a connection. More fail with `unavailable`. */
const waitingMax = 20_000;
/** An older idle connection is not reused, since a firewall may have dropped it silently. */
const idleMsMax = 60_000;

class Timeout extends Error {}

export class Database {
  readonly address: string;
  /** The quoted name of the store's schema. */
  readonly schema: string;
  readonly timeoutMs: number;
  readonly #clock: Clock;
  readonly #settings: ConnectionSettings;
  readonly #slots: Semaphore;
  readonly #open = new Set<pg.Client>();
  /** The most recently used connection is last. */
  #idle: { readonly client: pg.Client; readonly sinceMs: number }[] = [];
  #isClosed = false;

  constructor(env: Env, settings: ConnectionSettings, options: DatabaseOptions) {
    this.address = settings.address;
    this.schema = `"${settings.schema}"`;
    this.timeoutMs = options.timeoutMs;
    this.#clock = env.clock;
    this.#settings = settings;
    this.#slots = new Semaphore(options.connectionsMax, {
      queue: { max: waitingMax, error: () => this.unavailable("too many requests are waiting") },
    });
  }

  get connectionsOpen(): number {
    return this.#open.size;
  }

  /** Runs a statement that is safe to repeat, again if its connection breaks. */
  async query<Row>(sql: string): Promise<Row[]> {
    try {
      return await this.runOnce<Row>([sql]);
    } catch (error) {
      if (!(error instanceof NoReplyError) || error.cause instanceof Timeout) throw error;
      return this.runOnce<Row>([sql]);
    }
  }

  /** Calls one of the schema's functions with `query`, and returns its single result. */
  async call<Result>(invocation: string): Promise<Result> {
    const sql = `SELECT ${this.schema}.${invocation} AS result`;
    const [row] = await this.query<{ result: Result }>(sql);
    if (row === undefined) throw this.unavailable("the reply is empty");
    return row.result;
  }

  /**
   * Runs the statements in one SQL transaction and returns all their rows. After any failure other
   * than a `NoReplyError`, they have no effect.
   */
  async runOnce<Row>(statements: readonly string[]): Promise<Row[]> {
    const queuedMs = this.#clock.monotonic();
    return this.#slots.run(1, async () => {
      if (this.#clock.monotonic() - queuedMs > this.timeoutMs) {
        throw this.unavailable(`no connection was free for ${this.timeoutMs} ms`);
      }
      if (this.#isClosed) throw this.unavailable("the store is closed");
      return this.#send<Row>(this.#takeIdle() ?? (await this.#connect()), statements);
    });
  }

  unavailable(reason: string): IoError {
    return new IoError("unavailable", `request to ${this.address} failed: ${reason}`);
  }

  /** Requests in flight finish, and then close their connections. */
  close(): void {
    this.#isClosed = true;
    this.#discardIdle();
  }

  async #send<Row>(client: pg.Client, statements: readonly string[]): Promise<Row[]> {
    // The functions must see what was committed while they waited for the writers' lock.
    const sql = `SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
      SET LOCAL statement_timeout = ${this.timeoutMs}; ${statements.join(";")}`;
    try {
      const results = await this.#within(this.timeoutMs, client.query(sql));
      if (this.#isClosed) this.#discard(client);
      else this.#idle.push({ client, sinceMs: this.#clock.monotonic() });
      return [results].flat().flatMap((result) => result.rows);
    } catch (error) {
      const failure = queryError(this.address, error);
      this.#discard(client);
      // The other connections lead to the same server, which may be gone or no longer the primary.
      if (failure instanceof NoReplyError || errorCode(error) === readOnlyState)
        this.#discardIdle();
      throw failure;
    }
  }

  #takeIdle(): pg.Client | null {
    const oldestMs = this.#clock.monotonic() - idleMsMax;
    for (const { client, sinceMs } of this.#idle) if (sinceMs < oldestMs) this.#discard(client);
    return this.#idle.pop()?.client ?? null;
  }

  async #connect(): Promise<pg.Client> {
    const { sslMode } = this.#settings;
    const usesTls = sslMode !== "disable" && sslMode !== "allow";
    try {
      return await this.#connectOnce(usesTls);
    } catch (error) {
      // These two modes try the other way if the server or its pg_hba.conf rejects the first.
      const mayChange = sslMode === "allow" || sslMode === "prefer";
      if (!mayChange || !(lacksTls(error) || errorCode(error) === "28000")) {
        throw connectError(this.address, error);
      }
      return this.#connectOnce(!usesTls).catch((second: unknown) => {
        const isSecondVague = lacksTls(second) || errorCode(second) === "28000";
        throw connectError(this.address, isSecondVague && !lacksTls(error) ? error : second);
      });
    }
  }

  async #connectOnce(usesTls: boolean): Promise<pg.Client> {
    const settings = this.#settings;
    const client = new pg.Client({
      host: settings.host,
      port: settings.port,
      user: settings.user,
      database: settings.database,
      password: () => readPassword(settings),
      ssl: usesTls && (await readTlsOptions(settings)),
      application_name: settings.applicationName,
      options: settings.serverOptions ?? undefined,
      enableChannelBinding: usesTls,
    });
    // A request in flight gets the error too.
    client.on("error", () => this.#discard(client));
    this.#open.add(client);
    try {
      await this.#within(settings.connectTimeoutMs ?? this.timeoutMs, client.connect());
      return client;
    } catch (error) {
      this.#discard(client);
      throw error;
    }
  }

  #within<T>(ms: number, work: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const timer = this.#clock.timer(ms, () => reject(new Timeout(`no reply within ${ms} ms`)));
      void work.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  #discardIdle(): void {
    for (const { client } of this.#idle) this.#discard(client);
  }

  /** Says goodbye, but does not wait for a server that may never answer. */
  #discard(client: pg.Client): void {
    if (!this.#open.delete(client)) return;
    this.#idle = this.#idle.filter((each) => each.client !== client);
    void client.end();
    client.connection.stream.destroy();
  }
}
