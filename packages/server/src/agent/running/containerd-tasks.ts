// Lists the containers of one of containerd's namespaces, such as those of ctr and nerdctl. A comment gives
// the field numbers of each message.

import { type Digest, parseImageId, substituteFor } from "@sampan/oci/model";
import { listUnpackedImages } from "../containerd-images.ts";
import { encode, type Message, unlessStatus } from "../grpc.ts";
import { type KnownContainer, type Send, validDigests } from "./known-containers.ts";

const stopped = 3;

export interface Task {
  readonly pid: number;
  /** Null if it has no image, or if CRI lists it. */
  readonly container: KnownContainer | null;
}

export interface TaskDeps {
  readonly namespace: string;
  readonly send: Send;
  readonly hasCri: boolean;
}

/** Both maps are by container ID. A task from before the agent's start has the process ID 0. */
export async function listTasks(
  deps: TaskDeps,
  known: ReadonlyMap<string, Task>,
): Promise<Map<string, Task>> {
  const { send } = deps;
  // Process { id = 2, pid = 3, status = 4 }
  const listed = (await send("containerd.services.tasks.v1.Tasks/List")).messages(1);
  const processes = new Map(listed.map((process) => [process.text(2), process]));
  // The list omits a task that responds slowly, so only a request for it shows that it has ended.
  for (const [id, { container }] of known) {
    if (container === null || processes.has(id)) continue;
    const found = await get(send, "tasks.v1.Tasks/Get", id);
    if (found !== null) processes.set(id, found);
  }
  const tasks = new Map<string, Task>();
  for (const [id, process] of processes) {
    if (process.number(4) === stopped) continue;
    const [pid, before] = [process.number(3), known.get(id)];
    const container =
      before?.pid === pid ? before.container : await describe(deps, id, before?.container);
    tasks.set(id, { pid, container });
  }
  return tasks;
}

export async function listStoredImages(send: Send): Promise<Digest[]> {
  const images = (await send("containerd.services.images.v1.Images/List")).messages(1);
  return validDigests(images.map(targetOf));
}

/** Returns the digest of the image with this name, if there is one. */
export async function findImage(send: Send, name: string): Promise<Digest[]> {
  const image = await get(send, "images.v1.Images/Get", name);
  return validDigests(image === null ? [] : [targetOf(image)]);
}

async function describe(
  { hasCri, namespace, send }: TaskDeps,
  id: string,
  before: KnownContainer | null | undefined,
): Promise<KnownContainer | null> {
  // Container { labels = 2, image = 3, created_at = 8 }
  const record = await get(send, "containers.v1.Containers/Get", id);
  if (record === null) return null;
  const [labels, image, created] = [record.map(2), record.text(3), secondsOf(record.message(8))];
  if (image === "" || (hasCri && labels.get("io.cri-containerd.kind") === "container")) return null;
  // CRI never reuses an ID.
  if (before?.created === created || before?.namespace === "") return before;
  const pod = ["namespace", "name"].flatMap((key) => labels.get(`io.kubernetes.pod.${key}`) ?? []);
  const name = pod.length > 0 ? [...pod, "POD"].join("/") : (labels.get("nerdctl/name") ?? id);
  const digests = validDigests(await digestsOf(send, record));
  return { namespace, id, created, name, image, digests };
}

/** A container's record has only its image's name, which may have moved to another image since. */
async function digestsOf(send: Send, record: Message): Promise<string[]> {
  const name = record.text(3);
  const pinned = parseImageId(name.split("@")[1] ?? "");
  if (pinned !== null) return [pinned];
  const created = secondsOf(record.message(8));
  // Image { updated_at = 8 }
  const image = await get(send, "images.v1.Images/Get", name);
  if (image !== null && secondsOf(image.message(8)) <= created) return [targetOf(image)];
  const imageId = parseImageId(name);
  if (imageId !== null) return [imageId];
  // Container { id = 1, snapshotter = 6, snapshot_key = 7 }, Info { parent = 2 }
  const [snapshotter, key] = [record.text(6), record.text(7)];
  const snapshot = key ? await get(send, "snapshots.v1.Snapshots/Stat", snapshotter, key) : null;
  const substitute = substituteFor(name, `${record.text(1)} ${created}`);
  if (snapshot === null) return [substitute];
  const images = await listUnpackedImages(send, snapshotter);
  const sameLayers = images.filter(({ chainId }) => chainId === snapshot.text(2));
  const named = sameLayers.find(({ names }) => names.includes(name));
  // Info { created_at = 3 }. Pulling the same image again changes the time of its name, but not this one.
  const content = named ? await get(send, "content.v1.Content/Info", named.digest) : null;
  if (named && content !== null && secondsOf(content.message(3)) <= created) return [named.digest];
  // The images with the same layers may have another configuration than the one that was removed.
  return [...sameLayers.map(({ digest }) => digest), substitute];
}

/** Returns the response's first field, or null if the object does not exist. */
async function get(send: Send, method: string, ...keys: string[]): Promise<Message | null> {
  const sending = send(`containerd.services.${method}`, encode(...keys));
  return (await unlessStatus("not-found", sending))?.message(1) ?? null;
}

/** Image { target = 3 { digest = 2 } } */
function targetOf(image: Message): string {
  return image.message(3).text(2);
}

function secondsOf(timestamp: Message): number {
  return timestamp.number(1) + timestamp.number(2) / 1e9;
}
