// The messages between the main process of a host and the process of one further store.

import type { Phase } from "../../admin/health.ts";
import type { KvConfig } from "../../config/kv-config.ts";
import type { HostPlace } from "./host-config.ts";

export interface SiblingStart {
  readonly type: "start";
  readonly host: HostPlace;
  readonly config: KvConfig;
  readonly version: string;
}

export type ToSibling = SiblingStart | { readonly type: "stop" };

export type FromSibling =
  /** The store has opened its port, at this advertised `host:port`. */
  | { readonly type: "serving"; readonly address: string }
  /** The store repeats this as its heartbeat. */
  | { readonly type: "phase"; readonly phase: Phase }
  /** The error is one line for the operator. */
  | { readonly type: "failed"; readonly error: string };
