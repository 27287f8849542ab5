// Runs a project's scans on its registered adapter, which pulls the image from this registry.

import { type Env, err, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { ScanError } from "@sampan/scanner/model";
import { createScannerCredentials, openSecret } from "../../access/index.ts";
import type { ExternalScanner, SelectScanner } from "../scanning/scan-services.ts";
import { AdapterClient, withDeadline } from "./adapter-client.ts";
import { parseReport, reportTypeFor } from "./adapter-messages.ts";
import { type AdapterTarget, isBuiltIn, type Registration } from "./registration.core.ts";
import { findProjectScanner } from "./registrations.store.ts";

/** The time limit of a scan, as in Harbor. The pull credential expires with it. */
export const scanMsMax = 30 * 60_000;

/** The metadata property with which an adapter asks for `Bearer` in place of `Basic`. */
const authorizationProperty = "harbor.scanner-adapter/registry-authorization-type";

/** Returns null if the credential cannot be decrypted. */
export async function openTarget(
  store: Store,
  { url, auth, skipCertVerify, sealedCredential: sealed }: Registration,
): Promise<AdapterTarget | null> {
  const credential = sealed === null ? "" : await openSecret(store, { sealed, address: url });
  return credential === null ? null : { url, auth, credential, skipCertVerify };
}

export function unreadableCredential({ name }: Registration): string {
  return `the access credential of scanner ${name} cannot be decrypted; set it again`;
}

export function createSelectScanner(
  env: Env,
  deps: { readonly store: Store },
  options: { readonly externalUrl?: string | null },
): SelectScanner {
  const credentials = createScannerCredentials(env, deps);

  function scannerAt(target: AdapterTarget, registration: Registration): ExternalScanner {
    const { name } = registration;
    const url = new URL(options.externalUrl ?? registration.registryUrl).origin;
    return {
      async scan({ repository, digest, mediaType }, { log }, signal) {
        const client = new AdapterClient(env, target);
        const limit = { ms: scanMsMax, what: "the report was not ready", signal };
        try {
          return await withDeadline(env, limit, async (until) => {
            const metadata = await client.metadata(until);
            const reportType = reportTypeFor(metadata, mediaType);
            if (reportType === null) throw new ScanError(`the adapter cannot scan ${mediaType}`);
            const issued = await credentials.issue(repository, scanMsMax / 1_000);
            if (!issued.ok) throw new ScanError("cannot issue a pull credential; scan again");
            const { basic, bearer } = issued.value;
            const wantsBearer = metadata.properties[authorizationProperty] === "Bearer";
            const request = {
              registry: { url, authorization: wantsBearer ? bearer : basic },
              artifact: { repository, digest, mime_type: mediaType },
            };
            log.info(`asking scanner ${name} to pull ${repository}@${digest} from ${url}`);
            const id = await client.submit(request, reportType, until);
            log.info(`waiting for the report of scan ${id}`);
            const findings = parseReport(await client.report(id, reportType, until), digest);
            return { scanner: metadata.scanner, findings };
          });
        } catch (error) {
          if (!(error instanceof ScanError)) throw error;
          throw new ScanError(`scanner ${name} failed: ${error.message}`);
        } finally {
          client.close();
        }
      },
    };
  }

  return async (reader, project) => {
    const registration = await findProjectScanner(reader, project);
    if (isBuiltIn(registration)) return ok(null);
    if (registration.disabled) return err(`scanner ${registration.name} is disabled`);
    const target = await openTarget(deps.store, registration);
    if (target === null) return err(unreadableCredential(registration));
    return ok(scannerAt(target, registration));
  };
}
