// Runs the key requests of the etcd API. One key is special: clients that predate GetGCState read
// and advance the txn safe point through it, so its value follows PD's own safe point. It is written
// only when a client looks at it, so that a cluster without such clients keeps no history of it.

import {
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  type RangeResponse,
  RequestOp,
  type TxnRequest,
  type TxnResponse,
} from "../../proto/etcdserverpb.ts";
import { CallRefused } from "../../rpc/handlers.ts";
import type { SafePoints } from "../gc/safe-points.ts";
import { checkRequest, leavesOf } from "./checks.ts";
import { etcdError } from "./errors.ts";
import { contains, nameOf, type RequestedRange, rangeOf } from "./key-range.ts";
import type { EtcdStore } from "./store.ts";
import { Transaction } from "./transaction.ts";

export interface KeysDeps {
  readonly safePoints: SafePoints;
}

export const safePointName = "/tidb/store/gcworker/saved_safe_point";
/** A timestamp in decimal digits. */
const safePointValue = /^[0-9]{1,19}$/;
/** etcd's default. */
const requestBytesMax = 1.5 * 2 ** 20;

/** The options of a put that sets a value and nothing else. */
export const plainPut = { lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false };

export class Keys {
  readonly #store: EtcdStore;
  readonly #deps: KeysDeps;

  constructor(store: EtcdStore, deps: KeysDeps) {
    this.#store = store;
    this.#deps = deps;
  }

  async range(request: RangeRequest): Promise<RangeResponse> {
    check({ type: "range", value: request });
    if (hasSafePoint(request)) await this.publishSafePoint();
    return new Transaction(this.#store.state).range(request);
  }

  async put(request: PutRequest): Promise<PutResponse> {
    check({ type: "put", value: request });
    if (nameOf(request.key) === safePointName) return await this.#putSafePoint(request);
    return await this.#store.transact((transaction) => transaction.put(request));
  }

  async deleteRange(request: DeleteRangeRequest): Promise<DeleteRangeResponse> {
    check({ type: "deleteRange", value: request });
    if (hasSafePoint(request)) await this.publishSafePoint();
    return await this.#store.transact((transaction) => transaction.deleteRange(request));
  }

  async txn(request: TxnRequest): Promise<TxnResponse> {
    check({ type: "txn", value: request });
    const ops = leavesOf({ type: "txn", value: request });
    if (ops.some((op) => op?.type === "put" && nameOf(op.value.key) === safePointName)) {
      throw new CallRefused("invalid-argument", `${safePointName} cannot be put in a transaction`);
    }
    if (seesSafePoint({ type: "txn", value: request })) await this.publishSafePoint();
    if (ops.every((op) => op?.type === "range"))
      return new Transaction(this.#store.state).txn(request);
    return await this.#store.transact((transaction) => transaction.txn(request));
  }

  /** Writes the txn safe point to its key, if that has another value or was deleted. */
  async publishSafePoint(): Promise<void> {
    if (this.#duePut() === null) return;
    await this.#store.change(() => {
      const put = this.#duePut();
      if (put === null) return null;
      const transaction = new Transaction(this.#store.state);
      transaction.put(put);
      return { versions: transaction.versions };
    });
  }

  #duePut(): PutRequest | null {
    const { txn } = this.#deps.safePoints;
    const value = Buffer.from(txn.toString());
    const stored = this.#store.state.get(safePointName);
    if (txn === 0n || (stored !== null && value.equals(stored.value))) return null;
    return { ...plainPut, key: Buffer.from(safePointName), value };
  }

  async #putSafePoint({ lease, prevKv, value }: PutRequest): Promise<PutResponse> {
    const text = nameOf(value);
    if (!safePointValue.test(text) || lease !== 0n) {
      const message = `${safePointName} takes a decimal timestamp and no lease`;
      throw new CallRefused("invalid-argument", message);
    }
    if (prevKv) await this.publishSafePoint();
    const { state } = this.#store;
    const previous = prevKv ? state.get(safePointName) : null;
    await this.#deps.safePoints.advanceTxn(BigInt(text));
    await this.publishSafePoint();
    return { header: new Transaction(state).header, prevKv: previous };
  }
}

function hasSafePoint(range: RequestedRange): boolean {
  return contains(rangeOf(range), safePointName);
}

function seesSafePoint(op: RequestOp): boolean {
  if (op === null || op.type === "put") return false;
  if (op.type !== "txn") return hasSafePoint(op.value);
  const { compare, failure, success } = op.value;
  return compare.some(hasSafePoint) || [...success, ...failure].some(seesSafePoint);
}

function check(op: RequestOp): void {
  if (RequestOp.encode(op).length > requestBytesMax) throw etcdError("too-large");
  checkRequest(op);
}
