// A pool of connections that runs one request at a time on each. A request is a single message of
// the simple query protocol and its own SQL transaction. The server therefore never waits for this
// process while it holds a lock, and no request depends on the state of a session.

import { setMaxListeners } from "node:events";
import { type Clock, type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import { Semaphore, unlessAborted } from "@sampan/env/async";
import { HangDetector } from "../txn/hang-detector.ts";
import { ServerChangedError } from "../txn/txn.ts";
import type { ConnectionSettings } from "./connection-settings.ts";
import { type Connection, Connector, disconnect, within } from "./connector.ts";
import { isTimeout, NoReplyError, queryError, readOnlyState } from "./errors.ts";

export interface DatabaseOptions {
  readonly connectionsMax: number;
  readonly timeoutMs: number;
}

/** The servers that may run a request. */
type Target = "pinned" | "any";

/** The limit of requests that wait for a connection. More fail with `unavailable`. */
const waitingMax = 20_000;
/** An older idle connection is not reused, since a firewall may have dropped it silently. */
const idleMsMax = 60_000;
/** Identifies a server process. A server cannot go back in time without a restart. */
export const serverSql = "(date_part('epoch', pg_postmaster_start_time()) * 1e6)::bigint";
const serverChanged = "the server was restarted or replaced";

export class Database {
  readonly address: string;
  /** The quoted name of the store's schema. */
  readonly schema: string;
  readonly timeoutMs: number;
  readonly #clock: Clock;
  readonly #connector: Connector;
  readonly #hangs: HangDetector;
  readonly #slots: Semaphore;
  readonly #closing = new AbortController();
  readonly #open = new Set<Connection>();
  /** The most recently used connection is last. */
  #idle: { readonly connection: Connection; readonly sinceMs: number }[] = [];
  #hasConnected = false;
  #fence = "";

  constructor(env: Env, settings: ConnectionSettings, options: DatabaseOptions) {
    this.address = settings.address;
    this.schema = `"${settings.schema}"`;
    this.timeoutMs = options.timeoutMs;
    this.#clock = env.clock;
    this.#connector = new Connector(env, settings, options.timeoutMs);
    this.#hangs = new HangDetector(env.clock, (signal) => this.#probe(signal));
    this.#slots = new Semaphore(options.connectionsMax, {
      queue: { max: waitingMax, error: () => this.unavailable("too many requests are waiting") },
    });
    setMaxListeners(options.connectionsMax, this.#closing.signal);
  }

  get connectionsOpen(): number {
    return this.#open.size;
  }

  /** Every request checks the server, because a pooler can change it under an open connection. */
  pin(server: bigint): void {
    // Plain SQL cannot raise an error, but a failing cast does.
    this.#fence = `SELECT ('${serverChanged} ' || pg_backend_pid())::int WHERE ${serverSql} <> ${server};`;
  }

  /** Runs a statement that is safe to repeat, again if its connection breaks. */
  async query<Row>(sql: string, on: Target = "pinned"): Promise<Row[]> {
    try {
      return await this.runOnce<Row>([sql], on);
    } catch (error) {
      if (!(error instanceof NoReplyError) || isTimeout(error)) throw error;
      return this.runOnce<Row>([sql], on);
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
  async runOnce<Row>(statements: readonly string[], on: Target = "pinned"): Promise<Row[]> {
    const request = (on === "pinned" ? this.#fence : "") + statements.join(";");
    const queuedMs = this.#clock.monotonic();
    return this.#slots.run(1, async () => {
      if (this.#clock.monotonic() - queuedMs > this.timeoutMs) {
        throw this.unavailable(`no connection was free for ${this.timeoutMs} ms`);
      }
      if (await this.#hangs.isHung()) throw this.unavailable("the server is not responding");
      if (this.#closing.signal.aborted) throw this.unavailable("the store is closed");
      try {
        return await this.#send<Row>(this.#takeIdle() ?? (await this.#connect()), request);
      } catch (error) {
        if (isTimeout(error) && !this.#closing.signal.aborted) this.#hangs.suspect();
        throw error;
      }
    });
  }

  unavailable(reason: string): IoError {
    return new IoError("unavailable", `request to ${this.address} failed: ${reason}`);
  }

  /** Requests that were sent finish, and then close their connections. */
  close(): void {
    this.#closing.abort();
    this.#hangs.clear();
    this.#discardIdle();
  }

  async #send<Row>(connection: Connection, request: string): Promise<Row[]> {
    // The functions must see what was committed while they waited for the writers' lock.
    const sql = `SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
      SET LOCAL statement_timeout = ${this.timeoutMs}; ${request}`;
    try {
      const results = await within(this.#clock, this.timeoutMs, connection.client.query(sql));
      this.#hangs.clear();
      if (this.#closing.signal.aborted) this.#discard(connection);
      else this.#idle.push({ connection, sinceMs: this.#clock.monotonic() });
      return [results].flat().flatMap((result) => result.rows);
    } catch (error) {
      this.#discard(connection);
      if (errorMessage(error).includes(serverChanged)) {
        this.#discardIdle();
        throw new ServerChangedError("unavailable", this.unavailable(serverChanged).message);
      }
      const failure = queryError(this.address, error);
      // The other connections lead to the same server, which may be gone or no longer the primary.
      if (failure instanceof NoReplyError || errorCode(error) === readOnlyState)
        this.#discardIdle();
      throw failure;
    }
  }

  #takeIdle(): Connection | null {
    const oldestMs = this.#clock.monotonic() - idleMsMax;
    for (const { connection, sinceMs } of this.#idle) {
      // A former primary may not know yet that it is one, so the pool never uses two servers.
      if (sinceMs < oldestMs || !this.#connector.isCurrent(connection)) this.#discard(connection);
    }
    return this.#idle.pop()?.connection ?? null;
  }

  async #connect(): Promise<Connection> {
    try {
      const connection = await this.#connector.connect(this.#closing.signal);
      connection.client.on("error", () => this.#discard(connection));
      this.#open.add(connection);
      this.#hasConnected = true;
      return connection;
    } catch (error) {
      if (!this.#hasConnected || !(error instanceof IoError)) throw error;
      // The settings have worked, so a refusal is worth a retry: a password may be half rotated.
      throw new IoError("unavailable", errorMessage(error), error.cause);
    }
  }

  /** Sends a query too, because a pooler accepts logins while its server hangs. */
  async #probe(signal: AbortSignal): Promise<boolean> {
    try {
      const { client } = await this.#connector.connect(signal);
      await unlessAborted(client.query("SELECT 1"), signal).finally(() => disconnect(client));
      return true;
    } catch (error) {
      return !isTimeout(error);
    }
  }

  #discardIdle(): void {
    for (const { connection } of this.#idle) this.#discard(connection);
  }

  #discard(connection: Connection): void {
    if (!this.#open.delete(connection)) return;
    this.#idle = this.#idle.filter((each) => each.connection !== connection);
    disconnect(connection.client);
  }
}
