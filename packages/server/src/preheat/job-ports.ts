// Opens the ports of the job API: a private one on loopback for `sampan preheat` on this machine,
// and the one of `preheatListen` if that is set.

import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { type Env, errorMessage, IoError, type Result } from "@sampan/env";
import type { History } from "@sampan/env/history";
import type { ClusterSync } from "@sampan/p2p/identity";
import type { BlockFeed, Preheater } from "@sampan/p2p/supernode";
import type { RollOutSource } from "@sampan/registry";
import type { Closers } from "../closers.ts";
import { type Config, formatAddress, isLoopback, localUrl, schemeOf } from "../config/config.ts";
import { followOptionalToken, followToken } from "../config/secret-file.ts";
import { createCertificateReload } from "../http/certificate-reload.ts";
import { readKeyPair } from "../http/key-pair.ts";
import { type ListenOptions, listen } from "../http/listener.ts";
import { type PreheatAccess, removeLocalAccess, saveLocalAccess } from "./local-access.ts";
import type { Members } from "./node-api.ts";

export interface JobPortsDeps {
  readonly config: Config;
  readonly dataDirectory: string;
  readonly preheater: Preheater;
  readonly keys: Pick<ClusterSync, "rotate">;
  readonly members: Members;
  readonly blocks: BlockFeed;
  readonly report: () => object;
  readonly rollOuts: RollOutSource;
  readonly history: Pick<History, "read">;
}

const connectionsMax = 256;
const timeouts = { requestTimeout: 30_000, headersTimeout: 10_000 };
/** Requests to these ports are short. */
const drainMs = 1_000;

/**
 * Returns the private port, or null if it cannot be opened. Registers its resources with `closers`.
 * Throws an IoError if `preheatListen` cannot be served.
 */
export async function openJobPorts(
  env: Env,
  deps: JobPortsDeps,
  closers: Closers,
): Promise<PreheatAccess | null> {
  const { config, dataDirectory, preheater, report } = deps;
  // Harbor and build jobs hold the preheat token too, and a revocation locks nodes out.
  const keys = config.preheatManagesKeys ? deps.keys : null;
  const handlerFor = (
    readToken: () => Promise<string>,
    managesNodes: boolean,
    readControlToken?: () => Promise<string>,
  ): RequestListener => {
    const nodes = { ...deps.members, dataDirectory, isAllowed: managesNodes };
    return (request, response) => {
      Promise.all([import("./job-api.ts"), readToken(), readControlToken?.()])
        .then(([{ serveJobApi }, token, controlToken]) =>
          serveJobApi(
            {
              blocks: deps.blocks,
              history: deps.history,
              keys,
              nodes,
              preheater,
              rollOuts: deps.rollOuts,
              token,
              controlToken,
              report,
            },
            request,
            response,
          ),
        )
        .catch((error: unknown) => {
          env.log.warn("a request to the job API failed", { reason: errorMessage(error) });
          response.destroy();
        });
    };
  };
  const open = async (server: Server, options: ListenOptions) => {
    server.maxConnections = connectionsMax;
    const listener = orThrow(await listen(env, server, options));
    closers.add("preheat port", () => listener.drain(drainMs));
    return listener.address;
  };

  const flag = "--preheat-listen";
  let local: PreheatAccess | null = null;
  try {
    const token = Buffer.from(env.random.bytes(32)).toString("base64url");
    const address = { host: "127.0.0.1", port: 0 };
    const bound = await open(
      createServer(
        timeouts,
        // A user who can read this token can also read and change the cluster's keys.
        handlerFor(async () => token, true),
      ),
      { address, flag },
    );
    local = { url: localUrl(bound), token };
    await saveLocalAccess(dataDirectory, local);
    closers.add("preheat access file", () => removeLocalAccess(dataDirectory));
  } catch (error) {
    // The supernode can still serve pulls, for example on a full disk.
    env.log.warn("sampan preheat will need --supernode", { reason: errorMessage(error) });
  }

  if (config.preheatListen === null) return local;
  const token = await followToken(env, config, "preheatToken");
  if (!token.ok) throw new IoError("config", token.error);
  const control = await followOptionalToken(env, config, "controlToken");
  if (!control.ok) throw new IoError("config", control.error);
  const handler = handlerFor(token.value, config.preheatManagesNodes, control.value);
  const server = await createPublicServer(env, { config, handler }, closers);
  const bound = await open(server, { address: config.preheatListen, flag });
  env.log.info("the preheat port is open", { preheat: localUrl(bound, schemeOf(config)) });
  if (schemeOf(config) === "http" && !isLoopback(bound.host) && !config.insecureListen) {
    env.log.warn(
      `${formatAddress(bound)} serves plain HTTP, so the preheat token and registry credentials ` +
        "are not encrypted; set --tls-certificate and --tls-key, or --insecure-listen",
    );
  }
  return local;
}

async function createPublicServer(
  env: Env,
  { config, handler }: { readonly config: Config; readonly handler: RequestListener },
  closers: Closers,
): Promise<Server> {
  const { tlsCertificate: certificate, tlsKey: key } = config;
  if (certificate === null || key === null) return createServer(timeouts, handler);
  const files = { certificate, key };
  const pair = orThrow(await readKeyPair(files));
  const server = createTlsServer({ ...timeouts, cert: pair.certificate, key: pair.key }, handler);
  const reload = createCertificateReload(env, {
    files,
    pair,
    replace: (next) => server.setSecureContext({ cert: next.certificate, key: next.key }),
  });
  const stopping = new AbortController();
  const reloading = reload.run(stopping.signal);
  closers.add("preheat certificate reload", async () => {
    stopping.abort();
    await reloading;
  });
  return server;
}

function orThrow<Value>(result: Result<Value, string>): Value {
  if (result.ok) return result.value;
  throw new IoError("listen", result.error);
}
