// Checks an installation of release 0.2.0 in which every feature is in use, against what that
// release returned (expected.json in the archive). The archive also has the registry that the
// installation replicates to and proxies, and its advisory feed.

import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { computeDigest } from "@sampan/oci/model";
import { formatAddress } from "@sampan/server/config";
import { waitFor } from "../harness/wait.ts";
import { assertContains, withoutTransient } from "./contains.ts";
import { checkDefaults } from "./defaults.ts";
import type { Fixture } from "./fixture.ts";
import { type PeerRequest, startPeers } from "./peers.ts";
import {
  assertAudit,
  assertContent,
  assertLogins,
  assertStatuses,
  assertUndamaged,
  assertViews,
  collectGarbage,
  createClient,
  pushImage,
  type RecordedContent,
  type RecordedLogin,
  type Send,
  uploadBlob,
} from "./registry-client.ts";
import { registryRole } from "./sandbox.ts";

interface Expected {
  /** Responses by path. */
  readonly views: Readonly<Record<string, unknown>>;
  /** Oldest first. */
  readonly audit: readonly unknown[];
  readonly logins: readonly RecordedLogin[];
  readonly content: RecordedContent;
  /** The statuses of pulls from a project with a vulnerability policy and a signature policy. */
  readonly pulls: Readonly<Record<string, number>>;
  /** The digest of an image in team/app that has an immutable tag. */
  readonly immutable: string;
  /** The path of a manifest that was deleted. */
  readonly deleted: string;
  /** The digest of team/app:queued, which was pushed while the remote registry was down. */
  readonly queued: string;
}

interface Installation {
  readonly expected: Expected;
  readonly send: Send;
  readonly sendToRemote: Send;
  readonly requests: readonly PeerRequest[];
}

/** Recorded fields that change without a request, with their values. They are not compared. */
const transient: Readonly<Record<string, unknown>> = {
  // The server's own address and version. Release 0.2.0 called itself 0.1.0.
  url: "http://127.0.0.1:27708",
  version: "0.1.0",
  // The state of a webhook target that was down.
  backlog: 1,
  last_error: "the target answered with status 503",
  // The remote registry's health check starts at a random time and can time out on a busy machine.
  // The replication check shows that its address and password still work.
  status: "healthy",
};

export async function checkRegistry(
  context: TestContext,
  fixture: Fixture,
  data: string,
  flags: Readonly<Record<string, string>> = {},
): Promise<void> {
  const { sandbox, path, createEnv } = fixture;
  const expected = await fixture.read<Expected>("expected.json", withoutTransient(transient));
  const start = async (folder: string, settings: Readonly<Record<string, string>>) => {
    const { listen } = await sandbox.start(registryRole(createEnv(), join(path, folder), settings));
    return `http://${formatAddress(listen)}`;
  };
  const remote = await start("remote", { supernodeListen: "off" });
  const requests = await startPeers(sandbox, "127.0.0.1:27706", remote);
  const settings = {
    advisoryFeed: join(path, "feed"),
    advisoryMaxAge: "36500d",
    webhookAllow: "127.0.0.1/32",
    ...flags,
  };
  const send = createClient(await start(data, settings));
  // A dump in another database is a move, after which webhooks and deletions at replicas wait.
  if ("store" in flags) {
    const connected = await send("POST", "system/store/connect", { body: {} });
    assert.equal(connected.json().ended, "found");
  }
  const sendToRemote = createClient(remote, "admin:Remote-pass-12345");
  const installation = { expected, send, sendToRemote, requests };
  for (const [name, check] of Object.entries(checks))
    await context.test(name, () => check(installation));
  await checkDefaults(context, send);
}

