// The simulated network between clients and a node. It encodes the calls of kv/rpc and delays,
// loses or duplicates them (duplicates.ts). A response may be lost after the request has taken effect.

import { type Env, IoError } from "@sampan/env";
import { Channel } from "@sampan/env/async";
import type { SimulatedWorld } from "@sampan/env/simulated";
import type { CallOptions, Transport } from "@sampan/kv/client";
import { CallFailed } from "@sampan/kv/client/testing";
import type { Message, Service, tikvpb } from "@sampan/kv/proto";
import { CallRefused, type Route } from "@sampan/kv/rpc";
import type { Client, RpcConnection } from "@sampan/kv/rpc/client";
import {
  drawEchoMs,
  drawIsEchoed,
  type EchoConditions,
  mayDuplicate,
  type ObservedCallOptions,
  StreamDuplicates,
} from "./duplicates.ts";

export interface WireConditions extends EchoConditions {
  /** The longest delay in each direction. */
  readonly delayMsMax: number;
}

export const calm: WireConditions = {
  delayMsMax: 1,
  callsPerLoss: 0,
  callsPerEcho: 0,
  echoMsMax: 0,
};

/** The current extra delay in each direction: TCP retransmits until an outage ends. */
export interface Holdup {
  thereMs(): number;
  backMs(): number;
}

const noHoldup: Holdup = { thereMs: () => 0, backMs: () => 0 };

/** A broken connection, with gRPC's status UNAVAILABLE. The outcome of the call is unknown. */
export class Unanswered extends Error {
  readonly code = 14;
}

/** One process of the node, for as long as clients can reach it. */
class Life {
  readonly routes: ReadonlyMap<string, Route>;
  /** The server's clock, so that a paused server responds late. */
  readonly clock: Env["clock"];
  readonly #broken = new AbortController();
  readonly #cuts = new Set<() => void>();

  constructor(routes: readonly Route[], clock: Env["clock"]) {
    this.clock = clock;
    this.routes = new Map(routes.map((route) => [route.path, route]));
  }

  get signal(): AbortSignal {
    return this.#broken.signal;
  }

  end(): void {
    this.#broken.abort();
    for (const cut of this.#cuts) cut();
  }

  /** Returns a function that unregisters `cut`. */
  onEnd(cut: () => void): () => void {
    this.#cuts.add(cut);
    return () => this.#cuts.delete(cut);
  }
}

export class Wire {
  readonly #world: SimulatedWorld;
  #conditions: WireConditions;
  #life: Life | null = null;

  constructor(world: SimulatedWorld, conditions: WireConditions) {
    this.#world = world;
    this.#conditions = conditions;
  }

  /** Sends all further calls to these routes. */
  serve(routes: readonly Route[], { clock }: Env = this.#world.env): void {
    this.cut();
    this.#life = new Life(routes, clock);
  }

  /** Breaks all connections, as when the node stops. */
  cut(): void {
    this.#life?.end();
    this.#life = null;
  }

  setConditions(conditions: WireConditions): void {
    this.#conditions = conditions;
  }

  /** Every address connects to this node. */
  transport(env: Env): Transport {
    return { connect: () => this.connect(env) };
  }

