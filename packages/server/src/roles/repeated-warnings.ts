// Keeps an outage from flooding the log: every background loop would report it at each of its rounds.

import type { Clock, Env, Log } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";

export const repeatAfterMs = 30_000;
/** A warning that has been forgotten is logged again. */
const warningsMax = 1_000;

/**
 * Logs a warning with an `error` text at most once in `repeatAfterMs`, and its repeats at debug level.
 * Numbers, such as a count of attempts, do not make it a different warning.
 */
export function withoutRepeatedWarnings(env: Env): Env {
  return { ...env, log: limitRepeatedWarnings(env.clock, env.log) };
}

function limitRepeatedWarnings(clock: Clock, log: Log): Log {
  const quietUntilMs = new BoundedCache<string, number>({ max: warningsMax });
  return {
    debug: (message, fields) => log.debug(message, fields),
    info: (message, fields) => log.info(message, fields),
    warn(message, fields) {
      if (typeof fields?.["error"] !== "string") return log.warn(message, fields);
      const key = [message, ...Object.values(fields).filter((it) => typeof it === "string")].join(
        "\n",
      );
      const nowMs = clock.monotonic();
      if (nowMs < (quietUntilMs.get(key) ?? nowMs)) return log.debug(message, fields);
      quietUntilMs.set(key, nowMs + repeatAfterMs);
      log.warn(message, fields);
    },
    error: (message, fields) => log.error(message, fields),
    mark: (name) => log.mark(name),
    with: (fields) => limitRepeatedWarnings(clock, log.with(fields)),
  };
}
