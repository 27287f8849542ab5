// Runs `dfget` and turns its result into messages and an exit code.

import { errorCode, errorMessage } from "@sampan/env";
import { createLazyNodeEnv } from "@sampan/env/node";
import { runDfget } from "@sampan/server/dfget";
import { CommandFailure } from "../failure.ts";
import type { Terminal } from "../terminal.ts";
import { createReport } from "./report.ts";
import { type GetFlags, readRequest } from "./request.ts";

export async function runGet(
  terminal: Terminal,
  url: string | undefined,
  flags: GetFlags,
): Promise<void> {
  const request = await readRequest(url, flags, terminal);
  const stream = terminal.logStream === null ? {} : { stream: terminal.logStream };
  const env = createLazyNodeEnv({
    service: "dfget",
    log: { level: request.logLevel, format: "pretty", color: terminal.logIsRead, ...stream },
  });
  const { protocol, host, pathname } = new URL(request.file.url);
  const source = `${protocol}//${host}${pathname}`;
  const { showsProgress } = request;
  const report = createReport(terminal, { clock: env.clock, source, showsProgress });
  const signal = terminal.stopSignal();
  try {
    await runDfget(env, request, report, signal);
  } catch (error) {
    if (signal.aborted) {
      throw new CommandFailure("interrupted; run the same command again to continue", 130);
    }
    if (errorCode(error) === null) throw error;
    // The errors of a source already name the URL.
    const cause = errorMessage(error).replace(`${source} `, "the source ");
    throw new CommandFailure(`cannot download ${source}: ${cause}`);
  } finally {
    report.close();
    env.flush();
  }
  const { failed, files } = report.counts;
  if (failed > 0) {
    const remedy = "run the same command again to retry them";
    throw new CommandFailure(`${failed} of ${files} files failed; ${remedy}`);
  }
}
