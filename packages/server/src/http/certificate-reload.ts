// Reloads the TLS certificate while the server runs. If the new pair is invalid, the old one stays in
// use.

import type { Env, Result } from "@sampan/env";
import { Reloadable } from "@sampan/env/async";
import type { KeyPair } from "@sampan/registry";
import { watchFiles } from "../file-watch.ts";
import { type KeyPairFiles, readKeyPair, urlForCertificate, warningOf } from "./key-pair.ts";

export interface CertificateReload {
  /** Returns the origin `url` with a host that the current certificate is valid for. */
  urlFor(url: string): string;
  /** Returns the certificate that is in use, and the file that it came from. */
  served(): { readonly pem: string; readonly path: string };
  /** Reads the files now. */
  reload(): Promise<void>;
  /** Reads the files whenever they change, until the signal is aborted. */
  run(signal: AbortSignal): Promise<void>;
}

export interface CertificateReloadDeps {
  /** Installs a pair. Throws and changes nothing if the pair is unusable. */
  readonly replace: (pair: KeyPair) => void;
  readonly files: KeyPairFiles;
  /** The pair that is in use at the start. */
  readonly pair: KeyPair;
}

export function createCertificateReload(env: Env, deps: CertificateReloadDeps): CertificateReload {
  const { files, pair, replace } = deps;
  const credential = reloadablePair(env, { first: pair, read: () => readKeyPair(files), replace });
  const paths = [files.certificate, files.key];
  return {
    urlFor: (url) => urlForCertificate(credential.current, url),
    served: () => ({ pem: credential.current.certificate, path: files.certificate }),
    reload: async () => void (await credential.latest()),
    run: (signal) => watchFiles(env, { paths, credential }, signal),
  };
}

/** Warns if a new certificate has expired or is about to. */
export function reloadablePair<Pair extends KeyPair>(
  env: Env,
  source: { first: Pair; read(): Promise<Result<Pair, string>>; replace(pair: Pair): void },
): Reloadable<Pair> {
  return new Reloadable<Pair>(env, {
    ...source,
    noun: "TLS certificate",
    replace(pair) {
      source.replace(pair);
      const warning = warningOf(pair, env.clock.now());
      if (warning !== null) env.log.warn(warning);
    },
  });
}
