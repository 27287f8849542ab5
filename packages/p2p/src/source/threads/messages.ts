// The messages between the main thread and a download thread (worker.ts). Each request has a port of its
// own, and closing that port aborts the request.

import type { MessagePort } from "node:worker_threads";
import type { HttpClientOptions, HttpRequest } from "@sampan/oci/remote";

export interface ThreadSettings {
  readonly options: Omit<HttpClientOptions, "mayReach">;
  readonly hasGuard: boolean;
}

export interface ThreadRequest extends Pick<HttpRequest, "headers" | "repeatable"> {
  readonly id: number;
  readonly url: string;
  readonly port: MessagePort;
}

/** The request gets one reply, and so does each command after it. */
export type Command = { readonly type: "next" } | { readonly type: "all"; readonly limit: number };

export type Reply =
  | { readonly type: "head"; readonly status: number; readonly rawHeaders: readonly string[] }
  | { readonly type: "content"; readonly buffer: ArrayBuffer }
  | { readonly type: "end" }
  | {
      readonly type: "failure";
      readonly code: string;
      readonly message: string;
      /** Callers distinguish a reset from a timeout by the system's code. */
      readonly causeCode: string | null;
    };

/** A callback of the HTTP client, whose state is in the main thread. */
export type Question =
  | { readonly type: "may-reach"; readonly address: string; readonly host: string }
  | { readonly type: "may-wait"; readonly id: number; readonly silentMs: number };

/** The download thread blocks until the main thread has stored one of `answers` in the shared cell. */
export type AskedQuestion = Question & { readonly cell: Int32Array };

export const answers = { pending: 0, yes: 1, no: 2 } as const;
