// Reads an object inside the transaction that changes it, in the form that the API shows.

import { assert } from "@sampan/env";
import { tryParseJsonObject } from "@sampan/env/parse";
import type { Reader, Snapshot, Store } from "@sampan/kv/txn";
import { parseRepositoryName } from "@sampan/oci/model";
import { allRepositories } from "../../../core/repository-limit.ts";
import { type ApiRequest, type Context, projectIn, type Route } from "../../../management/route.ts";
import { decodeAgain } from "../../artifacts/path-params.api.ts";
import { readDescriptions } from "../../artifacts/repositories/repository-descriptions.store.ts";
import { readFullConfiguration } from "../../configuration/configuration.store.ts";
import { apiAllowlist } from "../../projects/allowlist.api.ts";
import { apiMetadata } from "../../projects/project.api.ts";
import { findProject } from "../../projects/projects.store.ts";
import {
  findDefaultScanner,
  findProjectScanner,
  findRegistration,
} from "../../scanners/registrations.store.ts";
import { apiScanner } from "../../scanners/scanner-view.api.ts";
import { isRecord } from "./changes.ts";

export interface RouteCall {
  readonly context: Context;
  readonly request: ApiRequest;
  readonly route: Route;
  readonly routes: readonly Route[];
}

/** Returns null if the object does not exist. */
export type ReadState = (reader: Reader, call: RouteCall) => Promise<unknown>;

/** A change to an item after this page is logged without values. */
const wholeList = { page: 1, page_size: 1_000 };

/** Uses the handler of a GET route, which must do no IO but `get` and `scan` on `context.store`. */
export function viaRoute(operation: string): ReadState {
  return async (reader, { context, request, routes }) => {
    const route = routes.find((each) => each.operation === operation);
    assert(route?.method === "GET", `${operation} is not a GET route`);
    // The caller may be allowed to change an object, but not to read it.
    const id = request.identity.type === "user" ? request.identity.id : 0;
    const identity = { type: "user", name: "", id, admin: true } as const;
    const { status, body } = await route.handle(
      { ...context, store: { ...context.store, ...storeOver(reader) } },
      { ...request, identity, repositories: allRepositories, query: wholeList, reserve: () => {} },
    );
    if (status === 404) return null;
    if (status !== 200) throw new Error(`${operation} returned status ${status}`);
    return Buffer.isBuffer(body) ? JSON.parse(body.toString()) : body;
  };
}

function storeOver(reader: Reader): Store {
  const refuse = (): never => {
    throw new Error("a state for the audit log can use only the reads of a transaction");
  };
  const snapshot: Snapshot = {
    startTs: reader.startTs,
    get: (key) => reader.get(key),
    getMany: (keys) => reader.getMany(keys),
    scan: (range, options) => reader.scan(range, options),
    scanLatin1: refuse,
    scanJoined: refuse,
    count: refuse,
    release: () => {},
  };
  return { snapshot: async () => snapshot, transact: refuse, outlive: refuse, close: refuse };
}

/** Harbor's API has a schedule's parameters as JSON text. */
export function scheduleState(operation: string): ReadState {
  return async (reader, call) => {
    const shown = await viaRoute(operation)(reader, call);
    if (!isRecord(shown)) return null;
    return {
      schedule: shown["schedule"],
      parameters: tryParseJsonObject(String(shown["job_parameters"])),
    };
  };
}

export const configurationState: ReadState = (reader) => readFullConfiguration(reader);

export const projectState: ReadState = async (reader, { request }) => {
  const project = await findProject(reader, projectIn(request).name);
  if (project === null) return null;
  return {
    metadata: apiMetadata(project),
    cve_allowlist: apiAllowlist(project),
    registry_id: project.registryId,
    mirror_host: project.mirrorHost,
    // The readers of this project's log may not be allowed to see the names of the members.
    virtual_member_ids: project.virtualOf?.map(({ id }) => id),
  };
};

export const repositoryState: ReadState = async (reader, { request }) => {
  const { repository } = request.params as { readonly repository: string };
  const name = parseRepositoryName(`${projectIn(request).name}/${decodeAgain(repository)}`);
  return name.ok ? { description: (await readDescriptions(reader, [name.value]))[0] } : null;
};

/** The GET routes of scanners also contact the scanner. */
export const scannerState: ReadState = async (reader, { request }) => {
  const scanner = await findRegistration(
    reader,
    (request.params as { readonly scanner: string }).scanner,
  );
  return scanner && apiScanner(scanner, await findDefaultScanner(reader));
};

export const projectScannerState: ReadState = async (reader, { request }) => {
  const { name } = await findProjectScanner(reader, projectIn(request).name);
  return { name };
};
