// Sends requests to other agents, and matches their responses.

import type { Clock } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import { holderLimits } from "../../wire/holder-messages.ts";
import type { Link } from "../../wire/link.ts";
import type { Message, MessageOf, RequestNumber } from "../../wire/messages.ts";

const responseTypes = {
  "ask-layer": "layer-status",
  "ask-challenge": "layer-challenge",
  "prove-access": "access-verdict",
  "read-held": "held-part",
} as const;

type RequestType = keyof typeof responseTypes;
type Fields<Type extends RequestType> = Omit<MessageOf<Type>, "type" | "request">;
type Response<Type extends RequestType> = MessageOf<(typeof responseTypes)[Type]>;

/** A request for a status delays an election, and the others only a copy. */
const timeouts = { statusMs: 2_000, otherMs: 10_000 };

interface LinkState {
  readonly waiting: Map<RequestNumber, (response: Message | null) => void>;
  readonly reads: Semaphore;
  /** True from a timeout until the next response, so that a hung node delays only one round. */
  isSilent: boolean;
}

export class NeighbourRequests {
  readonly #clock: Clock;
  readonly #links = new WeakMap<Link, LinkState>();
  #lastRequest = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns null if the neighbour does not respond. */
  async ask<Type extends RequestType>(
    link: Link,
    type: Type,
    fields: Fields<Type>,
  ): Promise<Response<Type> | null> {
    const state = this.#stateOf(link);
    if (state.isSilent) return null;
    this.#lastRequest = (this.#lastRequest + 1) % 2 ** 32;
    const request = this.#lastRequest;
    const arrival = new Promise<Message | null>((resolve) => state.waiting.set(request, resolve));
    const timer = this.#clock.timer(
      type === "ask-layer" ? timeouts.statusMs : timeouts.otherMs,
      () => {
        state.isSilent = true;
        state.waiting.get(request)?.(null);
      },
    );
    const head: { type: RequestType; request: RequestNumber } = { type, request };
    link.send({ ...(fields as object), ...head } as MessageOf<RequestType>);
    const response = await arrival;
    timer.cancel();
    state.waiting.delete(request);
    return response?.type === responseTypes[type] ? (response as Response<Type>) : null;
  }

  /** Returns null unless the neighbour sends the whole part. */
  read(link: Link, part: Fields<"read-held">, signal: AbortSignal): Promise<Uint8Array | null> {
    return this.#stateOf(link).reads.run(1, async () => {
      const response = signal.aborted ? null : await this.ask(link, "read-held", part);
      return response?.content.length === part.end - part.start ? response.content : null;
    });
  }

  /** Returns false unless the message is a response. */
  take(link: Link, message: Message): boolean {
    const isResponse = Object.values<string>(responseTypes).includes(message.type);
    const state = this.#links.get(link);
    if (!isResponse || state === undefined || !("request" in message)) return false;
    state.isSilent = false;
    state.waiting.get(message.request)?.(message);
    return true;
  }

  #stateOf(link: Link): LinkState {
    const known = this.#links.get(link);
    if (known !== undefined) return known;
    // A status queues behind the parts on the link, so fewer are requested than would fit.
    const reads = new Semaphore(holderLimits.readsMax / 2);
    const state: LinkState = { waiting: new Map(), reads, isSilent: false };
    this.#links.set(link, state);
    void link.closed.then(() => {
      state.isSilent = true;
      for (const settle of state.waiting.values()) settle(null);
    });
    return state;
  }
}
