// Checks both registries, and reads all that an import needs from Harbor other than its content.

import { IoError } from "@sampan/env";
import type { ApiProject, ApiUser } from "@sampan/registry/schema";
import { type Api, ApiError, get, list } from "../api.ts";
import type { Document } from "../document/document.ts";
import type { Note } from "../entries.ts";
import { immutabilityRule } from "../kinds/immutability.ts";
import { readDocument } from "../read.ts";
import {
  type Accounts,
  checkImporter,
  type HarborDatabase,
  readAccounts,
  withSecrets,
} from "./accounts/index.ts";
import type { Report } from "./finding.ts";
import { ledgerPath } from "./ledger.ts";
import { translate } from "./translate.ts";

export interface Source {
  /** Harbor's configuration in Sampan's terms, without the users. */
  readonly document: Document;
  readonly accounts: Accounts;
  readonly harborIds: ReadonlyMap<string, number>;
  readonly isReadOnly: boolean;
  /** The addresses under which Harbor is known. */
  readonly urls: readonly string[];
}

interface SystemInfo {
  readonly harbor_version?: string;
  readonly external_url?: string;
  readonly read_only?: boolean;
}

const minorVersionMin = 8;

const refusal = (reason: string) => new IoError("refused", `cannot import: ${reason}`);

/** Throws before anything is written. Only a Sampan has a ledger, whatever its address. */
export async function checkSides(harbor: Api, sampan: Api): Promise<void> {
  if (harbor.url === sampan.url)
    throw refusal(
      `${harbor.url} is both the source and the destination; give Sampan's address with --url`,
    );
  await checkAdministrator(sampan, "Sampan");
  if ((await sampan.send("GET", ledgerPath)).status === 404)
    throw refusal(`the destination ${sampan.url} is not Sampan 0.3 or later; check --url`);
  if ((await get<SystemInfo>(sampan, "/systeminfo")).read_only)
    throw refusal("Sampan is in read-only mode");
  await checkImporter(sampan);
  // Harbor shows other users only a part of its lists, without an error.
  await checkAdministrator(harbor, "Harbor");
  if ((await harbor.send("GET", ledgerPath)).status === 200)
    throw refusal(`the source ${harbor.url} is a Sampan; give an address that reaches Harbor`);
}

async function checkAdministrator(api: Api, product: string): Promise<void> {
  const response = await api.send("GET", "/users/current");
  const { status } = response;
  const user = response.body as (ApiUser & { admin_role_in_auth?: boolean }) | null;
  if (user?.sysadmin_flag || user?.admin_role_in_auth) return;
  if (status >= 500) throw new ApiError(`${product} at ${api.url}`, response);
  if (status === 401) throw refusal(`${product} at ${api.url} rejects the user name or password`);
  const location = response.headers.get("location");
  if (location !== null)
    throw refusal(`${api.url} redirects to ${location}; use that server's address`);
  if (user === null || status === 404)
    throw refusal(`${api.url} does not serve the API of ${product}`);
  throw refusal(`the login to ${product} must be that of a user who is a system administrator`);
}

export async function readSource(
  harbor: Api,
  database: HarborDatabase | null,
  report: Report,
): Promise<Source> {
  const { harbor_version: version = "", external_url: publicUrl } = await get<SystemInfo>(
    harbor,
    "/systeminfo",
  );
  if (Number(/^v?2\.(\d+)/.exec(version)?.[1]) < minorVersionMin) {
    throw refusal(`Harbor ${version} is too old; upgrade it to 2.${minorVersionMin} or later`);
  }
  const { document: read, notes } = await readDocument(harbor);
  // These come second, so that they include all that the document refers to.
  const projects = await list<ApiProject>(harbor, "/projects?with_detail=false");
  const accounts = await readAccounts(harbor, database);
  for (const { subject, message } of notes)
    report(message.startsWith("left out") ? "missing" : "changed", subject, message);
  const robots = new Set(accounts.robots.map(({ name }) => name));
  const translated = translate(withoutUnguardedRetention(read, notes, report), robots, report);
  const { document, findings } = withSecrets(translated, accounts);
  for (const { type, subject, message } of [...accounts.findings, ...findings])
    report(type, subject, message);
  return {
    document,
    accounts,
    harborIds: new Map(projects.map(({ name, project_id }) => [name, project_id])),
    isReadOnly: read.settings?.read_only === true,
    urls: [harbor.url, publicUrl ?? harbor.url],
  };
}

/** Retention spares immutable tags, so without one of those rules it would delete more. */
function withoutUnguardedRetention(
  document: Document,
  notes: readonly Note[],
  report: Report,
): Document {
  const projects = document.projects?.map((project) => {
    const start = `${immutabilityRule.name} ${project.name}/`;
    const lacksRule = notes.some(
      ({ subject, message }) => subject.startsWith(start) && message.startsWith("left out"),
    );
    if (!lacksRule || project.retention === undefined) return project;
    report(
      "missing",
      `retention policy ${project.name}`,
      "the project's immutability rules are incomplete",
    );
    return { ...project, retention: undefined };
  });
  return { ...document, projects };
}
