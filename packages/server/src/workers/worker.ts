// A worker of a registry. To the stores it is one more registry, which serves only pulls and runs no
// jobs. The main process has prepared the data directory and the records before it starts one.

import type { Server } from "node:net";
import { err, ok, type Result } from "@sampan/env";
import type { NodeEnv } from "@sampan/env/node";
import {
  createAccessLog,
  createRegistry,
  type HttpHandler,
  type RequestOutcomes,
  scaleCaches,
} from "@sampan/registry";
import { Closers } from "../closers.ts";
import { planMemory } from "../config/memory.ts";
import { listenOn } from "../http/listener.ts";
import { createRegistryServer } from "../http/registry-server.ts";
import { createBackground, createLife, untilAborted } from "../roles/life.ts";
import { registryOptions } from "../roles/registry-options.ts";
import { withoutRepeatedWarnings } from "../roles/repeated-warnings.ts";
import { openBlobStore } from "../storage/blob-store.ts";
import { openMasterKeys } from "../storage/master-keys.ts";
import { openRecords } from "../storage/open-records.ts";
import type { WorkerStart } from "./messages.ts";
import { createRelay, isPull } from "./relay.ts";

export interface WorkerRole extends WorkerStart {
  readonly outcomes: RequestOutcomes;
  /** Asks for the listening socket. It already accepts connections, so `use` must take it at once. */
  readonly requestSocket: (use: (socket: Server) => void) => void;
  readonly showReady: () => void;
  /** Registers the function that reloads the TLS certificate. */
  readonly onReload: (reload: () => void) => void;
}

/** Runs until the signal is aborted or a background task fails. The error is one line. */
export async function runWorker(
  env: NodeEnv,
  role: WorkerRole,
  stop: AbortSignal,
): Promise<Result<null, string>> {
  const { version } = role;
  // The main process has used the code, which works only once.
  const config = { ...role.config, blobsTakeOver: null };
  const failed = new AbortController();
  const signal = AbortSignal.any([stop, failed.signal]);
  const closers = new Closers(env.log);
  try {
    const path = role.dataDirectory;
    const data = { path, version, create: "nothing", isHeldByParent: true } as const;
    const records = await openRecords(env, { data, config, signal, retriesCalls: true });
    if (!records.ok) return records;
    closers.add("store", () => records.value.close());
    const { directory, store } = records.value;
    const masterKeys = await openMasterKeys(env, store, config);
    if (!masterKeys.ok) return masterKeys;
    const opened = await openBlobStore(env, { records: records.value, config, signal });
    if (!opened.ok) return opened;
    closers.add("blobs", async () => opened.value.close());
    records.value.stopRetrying();
    const { blobs, watch } = opened.value;
    const instance = `${records.value.instance}/${role.worker}`;
    const options = registryOptions({ config, version }, { directory, instance }, role.worker);
    scaleCaches(planMemory(config).cacheFactor);
    const deps = { store, blobs, masterKeys: masterKeys.value, outcomes: role.outcomes };
    const registry = createRegistry(withoutRepeatedWarnings(env), deps, options);
    closers.add("registry", () => registry.close());

    const handler = pullsOrRelay(env, registry, role);
    const front = await createRegistryServer(env, handler, config);
    if (!front.ok) return front;
    const { server, certificate } = front.value;
    const background = createBackground(env, createLife(store));
    closers.add("background tasks", () => background.stop());
    const start = (name: string, loop: (until: AbortSignal) => Promise<void>): void =>
      background.start(name, (until) =>
        loop(until).catch((error: unknown) => {
          failed.abort(`${name} failed`);
          throw error;
        }),
      );
    start("MVCC garbage collection", (until) => store.run(until));
    start("recording of pulls", (until) => registry.runForPulls(until));
    if (watch !== null) start("blob store claim check", watch);
    if (certificate !== null) {
      start("TLS certificate reload", (until) => certificate.run(until));
      role.onReload(() => void certificate.reload());
    }

    role.requestSocket((socket) => {
      if (signal.aborted) return void socket.close();
      const { drain } = listenOn(env, server, socket);
      closers.add("registry port", () => drain(config.drainTimeout));
      role.showReady();
    });
    await untilAborted(signal);
    return stop.aborted ? ok(null) : err(String(failed.signal.reason));
  } finally {
    await closers.close();
  }
}

/** The main process writes the access log of the requests that are relayed to it. */
function pullsOrRelay(env: NodeEnv, registry: HttpHandler, role: WorkerRole): HttpHandler {
  const relay = createRelay(env, role.relay);
  const accessLog = role.config.accessLog ? createAccessLog(env) : null;
  return {
    handle(request, response, expectsContinue) {
      if (!isPull(request)) return relay.handle(request, response, expectsContinue);
      accessLog?.(request, response);
      registry.handle(request, response, expectsContinue);
    },
    isWorking: (request) => relay.isWorking(request) ?? registry.isWorking(request),
  };
}
