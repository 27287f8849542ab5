// The network between clients and the node: it carries the calls of kv/rpc as bytes, late, and sometimes
// not at all. An answer may be lost behind the work that it tells of, and a request may come twice.

import { type Env, IoError } from "@sampan/env";
import type { SimulatedWorld } from "@sampan/env/simulated";
import type { CallOptions, Transport } from "@sampan/kv/client";
import { CallFailed } from "@sampan/kv/client/testing";
import type { Message, Service } from "@sampan/kv/proto";
import { CallRefused, type Route } from "@sampan/kv/rpc";
import type { Client, RpcConnection } from "@sampan/kv/rpc/client";
import { Mailbox } from "./mailbox.ts";

export interface WireWeather {
  /** Of each way. */
  readonly delayMsMax: number;
  /** One call in so many is not answered; 0: none. */
  readonly callsPerLoss: number;
  /** One call in so many comes twice, the second time late; 0: none. */
  readonly callsPerEcho: number;
  readonly echoMsMax: number;
}

export const calm: WireWeather = { delayMsMax: 1, callsPerLoss: 0, callsPerEcho: 0, echoMsMax: 0 };

/** How much longer, from now, each direction of a connection takes: TCP waits for an outage to end. */
export interface Holdup {
  thereMs(): number;
  backMs(): number;
}

const noHoldup: Holdup = { thereMs: () => 0, backMs: () => 0 };

/** As gRPC's library tells of a connection that broke: whether the call was done is open. */
export class Unanswered extends Error {
  readonly code = 14;
}

/** A life of the node, as long as clients can reach it. */
class Life {
  readonly routes: ReadonlyMap<string, Route>;
  /** Of the process that answers: one that hangs answers later. */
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

  /** Answers what takes `cut` back. */
  onEnd(cut: () => void): () => void {
    this.#cuts.add(cut);
    return () => this.#cuts.delete(cut);
  }
}

/** Requests whose repetition changes nothing, by the protocol: all but those of raw keys. */
const isRepeatable = (path: string): boolean =>
  path.startsWith("/tikvpb.Tikv/") && !path.includes("/Raw") && !path.includes("/Split");

export class Wire {
  readonly #world: SimulatedWorld;
  #weather: WireWeather;
  #life: Life | null = null;

  constructor(world: SimulatedWorld, weather: WireWeather) {
    this.#world = world;
    this.#weather = weather;
  }

  /** From now on calls reach these. */
  serve(routes: readonly Route[], { clock }: Env = this.#world.env): void {
    this.cut();
    this.#life = new Life(routes, clock);
  }

  /** The node is gone, and with it all connections. */
  cut(): void {
    this.#life?.end();
    this.#life = null;
  }

  setWeather(weather: WireWeather): void {
    this.#weather = weather;
  }

  /** All addresses are the node's. */
  transport(env: Env): Transport {
    return { connect: () => this.connect(env) };
  }

  /** Of a client's process: one that was killed hears nothing more. */
  connect(env: Env, holdup = noHoldup): RpcConnection {
    return {
      client: <Methods extends object>({ name, methods }: Service<Methods>) => {
        const callers = Object.entries(methods).map(([method, { streams }]) => {
          const path = `/${name}/${method}`;
          const call = streams
            ? (requests: AsyncIterable<object>, { signal }: CallOptions = {}) =>
                this.#stream({ env, holdup, path, signal }, requests)
            : (request: object, { signal }: CallOptions = {}) =>
                untilAborted(signal, this.#call({ env, holdup, path }, request));
          return [method, call];
        });
        return Object.fromEntries(callers) as Client<Methods>;
      },
      close: () => undefined,
    };
  }

  #call({ env, holdup, path }: WireCall, draft: object): Promise<unknown> {
    const { delayMsMax, callsPerLoss, callsPerEcho, echoMsMax } = this.#weather;
    const { clock } = this.#world.env;
    const draws = env.random;
    const isLost = callsPerLoss > 0 && draws.int(callsPerLoss) === 0;
    const isArriving = !isLost || draws.int(2) === 0;
    const isEchoed = callsPerEcho > 0 && isRepeatable(path) && draws.int(callsPerEcho) === 0;
    const thereMs = draws.fraction() * delayMsMax + holdup.thereMs();
    const backMs = draws.fraction() * delayMsMax;
    if (isEchoed) {
      clock.timer(thereMs + draws.fraction() * echoMsMax, () => {
        // Nobody hears what becomes of it.
        this.#deliver(path, draft).catch(() => undefined);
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

  /** Fails when the node goes before it has answered. */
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
      answering.then(resolve, fail).finally(forget);
    });
    return copied(route.response, answer);
  }

  #stream(
    { env, holdup, path, signal }: StreamCall,
    requests: AsyncIterable<object>,
  ): AsyncIterable<unknown> {
    const there = new Mailbox<unknown>();
    const back = new Mailbox<unknown>();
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
    const send = async () => {
      for await (const request of requests) {
        await this.#pass(holdup.thereMs());
        const message = copied(route.request, request);
        life.clock.timer(0, () => there.push(message));
      }
      life.clock.timer(0, () => there.end());
    };
    const answer = async () => {
      for await (const response of route.answer(there, life)) {
        const message = copied(route.response, response);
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

  /** One message of a stream goes its way before the next. */
  #pass(heldMs: number): Promise<void> {
    const { clock, random } = this.#world.env;
    return clock.sleep(heldMs + random.fraction() * this.#weather.delayMsMax);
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

/** The caller hears no more of it; the node does not know. */
function untilAborted<T>(signal: AbortSignal | undefined, answer: Promise<T>): Promise<T> {
  if (signal === undefined) return answer;
  return new Promise((resolve, reject) => {
    const abort = () => reject(lost);
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort, { once: true });
    answer.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}

/** As gRPC's status of a method that nobody has. */
const unimplemented = 12;

/** One for all, as there are very many while a node is down. */
const lost = new Unanswered("the connection broke");
/** What a server answers when its disk does not. */
const failed = new Unanswered("internal error");

/** Of two refusals a client may try again: the server is no leader now, or its disk fails. */
function asTold(error: unknown): unknown {
  if (error instanceof CallRefused && error.status === "unavailable") return lost;
  return error instanceof IoError ? failed : error;
}

/** As the other side reads it. */
function copied(message: Message<unknown>, draft: unknown): unknown {
  const decoded = message.decode(message.encode(draft as object));
  if (!decoded.ok) throw new Error(decoded.error.text);
  return decoded.value;
}
