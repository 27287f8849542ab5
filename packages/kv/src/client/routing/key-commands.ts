// Sends commands on wire keys to the regions of those keys, retrying when regions change.

import type { Backoffer } from "./backoffer.ts";
import { forBatches, type KeyScope } from "./by-region.ts";
import type { ContextExtras } from "./cluster.ts";
import type { CommandName, RequestOf, ResponseOf } from "./commands.ts";

export interface KeysCommand<Name extends CommandName> {
  readonly items: readonly Uint8Array[];
  requestOf(keys: readonly Uint8Array[]): RequestOf<Name>;
  readonly extras?: ContextExtras;
}

export interface KeysResult<Name extends CommandName> {
  readonly items: readonly Uint8Array[];
  readonly response: ResponseOf<Name>;
}

/** Limits per request. */
const keysMax = 1_024;
const bytesMax = 512 * 1024;

export class KeyCommands {
  readonly scope: KeyScope;

  constructor(scope: KeyScope) {
    this.scope = scope;
  }

  async send<Name extends CommandName>(
    key: Uint8Array,
    command: {
      readonly type: Name;
      readonly value: RequestOf<Name>;
      readonly extras?: ContextExtras;
    },
    backoffer: Backoffer,
  ): Promise<ResponseOf<Name>> {
    const { cluster, space } = this.scope;
    const regionKey = space.regionKey(key);
    for (;;) {
      const region = await cluster.regions.withKey(regionKey, backoffer);
      const response = await cluster.command(space, region, command, backoffer);
      if (response !== null) return response as ResponseOf<Name>;
    }
  }

  sendAll<Name extends CommandName>(
    type: Name,
    command: KeysCommand<Name>,
    backoffer: Backoffer,
  ): Promise<KeysResult<Name>[]> {
    const { cluster, space } = this.scope;
    const limits = { countMax: keysMax, bytesMax };
    const { items, extras = {} } = command;
    const wanted = { items, ...limits, keyOf: (key: Uint8Array) => key, bytesOf: lengthOf };
    return forBatches(this.scope, wanted, backoffer, async (batch) => {
      const value = command.requestOf(batch.items);
      const response = await cluster.command(
        space,
        batch.region,
        { type, value, extras },
        backoffer,
      );
      if (response === null) return null;
      return { items: batch.items, response: response as ResponseOf<Name> };
    });
  }
}

function lengthOf({ length }: Uint8Array): number {
  return length;
}
