// Wrong clocks: the stored history, the comparison with other clocks, and the confirmation of a leap.

import type { Env } from "@sampan/env";
import { bindChecks, clockLeap } from "@sampan/env/health";
import type { Feature } from "../../access/index.ts";
import { clocksRoutes } from "./clocks.api.ts";

export type { ReferenceClock } from "./reference.ts";

export function createClocksFeature({ clock }: Env): Feature {
  return {
    routes: clocksRoutes,
    healthChecks: bindChecks({ clock, canConfirm: true }, [clockLeap]),
  };
}
