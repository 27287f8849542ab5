// The Env of a server's child process, which logs to the standard error of its parent.

import { collectAtExit } from "@sampan/env/garbage";
import { createNodeEnv, type NodeEnv } from "@sampan/env/node";
import type { Config } from "../config/settings.ts";

/** `fields` are added to each line of the log. An uncaught error is logged, and ends the process. */
export function createChildEnv(
  service: string,
  { logFormat, logLevel: level }: Pick<Config, "logFormat" | "logLevel">,
  fields: Readonly<Record<string, number>>,
): NodeEnv {
  const color = process.stderr.isTTY === true;
  const format = logFormat === "auto" ? (color ? "pretty" : "json") : logFormat;
  const plain = createNodeEnv({
    service,
    processMetrics: { lagLookMs: 10 },
    log: { level, format, color },
  });
  const log = plain.log.with(fields);
  collectAtExit();
  process.on("uncaughtException", (error) => {
    log.error("exiting because of an uncaught error", { error });
    plain.flush();
    process.exit(1);
  });
  return { ...plain, log };
}
