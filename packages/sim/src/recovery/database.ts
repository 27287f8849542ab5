// A database server that several registries share, and that an earlier copy of itself can replace.

import { assert, IoError } from "@sampan/env";
import type { SimulatedProcess } from "@sampan/env/simulated";
import { openEmbeddedStore } from "@sampan/kv/embedded";
import type { MemoryEngine } from "@sampan/kv/engine/memory";
import { ServerChangedError, type Snapshot, type Store } from "@sampan/kv/txn";
import { overriding } from "@sampan/registry/blobs/overriding";

/**
 * What clients learn about a new server. A promoted standby of PostgreSQL has a new `timeline`, a
 * restored volume is only a new `server`, and a recovered KV cluster tells `nothing`.
 */
export const disclosures = ["timeline", "server", "nothing"] as const;
export type Disclosure = (typeof disclosures)[number];

interface Server {
  readonly id: string;
  readonly engine: MemoryEngine;
  readonly store: Store;
}

const broken = () => new IoError("unavailable", "the connection to the database broke");

export class Database {
  readonly process: SimulatedProcess;
  readonly disclosure: Disclosure;
  /** The number of servers that have started. */
  servers = 0;
  #server: Server | null = null;

  constructor(process: SimulatedProcess, disclosure: Disclosure) {
    this.process = process;
    this.disclosure = disclosure;
  }

  /** For the checks, which bypass the registries. */
  async read<T>(body: (snapshot: Snapshot) => Promise<T>): Promise<T> {
    const snapshot = await this.#current().store.snapshot();
    return body(snapshot).finally(() => snapshot.release());
  }

  async start(engine: MemoryEngine): Promise<void> {
    assert(this.#server === null, "only one server runs");
    const { env } = this.process;
    engine.setDelay(env.random.int(10));
    const store = await openEmbeddedStore(env, { engine }, {});
    this.servers += 1;
    this.#server = { id: String(this.servers), engine, store };
  }

  /** Returns a disk with all commits so far. */
  async copy(): Promise<MemoryEngine> {
    const { engine } = this.#current();
    const name = this.process.env.random.uuid();
    await engine.checkpoint(name);
    return engine.openCheckpoint(name);
  }

  /** Returns a disk with all acknowledged commits. */
  stop(): Promise<MemoryEngine> {
    const copying = this.copy();
    this.#server = null;
    return copying;
  }

  /**
   * Returns the store of one process, which reconnects until it is closed. Each process has its own
   * view: the timeline may be hidden from it, and its first queries to each new server may fail.
   */
  connect(): Store {
    const { random } = this.process.env;
    const isHidden = this.disclosure === "timeline" && random.int(3) === 0;
    let failing = { server: "1", queries: 0 };
    const hasHistory = this.disclosure !== "nothing";
    let pinned: string | null = null;
    let isClosed = false;
    const reach = (): Server => {
      if (isClosed) throw broken();
      const server = this.#current();
      const isChanged = pinned !== null && pinned !== server.id;
      if (!hasHistory) pinned = server.id;
      if (!isChanged) return server;
      throw hasHistory ? new ServerChangedError("unavailable", "the server has changed") : broken();
    };
    const from = async <T>(server: Server, answer: Promise<T>): Promise<T> => {
      const value = await answer;
      if (isClosed || server !== this.#server) throw broken();
      return value;
    };
    const identify = async () => {
      const { id } = this.#current();
      if (failing.server !== id) failing = { server: id, queries: random.int(3) };
      if (failing.queries > 0) {
        failing.queries -= 1;
        if (random.int(2) === 0) throw broken();
        return { server: id, timeline: null };
      }
      if (isHidden) return { server: id, timeline: `hidden on ${id}` };
      return { server: id, timeline: this.disclosure === "timeline" ? id : "1" };
    };
    const pin = (id: string): void => {
      pinned = id;
    };
    return {
      history: hasHistory ? { identify, pin } : undefined,
      transact: async (body) => {
        const server = reach();
        const outcome = await server.store.transact((inner) => from(server, body(inner)));
        return isClosed || server !== this.#server ? { type: "undetermined" } : outcome;
      },
      snapshot: async (at, options) => {
        const server = reach();
        const snapshot = await server.store.snapshot(at, options);
        return overriding(snapshot, {
          get: (key) => from(server, snapshot.get(key)),
          getMany: (keys) => from(server, snapshot.getMany(keys)),
          scan: (...what) => from(server, snapshot.scan(...what)),
        });
      },
      outlive: async () => reach().store.outlive(),
      close: async () => {
        isClosed = true;
      },
    };
  }

  #current(): Server {
    if (this.#server === null) throw broken();
    return this.#server;
  }
}
