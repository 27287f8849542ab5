// Loads and reloads the TLS certificates of the store's and PD's ports.

import { type Env, ok, type Result } from "@sampan/env";
import type { Reloadable } from "@sampan/env/async";
import type { RpcServer, ServerIdentity } from "@sampan/kv/rpc";
import type { TlsIdentity } from "@sampan/kv/rpc/client";
import type { KvConfig } from "../config/kv-config.ts";
import { watchFiles } from "../file-watch.ts";
import { reloadablePair } from "../http/certificate-reload.ts";
import { type KeyPairFiles, readAuthorities, readKeyPair, warningOf } from "../http/key-pair.ts";

interface IdentityFiles extends KeyPairFiles {
  readonly authorities: string | null;
}

/**
 * The certificate that all ports of the process present, and the CAs that they require of clients.
 */
export class KvIdentity {
  readonly #env: Env;
  readonly #files: IdentityFiles;
  readonly #servers: Pick<RpcServer, "replaceIdentity">[] = [];
  readonly #identity: Reloadable<ServerIdentity>;
  #asClient: TlsIdentity;

  constructor(env: Env, files: IdentityFiles, first: ServerIdentity) {
    this.#env = env;
    this.#files = files;
    this.#asClient = clientSideOf(first);
    this.#identity = reloadablePair(env, {
      first,
      read: () => readFiles(files),
      replace: (identity) => {
        for (const server of this.#servers) server.replaceIdentity(identity);
        this.#asClient = clientSideOf(identity);
      },
    });
  }

  /** The most recently loaded identity. */
  get current(): ServerIdentity {
    return this.#identity.current;
  }

  /** Returns the client side of mutual TLS, which uses the same certificate as the server side. */
  readonly asClient = (): TlsIdentity => this.#asClient;

  /** Registers a server to receive reloaded certificates. */
  renews(server: Pick<RpcServer, "replaceIdentity">): void {
    this.#servers.push(server);
  }

  run(signal: AbortSignal): Promise<void> {
    const { certificate, key, authorities } = this.#files;
    const paths = [certificate, key, authorities];
    return watchFiles(this.#env, { paths, credential: this.#identity }, signal);
  }
}

/** Returns null if TLS is off. The error is one line for the operator. */
export async function readIdentity(
  env: Env,
  { tlsCertificate, tlsKey, tlsCa }: Pick<KvConfig, "tlsCertificate" | "tlsKey" | "tlsCa">,
): Promise<Result<KvIdentity | null, string>> {
  if (tlsCertificate === null || tlsKey === null) return ok(null);
  const files = { certificate: tlsCertificate, key: tlsKey, authorities: tlsCa };
  const identity = await readFiles(files);
  if (!identity.ok) return identity;
  const warning = warningOf(identity.value, env.clock.now());
  if (warning !== null) env.log.warn(warning);
  return ok(new KvIdentity(env, files, identity.value));
}

async function readFiles(files: IdentityFiles): Promise<Result<ServerIdentity, string>> {
  const pair = await readKeyPair(files);
  if (!pair.ok) return pair;
  const cas = files.authorities === null ? ok(null) : await readAuthorities(files.authorities);
  return cas.ok ? ok({ ...pair.value, clientAuthorities: cas.value }) : cas;
}

function clientSideOf({ certificate, key, clientAuthorities }: ServerIdentity): TlsIdentity {
  const own = { certificate: Buffer.from(certificate), key: Buffer.from(key) };
  return clientAuthorities === null
    ? { own }
    : { own, authorities: Buffer.from(clientAuthorities) };
}
