// What a feature gives to the registry. Its feature.ts returns this, and registry.ts runs it.

import type { HealthCheck } from "@sampan/env/health";
import type { EventConsumer, EventConsumerGroup, JobKind, Loop } from "../../base/index.ts";
import type { LoginProvider } from "../auth/external/login-provider.ts";
import type { Route } from "./route.ts";

export interface Feature {
  readonly routes: readonly Route[];
  /** An outside provider of logins, which `auth_mode` can select. */
  readonly loginProvider?: LoginProvider;
  /** Kinds of job that the shared queue runs. */
  readonly jobKinds?: readonly JobKind[];
  /** Handlers of the event log, each with a durable cursor. */
  readonly consumers?: readonly (EventConsumer | EventConsumerGroup)[];
  /** Checks of what the feature should have achieved, for `sampan doctor`. */
  readonly healthChecks?: readonly HealthCheck[];
  /** Background loops. Every registry process runs each of them. */
  readonly loops?: readonly Loop[];
  /** Ends the responses that never finish by themselves, so that a shutdown need not wait for them. */
  endStreams?(): void;
  /** Releases threads and connections, after the last request and job have ended. */
  close?(): Promise<void>;
}
