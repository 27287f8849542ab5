// Uses raw keys as registers. A request without a response is not retried, because its outcome is
// unknown and a retry could apply it twice.

import type { Draft, errorpb, kvrpcpb } from "@sampan/kv/proto";
import type { RegisterAction } from "../../checkers/index.ts";
import type { OnDuplicate, RegisterClient } from "../../workloads/registers.ts";
import type { ObservedCallOptions } from "../duplicates.ts";
import type { Cluster } from "./cluster.ts";

interface Target {
  readonly key: Uint8Array;
  readonly onDuplicate: OnDuplicate;
}

interface RawResponse {
  readonly regionError: errorpb.RegionError | null;
  readonly error: string;
}

export interface RawOptions {
  /** The API V2 key prefix. */
  readonly prefix: Uint8Array;
  /** True if any client uses compare-and-swap, in which case all writes must set `for_cas`. */
  readonly forCas: boolean;
}

export function createRawClient(cluster: Cluster, options: RawOptions): RegisterClient {
  const { tikv } = cluster;
  const { forCas } = options;

  async function read(key: Uint8Array): Promise<RegisterAction | null> {
    const answer = await cluster.once(key, (context) =>
      tikv.RawGet({ context: cluster.forRead(context), key }),
    );
    if (answer === null) return null;
    requireNone(answer.error);
    return { type: "read", found: answer.notFound ? null : textOf(answer.value) };
  }

  /** `actionOf` converts a response, also that to a duplicate which the network delivers. */
  async function change<Response extends RawResponse>(
    { key, onDuplicate }: Target,
    send: (context: Draft<kvrpcpb.Context>, options: ObservedCallOptions) => Promise<Response>,
    actionOf: (response: Response) => RegisterAction,
  ): Promise<RegisterAction | null> {
    const outcomeOf = (response: Response | null) => {
      if (response === null || response.regionError !== null) return null;
      requireNone(response.error);
      return actionOf(response);
    };
    const observe = async (late: Promise<unknown>) => {
      const response = (await late.catch(cluster.ifUnanswered(null))) as Response | null;
      return response?.regionError?.undeterminedResult === null ? "rejected" : outcomeOf(response);
    };
    const observed = { onDuplicate: (late: Promise<unknown>) => onDuplicate(observe(late)) };
    return outcomeOf(await cluster.once(key, (context) => send(context, observed)));
  }

  function write(target: Target, value: string | null): Promise<RegisterAction | null> {
    const { key } = target;
    return change<RawResponse>(
      target,
      (context, observed) =>
        value === null
          ? tikv.RawDelete({ context, key, forCas }, observed)
          : tikv.RawPut({ context, key, value: Buffer.from(value), forCas }, observed),
      () => ({ type: "write", value }),
    );
  }

  function swap(
    target: Target,
    expected: string | null,
    value: string | null,
  ): Promise<RegisterAction | null> {
    const request = {
      key: target.key,
      value: Buffer.from(value ?? ""),
      delete: value === null,
      previousNotExist: expected === null,
      previousValue: Buffer.from(expected ?? ""),
    };
    return change(
      target,
      (context, observed) => tikv.RawCompareAndSwap({ ...request, context }, observed),
      (answer) => {
        const found = answer.previousNotExist ? null : textOf(answer.previousValue);
        if (answer.succeed !== (found === expected)) {
          throw new Error(`a swap of ${expected} found ${found} and returned ${answer.succeed}`);
        }
        return { type: "swap", expected, value, found };
      },
    );
  }

  return {
    act: (name, action, onDuplicate) => {
      const key = Buffer.concat([options.prefix, Buffer.from(name)]);
      if (action.type === "read") return read(key);
      if (action.type === "write") return write({ key, onDuplicate }, action.value);
      return swap({ key, onDuplicate }, action.expected, action.value);
    },
  };
}

function requireNone(error: string): void {
  if (error !== "") throw new Error(`a raw request was rejected: ${error}`);
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}
