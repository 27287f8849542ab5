// The startup and shutdown shared by `sampan up` and `sampan serve registry`: resolves the
// settings, creates the Env and runs the registry role.

import type { NodeEnv } from "@sampan/env/node";
import {
  type Config,
  limitHeap,
  planMemory,
  readRegistrySecrets,
  trimOnGrowth,
  withMemoryBudget,
} from "@sampan/server/config";
import type { RegistryReady } from "@sampan/server/roles/registry";
import { CommandFailure } from "../failure.ts";
import type { Terminal } from "../terminal.ts";
import { readVersion } from "../version.ts";
import { dataPath } from "./data-path.ts";
import { resolveSettings, type SettingsOptions } from "./settings-options.ts";

export interface RegistryProcessOptions {
  /** Also runs a supernode for P2P distribution, as `sampan up` does. */
  readonly withSupernode: boolean;
  /** Called once, on the first start. `dataDirectory` is null for the default directory. */
  showPassword(password: string, dataDirectory: string | null): void;
  /** Called when the server accepts requests. */
  showReady(ready: RegistryReady, config: Config): void;
}

/** Runs the registry until the process is told to stop. */
export async function runRegistryProcess(
  terminal: Terminal,
  options: SettingsOptions,
  hooks: RegistryProcessOptions,
): Promise<void> {
  const { config: given, warnings } = await resolveSettings(terminal, options);
  const withSecrets = await readRegistrySecrets(given);
  if (!withSecrets.ok) throw new CommandFailure(withSecrets.error, 2);
  const { config } = withSecrets.value;
  limitHeap(planMemory(config));
  const env = withMemoryBudget(
    await createProcessEnv(terminal, config, "registry"),
    config.workers,
  );
  for (const warning of [...warnings, ...withSecrets.value.warnings]) env.log.warn(warning);

  let reload = (): void => undefined;
  const hasCertificate = config.tlsCertificate !== null;
  const onHangUp = (): void => {
    if (hasCertificate) reload();
    else
      env.log.info(
        "ignoring SIGHUP: there is no tlsCertificate to reload; send SIGTERM to stop the server",
      );
  };
  const { runRegistry, trimAllocator } = await import("@sampan/server/roles/registry");
  const ended = await runRegistry(
    env,
    {
      config,
      data: dataPath(config.data, terminal.environment),
      version: readVersion(),
      withSupernode: hooks.withSupernode,
      showPassword: (password) => hooks.showPassword(password, config.data),
      showReady: (ready) => {
        hooks.showReady(ready, config);
        trimOnGrowth(() => void trimAllocator());
        terminal
          .releaseMemory?.()
          .then(trimAllocator)
          .catch((error: unknown) => {
            env.log.debug("cannot release the memory used during startup", { error });
          });
      },
      onReload: (listener) => {
        reload = listener;
      },
    },
    // On a terminal and without a certificate, SIGHUP means that the terminal closed, so stop.
    terminal.stopSignal(terminal.logIsRead && !hasCertificate ? null : onHangUp),
  );
  await env.tracer?.close();
  if (ended.ok) env.log.info("stopped");
  env.flush();
  if (!ended.ok) throw new CommandFailure(ended.error);
}

/** Creates the Env of a server process and logs uncaught errors. `service` labels the log lines. */
export async function createProcessEnv(
  terminal: Terminal,
  config: Pick<Config, "logFormat" | "logLevel">,
  service: string,
): Promise<NodeEnv> {
  const { createNodeEnv } = await import("@sampan/env/node");
  const { logFormat, logLevel } = config;
  const format = logFormat === "auto" ? (terminal.logIsRead ? "pretty" : "json") : logFormat;
  const env = createNodeEnv({
    service,
    // An agent idles on every node, so it samples event-loop lag less often.
    processMetrics: { lagLookMs: service === "agent" ? 200 : 10 },
    log: {
      level: logLevel,
      format,
      color: terminal.logIsRead,
      ...(terminal.logStream === null ? {} : { stream: terminal.logStream }),
    },
  });
  terminal.onCrash((error) => {
    env.log.error("exiting because of an uncaught error", { error });
    env.flush();
  });
  if (!tracedServices.includes(service)) return env;
  const { withTracing } = await import("@sampan/server/tracing");
  return withTracing(env, { service, version: readVersion() });
}

const tracedServices = ["registry", "supernode", "agent"];
