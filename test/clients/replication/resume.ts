// kill -9 in the middle of large blobs. Each site has a push and a pull policy, so one kill of west
// hits the source and the target of both kinds. Relays hold all four transfers until after the kill.

import { equal, ok } from "node:assert/strict";
import { eventually } from "../../harness/wait.ts";
import type { Check } from "../client.ts";
import { administrator } from "../registry/registry-under-test.ts";
import { type Relay, startRelay } from "../relay.ts";
import { createProject, type Fixture, waitForImage } from "./fixture.ts";
import type { Image } from "./registry-client.ts";
import type { Site } from "./sites.ts";

const MiB = 1024 * 1024;
const blobBytes = 48 * MiB;
/** More than a chunk and the socket buffers together, so the receiver has stored part of the blob. */
const holdAfterBytes = 40 * MiB;
const project = "killed";

interface Transfer {
  readonly repository: string;
  /** The site that has the policy. */
  readonly owner: Site;
  readonly target: Site;
  readonly image: Image;
  readonly relay: Relay;
  readonly policy: number;
  /** The manual execution of a pull policy. A push policy is event-based. */
  readonly execution: number | null;
}

export function resumeChecks(fixture: Fixture): { afterRestart: Check; afterTakeover: Check } {
  const { east, west } = fixture;
  const bytesAtKill = new Map<Transfer, number>();

  const killDuringTransfers = async () => {
    await createProject(project, east, west);
    const transfers: Transfer[] = [];
    for (const direction of ["push", "pull"] as const) {
      transfers.push(await startHeldTransfer(fixture, direction, east, west));
      transfers.push(await startHeldTransfer(fixture, direction, west, east));
    }
    for (const { relay, repository, target } of transfers) {
      await eventually("the transfer", async () =>
        ok(relay.isHolding, `${repository} did not start its blob`),
      );
      equal(await target.registry.resolve(repository, "v1"), null, "a partial image is visible");
    }
    await west.kill();
    for (const transfer of transfers) {
      transfer.relay.reset();
      bytesAtKill.set(transfer, relayedBytes(transfer));
    }
    await west.start();
  };

  const expectResumed = async (site: Site) => {
    ok(bytesAtKill.size > 0, "no transfer was interrupted");
    for (const [transfer, before] of bytesAtKill) {
      const { owner, target, repository, execution } = transfer;
      if (owner !== site) continue;
      // A manual execution may use up its retries during a slow restart. The next one must resume.
      if (execution !== null && (await owner.api.waitForEnd(execution)).status !== "Succeed") {
        await owner.api.replicate(transfer.policy);
      }
      await waitForImage(target, `${repository}:v1`, transfer.image);
      const bytes = relayedBytes(transfer) - before;
      ok(bytes < blobBytes, `${repository} started again: ${bytes} bytes after the kill`);
    }
  };

  return {
    afterRestart: {
      name: "resumes the blobs of a push and a pull after kill -9 of the remote registry",
      run: async () => {
        await killDuringTransfers();
        await expectResumed(east);
      },
    },
    afterTakeover: {
      name: "resumes the blobs of a push and a pull after kill -9 of the policies' own registry",
      run: () => expectResumed(west),
    },
  };
}

async function startHeldTransfer(
  fixture: Fixture,
  direction: "push" | "pull",
  owner: Site,
  remote: Site,
): Promise<Transfer> {
  const name = `${direction}-by-${owner.name}`;
  const repository = `${project}/${name}`;
  const source = direction === "push" ? owner : remote;
  const target = direction === "push" ? remote : owner;
  const image = fixture.image(blobBytes);
  await source.registry.push(repository, image, "v1");

  const relay = await startRelay({ to: () => remote.host, records: false });
  fixture.bench.atEnd(relay.close);
  const endpoint = await owner.api.addEndpoint({
    name,
    type: "harbor",
    host: relay.address,
    login: administrator,
  });
  relay.holdAfter(holdAfterBytes);
  const policy = await owner.api.addPolicy({
    name,
    direction,
    endpoint,
    repositories: repository,
    trigger: direction === "push" ? "event_based" : "manual",
  });
  const execution = direction === "pull" ? await owner.api.start(policy) : null;
  return { repository, owner, target, image, relay, policy, execution };
}

function relayedBytes({ relay }: Transfer): number {
  return relay.requestedBytes + relay.answeredBytes;
}
