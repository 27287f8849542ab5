// The interface of a P2P network that preheats images.

import type { Reach } from "./policy.core.ts";
import type { Image } from "./selection.ts";

export interface PreheatOrder extends Image, Reach {
  /** An `Authorization` header that allows pulls from this one repository. */
  readonly authorization: string;
  /** The credential expires after this long. */
  readonly timeoutMs: number;
}

export interface PreheatProgress {
  readonly state: "running" | "succeeded" | "failed";
  /** The cause of a failure, or empty. */
  readonly error: string;
  /** Lines for the task's log, such as the result of each node. */
  readonly details: readonly string[];
}

/** A job that a provider has accepted. */
export interface ProviderJob {
  readonly id: string;
  progress(signal: AbortSignal): Promise<PreheatProgress>;
  /** Absent if the provider cannot cancel a job. */
  cancel?(): void;
}

/** Its methods, and those of its jobs, throw `IoError` if the provider fails. */
export interface Provider {
  ping(signal: AbortSignal): Promise<void>;
  start(order: PreheatOrder, signal: AbortSignal): Promise<ProviderJob>;
}

/** The supernode in the registry's process. The server supplies it. */
export interface PreheatSwarm extends Pick<Provider, "start"> {
  isRunning(): boolean;
}