/** They run in this order, because the later ones change the data. */
const checks: Readonly<Record<string, (installation: Installation) => Promise<void>>> = {
  async "the records of every feature are as before"({ expected, send }) {
    await assertViews(send, expected.views);
  },

  async "the audit log has its entries"({ expected, send }) {
    // That release showed a stopped replication as a success.
    const stopped = {
      ...(expected.audit[134] as object),
      operation_description: "replicate repository: team/app (stopped in execution 3)",
      operation_result: false,
    };
    await assertAudit(send, expected.audit.with(134, stopped));
  },

  async "passwords, secrets, tokens and workload identities grant what they did"({
    expected,
    send,
    requests,
  }) {
    await assertLogins(send, expected.logins);
    const refresh = () => requests.find(({ path }) => path === "/oidc/token");
    await waitFor("the OIDC user to be rechecked", () => refresh() !== undefined);
    assert.equal(new URLSearchParams(refresh()?.body).get("refresh_token"), "refresh-olga");
  },

  async "scan results are recomputed by this release"({ send }) {
    const path =
      "projects/guarded/repositories/app/artifacts?page_size=100&with_scan_overview=true";
    await waitFor("every result to come from the new scanner", async () => {
      const artifacts: { scan_overview?: object }[] = (await send("GET", path)).json();
      const scans = artifacts.flatMap(({ scan_overview = {} }) => Object.values(scan_overview));
      return (
        scans.length > 0 && scans.every(({ scanner }) => scanner.version !== transient["version"])
      );
    });
  },

  async "pull policies, immutability and the quota still apply"({ expected, send }) {
    await assertStatuses(send, expected.pulls);
    const immutable = `/v2/team/app/manifests/${expected.immutable}`;
    assert.equal((await send("DELETE", immutable)).status, 412);
    assert.equal((await uploadBlob(send, "team/app", Buffer.alloc(1024 * 1024))).status, 403);
  },

  async "the sealed credentials of the scanner and the preheat instance open"({ send, requests }) {
    const authorizationAt = (start: string) =>
      requests.findLast(({ path }) => path.startsWith(start))?.headers.authorization;
    const { uuid } = (await send("GET", "projects/open/scanner")).json();
    assert.equal((await send("GET", `scanners/${uuid}/metadata`)).status, 200);
    assert.equal(authorizationAt("/scanner/"), "Bearer scanner-token");
    const { id } = (await send("GET", "p2p/preheat/instances/edge")).json();
    assert.equal((await send("POST", "p2p/preheat/instances/ping", { body: { id } })).status, 200);
    assert.equal(authorizationAt("/dragonfly/"), "Bearer preheat-token");
  },

  async "webhooks deliver what was queued, and sign new events"({ send, requests }) {
    await waitFor("the queued event to be delivered", () =>
      requests.some(({ path }) => path === "/hooks/down"),
    );
    await pushImage(send, "team/app", "next");
    const delivery = () =>
      requests.find(({ path, body }) => path === "/hooks/up" && body.includes('"next"'));
    await waitFor("the new event to be delivered", () => delivery() !== undefined);
    const signature = createHmac("sha256", "hook-secret")
      .update(delivery()?.body ?? "")
      .digest("hex");
    const headers = {
      authorization: "Bearer hook-token",
      "x-sampan-signature-256": `sha256=${signature}`,
    };
    assertContains(delivery()?.headers, headers, "headers");
  },

  async "replication copies what was queued, and deletes what it had copied"({
    expected,
    send,
    sendToRemote,
  }) {
    const replicaOf = (tag: string) => sendToRemote("GET", `/v2/team/app/manifests/${tag}`);
    await waitFor(
      "the queued tag to be copied",
      async () => (await replicaOf("queued")).status === 200,
    );
    assert.equal(computeDigest((await replicaOf("queued")).bytes), expected.queued);

    assert.equal((await replicaOf("v2")).status, 200);
    assert.equal((await send("DELETE", "/v2/team/app/manifests/v2")).status, 202);
    await waitFor("the tag to be deleted", async () => (await replicaOf("v2")).status === 404);
    assert.equal((await replicaOf("latest")).status, 200);
  },

  async "retention keeps the images that were pushed or pulled last"({ send }) {
    const { retention_id: policy } = (await send("GET", "projects/builds")).json().metadata;
    const executions = `retentions/${policy}/executions`;
    assert.equal((await send("POST", executions, { body: { dry_run: false } })).status, 201);
    const status = async () => (await send("GET", executions)).json()[0].status;
    await waitFor("retention to end", async () => !["Pending", "Running"].includes(await status()));
    assert.equal(await status(), "Success");
    const { tags } = (await send("GET", "/v2/builds/app/tags/list")).json();
    assert.deepEqual(tags, ["b2", "b3", "b4", "b5"]);
  },

  async "manifests and blobs have their bytes after a garbage collection"({ expected, send }) {
    await collectGarbage(send);
    await assertContent(send, expected.content);
    assert.equal((await send("GET", expected.deleted)).status, 404);
  },

  async "the store check and the audit chain find no damage"({ expected, send, sendToRemote }) {
    await assertUndamaged(send, expected.audit.length);
    await assertUndamaged(sendToRemote, 1);
  },
};
