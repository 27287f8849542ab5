// Reads the running images of a supernode's agents, from memory or from its job port.

import { IoError } from "@sampan/env";
import { isObject } from "@sampan/env/parse";
import {
  type AgentReport,
  type ChangesPage,
  type ListsPage,
  nodeReportsMax,
  parseDigest,
  type RunningImage,
} from "@sampan/oci/model";
import type { JobPort } from "../swarm-actions/supernodes.ts";

/** Both return null if the supernode is down or has no such feed. Other checks report that. */
export interface FeedReader {
  readonly name: string;
  changes(cursor: string): Promise<ChangesPage | null>;
  lists(nodes: readonly string[]): Promise<ListsPage | null>;
}

export function remoteFeed(port: JobPort): FeedReader {
  async function read(path: string, request: object) {
    const called = await port.call("POST", path, request);
    if (!called.ok) return null;
    const { reports } = called.value;
    if (!Array.isArray(reports) || reports.length > nodeReportsMax || !reports.every(isReport))
      throw malformed();
    return { body: called.value, reports };
  }
  const malformed = (): IoError =>
    new IoError("protocol", `supernode ${port.name} sent a malformed list of running images`);
  return {
    name: port.name,
    async changes(cursor) {
      const page = await read("/running/changes", { cursor });
      if (page === null) return null;
      const { cursor: next, hasMore } = page.body;
      if (typeof next !== "string") throw malformed();
      return { reports: page.reports, cursor: next, hasMore: hasMore === true && next !== cursor };
    },
    async lists(nodes) {
      const page = await read("/running/lists", { nodes });
      if (page === null) return null;
      const { rest } = page.body;
      if (!isTexts(rest) || rest.length >= nodes.length) throw malformed();
      return { reports: page.reports, rest };
    },
  };
}

function isReport(value: unknown): value is AgentReport {
  if (!isObject(value)) return false;
  const { images, listing, name, node, run, since, state } = value;
  return (
    isTexts([name, state, since ?? ""]) &&
    since !== undefined &&
    typeof node === "string" &&
    /^[\da-f]{32}$/.test(node) &&
    [run, listing].every(isCount) &&
    Array.isArray(images) &&
    images.every(isImage)
  );
}

function isImage(value: unknown): value is RunningImage {
  if (!isObject(value)) return false;
  const { containers, count, digest, name } = value;
  const isDigest = typeof digest === "string" && parseDigest(digest).ok;
  return isDigest && typeof name === "string" && isCount(count) && isTexts(containers);
}

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}

function isTexts(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((item) => typeof item === "string");
}