  /** `env` is the client's, so a killed client receives no more responses. */
  connect(env: Env, holdup = noHoldup): RpcConnection {
    // Clients are cached, because each one allocates a function per method.
    const clients = new Map<object, object>();
    return {
      client: <Methods extends object>({ name, methods }: Service<Methods>) => {
        const known = clients.get(methods);
        if (known !== undefined) return known as Client<Methods>;
        const callers = Object.entries(methods).map(([method, { streams }]) => {
          const path = `/${name}/${method}`;
          const call = streams
            ? (requests: AsyncIterable<object>, { signal }: CallOptions = {}) =>
                this.#stream({ env, holdup, path, signal }, requests)
            : (request: object, options: ObservedCallOptions = {}) =>
                untilAborted(options.signal, this.#call({ env, holdup, path }, request, options));
          return [method, call];
        });
        const client = Object.fromEntries(callers) as Client<Methods>;
        clients.set(methods, client);
        return client;
      },
      close: () => undefined,
    };
  }

  #call(
    { env, holdup, path }: WireCall,
    draft: object,
    options: ObservedCallOptions,
  ): Promise<unknown> {
    const { delayMsMax, callsPerLoss } = this.#conditions;
    const { clock } = this.#world.env;
    const draws = env.random;
    const isLost = callsPerLoss > 0 && draws.int(callsPerLoss) === 0;
    const isArriving = !isLost || draws.int(2) === 0;
    const isEchoed = mayDuplicate(path, options) && drawIsEchoed(draws, this.#conditions, isLost);
    const thereMs = draws.fraction() * delayMsMax + holdup.thereMs();
    const backMs = draws.fraction() * delayMsMax;
    if (isEchoed) {
      clock.timer(thereMs + drawEchoMs(draws, this.#conditions), () => {
        if (this.#life === null) return;
        const response = this.#deliver(path, draft);
        response.catch(() => undefined);
        options.onDuplicate?.(response);
      });
    }
    return new Promise((resolve, reject) => {
      const back = (arrive: () => void) => env.clock.timer(backMs + holdup.backMs(), arrive);
      const fail = (error: unknown) => back(() => reject(error));
      clock.timer(thereMs, () => {
        const answer = isArriving ? this.#deliver(path, draft) : Promise.reject(lost);
        answer.then((value) => {
          if (isLost) fail(lost);
          else back(() => resolve(value));
        }, fail);
      });
    });
  }

  /** Fails if the node stops before it responds. */
  async #deliver(path: string, draft: object): Promise<unknown> {
    const life = this.#life;
    const route = life?.routes.get(path);
    if (life === null) throw lost;
    if (route === undefined || route.streams) throw new CallFailed(unimplemented, path);
    const request = copied(route.request, draft);
    const answer = await new Promise((resolve, reject) => {
      const forget = life.onEnd(() => reject(lost));
      const answering = life.clock.sleep(0).then(() => route.answer(request, life));
      const fail = (error: unknown) => reject(asTold(error));
      void answering.then(resolve, fail).then(forget);
    });
    return copied(route.response, answer);
  }

  #stream(
    { env, holdup, path, signal }: StreamCall,
    requests: AsyncIterable<object>,
  ): AsyncIterable<unknown> {
    const there = new Channel<unknown>();
    const back = new Channel<unknown>();
    const life = this.#life;
    const route = life?.routes.get(path);
    if (life === null || route === undefined || !route.streams) {
      env.clock.timer(1, () => back.end(lost));
      return back;
    }
    life.onEnd(() => {
      there.end(lost);
      env.clock.timer(1, () => back.end(lost));
    });
    const abort = () => {
      there.end(lost);
      back.end(lost);
    };
    if (signal?.aborted) abort();
    else signal?.addEventListener("abort", abort, { once: true });
    const duplicates = path.endsWith("/BatchCommands") ? this.#duplicatesOf(path) : null;
    const send = async () => {
      for await (const request of requests) {
        await this.#pass(holdup.thereMs());
        const message = copied(route.request, request);
        if (duplicates?.passes(message as tikvpb.BatchCommandsRequest) === false) return abort();
        life.clock.timer(0, () => there.push(message));
      }
      life.clock.timer(0, () => there.end());
    };
    const answer = async () => {
      for await (const response of route.answer(there, life)) {
        const message = copied(route.response, response);
        duplicates?.noteResponses(message as tikvpb.BatchCommandsResponse);
        await this.#pass(holdup.backMs());
        if (life.signal.aborted) return;
        env.clock.timer(0, () => back.push(message));
      }
      env.clock.timer(0, () => back.end());
    };
    const fail = (error: unknown) =>
      env.clock.timer(holdup.backMs(), () => back.end(asTold(error)));
    for (const way of [send, answer]) way().catch(fail);
    return back;
  }

  #duplicatesOf(path: string): StreamDuplicates {
    const { clock, random } = this.#world.env;
    return new StreamDuplicates({
      clock,
      random,
      conditions: () => this.#conditions,
      deliver: (frame) => void this.#deliverFrame(path, frame).catch(() => undefined),
    });
  }

  /** Sends a frame with one request in a new stream, and discards the response. */
  async #deliverFrame(path: string, frame: object): Promise<void> {
    const life = this.#life;
    const route = life?.routes.get(path);
    if (life === null || !route?.streams) return;
    await life.clock.sleep(0);
    const frames = new Channel<unknown>();
    frames.push(copied(route.request, frame));
    for await (const _response of route.answer(frames, life)) frames.end();
  }

  /** Delays one message of a stream. Callers await it, which preserves the order. */
  #pass(heldMs: number): Promise<void> {
    const { clock, random } = this.#world.env;
    return clock.sleep(heldMs + random.fraction() * this.#conditions.delayMsMax);
  }
}

interface WireCall {
  readonly env: Env;
  readonly holdup: Holdup;
  readonly path: string;
}

interface StreamCall extends WireCall {
  readonly signal: AbortSignal | undefined;
}

/** Rejects when the signal aborts. The node still processes the request. */
function untilAborted<T>(signal: AbortSignal | undefined, answer: Promise<T>): Promise<T> {
  if (signal === undefined) return answer;
  return new Promise((resolve, reject) => {
    const abort = () => reject(lost);
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort, { once: true });
    void answer.then(resolve, reject).then(() => signal.removeEventListener("abort", abort));
  });
}

/** gRPC's status UNIMPLEMENTED. */
const unimplemented = 12;

/** A shared instance, because very many calls fail while a node is down. */
const lost = new Unanswered("the connection broke");
/** What a client receives if the server's disk fails. */
const failed = new Unanswered("internal error");

/** Converts the two retryable server errors: the server is not the leader, or its disk failed. */
function asTold(error: unknown): unknown {
  if (error instanceof CallRefused && error.status === "unavailable") return lost;
  return error instanceof IoError ? failed : error;
}

/** Encodes and decodes the message, as the network would. */
function copied(message: Message<unknown>, draft: unknown): unknown {
  const decoded = message.decode(message.encode(draft as object));
  if (!decoded.ok) throw new Error(decoded.error.text);
  return decoded.value;
}
