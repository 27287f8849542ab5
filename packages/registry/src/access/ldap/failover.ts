// Runs an operation on the first of the directory's servers that can complete it.

import type { Env } from "@sampan/env";
import { withConnection } from "./connection.ts";
import { Directory } from "./directory.ts";
import {
  DirectoryError,
  type LdapSettings,
  SearchAccountError,
  SettingsError,
} from "./settings.core.ts";

/** An operation may take this many times the timeout of one request, and one more for each further server. */
const operationTimeouts = 4;

/** The state that the operations of one process share. */
export interface Failover {
  /** The URL of the server that operations try first. It changes only when that server fails. */
  preferred: string;
}

/**
 * Connects, binds as the search account and runs `body`. If a server fails, `body` starts again on the
 * next one, so a result never combines the answers of two servers. Throws DirectoryError.
 */
export async function withDirectory<T>(
  env: Env,
  { settings, failover }: { readonly settings: LdapSettings; readonly failover: Failover },
  body: (directory: Directory) => Promise<T>,
): Promise<T> {
  const { urls, timeoutMs } = settings;
  const endMs = env.clock.monotonic() + timeoutMs * (operationTimeouts + urls.length - 1);
  const untried = new Set(urls);
  const causes: string[] = [];
  for (;;) {
    // A concurrent operation may have found a working server in the meantime.
    const url = [...untried].find(({ href }) => href === failover.preferred) ?? [...untried][0];
    const leftMs = Math.min(endMs - env.clock.monotonic(), timeoutMs * operationTimeouts);
    if (url === undefined || leftMs <= 0) throw new DirectoryError(causes.join("; "));
    untried.delete(url);
    const server = {
      ...settings,
      url,
      timeoutMs: Math.min(timeoutMs, leftMs),
      operationMs: leftMs,
    };
    let directory: Directory | undefined;
    try {
      return await withConnection(env, server, async (connection) => {
        directory = new Directory(env, settings, connection);
        await directory.bindSearchAccount();
        return body(directory);
      });
    } catch (error) {
      if (!(error instanceof DirectoryError) || error instanceof SettingsError) throw error;
      if (urls.length === 1 || error instanceof SearchAccountError) throw error;
      preferNext(env, failover, { urls, failed: url, reason: error.message });
      if (directory?.mayHaveCountedGuess) throw error;
      causes.push(error.message);
    }
  }
}

function preferNext(
  env: Env,
  failover: Failover,
  { urls, failed, reason }: { urls: readonly URL[]; failed: URL; reason: string },
): void {
  const current = urls.find(({ href }) => href === failover.preferred) ?? urls[0];
  if (current !== failed) return;
  failover.preferred = urls[(urls.indexOf(failed) + 1) % urls.length]?.href ?? "";
  env.log.warn("LDAP server failed; failing over", { reason, next: failover.preferred });
}
