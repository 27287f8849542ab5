// Lists the containers of pods through the Container Runtime Interface (CRI). A comment gives the field
// numbers of each message.

import { type Digest, parseImageId, substituteFor } from "@sampan/oci/model";
import { encode, type Message, unlessStatus } from "../grpc.ts";
import { findImage } from "./containerd-tasks.ts";
import { type KnownContainer, type Send, validDigests } from "./known-containers.ts";

const exited = 2;
const sandboxReady = 0;
/** Several indexes and manifests may have one configuration, and the runtime does not tell them apart. */
const digestsMax = 8;

/** `known` has the earlier results by ID, because the runtime may have removed an image since. */
export async function listPodContainers(
  send: Send,
  known: ReadonlyMap<string, KnownContainer>,
): Promise<KnownContainer[]> {
  // Container { id = 1, pod_sandbox_id = 2, metadata = 3 { name = 1 }, state = 6, created_at = 7 }
  const all = (await send("runtime.v1.RuntimeService/ListContainers")).messages(1);
  if (all.length === 0) return [];
  // PodSandbox { id = 1, metadata = 2 { name = 1, namespace = 3 }, state = 3 }
  const sandboxes = (await send("runtime.v1.RuntimeService/ListPodSandbox")).messages(1);
  const pods = new Map(sandboxes.map((pod) => [pod.text(1), pod]));
  const placeOf = (container: Message): string =>
    `${container.text(2)}/${container.message(3).text(1)}`;
  all.sort((a, b) => a.number(7) - b.number(7));
  const latest = new Map(all.map((container) => [placeOf(container), container]));
  const listed: KnownContainer[] = [];
  for (const container of all) {
    const pod = pods.get(container.text(2));
    // A live pod needs the images of its init containers, and of those that wait for a restart.
    const isNeeded =
      pod?.number(3) === sandboxReady && latest.get(placeOf(container)) === container;
    if (container.number(6) === exited && !isNeeded) continue;
    const id = container.text(1);
    const parts = [pod?.message(2).text(3), pod?.message(2).text(1), container.message(3).text(1)];
    const name = parts.filter(Boolean).join("/");
    const { digests, image } = known.get(id) ?? (await imageOf(send, container));
    listed.push({ namespace: "", id, created: 0, name, image, digests });
  }
  return listed;
}

/** It goes by the image's ID, which stays the same if the tag moves. */
async function imageOf(
  send: Send,
  container: Message,
): Promise<Pick<KnownContainer, "digests" | "image">> {
  // Container { image = 4 { image = 1, user_specified_image = 18 }, image_ref = 5 }
  const [spec, reference] = [container.message(4), container.text(5)];
  // Image { repo_tags = 2, repo_digests = 3 }. It is empty if the image has been removed.
  const status = await send("runtime.v1.ImageService/ImageStatus", encode(encode(reference)));
  const [tags, pinned] = [status.message(1).texts(2), status.message(1).texts(3)];
  const given = [spec.text(18), spec.text(1)].filter((name) => !/^(sha256:)?[\da-f]*$/.test(name));
  const image = [...given, ...tags, ...pinned][0] ?? reference;
  const digests = digestsIn([...given, reference, ...pinned]).slice(0, digestsMax);
  if (digests.length > 0) return { image, digests };
  // CRI has no digest of an image that ctr or nerdctl has pulled, but containerd names it by its ID too.
  const [found] = (await unlessStatus("unimplemented", findImage(send, reference))) ?? [];
  return {
    image,
    digests: [found ?? parseImageId(reference) ?? substituteFor(image, container.text(1))],
  };
}

export async function listPodImages(send: Send): Promise<Digest[]> {
  const images = (await send("runtime.v1.ImageService/ListImages")).messages(1);
  return digestsIn(images.flatMap((image) => image.texts(3)));
}

function digestsIn(references: readonly string[]): Digest[] {
  return validDigests(references.map((reference) => reference.split("@")[1] ?? ""));
}
