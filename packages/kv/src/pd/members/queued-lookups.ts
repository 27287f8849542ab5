// Puts region lookups behind PD's other work. Every request that a store fails may cause a lookup, so they
// are what floods PD in an overload. Timestamps and heartbeats are batched or periodic, and never wait.

import type { PD } from "../../proto/pdpb.ts";
import { type Call, CallRefused, type Handlers } from "../../rpc/handlers.ts";
import { type Refusal, refusalMessages } from "../../rpc/overload-meter.ts";
import type { RequestQueue } from "../../rpc/request-queue.ts";

type PdHandlers = Handlers<typeof PD.methods>;
type Lookup = (request: unknown, call: Call) => unknown;

const lookups = [
  "GetRegion",
  "GetPrevRegion",
  "GetRegionByID",
  "ScanRegions",
  "BatchScanRegions",
] as const;

export function withQueuedLookups(handlers: PdHandlers, queue: () => RequestQueue): PdHandlers {
  const queued = lookups.map((name): [string, Lookup] => [
    name,
    (request, call) => {
      const run = () => (handlers[name] as Lookup)(request, call);
      // The call's deadline aborts its signal.
      return queue().submit({
        stage: "new",
        group: null,
        bytes: 0,
        timeoutMs: 0,
        call,
        run,
        refuse,
      });
    },
  ]);
  return { ...handlers, ...Object.fromEntries(queued) };
}

function refuse(refusal: Refusal): never {
  throw new CallRefused("resource-exhausted", refusalMessages[refusal]);
}
