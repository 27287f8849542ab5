// The messages between a registry's main process and one of its workers:
//
//   main → start;  worker → opened;  main → listen;  worker → listening;  …  main → stop

import type { RequestCounts, Tallies } from "@sampan/registry";
import type { Config } from "../config/config.ts";
import type { RelayTarget } from "./relay.ts";

export interface WorkerStart {
  readonly type: "start";
  /** From 2. The main process is worker 1. */
  readonly worker: number;
  /** Contains secrets, so it is not passed in arguments. */
  readonly config: Config;
  readonly dataDirectory: string;
  readonly version: string;
  readonly relay: RelayTarget;
}

export type ToWorker =
  | WorkerStart
  /** Carries the listening socket. */
  | { readonly type: "listen" }
  | { readonly type: "render-metrics" }
  | { readonly type: "reload" }
  | { readonly type: "stop" };

export type FromWorker =
  /** Carries the results of the requests since the last one. */
  | { readonly type: "heartbeat"; readonly tallies: Tallies; readonly counts: RequestCounts }
  | { readonly type: "opened" }
  | { readonly type: "listening" }
  | { readonly type: "metrics"; readonly text: string }
  /** The error is one line for the operator. */
  | { readonly type: "failed"; readonly error: string };
