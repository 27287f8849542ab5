// The HTTP protocol between a local program and the agent, on the mirror's port.
//
//   POST /sampan/v1/files/stat        AgentFileQuery → 200 FileInfo
//                                     with wantsContent → that, or events with a small file
//   POST /sampan/v1/files/read        with info and range → 200 and events with the bytes
//   POST /sampan/v1/files/hand-over   with info and handOver → 200 and events, until the client closes
//
// Any other outcome has status 422 and an AgentFileFailure. The events (agent-events.ts) report a
// failure after the first byte.

import { hash } from "node:crypto";
import { IoError } from "@sampan/env";
import { isObject, tryParseJsonObject } from "@sampan/env/parse";
import type { Refusal } from "../source/source.ts";
import type { FileInfo, FileRange, FileRequest } from "./file-source.ts";
import { waitOf } from "./waits.ts";

export const statPath = "/sampan/v1/files/stat";
export const readPath = "/sampan/v1/files/read";
export const handOverPath = "/sampan/v1/files/hand-over";
export const failureStatus = 422;
/** The limit on a JSON body in either direction. */
export const jsonBytesMax = 256 * 1024;

export interface AgentFileQuery {
  readonly file: FileRequest;
  readonly disableBackToSource: boolean;
  readonly wantsContent?: boolean;
  readonly info?: FileInfo;
  readonly range?: FileRange;
  readonly handOver?: HandOverRequest;
}

export interface HandOverRequest {
  readonly start: number;
  /** True if the client will link to the file, which the agent then makes read-only. */
  readonly hardLink: boolean;
  /** A directory in which the agent may put a link, for a client that cannot open the cache. */
  readonly inbox: { readonly path: string; readonly secret: string } | null;
}

export function inboxName(secret: string): string {
  return `${hash("sha256", secret, "hex")}.inbox`;
}

/** An IoError, or with `retryAfterMs` a SourceWait. */
export interface AgentError extends Pick<Refusal, "message" | "retryAfterMs"> {
  readonly code: string;
}

export type AgentFileFailure = { readonly refusal: Refusal } | AgentError;

export function errorFrom(failure: AgentError): IoError {
  return waitOf(failure) ?? new IoError(failure.code, failure.message);
}

/** Returns null if the text is not a valid query. */
export function parseAgentFileQuery(text: string): AgentFileQuery | null {
  const query = tryParseJsonObject(text);
  if (query === null) return null;
  const { disableBackToSource, file, handOver, info, range } = query;
  if (!isFileRequest(file) || typeof disableBackToSource !== "boolean") return null;
  if (info === undefined && range === undefined) {
    return { file, disableBackToSource, wantsContent: query["wantsContent"] === true };
  }
  if (!isFileInfo(info)) return null;
  if (isHandOver(handOver, info)) return { file, disableBackToSource, info, handOver };
  return isRange(range) ? { file, disableBackToSource, info, range } : null;
}

export function isFileInfo(value: unknown): value is FileInfo {
  if (!isObject(value)) return false;
  const { bytes, headers, ranges, version } = value;
  return (
    (bytes === null || isOffset(bytes)) &&
    (version === null || typeof version === "string") &&
    typeof ranges === "boolean" &&
    isObject(headers) &&
    isStrings(Object.values(headers))
  );
}

function isFileRequest(value: unknown): value is FileRequest {
  if (!isObject(value)) return false;
  const { digest = "", filteredQueryParams, headers, url } = value;
  return (
    isStrings([url, digest]) &&
    isStrings(filteredQueryParams) &&
    Array.isArray(headers) &&
    headers.every((header) => isStrings(header) && header.length === 2)
  );
}

function isHandOver(value: unknown, { bytes }: FileInfo): value is HandOverRequest {
  if (!isObject(value)) return false;
  const { hardLink, inbox, start } = value;
  const isInbox =
    inbox === null || (isObject(inbox) && isStrings([inbox["path"], inbox["secret"]]));
  return isInbox && typeof hardLink === "boolean" && isOffset(start) && start < (bytes ?? 0);
}

function isRange(value: unknown): value is FileRange {
  if (!isObject(value)) return false;
  const { end, start } = value;
  return isOffset(start) && (end === null || (isOffset(end) && end >= start));
}

function isOffset(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}

function isStrings(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((item) => typeof item === "string");
}
