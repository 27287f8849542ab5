// What `sampan doctor` examines.

import type { Finding } from "@sampan/env/health";
import type {
  ApiHealthFinding,
  ApiHealthReport,
  ApiMuteRequest,
  ApiMuteTarget,
} from "@sampan/registry/schema";

export interface DoctorReport extends ApiHealthReport {
  /** One sentence for each group of checks that could not run, with the reason. */
  readonly skipped?: readonly string[];
}

export interface HealthSource {
  /** The address, for messages. The `page` of a finding is relative to it. */
  readonly name: string;
  /** Runs all checks within 10 s. A server that does not respond is a finding. */
  report(): Promise<DoctorReport>;
  mute(request: ApiMuteRequest): Promise<void>;
  unmute(target: ApiMuteTarget): Promise<void>;
  /** Returns what a bug report needs besides the findings, without secrets. Throws if it cannot. */
  bundle(): Promise<object>;
}

export function apiFindingOf({ sinceMs, page, ...finding }: Finding): ApiHealthFinding {
  return { ...finding, since: new Date(sinceMs).toISOString(), ...(page && { page }) };
}
