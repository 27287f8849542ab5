// Checks an installation of release 0.7.0 against what it returned (expected.json in the archive).
//
// It replicates `team` to the archive's `replica`, and got `edge` from there. Each of the two has blocked an
// image. A node runs images of `ops`. `hub` mirrors Docker Hub, which also has alice-tools/cli.

import assert from "node:assert/strict";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { formatAddress } from "@sampan/server/config";
import { waitFor } from "../harness/wait.ts";
import { assertContains } from "./contains.ts";
import { checkDefaults } from "./defaults.ts";
import type { Fixture } from "./fixture.ts";
import { type Checks, type RecordedRegistry, startInstallation } from "./installation.ts";
import { startPeers } from "./peers.ts";
import {
  assertAudit,
  assertContent,
  assertStatuses,
  assertUndamaged,
  assertViews,
  createClient,
  type RecordedContent,
  type Send,
} from "./registry-client.ts";
import { registryRole } from "./sandbox.ts";

export interface Expected extends Pick<RecordedRegistry, "views" | "audit" | "content"> {
  /** The address of the replica in the data. */
  readonly replica: string;
  readonly replicaViews: RecordedRegistry["views"];
  /** When the replica first started in another directory. It was not connected afterwards. */
  readonly replicaMovedAt: string;
  /** The status of a pull, by path. */
  readonly pulls: Readonly<Record<string, number>>;
  /** The status of a pull of the tag 1 without a login, by repository. */
  readonly anonymousPulls: Readonly<Record<string, number>>;
  /** The deleted repository team/old, and its image. */
  readonly repository: unknown;
  readonly binned: RecordedContent;
}

export const blockedImage = "/v2/team/app/manifests/blocked";

export async function checkRegistry(
  context: TestContext,
  fixture: Fixture,
  data: string,
  flags: Readonly<Record<string, string>> = {},
): Promise<void> {
  const { sandbox, path, createEnv, read } = fixture;
  const expected = await read<Expected>("expected.json");
  const { listen } = await sandbox.start(
    registryRole(createEnv(), join(path, "replica"), { supernodeListen: "off" }),
  );
  const url = `http://${formatAddress(listen)}`;
  const sendToReplica = createClient(url);

  // The source would send its rules and blocks again, so it starts after this check.
  await context.test(
    "the replica keeps its rules, its blocks and the mark of its move",
    async () => {
      await assertViews(sendToReplica, expected.replicaViews);
      await assertStatuses(sendToReplica, { [blockedImage]: 451 });
      const { since } = await waitFor("the replica to report its move", async () => {
        const health = await sendToReplica("GET", "system/health");
        const findings: { check: string; since: string }[] = health.json().findings;
        return findings.find(({ check }) => check === "registry-is-copy");
      });
      assert.equal(since, expected.replicaMovedAt);
    },
  );

  await startPeers(sandbox, expected.replica, url);
  const settings = { masterKeyFile: join(path, "master.key"), ...flags };
  const installation = await startInstallation(context, fixture, data, settings);
  for (const [name, check] of Object.entries(checks))
    await context.test(name, () => check({ ...installation, expected, sendToReplica }));
  await checkDefaults(context, installation.send);
}

const checks: Checks<{ readonly expected: Expected; readonly sendToReplica: Send }> = {
  async "the records and the audit log are as before"({ expected, send }) {
    await assertViews(send, expected.views);
    await assertAudit(send, expected.audit);
  },

  async "blocks and VEX statements apply to the images that they did"({ expected, send, command }) {
    // Each report is then computed from the stored layer index.
    await command("scan all");
    await assertStatuses(send, expected.pulls);
  },

  async "a node's next report changes its stored list"({ send }) {
    const [{ digest, name }] = (await send("GET", "running/images?project=ops")).json().items;
    const images = [{ digest, name, count: 0, containers: [] }];
    const reports = [{ node: "n1", name: "n1.example.com", since: "b", state: "c", images }];
    const reported = await send("POST", "running/reports", { body: { reports } });
    assertContains(reported.json(), { resend: [] }, "report");
    const { totals } = (await send("GET", "running/images")).json();
    assertContains(totals, { scanned: 0, not_scanned: 0, unknown: 1 }, "totals");
  },

  async "the names that Docker Hub has stay with the mirror"({ expected, send }) {
    const refused = await send("POST", "projects", { body: { project_name: "acme" } });
    assert.match(refused.bytes.toString(), /docker.io\/acme, which clients pull through/);
    for (const [repository, status] of Object.entries(expected.anonymousPulls)) {
      const scope = `repository:${repository}:pull`;
      const { token } = (
        await send("GET", `/service/token?scope=${scope}`, { login: null })
      ).json();
      const headers = { authorization: `Bearer ${token}` };
      const pull = await send("GET", `/v2/${repository}/manifests/1`, { login: null, headers });
      assert.equal(pull.status, status, repository);
    }
  },

  async "a restored repository has its description, pull count and creation time"(given) {
    const { expected, send, command } = given;
    await command("trash restore team/old --yes");
    await assertViews(send, { "projects/team/repositories/old": expected.repository });
    await assertContent(send, [...expected.content, ...expected.binned]);
  },

  async "the replica follows the undo of a block"({ command, sendToReplica }) {
    // The unpacked directory is a copy.
    await command("store connect --yes");
    await command("block remove team/app:blocked");
    await waitFor(
      "the replica to lift the block",
      async () => (await sendToReplica("GET", blockedImage)).status === 200,
    );
  },

  async "the store check and the audit chain find no damage"({ expected, send, sendToReplica }) {
    await assertUndamaged(send, expected.audit.length);
    await assertUndamaged(sendToReplica, 1);
  },
};
