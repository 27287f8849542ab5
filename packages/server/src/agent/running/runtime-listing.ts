// Lists what a container runtime runs and stores. CRI-O serves only CRI, and the containerd of Docker only
// its own API, so either may be missing.

import { type Clock, IoError, withAnySignal } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import type { ListRuntime } from "@sampan/p2p/agent";
import { call, encode, kubeletNamespace, Message, unlessStatus } from "../grpc.ts";
import { listStoredImages, listTasks, type Task } from "./containerd-tasks.ts";
import { listPodContainers, listPodImages } from "./cri-containers.ts";
import type { KnownContainer, Send } from "./known-containers.ts";

export interface SavedContainers {
  readonly loaded: readonly KnownContainer[];
  save(containers: readonly KnownContainer[]): void;
}

const callTimeoutMs = 15_000;
/** For the stored images, and for the tasks beside pods, whose list asks the process of every container. */
const slowEveryMs = 15_000;

export function createRuntimeListing(
  clock: Clock,
  socket: string,
  saved: SavedContainers,
): ListRuntime {
  let pods = saved.loaded.filter(({ namespace }) => namespace === "");
  let tasks = new Map<string, Map<string, Task>>();
  for (const container of saved.loaded.filter(({ namespace }) => namespace !== ""))
    tasks.getOrInsert(container.namespace, new Map()).set(container.id, { pid: 0, container });
  let stored: Digest[] = [];
  let slowDueAt = Number.NEGATIVE_INFINITY;

  return async (signal) => {
    const sendIn =
      (namespace: string): Send =>
      (method, request = encode()) =>
        withAnySignal([signal, AbortSignal.timeout(callTimeoutMs)], async (until) => {
          const frames = await call({ socket, namespace }, `/${method}`, request, until);
          return new Message(Buffer.concat(frames));
        });
    const send = sendIn(kubeletNamespace);
    const isSlowDue = clock.monotonic() >= slowDueAt;

    const known = new Map(pods.map((container) => [container.id, container]));
    const ofPods = await unlessStatus("unimplemented", listPodContainers(send, known));
    const listing = send("containerd.services.namespaces.v1.Namespaces/List");
    const namespaces = (await unlessStatus("unimplemented", listing))
      ?.messages(1)
      .map((namespace) => namespace.text(1));
    if (ofPods === null && namespaces === undefined)
      throw new IoError("protocol", `${socket} serves neither CRI nor containerd's API`);
    // containerd also starts if its CRI plugin fails, and the pods go on running.
    if (ofPods === null && pods.length > 0) {
      const orphans = pods.map((one): [string, Task] => [one.id, { pid: 0, container: one }]);
      tasks.set(kubeletNamespace, new Map([...orphans, ...(tasks.get(kubeletNamespace) ?? [])]));
    }

    const listed = new Map<string, Map<string, Task>>();
    for (const namespace of namespaces ?? []) {
      const before = tasks.get(namespace) ?? new Map<string, Task>();
      const waits = namespace === kubeletNamespace && !isSlowDue && Boolean(ofPods?.length);
      const deps = { namespace, send: sendIn(namespace), hasCri: ofPods !== null };
      listed.set(namespace, waits ? before : await listTasks(deps, before));
    }
    if (isSlowDue) {
      const lists = namespaces?.map((name) => listStoredImages(sendIn(name)));
      stored = (await Promise.all(lists ?? [listPodImages(send)])).flat();
      slowDueAt = clock.monotonic() + slowEveryMs;
    }

    const others = [...listed.values()]
      .flatMap((byId) => [...byId.values()])
      .flatMap(({ container }) => container ?? [])
      .filter(({ namespace }) => ofPods === null || namespace !== "");
    // The runtime's lists have no fixed order, and an unchanged file is not written again.
    const all = [...(ofPods ?? []), ...others].sort((a, b) => (a.id < b.id ? -1 : 1));
    [pods, tasks] = [all.filter(({ namespace }) => namespace === ""), listed];
    saved.save(all);
    const containers = all.flatMap(({ digests, image, name }) =>
      digests.map((digest) => ({ digest, image, name })),
    );
    return { containers, stored };
  };
}
