// Starts a registry in memory, and a server with a real Harbor's recorded replies, for copies between them.

import { deepEqual, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import type { TestContext } from "node:test";
import { compareContent, copyContent } from "@sampan/state/harbor";
import { startRegistryWorld } from "../../e2e/registry-world.ts";
import { createManagementClient } from "../replication/management-client.ts";
import { createRegistryClient } from "../replication/registry-client.ts";
import {
  artifactDetails,
  connectSides,
  importedFieldsOf,
  type ListedArtifact,
  linesOf,
  notFound,
  prepareProject,
  type Replies,
  recordingFile,
  serveReplies,
} from "./content-sides.ts";
import { repositoryPath } from "./fill-content.ts";

export const repository = "shop/group/app-0";
export const path = repositoryPath(repository);
export const options = { projects: ["shop"] };

/** A test changes the recorded replies in place, to stand for changes in Harbor. */
export async function start(t: TestContext) {
  const lines = readFileSync(recordingFile, "utf8").trim().split("\n");
  const replies: Replies = Object.fromEntries(lines.map((line) => JSON.parse(line)));
  replies["/v2/"] = { status: 200 };
  const requests: string[] = [];
  const hooks = { beforeReply: async (_path: string) => {} };
  const harbor = await serveReplies(async (target) => {
    requests.push(target);
    await hooks.beforeReply(target);
    return replies[target] ?? notFound;
  });
  const world = await startRegistryWorld();
  const sides = connectSides(harbor, { url: world.url.origin, login: world.admin });
  t.after(() => Promise.all([sides.close(), harbor.close(), world.close()]));
  const registry = createRegistryClient(world.url.origin, world.admin);
  const api = createManagementClient(registry);
  await prepareProject({ api }, "shop");
  await api.send("PUT", "/projects/shop", { metadata: { trash_retention: "1d" } });
  const bodies = (part: string) =>
    Object.entries(replies).flatMap(([key, { json }]) => (key.includes(part) ? [json] : []));
  const listed = bodies("/artifacts?")[0] as ListedArtifact[];
  const [tagged, untagged, child] = listed;
  ok(tagged && untagged && child);
  const replyOf = (kind: string, digest: string) => {
    const reply = replies[`/v2/${repository}/${kind}/${digest}`];
    ok(reply);
    return reply;
  };
  return {
    ...{
      sides,
      replies,
      requests,
      hooks,
      registry,
      api,
      bodies,
      listed,
      tagged,
      untagged,
      child,
      replyOf,
    },
    copy: () => copyContent(sides, options),
    differences: async () => linesOf(await compareContent(sides, options)),
    layerOf: ({ digest }: ListedArtifact) =>
      replyOf(
        "blobs",
        JSON.parse(atob(replyOf("manifests", digest).base64 ?? "")).layers[1].digest,
      ),
    /** The recording has no reply for a listed artifact alone, so by default it counts as deleted. */
    keep(json: ListedArtifact) {
      replies[`/api/v2.0${path}/artifacts/${encodeURIComponent(json.digest)}?${artifactDetails}`] =
        { status: 200, json };
    },
    async expectSame() {
      for (const each of bodies("/artifacts").flat() as ListedArtifact[]) {
        const found = await api.read<ListedArtifact>(
          `${path}/artifacts/${each.digest}?${artifactDetails}`,
        );
        deepEqual(importedFieldsOf(found), importedFieldsOf(each));
      }
    },
  };
}

export const tagOf = (name: string) => ({ name, push_time: new Date().toISOString() });
