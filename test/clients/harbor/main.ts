// `npm run clients -- harbor`: tests Sampan with a running Harbor.

import type { Check } from "../client.ts";
import { runStages } from "../stages.ts";
import { accountChecks } from "./accounts.ts";
import { agentChecks } from "./agents.ts";
import { contentChecks } from "./content.ts";
import { differentialChecks } from "./differential/checks.ts";
import { documentChecks } from "./document.ts";
import { importChecks } from "./import.ts";
import { optionChecks } from "./options.ts";
import { replicationChecks } from "./replication.ts";
import { connectHarbor, type Site } from "./servers.ts";
import { terraformChecks } from "./terraform.ts";
import { wayBackChecks } from "./way-back.ts";

type Part = readonly [summary: string, prepare: (site: Site) => Promise<readonly Check[]>];

const parts: Readonly<Record<string, Part>> = {
  // The parts run in this order.
  differential: [
    "compares the API's responses; HARBOR_RECORD=1 saves Harbor's",
    differentialChecks,
  ],
  accounts: ["import local, LDAP and OIDC accounts; needs a Harbor without users", accountChecks],
  import: ["sampan import harbor, from a dry run to the cut-over", importChecks],
  terraform: ["a Terraform state made against Harbor fits the imported Sampan", terraformChecks],
  "way-back": ["import, retention in Harbor, the cut-over and the way back", wayBackChecks],
  content: ["the import of artifacts, with their times and labels", contentChecks],
  document: ["export Harbor's configuration, and apply it to Sampan", documentChecks],
  replication: ["replication and proxy caches in both directions", replicationChecks],
  agents: ["skopeo pulls a private image from Harbor through agents", agentChecks],
  options: ["inherited accessories and audit settings, on both", optionChecks],
};

const usage = `usage: HARBOR_URL=URL HARBOR_PASSWORD=PASSWORD npm run clients -- harbor [PART…]

Use a disposable Harbor: the suite changes its settings, and leaves users, projects and rules in it.
Harbor must be able to connect to this machine's loopback address. By default all parts run.

${Object.entries(parts)
  .map(([name, [summary]]) => `  ${name.padEnd(24)}${summary}`)
  .join("\n")}

  HARBOR_URL              Harbor's address; without it, the suite is skipped
  HARBOR_PASSWORD         the password of admin
  HARBOR_ARTIFACTS        the number of artifacts for the part import (default: 2000)
  HARBOR_RECORD           if set, the parts record the replies that npm test replays
  HARBOR_DATABASE         the URL of Harbor's PostgreSQL database, for the parts accounts and import
  HARBOR_SECRET_KEY_FILE  the file with Harbor's secret key, for the same parts
  TOFU                    the program of OpenTofu, for the part terraform
  HARBOR_PROVIDER         the program terraform-provider-harbor, for the same part`;

process.exitCode = await main(process.argv.slice(2));

async function main(names: readonly string[]): Promise<number> {
  if (names.includes("--help")) {
    console.log(usage);
    return 0;
  }
  const unknown = names.find((name) => !Object.hasOwn(parts, name));
  if (unknown !== undefined) return usageError(`there is no part ${unknown}`);
  const chosen = Object.entries(parts).filter(([name]) => !names.length || names.includes(name));
  const { HARBOR_URL: url, HARBOR_PASSWORD: password } = process.env;
  if (!url) {
    console.log(`skip Harbor: HARBOR_URL is not set\n0 passed, 0 failed, ${chosen.length} skipped`);
    return 0;
  }
  if (!URL.canParse(url)) return usageError("HARBOR_URL is not a URL");
  if (!password) return usageError("HARBOR_PASSWORD is not set");
  const { origin } = new URL(url);
  console.log(`This suite writes to the Harbor at ${origin}.`);
  return runStages(
    chosen.map(([name, [, prepare]]) => ({
      subject: `Harbor (${name})`,
      prepare: async (workspace) =>
        prepare({ ...workspace, harbor: await connectHarbor(origin, password) }),
    })),
  );
}

function usageError(message: string): number {
  console.error(`${message}\n${usage}`);
  return 2;
}
