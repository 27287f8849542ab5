// How the API presents scanners: the list, one registration with its health, and the metadata.

import { err, ok, type Result } from "@sampan/env";
import { mediaTypes } from "@sampan/oci/model";
import { ScanError } from "@sampan/scanner/model";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  commitFailed,
  comparatorOf,
  containsIgnoringCase,
  failed,
  type ListReply,
  matches,
  pagedReply,
  pageOf,
  pageQuery,
  parseFilter,
  read,
  reply,
} from "../../access/index.ts";
import {
  type ApiScanner,
  type ApiScannerMetadata,
  isoTime,
  reportMediaTypes,
} from "../../base/index.ts";
import { AdapterClient } from "./adapter-client.ts";
import { openTarget, unreadableCredential } from "./external-scanner.ts";
import { type AdapterTarget, builtIn, isBuiltIn, type Registration } from "./registration.core.ts";
import { findShownDefault, listRegistrations, type ScannerOutcome } from "./registrations.store.ts";

const word = { type: "string", maxLength: 1024 } as const;

/** `name`, `description` and `url` match a part, and `ex_name` and `ex_url` the whole value. */
export const scannerListQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: {
    ...pageQuery,
    name: word,
    description: word,
    url: word,
    ex_name: word,
    ex_url: word,
  },
} as const;

const sortFields = {
  name: (scanner: Registration) => scanner.name,
  url: (scanner: Registration) => scanner.url,
  create_time: (scanner: Registration) => scanner.createdMs,
  creation_time: (scanner: Registration) => scanner.createdMs,
  update_time: (scanner: Registration) => scanner.updatedMs,
};
const filterFields = [...Object.keys(sortFields), "uuid", "description", "disabled", "is_default"];

export async function listScanners(
  context: Context,
  { query, url: requestUrl }: ApiRequest<unknown, XStatic<typeof scannerListQuery>>,
): Promise<ListReply<ApiScanner>> {
  const filter = parseFilter(query.q, filterFields);
  if (!filter.ok) return failed("bad-request", filter.error);
  const [all, fallback] = await read(context, (reader) =>
    Promise.all([listRegistrations(reader), findShownDefault(reader)]),
  );
  const found = all.filter((scanner) => {
    const { uuid, name, sentUrl: url = scanner.url, description, disabled } = scanner;
    const times = { create_time: scanner.createdMs, update_time: scanner.updatedMs };
    const fields = { uuid, name, url, description, disabled, is_default: uuid === fallback?.uuid };
    return (
      containsIgnoringCase(name, query.name ?? "") &&
      containsIgnoringCase(description, query.description ?? "") &&
      containsIgnoringCase(url, query.url ?? "") &&
      name === (query.ex_name || name) &&
      url === (query.ex_url || url) &&
      matches(filter.value, { ...fields, ...times, creation_time: scanner.createdMs })
    );
  });
  found.sort(comparatorOf(query.sort, sortFields, "create_time"));
  const body = pageOf(found, query).map((scanner) => ({
    ...apiScanner(scanner, fallback),
    ...(isBuiltIn(scanner) ? healthOf(ok(builtInMetadata(context))) : {}),
  }));
  return pagedReply(requestUrl, query, { total: found.length, body });
}

/** Contacts the adapter to report its health. */
export async function showScanner(
  context: Context,
  scanner: Registration,
  more: { readonly sampan_chosen?: boolean } = {},
): Promise<ApiReply<ApiScanner>> {
  const fallback = await read(context, findShownDefault);
  const health = scanner.disabled ? {} : healthOf(await metadataOf(context, scanner));
  return reply(200, { ...apiScanner(scanner, fallback), ...health, ...more });
}

export function apiScanner(scanner: Registration, fallback: Registration | null): ApiScanner {
  const { uuid, name, description, sentUrl: url = scanner.url, auth, disabled } = scanner;
  const times = {
    create_time: isoTime(scanner.createdMs),
    update_time: isoTime(scanner.updatedMs),
  };
  return {
    uuid,
    name,
    description,
    url,
    auth,
    access_credential: "",
    disabled,
    is_default: uuid === fallback?.uuid,
    skip_certVerify: scanner.skipCertVerify,
    use_internal_addr: false,
    ...(isBuiltIn(scanner) ? {} : times),
    // The built-in scanner generates the SBOMs of every project.
    capabilities: { support_vulnerability: true, support_sbom: true },
  };
}

function healthOf(metadata: Result<ApiScannerMetadata, string>): Partial<ApiScanner> {
  if (!metadata.ok) return { health: "unhealthy" };
  const { name, vendor, version } = metadata.value.scanner;
  return { health: "healthy", adapter: name, vendor, version };
}

/** Returns the reason if the adapter is unhealthy. */
export async function metadataOf(
  context: Context,
  scanner: Registration,
): Promise<Result<ApiScannerMetadata, string>> {
  if (isBuiltIn(scanner)) return ok(builtInMetadata(context));
  const target = await openTarget(context.store, scanner);
  return target === null ? err(unreadableCredential(scanner)) : fetchMetadata(context, target);
}

export async function fetchMetadata(
  { env }: Context,
  target: AdapterTarget,
): Promise<Result<ApiScannerMetadata, string>> {
  const client = new AdapterClient(env, target);
  try {
    return ok(await client.metadata());
  } catch (error) {
    if (error instanceof ScanError) return err(`the scanner is unhealthy: ${error.message}`);
    throw error;
  } finally {
    client.close();
  }
}

function builtInMetadata({ version }: Context): ApiScannerMetadata {
  const consumes_mime_types = [mediaTypes.ociManifest, mediaTypes.dockerManifest];
  const sbomType = "application/vnd.security.sbom.report+json; version=1.0";
  return {
    scanner: { name: builtIn.name, vendor: builtIn.name, version },
    capabilities: [
      { type: "vulnerability", consumes_mime_types, produces_mime_types: [...reportMediaTypes] },
      { type: "sbom", consumes_mime_types, produces_mime_types: [sbomType] },
    ],
    properties: { "harbor.scanner-adapter/scanner-type": "os-package-vulnerability" },
  };
}

export function replyTo<Body = never>(
  outcome: ScannerOutcome,
  success: ApiReply<NoInfer<Body>> = reply(200, null),
): ApiReply<Body> {
  if (outcome.ok) return success;
  const { error } = outcome;
  return "message" in error ? failed(error.code, error.message) : commitFailed(error);
}
