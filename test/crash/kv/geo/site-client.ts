// An application at one site. It runs in the site's network namespace with the production client,
// so it has the site's delays and is cut off with it. site.ts starts it and calls its methods.

import { setTimeout as sleep } from "node:timers/promises";
import { errorMessage } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import {
  createGrpcTransport,
  IoError,
  type KvClient,
  openClient,
  TransactionError,
  type Transport,
} from "@sampan/kv/client";

export interface Audit {
  readonly readTs: bigint;
  readonly balances: readonly number[];
  readonly ms: number;
  /** The number of requests that went to stores at other sites. */
  readonly remoteRequests: number;
}

const accounts = ["0", "1", "2", "3", "4", "5", "6", "7"].map((name) => `geo/account/${name}`);
const transferPauseMs = 100;
/** Longer than any cut, so that a write at a site that is cut off succeeds afterwards. */
const retryTimeoutMs = 180_000;

export class SiteClient {
  readonly #site: string;
  readonly #writer: KvClient;
  readonly #reader: KvClient;
  readonly #remote: { requests: number };
  readonly #written: string[] = [];
  #transfers: Promise<number> = Promise.resolve(0);
  #isTransferring = false;

  private constructor(
    site: string,
    writer: KvClient,
    reader: KvClient,
    remote: { requests: number },
  ) {
    this.#site = site;
    this.#writer = writer;
    this.#reader = reader;
    this.#remote = remote;
  }

  static async open({ address, endpoints, site }: SiteOptions): Promise<SiteClient> {
    const log = { level: "error", format: "json", stream: process.stderr } as const;
    const env = createNodeEnv({ service: "crash-kv", log });
    const options = { endpoints, keyspace: "DEFAULT", labels: { zone: site }, retryTimeoutMs };
    const transport = createGrpcTransport();
    const remote = { requests: 0 };
    const counting = countRemoteRequests(transport, address, remote);
    const [writer, reader] = await Promise.all([
      openClient(env, { transport }, options),
      openClient(env, { transport: counting }, options),
    ]);
    return new SiteClient(site, writer, reader, remote);
  }

  /** Opens the accounts, in two regions, and returns their total. Also splits off the idle region. */
  async setUp(): Promise<number> {
    await this.#writer.regions("transactional").split(["geo/account/4", "geo/b"]);
    await this.#writer.regions("raw").split(["idle/", "idle0"]);
    const balance = 100;
    const transaction = await this.#writer.begin();
    for (const account of accounts) transaction.put(account, `${balance}`);
    await transaction.commit();
    return accounts.length * balance;
  }

  timestamp(): Promise<bigint> {
    return this.#writer.timestamp();
  }

  /**
   * Writes a new key as a raw key and then in a transaction, which also needs PD. With the prefix
   * `idle`, the raw key is in a region that nothing else uses, which therefore hibernates.
   */
  async write(prefix: "geo/write" | "idle"): Promise<void> {
    const key = `${prefix}/${this.#site}/${performance.now()}`;
    await this.#writer.raw.put(key, "here");
    while (!(await this.#commit(async (transaction) => transaction.put(key, "here"))));
    this.#written.push(key);
  }

  /** Returns the keys whose writes were acknowledged and that do not exist. */
  async findLost(): Promise<readonly string[]> {
    const transaction = await this.#writer.begin();
    const found = await Promise.all(
      this.#written.map((key) => Promise.all([this.#writer.raw.get(key), transaction.get(key)])),
    );
    await transaction.rollback();
    return this.#written.filter((_, at) => found[at]?.includes(null));
  }

  async startTransfers(): Promise<void> {
    this.#isTransferring = true;
    this.#transfers = this.#transfer();
  }

  /** Returns the number of transfers that were acknowledged. */
  stopTransfers(): Promise<number> {
    this.#isTransferring = false;
    return this.#transfers;
  }

  /** Reads all accounts from a new stale snapshot. */
  async audit(): Promise<Audit> {
    const requestsBefore = this.#remote.requests;
    const start = performance.now();
    const snapshot = await this.#reader.staleSnapshot();
    const values = await snapshot.getMany(accounts);
    return {
      readTs: snapshot.readTs,
      balances: values.map((value) => Number(value?.toString())),
      ms: performance.now() - start,
      remoteRequests: this.#remote.requests - requestsBefore,
    };
  }

  async #transfer(): Promise<number> {
    let count = 0;
    for (; this.#isTransferring; await sleep(Math.random() * transferPauseMs)) {
      const others = [...accounts];
      const draw = () => others.splice(Math.floor(Math.random() * others.length), 1)[0] ?? "";
      const from = draw();
      const to = draw();
      const isCommitted = await this.#commit(async (transaction) => {
        const [paid, received] = await transaction.getMany([from, to]);
        transaction.put(from, `${Number(paid) - 1}`);
        transaction.put(to, `${Number(received) + 1}`);
      });
      if (isCommitted) count += 1;
    }
    return count;
  }

  /** Returns false if the transaction failed or its outcome is unknown. */
  async #commit(body: (transaction: Awaited<ReturnType<KvClient["begin"]>>) => Promise<void>) {
    try {
      const transaction = await this.#writer.begin();
      await body(transaction);
      await transaction.commit();
      return true;
    } catch (error) {
      if (error instanceof TransactionError || error instanceof IoError) return false;
      throw error;
    }
  }
}

/** Counts the frames of BatchCommands, which carries all reads, to hosts other than `own`. */
function countRemoteRequests(
  inner: Transport,
  own: string,
  count: { requests: number },
): Transport {
  async function* counted(frames: AsyncIterable<unknown>) {
    for await (const frame of frames) {
      count.requests += 1;
      yield frame;
    }
  }
  const connect: Transport["connect"] = (address) => {
    const connection = inner.connect(address);
    if (address.startsWith(`${own}:`)) return connection;
    return {
      ...connection,
      client: (service) => {
        const calls = connection.client(service);
        if (!("BatchCommands" in calls)) return calls;
        const send = calls.BatchCommands as (frames: unknown, options: unknown) => unknown;
        const BatchCommands = (frames: AsyncIterable<unknown>, options: unknown) =>
          send(counted(frames), options);
        return { ...calls, BatchCommands };
      },
    };
  };
  return { connect };
}

const opening = SiteClient.open(JSON.parse(process.argv[2] ?? ""));
process.on("disconnect", () => process.exit());
process.on("message", async ({ args, id, method }: Call) => {
  const reply = (message: Reply) => process.send?.(message);
  try {
    const client = await opening;
    reply({ id, value: await Reflect.apply(client[method], client, args), error: null });
  } catch (error) {
    reply({ id, value: null, error: errorMessage(error) });
  }
});

export interface Call {
  readonly id: number;
  readonly method: keyof SiteClient;
  readonly args: readonly unknown[];
}

export interface Reply {
  readonly id: number;
  readonly value: unknown;
  readonly error: string | null;
}

export interface SiteOptions {
  readonly site: string;
  readonly address: string;
  readonly endpoints: readonly string[];
}
