// Starts the registry of an archive beside its recorded upstream. Also has the checks that the archives
// of releases 0.3.0 and 0.4.0 share.

import assert from "node:assert/strict";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { formatAddress } from "@sampan/server/config";
import { type Replies, serveReplies } from "../clients/harbor/content-sides.ts";
import { assertContains } from "./contains.ts";
import type { Fixture } from "./fixture.ts";
import { startPeers } from "./peers.ts";
import {
  adminPassword,
  assertAudit,
  assertContent,
  assertLogins,
  assertViews,
  collectGarbage,
  createClient,
  type RecordedContent,
  type RecordedLogin,
  type Send,
} from "./registry-client.ts";
import { registryRole } from "./sandbox.ts";
import { sampan } from "./terminal.ts";

export interface RecordedRegistry {
  /** Responses by path. */
  readonly views: Readonly<Record<string, unknown>>;
  /** Oldest first. */
  readonly audit: readonly unknown[];
  readonly logins: readonly RecordedLogin[];
  readonly content: RecordedContent;
  /** What is in a recycle bin, by the arguments of `sampan trash restore`. */
  readonly binned: Readonly<Record<string, RecordedContent>>;
  /** What mirrors and virtual projects serve. The upstream has lost the cached blobs. */
  readonly routed: RecordedContent;
}

interface RecordedUpstream {
  /** The address of the upstream registry in the data. It also serves the advisory feed. */
  readonly address: string;
  readonly upstream: Replies;
}

export interface Installation {
  readonly send: Send;
  /** Runs a command line that must succeed, and returns its standard output. */
  command(line: string): Promise<string>;
}

/** Checks by name. They run in order, because the later ones change the data. */
export type Checks<Given> = Readonly<
  Record<string, (given: Installation & Given) => Promise<void>>
>;

/** Returns the server's URL. */
export async function serveRecorded(context: TestContext, replies: Replies): Promise<string> {
  const server = await serveReplies(
    async (target) => replies[target] ?? replies[target.replace(/\?.*/, "")] ?? { status: 404 },
  );
  context.after(server.close);
  return server.url;
}

export async function startInstallation(
  context: TestContext,
  { sandbox, path, createEnv, read }: Fixture,
  data: string,
  flags: Readonly<Record<string, string>>,
): Promise<Installation> {
  const { address, upstream } = await read<RecordedUpstream>("replies.json");
  await startPeers(sandbox, address, await serveRecorded(context, upstream));
  const settings = {
    supernodeListen: "off",
    advisoryFeed: `http://${address}/feed`,
    // The recorded advisories keep their dates.
    advisoryMaxAge: "36500d",
    webhookAllow: "127.0.0.1/32",
    ...flags,
  };
  const { listen } = await sandbox.start(registryRole(createEnv(), join(path, data), settings));
  return connectTo(`http://${formatAddress(listen)}`);
}

export function connectTo(url: string): Installation {
  const environment = {
    SAMPAN_URL: url,
    SAMPAN_PASSWORD: adminPassword,
    HARBOR_PASSWORD: "unused",
  };
  return { send: createClient(url), command: (line) => sampan(line.split(" "), environment) };
}

export const sharedChecks: Checks<{ readonly expected: RecordedRegistry }> = {
  async "the records and the audit log are as before"({ expected, send }) {
    await assertViews(send, expected.views);
    await assertAudit(send, expected.audit);
  },

  async "roles, groups and repository limits grant what they did"({ expected, send }) {
    await assertLogins(send, expected.logins);
  },

  async "the stored layer indexes and advisories still block an image"({ send, command }) {
    assert.equal((await send("GET", "/v2/guarded/app/manifests/vulnerable")).status, 412);
    assert.match(await command("scan run guarded/app:vulnerable"), /CVE-2099-2001/);
  },

  async "manifests and blobs have their bytes after a garbage collection"({ expected, send }) {
    await collectGarbage(send);
    await assertContent(send, expected.content);
  },

  async "the bin restores each kind of entry"({ expected, send, command }) {
    assert.equal(Object.keys(expected.binned).length, 4);
    for (const [target, content] of Object.entries(expected.binned)) {
      assert.notEqual((await send("GET", content[0][0])).status, 200, target);
      await command(`trash restore ${target}${target.includes(":") ? "" : " --yes"}`);
      await assertContent(send, content);
    }
    const path = "projects/team/repositories/app/artifacts/deleted?with_label=true";
    assertContains((await send("GET", path)).json().labels, [{ name: "approved" }], "labels");
  },

  async "mirrors and virtual projects serve cached and new images"({ expected, send }) {
    await assertContent(send, expected.routed);
  },
};
