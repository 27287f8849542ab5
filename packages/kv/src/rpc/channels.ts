// Chooses the grpc-js channel for each call to one server. HTTP/2 never reuses a stream ID, so a
// channel is replaced before it can run out of them (RFC 9113, section 5.1.1).

import { type Client as Connection, connectivityState } from "@grpc/grpc-js";

export interface CallSource {
  /** The caller makes one call on the connection, and calls `end` when that has its status. */
  startCall(): { readonly connection: Connection; readonly end: () => void };
}

interface ChannelOptions<Identity> {
  readonly identity: () => Identity;
  readonly open: (identity: Identity) => Connection;
  readonly callsMax: number;
}

interface Channel<Identity> {
  readonly identity: Identity;
  readonly connection: Connection;
  started: number;
  inFlight: number;
}

const { CONNECTING, READY, SHUTDOWN } = connectivityState;

export class Channels<Identity> implements CallSource {
  readonly #options: ChannelOptions<Identity>;
  #current: Channel<Identity>;
  /**
   * Replaced channels stay open until their last call ends. Closing one would cancel the calls that
   * have not been sent yet, and its streams could no longer send keepalive pings.
   */
  readonly #draining = new Set<Channel<Identity>>();

  constructor(options: ChannelOptions<Identity>) {
    this.#options = options;
    this.#current = this.#open(options.identity());
  }

  startCall(): ReturnType<CallSource["startCall"]> {
    this.#replaceIfDue();
    const channel = this.#current;
    channel.started += 1;
    channel.inFlight += 1;
    const end = (): void => {
      channel.inFlight -= 1;
      if (channel.inFlight === 0 && this.#draining.delete(channel)) channel.connection.close();
    };
    return { connection: channel.connection, end };
  }

  isConnecting(): boolean {
    return this.#state() === CONNECTING;
  }

  close(): void {
    for (const { connection } of [this.#current, ...this.#draining]) connection.close();
    this.#draining.clear();
  }

  #replaceIfDue(): void {
    const old = this.#current;
    const identity = this.#options.identity();
    // grpc-js would reconnect with the certificates that the channel was created with.
    const isOutdated = identity !== old.identity && this.#state() !== READY;
    const isDue = isOutdated || old.started >= this.#options.callsMax;
    if (!isDue || this.#state() === SHUTDOWN) return;
    this.#current = this.#open(identity);
    if (isOutdated || old.inFlight === 0) old.connection.close();
    else this.#draining.add(old);
  }

  #open(identity: Identity): Channel<Identity> {
    return { identity, connection: this.#options.open(identity), started: 0, inFlight: 0 };
  }

  #state(): connectivityState {
    return this.#current.connection.getChannel().getConnectivityState(false);
  }
}
