// The finding that the monitor itself raises.

import type { CheckInfo } from "./check.ts";

export const checkFailed: CheckInfo = {
  name: "check-failed",
  title: "A check could not run",
  severity: "warning",
  description: "A check failed or timed out. Its earlier findings stay until it succeeds.",
  remedy: "Fix the cause in the message, or report it with `sampan doctor --bundle FILE`.",
};
