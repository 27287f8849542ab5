// Serves the store's change feed over gRPC. The feed is read only as fast as the client asks for responses.

import { type Env, IoError } from "@sampan/env";
import { Channel } from "@sampan/env/async";
import { latest, type Timestamp } from "../../core/index.ts";
import { type Bounds, boundsOf } from "../../core/safe-ranges.ts";
import type { Draft } from "../../proto/codec.ts";
import type { Feed, FollowRequest, FollowResponse } from "../../proto/feedpb.ts";
import { CallRefused, type Handlers } from "../../rpc/handlers.ts";
import type { RestoreGate } from "../restore-gate.ts";
import type { ChangeFeed, FeedEvent, FeedRequest } from "./change-feed.ts";
import { changeToWire } from "./read-changes.ts";

export type FeedHandlers = Handlers<typeof Feed.methods>;

export interface FeedServiceDeps {
  readonly feed: ChangeFeed;
  readonly gate: Pick<RestoreGate, "refusal">;
  readonly clusterId: bigint;
}

type Response = Draft<FollowResponse>;

const heartbeatMs = 2_000;
/** A client that asks for nothing in this time loses its feed, because a store has only a few. */
const idleMsMax = 10 * 60_000;
/** A larger change is sent alone. */
const responseBytesMax = 2 ** 20;
/** The most that the timestamps, tags and lengths of a change or span take. */
const overheadBytes = 40;
const heartbeat: Response = {};

export function createFeedHandlers(env: Env, deps: FeedServiceDeps): FeedHandlers {
  let bootId: Uint8Array | undefined;
  return {
    Follow: (requests, { signal }) => serve(env, deps, requests, signal),
    async Identify() {
      bootId ??= env.random.bytes(16);
      return { bootId };
    },
  };
}

async function* serve(
  env: Env,
  deps: FeedServiceDeps,
  requests: AsyncIterable<FollowRequest>,
  signal: AbortSignal,
): AsyncGenerator<Response> {
  let checkpoint: Timestamp = 0n;
  const ended = new AbortController();
  const wanted = {
    checkpoint: () => checkpoint,
    endsAtBypass: true,
    readsDeletions: false,
    readsIdle: false,
  };
  const responses = readFeed(deps.feed, wanted, ended.signal);
  const end = (): void => {
    idle.cancel();
    ended.abort();
    responses.return(undefined).catch(() => undefined);
  };
  signal.addEventListener("abort", end);
  let idle = env.clock.timer(idleMsMax, end);
  const nextResponse = withHeartbeats(env, responses);
  try {
    for await (const request of requests) {
      idle.cancel();
      idle = env.clock.timer(idleMsMax, end);
      await admit(deps, request);
      checkpoint = latest(checkpoint, request.checkpoint);
      wanted.readsDeletions = request.readsDeletions;
      wanted.readsIdle ||= request.readsIdle;
      const next = await nextResponse();
      if (next.done === true) return;
      yield next.value;
    }
  } catch (error) {
    throw error instanceof IoError ? new CallRefused("unavailable", error.message) : error;
  } finally {
    signal.removeEventListener("abort", end);
    end();
  }
}

/** Returns a function that reads the next response, or a heartbeat if there is none in time. */
function withHeartbeats({ clock }: Env, responses: AsyncIterator<Response>) {
  // A store without leaders may be silent for months, and each race with a timer would add to its promise.
  const ready = new Channel<Response>();
  const reader = ready[Symbol.asyncIterator]();
  let isReading = false;
  return async (): Promise<IteratorResult<Response>> => {
    if (!isReading) {
      responses.next().then(
        (next) => (next.done === true ? ready.end() : ready.push(next.value)),
        (error: unknown) => ready.end(error),
      );
    }
    const timer = clock.timer(heartbeatMs, () => ready.push(heartbeat));
    const next = await reader.next().finally(() => timer.cancel());
    isReading = next.value === heartbeat;
    return next;
  };
}

async function admit({ clusterId, gate }: FeedServiceDeps, request: FollowRequest): Promise<void> {
  // Another cluster's store may have taken over the address of one that is down.
  if (request.clusterId !== clusterId) {
    const message = `the store belongs to cluster ${clusterId}, not ${request.clusterId}`;
    throw new CallRefused("failed-precondition", message);
  }
  const refusal = await gate.refusal();
  if (refusal !== null) throw new CallRefused("unavailable", refusal);
}

async function* readFeed(
  feed: ChangeFeed,
  request: FeedRequest,
  signal: AbortSignal,
): AsyncGenerator<Response> {
  const events = feed.follow(request, signal);
  for await (const event of events) yield* responsesOf(event);
}

function responsesOf(event: FeedEvent): Response[] {
  switch (event.type) {
    case "changes": {
      const all = event.changes.map(changeToWire);
      return divide(all, ({ key, value }) => key.length + value.length).map((changes) => ({
        changes,
      }));
    }
    case "resolved": {
      const all = event.spans.map(({ fromTs, region, resolvedTs }) => {
        return { ...boundsOf(region), fromTs, resolvedTs };
      });
      return divide(all, boundsBytes).map((resolved) => ({ resolved }));
    }
    case "idle":
      return [
        ...divide(event.left.map(boundsOf), boundsBytes).map((left) => ({ left })),
        { timestamp: event.resolvedTs },
        ...divide(event.joined.map(boundsOf), boundsBytes).map((joined) => ({ joined })),
      ].map((idle) => ({ idle }));
    case "collected":
      return [{ collectedTs: event.safePoint, isBypass: event.isBypass ?? false }];
  }
}

function boundsBytes({ endKey, startKey }: Bounds): number {
  return startKey.length + endKey.length;
}

/** Divides the items into parts that each fit a response. */
function divide<Item>(items: readonly Item[], bytesOf: (item: Item) => number): Item[][] {
  const parts: Item[][] = [];
  let freeBytes = 0;
  for (const item of items) {
    const bytes = bytesOf(item) + overheadBytes;
    if (bytes > freeBytes) {
      parts.push([]);
      freeBytes = responseBytesMax;
    }
    parts.at(-1)?.push(item);
    freeBytes -= bytes;
  }
  return parts;
}
