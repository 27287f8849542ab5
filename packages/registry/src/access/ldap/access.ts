// Opens the directory for one operation. It loads the LDAP client on first use, and limits the number
// of connections, so that a server that hangs cannot use up this process's sockets.

import { type Env, err, ok, type Result } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import type { Configuration } from "../../base/index.ts";
import { readConfigurationSecret } from "../keys/configuration-secrets.ts";
import type { Directory } from "./directory.ts";
import type { Failover } from "./failover.ts";
import { DirectoryError, settingsOf } from "./settings.core.ts";

const connectionsMax = 32;
/** An operation fails if this many are waiting, or if it has waited for `ldap_timeout` per server. */
const waitingMax = 512;

/**
 * Without `searchPassword`, it uses the one that is stored for the configuration's URL. `body` may run
 * once for each server.
 */
export type UseDirectory = <T>(
  configuration: Configuration,
  body: (directory: Directory) => Promise<T>,
  searchPassword?: string,
) => Promise<Result<T, DirectoryError>>;

export function createUseDirectory(env: Env, { store }: { readonly store: Store }): UseDirectory {
  const busy = () => new DirectoryError("too many requests are waiting for the LDAP server");
  const connections = new Semaphore(connectionsMax, { queue: { max: waitingMax, error: busy } });
  const failover: Failover = { preferred: "" };
  return async (configuration, body, searchPassword) => {
    const password =
      searchPassword ??
      (await readConfigurationSecret(store, configuration, "ldap_search_password"));
    try {
      const settings = settingsOf(configuration, password);
      const { withDirectory } = await import("./failover.ts");
      const latestStart = env.clock.monotonic() + settings.timeoutMs * settings.urls.length;
      return await connections.run(1, async () =>
        env.clock.monotonic() > latestStart
          ? err(busy())
          : ok(await withDirectory(env, { settings, failover }, body)),
      );
    } catch (error) {
      if (error instanceof DirectoryError) return err(error);
      throw error;
    }
  };
}
