// The registry's port. It opens before the registry exists, and answers 503 until it is given one.

import type { Server, ServerResponse } from "node:http";
import { type Env, ok, type Result } from "@sampan/env";
import { createAccessLog, type HttpHandler } from "@sampan/registry";
import { answerHealth, type Health } from "../admin/health.ts";
import type { Address, Config } from "../config/config.ts";
import type { CertificateReload } from "../http/certificate-reload.ts";
import { listen } from "../http/listener.ts";
import { createRegistryServer } from "../http/registry-server.ts";

export interface RegistryPort {
  /** The bound address. */
  readonly address: Address;
  readonly server: Server;
  /** Also handles the requests that workers relay. */
  readonly handler: HttpHandler;
  /** Null if TLS is off. */
  readonly certificate: CertificateReload | null;
  /** Passes all further requests to the registry. */
  serve(registry: HttpHandler): void;
  /** Stops accepting connections, and waits for in-flight requests. */
  drain(): Promise<void>;
}

const starting: HttpHandler = {
  handle: (_request, response) => sendStarting(response),
  isWorking: () => false,
};

/** The error is one line for the operator. */
export async function openRegistryPort(
  env: Env,
  config: Config,
  health: Health,
): Promise<Result<RegistryPort, string>> {
  const accessLog = config.accessLog ? createAccessLog(env) : null;
  let target = starting;
  const handler: HttpHandler = {
    handle(request, response, expectsContinue) {
      // Some probes cannot reach the admin port.
      if (answerHealth(health, request, response)) return;
      accessLog?.(request, response);
      target.handle(request, response, expectsContinue);
    },
    isWorking: (request) => target.isWorking(request),
  };
  const created = await createRegistryServer(env, handler, config);
  if (!created.ok) return created;
  const { server, certificate } = created.value;
  const listener = await listen(env, server, { address: config.listen, flag: "--listen" });
  if (!listener.ok) return listener;
  return ok({
    address: listener.value.address,
    server,
    handler,
    certificate,
    serve(registry) {
      target = registry;
    },
    drain: () => listener.value.drain(config.drainTimeout),
  });
}

function sendStarting(response: ServerResponse): void {
  const body = '{"errors":[{"code":"UNAVAILABLE","message":"the registry is starting"}]}';
  response.writeHead(503, { "content-type": "application/json", "retry-after": "1" });
  response.end(body);
}
