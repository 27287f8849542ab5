// Checks the external scanners that the system or a project has chosen.

import { type HealthCheck, type Problem, shellWord } from "@sampan/env/health";
import { ScanError } from "@sampan/scanner/model";
import { type CheckDeps, probe, withSnapshot } from "../../base/index.ts";
import { AdapterClient } from "./adapter-client.ts";
import { openTarget, unreadableCredential } from "./external-scanner.ts";
import type { Registration } from "./registration.core.ts";
import { listExternalInUse } from "./registrations.store.ts";

export const scannerUnreachable: HealthCheck<CheckDeps> = {
  name: "scanner-unreachable",
  title: "A scanner is unavailable",
  severity: "warning",
  description: "An external scanner that is the default, or a project's, fails or takes over 3 s.",
  remedy: "Start the adapter, or correct it with `sampan scanner update NAME`.",
  isLocal: true,
  intervalMs: 5 * 60_000,
  async run(deps) {
    const scanners = await withSnapshot(deps.store, listExternalInUse);
    const found = scanners.map(async (scanner): Promise<Problem[]> => {
      const fault = await probe(deps.env, () => findFault(deps, scanner));
      if (fault === null) return [];
      const name = shellWord(scanner.name);
      const message = `The scanner cannot be used: ${fault}.`;
      const remedy =
        `Start it, or run \`sampan scanner update ${name} --address URL\`. ` +
        `Test it with \`sampan scanner ping ${name}\`.`;
      return [{ object: scanner.name, message, remedy, page: "/admin/security/scanners" }];
    });
    return (await Promise.all(found)).flat();
  },
};

async function findFault({ env, store }: CheckDeps, scanner: Registration): Promise<string | null> {
  const target = await openTarget(store, scanner);
  if (target === null) return unreadableCredential(scanner);
  const client = new AdapterClient(env, target);
  try {
    await client.metadata();
    return null;
  } catch (error) {
    if (!(error instanceof ScanError)) throw error;
    // The message may quote the adapter's response, and that may quote the credential.
    return error.message.replace(/(returned \d{3}).*/s, "$1");
  } finally {
    client.close();
  }
}
