// Reads wire keys at one timestamp, resolving the locks that block the reads.

import type { Env } from "@sampan/env";
import type { Timestamp } from "../../core/index.ts";
import type { KeyError, KvPair } from "../../proto/kvrpcpb.ts";
import { type ByteRange, keyAfter, nameOf } from "../keys.ts";
import { Backoffer, type BackofferOptions } from "../routing/backoffer.ts";
import { walkRegions } from "../routing/by-region.ts";
import type { KeyCommands } from "../routing/key-commands.ts";
import { scanBounds } from "../routing/scan-requests.ts";
import { failureOf, locksOf } from "./key-errors.ts";
import type { LockResolver, SeenLocks } from "./lock-resolver.ts";

export interface ReaderDeps {
  readonly commands: KeyCommands;
  readonly locks: LockResolver;
}

export interface ReadScan {
  readonly range: ByteRange;
  readonly limit: number;
  readonly reverse: boolean;
  readonly keysOnly: boolean;
}

export interface ReadEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export class SnapshotReader {
  readonly #env: Env;
  readonly #deps: ReaderDeps;
  readonly readTs: Timestamp;
  readonly #seen: SeenLocks = { resolvedLocks: [], committedLocks: [] };

  constructor(env: Env, deps: ReaderDeps, readTs: Timestamp) {
    this.#env = env;
    this.#deps = deps;
    this.readTs = readTs;
  }

  async get(key: Uint8Array, options: BackofferOptions): Promise<Buffer | null> {
    const backoffer = new Backoffer(this.#env, options);
    const command = {
      type: "get",
      value: { key, version: this.readTs },
      extras: this.#seen,
    } as const;
    for (;;) {
      const { error, value, notFound } = await this.#deps.commands.send(key, command, backoffer);
      if (error === null) return notFound ? null : Buffer.from(value);
      await this.#resolveLocks([error], backoffer);
    }
  }

  /** Returns the values by `nameOf(key)`, omitting missing ones. */
  async getMany(
    keys: readonly Uint8Array[],
    options: BackofferOptions,
  ): Promise<Map<string, Buffer>> {
    const backoffer = new Backoffer(this.#env, options);
    const found = new Map<string, Buffer>();
    const wanted = new Map(keys.map((key) => [nameOf(key), key]));
    const requestOf = (each: readonly Uint8Array[]) => ({ keys: each, version: this.readTs });
    while (wanted.size > 0) {
      const command = { items: [...wanted.values()], requestOf, extras: this.#seen };
      const answers = await this.#deps.commands.sendAll("batchGet", command, backoffer);
      const errors: KeyError[] = [];
      for (const { items, response } of answers) {
        const inTheWay = errorsOf(response);
        errors.push(...inTheWay);
        if (inTheWay.length > 0) continue;
        for (const { key, value } of response.pairs) found.set(nameOf(key), Buffer.from(value));
        for (const key of items) wanted.delete(nameOf(key));
      }
      if (errors.length > 0) await this.#resolveLocks(errors, backoffer);
    }
    return found;
  }

  /** Returns entries in scan order. Each region gets its own retry timeout. */
  async scan(scan: ReadScan, options: BackofferOptions): Promise<ReadEntry[]> {
    const { range, limit, reverse, keysOnly: keyOnly } = scan;
    const { scope } = this.#deps.commands;
    const entries: ReadEntry[] = [];
    const walk = { range, reverse, backoffer: () => new Backoffer(this.#env, options) };
    await walkRegions(scope, walk, async ({ region, start, end }, backoffer) => {
      const { scans } = scope.cluster;
      const wanted = scans.limit(limit - entries.length, keyOnly);
      const { startKey, endKey } = scanBounds({ start, end }, reverse);
      const value = {
        startKey,
        endKey,
        limit: wanted,
        version: this.readTs,
        keyOnly,
        reverse,
      };
      const command = { type: "scan", value, extras: this.#seen } as const;
      const response = await scope.cluster.command(scope.space, region, command, backoffer);
      if (response === null) return "again";
      // Sampan's stores limit the size of a response.
      const isTooLarge = response.error?.abort.startsWith("the response is too large") === true;
      if (isTooLarge && scans.shrink(wanted, keyOnly)) return "again";
      const errors = errorsOf(response);
      const clean = errors.length === 0 ? response.pairs : cleanStart(response.pairs);
      for (const { key, value } of clean) entries.push({ key, value });
      scans.observe(clean, keyOnly);
      if (errors.length > 0) await this.#resolveLocks(errors, backoffer);
      else if (entries.length >= limit) return "stop";
      else if (clean.length < wanted) return "next-region";
      const last = clean.at(-1);
      if (last === undefined) return "again";
      return reverse ? last.key : keyAfter(last.key);
    });
    return entries;
  }

  async #resolveLocks(errors: readonly KeyError[], backoffer: Backoffer): Promise<void> {
    const locks = locksOf(errors);
    if (locks !== null) {
      const reader = { readTs: this.readTs, seen: this.#seen };
      return this.#deps.locks.resolveForRead(locks, reader, backoffer);
    }
    throw failureOf(errors);
  }
}

/**
 * Returns the request's error (an in-memory lock of an async commit), or the errors of its keys.
 */
function errorsOf(response: {
  readonly error: KeyError | null;
  readonly pairs: readonly KvPair[];
}): KeyError[] {
  if (response.error !== null) return [response.error];
  return response.pairs.flatMap(({ error }) => (error === null ? [] : [error]));
}

function cleanStart(pairs: readonly KvPair[]): readonly KvPair[] {
  const first = pairs.findIndex(({ error }) => error !== null);
  return first < 0 ? [] : pairs.slice(0, first);
}
