// Checks that rotations finish, and that the master key file fits the store.

import type { Env } from "@sampan/env";
import type { HealthCheck } from "@sampan/env/health";
import type { Reader, Store } from "@sampan/kv/txn";
import { type RingKind, readMasterId, readRing, ringKinds } from "../../access/index.ts";
import { masterKeysOf, withSnapshot } from "../../base/index.ts";
import { describeBlockers } from "./rotation.ts";

interface CheckDeps {
  readonly env: Env;
  readonly store: Store;
}

const stuckMs = 3_600_000;
const page = "/admin/keys";
const remedies = {
  stuck: 'Search the log for "key rotation".',
  missing: "Put the key back. If it is lost, run `sampan keys rotate master` before any restart.",
  unused: "Give every registry the same file, then run `sampan keys rotate master`.",
};

export const keyRotationStuck: HealthCheck<CheckDeps> = {
  name: "key-rotation-stuck",
  title: "A key rotation is stuck",
  severity: "warning",
  description: "A rotation of the sealing or token key is an hour overdue.",
  remedy: remedies.stuck,
  run: ({ env, store }) =>
    withSnapshot(store, async (reader) => {
      const steps = await Promise.all(ringKinds.map((kind) => findNextStep(reader, kind)));
      return steps.flatMap((step) =>
        step !== null && env.clock.now() - step.sinceMs >= stuckMs
          ? [{ ...step, page, remedy: remedies.stuck }]
          : [],
      );
    }),
};

async function findNextStep(
  reader: Reader,
  object: RingKind,
): Promise<{ readonly object: string; readonly message: string; readonly sinceMs: number } | null> {
  const oldest = (await readRing(reader, object)).keys.at(-1)?.retirement;
  if (oldest === undefined) return null;
  return {
    object,
    message: "The old key has not been deleted.",
    sinceMs: oldest.sinceMs + oldest.forMs,
  };
}

export const masterKeyMissing: HealthCheck<CheckDeps> = {
  name: "master-key-missing",
  title: "The master key is missing",
  severity: "error",
  description: "The master key file lacks the key in use, so the registry could not start again.",
  remedy: remedies.missing,
  isLocal: true,
  async run({ store }) {
    const [id, keys] = await Promise.all([
      withSnapshot(store, readMasterId),
      masterKeysOf(store).list(),
    ]);
    if (id === null || keys.some((key) => key.id === id)) return [];
    return [
      {
        object: id,
        message: "The master key file is unreadable or lacks this key.",
        page,
        remedy: remedies.missing,
      },
    ];
  },
};

export const masterKeyUnused: HealthCheck<CheckDeps> = {
  name: "master-key-unused",
  title: "A master key is not in use yet",
  severity: "warning",
  description: "The first key of the master key file does not protect the stored keys.",
  remedy: remedies.unused,
  isLocal: true,
  async run({ store }) {
    const [first] = await masterKeysOf(store).list();
    if (first === undefined) return [];
    return withSnapshot(store, async (reader) => {
      if (first.id === (await readMasterId(reader))) return [];
      const cause = (await describeBlockers(reader, first)) ?? "a rotation";
      return [
        {
          object: first.id,
          message: `This master key waits for ${cause}.`,
          page,
          remedy: remedies.unused,
        },
      ];
    });
  },
};
