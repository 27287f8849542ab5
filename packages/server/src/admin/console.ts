// Loads the pages of a lone supernode, PD or store on their first request.

import type { IncomingMessage, ServerResponse } from "node:http";
import type { Env } from "@sampan/env";
import type { ConsoleDeps } from "@sampan/registry/console";

type Handler = (request: IncomingMessage, response: ServerResponse) => void;

/** Returns null while the process is still starting. */
export type LoadConsole = () => Promise<Handler | null>;

/** `describe` returns null until the process can serve the pages. It should import its sources lazily. */
export function consoleOnDemand(
  env: Env,
  describe: () => Promise<ConsoleDeps> | null,
): LoadConsole {
  let loading: Promise<Handler> | null = null;
  async function load(deps: Promise<ConsoleDeps>): Promise<Handler> {
    try {
      const [{ createConsole }, { portalDirectory }, described] = await Promise.all([
        import("@sampan/registry/console"),
        import("@sampan/portal/files"),
        deps,
      ]);
      return await createConsole(env, described, portalDirectory);
    } catch (error) {
      loading = null;
      throw error;
    }
  }
  return async () => {
    if (loading !== null) return loading;
    const deps = describe();
    loading = deps && load(deps);
    return loading;
  };
}

/** Other clients get the debug page at `/`, and the list of paths for an unknown one. */
export function isForConsole(path: string, { headers }: IncomingMessage): boolean {
  if (path.startsWith("/api/v2.0/") || path.startsWith("/assets/")) return true;
  return /^\/($|admin($|\/))/.test(path) && (headers.accept ?? "").includes("text/html");
}
