// Checks an installation of release 0.3.0 that has every record format which that release added or
// raised, against what it returned (expected.json in the archive). Its import from Harbor was killed
// after the first of two artifacts.

import assert from "node:assert/strict";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { computeDigest } from "@sampan/oci/model";
import { formatAddress } from "@sampan/server/config";
import type { ImportReport } from "@sampan/state/harbor";
import { type Replies, serveReplies } from "../clients/harbor/content-sides.ts";
import { assertContains, withoutTransient } from "./contains.ts";
import type { Fixture } from "./fixture.ts";
import { startPeers } from "./peers.ts";
import {
  adminPassword,
  assertAudit,
  assertContent,
  assertLogins,
  assertUndamaged,
  assertViews,
  collectGarbage,
  createClient,
  type RecordedContent,
  type RecordedLogin,
  type Send,
} from "./registry-client.ts";
import { registryRole } from "./sandbox.ts";
import { sampan } from "./terminal.ts";

interface Expected {
  /** Responses by path. */
  readonly views: Readonly<Record<string, unknown>>;
  /** Oldest first. */
  readonly audit: readonly unknown[];
  readonly logins: readonly RecordedLogin[];
  readonly content: RecordedContent;
  /** What is in a recycle bin, by the arguments of `sampan trash restore`. */
  readonly binned: Readonly<Record<string, RecordedContent>>;
  /** The digests that team/app:prod has had, newest first. */
  readonly history: readonly string[];
  /** What Harbor has. */
  readonly imported: RecordedContent;
  /** What the mirror and the virtual project serve. The upstream has lost the cached blobs. */
  readonly routed: RecordedContent;
}

interface RecordedServers {
  /** The address of the upstream registry in the data. It also serves the advisory feed. */
  readonly address: string;
  readonly upstream: Replies;
  readonly harbor: Replies;
}

interface Installation {
  readonly expected: Expected;
  readonly send: Send;
  readonly harborUrl: string;
  /** Runs a command line that must succeed, and returns its standard output. */
  command(line: string): Promise<string>;
}

/** Recorded fields that change without a request: the server's own address and version, and health. */
const transient = { url: "http://127.0.0.1:27708", version: "0.3.0", status: "healthy" };

export async function checkRegistry(
  context: TestContext,
  fixture: Fixture,
  data: string,
  flags: Readonly<Record<string, string>> = {},
): Promise<void> {
  const { sandbox, path, createEnv } = fixture;
  const expected = await fixture.read<Expected>("expected.json", withoutTransient(transient));
  const { address, upstream, harbor } = await fixture.read<RecordedServers>("replies.json");
  const serve = async (replies: Replies): Promise<string> => {
    const server = await serveReplies(
      async (target) => replies[target] ?? replies[target.replace(/\?.*/, "")] ?? { status: 404 },
    );
    context.after(server.close);
    return server.url;
  };
  // Harbor has changed a setting since the first run.
  Object.assign(harbor["/api/v2.0/configurations"]?.json ?? {}, {
    robot_token_duration: { value: 91 },
  });
  await startPeers(sandbox, address, await serve(upstream));
  const settings = {
    supernodeListen: "off",
    advisoryFeed: `http://${address}/feed`,
    webhookAllow: "127.0.0.1/32",
    ...flags,
  };
  const { listen } = await sandbox.start(registryRole(createEnv(), join(path, data), settings));
  const url = `http://${formatAddress(listen)}`;
  const environment = {
    SAMPAN_URL: url,
    SAMPAN_PASSWORD: adminPassword,
    HARBOR_PASSWORD: "unused",
  };
  const installation: Installation = {
    expected,
    send: createClient(url),
    harborUrl: await serve(harbor),
    command: (line) => sampan(line.split(" "), environment),
  };
  for (const [name, check] of Object.entries(checks))
    await context.test(name, () => check(installation));
}

/** They run in this order, because the later ones change the data. */
const checks: Readonly<Record<string, (installation: Installation) => Promise<void>>> = {
  async "the records and the audit log are as before"({ expected, send }) {
    await assertViews(send, expected.views);
    await assertAudit(send, expected.audit);
  },

  async "a custom role and repository limits grant what they did"({ expected, send }) {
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

  async "the bin restores an artifact, a repository, a project and a retention run"({
    expected,
    send,
    command,
  }) {
    assert.equal(Object.keys(expected.binned).length, 4);
    for (const [target, content] of Object.entries(expected.binned)) {
      assert.notEqual((await send("GET", content[0][0])).status, 200, target);
      await command(`trash restore ${target}${target.includes(":") ? "" : " --yes"}`);
      await assertContent(send, content);
    }
    const path = "projects/team/repositories/app/artifacts/deleted?with_label=true";
    assertContains((await send("GET", path)).json().labels, [{ name: "approved" }], "labels");
  },

  async "a tag is rolled back, and its history continues"({
    expected: { history },
    send,
    command,
  }) {
    await command("tag rollback team/app:prod");
    assert.equal(
      computeDigest((await send("GET", "/v2/team/app/manifests/prod")).bytes),
      history[1],
    );
    const changes = (await send("GET", "projects/team/repositories/app/tags/prod/history")).json();
    assertContains(
      changes,
      [history[1], ...history].map((digest) => ({ digest })),
      "history",
    );
  },

  async "the mirror and the virtual project serve cached and new images"({ expected, send }) {
    await assertContent(send, expected.routed);
  },

  async "the local names are overrides, listed for review"({ command }) {
    assert.match(await command("project override list"), /^team +upgrade/m);
  },

  async "immutability and replication select by version and platform"({ send, command }) {
    assert.equal((await send("DELETE", "/v2/team/app/manifests/1.0.0")).status, 412);
    assert.equal((await send("DELETE", "/v2/team/app/manifests/2.0.0")).status, 202);

    await command("replication run tools");
    assert.deepEqual((await send("GET", "/v2/builds/tool/tags/list")).json().tags, ["1.2.0"]);
    const { manifests } = (await send("GET", "/v2/builds/tool/manifests/1.2.0")).json();
    assertContains(manifests, [{ platform: { architecture: "arm64" } }], "platforms");
  },

  async "the import finishes with what it had not copied"({ expected, send, command, harborUrl }) {
    // The installation has its own allowlist, which would be in conflict with that of Harbor.
    const body = { items: [], expiring_items: [], reasons: [] };
    assert.equal((await send("PUT", "system/CVEAllowlist", { body })).status, 200);
    const line = `import harbor ${harborUrl} --username admin --finish --json`;
    const report: ImportReport = JSON.parse(await command(line));
    assertContains(report, { finished: true, content: { copied: 1, absent: 0 } }, "report");
    await assertContent(send, expected.imported);
    // Only the ledger shows that Harbor changed the first setting, and Sampan the second.
    const settings = { robot_token_duration: { value: 91 }, session_timeout: { value: 8 } };
    assertContains((await send("GET", "configurations")).json(), settings, "settings");
    const policies = (await send("GET", "replication/policies?name=acme-push")).json();
    assertContains(policies, [{ enabled: true }], "replication policies");
  },

  async "the store check and the audit chain find no damage"({ expected, send }) {
    await assertUndamaged(send, expected.audit.length);
  },
};
