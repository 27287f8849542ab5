// Loses or alters a stored blob. Once that is known, no registry may serve the bad bytes, and the
// replica or a new push must repair the blob.

import { assert } from "@sampan/env";
import { locateBlob } from "@sampan/registry/meta";
import type { Image } from "../features/images.ts";
import type { Manifest } from "../workloads/artifacts/manifests.ts";
import { type Installation, registryNames } from "./installation.ts";
import type { Users } from "./users.ts";

type Blob = Manifest["blobs"][number];
type Damage = "lost" | "altered";

const finding = "content-damaged";
/** The time for a scrub of a few blobs, and for the other registry to learn of the mark. */
const noticeMs = 5_000;

export async function damageBlob(users: Users, image: Image, damage: Damage): Promise<void> {
  const { installation } = users;
  const { clock, random } = users.env;
  await users.awaitEffects();
  const { blobs } = image.children[0] ?? image.root;
  const blob = blobs[random.int(blobs.length)];
  assert(blob !== undefined, "an image has blobs");
  installation.isReplicaReachable = false;
  await inflict(installation, blob, damage);

  // A pull does not hash a blob, and neither does the scrub of a remote store.
  const finders = ["check", "scrub", "pull"] as const;
  const able = damage === "lost" ? 3 : installation.blobs.isRemote === true ? 1 : 2;
  const finder = finders[random.int(able)];
  if (finder === "pull") await pull(installation, blob);
  else await installation.api("POST", `system/store/${finder}`, {});
  await users.awaitFinding(finding, true);
  await clock.sleep(noticeMs);
  if ((await pull(installation, blob)).includes("wrong")) {
    users.problems.push(`a blob that is known to be ${damage} is served`);
  }

  const source = random.int(3) === 0 ? "a push" : "the replica";
  if (source === "the replica") installation.isReplicaReachable = true;
  else await pushIfMissing(installation, blob);
  const isRepaired = async () => (await pull(installation, blob)).every((got) => got === "right");
  await users.awaitNone(async () =>
    (await isRepaired()) ? [] : [`the ${damage} blob is not repaired from ${source}`],
  );
  installation.isReplicaReachable = true;
  if (users.problems.length > 0) return;
  await users.awaitFinding(finding, false);
  await users.awaitEffects();
  users.operations.add(`damage found by a ${finder}`);
  users.operations.add(`repair from ${source}`);
}

async function inflict({ database, blobs }: Installation, blob: Blob, damage: Damage) {
  const found = await database.read((reader) => locateBlob(reader, blob.digest));
  assert(found !== null && blobs.createAt !== undefined, "the blob is stored in memory");
  await blobs.delete(found.location);
  if (damage === "lost") return;
  const upload = await blobs.createAt(found.location);
  await upload.append(blob.bytes.map((byte, at) => (at === 0 ? byte ^ 1 : byte)));
  await upload.commit();
}

/** Asks each registry once. */
function pull(installation: Installation, { digest, bytes }: Blob) {
  return Promise.all(
    registryNames.map(async (name) => {
      const answer = await installation.download(name, digest);
      if (answer?.status !== 200) return "refused";
      return answer.body.equals(bytes) ? "right" : "wrong";
    }),
  );
}

/** Like a real client, it skips a blob that the registry claims to have. */
async function pushIfMissing(installation: Installation, { digest, bytes }: Blob): Promise<void> {
  const client = installation.client("any");
  if (await client.serves("HEAD", `blobs/${digest}`, digest)) return;
  await client.send("POST", `blobs/uploads/?digest=${digest}`, { body: bytes });
}
