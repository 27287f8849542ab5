import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { substituteFor } from "@sampan/oci/model";
import { digestOf, podOf } from "../testing/pod.ts";
import { containersOf, type Pod } from "./pod-containers.ts";

const [one, two] = [digestOf(1), digestOf(2)];
const statusOf = (name: string, state: object, imageID = `r.test/app@${one}`) => ({
  name,
  imageID,
  state,
});
const pod = (status: NonNullable<Pod["status"]>): Pod => ({ ...podOf("p", "n", 1), status });
const crashing = { waiting: { reason: "CrashLoopBackOff" } };

test("every container that runs or may run again counts, until its pod has finished", () => {
  const status = {
    containerStatuses: [statusOf("crashing", crashing), statusOf("unpulled", { waiting: {} }, "")],
    initContainerStatuses: [statusOf("init", { terminated: {} }), statusOf("sidecar", {})],
    ephemeralContainerStatuses: [statusOf("debug", {}), statusOf("ended", { terminated: {} })],
  };
  const counted = ["ns/p/crashing", "ns/p/init", "ns/p/sidecar", "ns/p/debug"];
  for (const [phase, expected] of Object.entries({
    Pending: counted,
    Running: counted,
    Unknown: counted,
    Succeeded: [],
    Failed: [],
  })) {
    const names = containersOf(pod({ ...status, phase })).map(({ name }) => name);
    deepEqual(names, expected, phase);
  }
});

test("a container's digests are the runtime's, and the one that the pod asks for", () => {
  for (const [image, imageID, digests] of [
    ["app:1", `docker-pullable://r.test:5000/app@${one}`, [one]],
    ["app:1", one, [one]],
    ["app:1", one.slice("sha256:".length), [one]],
    ["app:1", `docker://${one}`, [one]],
    [`app:1@${one}`, `app@${one}`, [one]],
    [`app@${two}`, `app@${one}`, [one, two]],
    [`app@${two}`, "", []],
  ] as const) {
    const spec = { containers: [{ name: "c", image }] };
    deepEqual(
      containersOf({ ...pod({ containerStatuses: [statusOf("c", {}, imageID)] }), spec }),
      digests.map((digest) => ({ digest, image, name: "ns/p/c" })),
    );
  }
});

test("a container that is being created again keeps its image", () => {
  const earlier = containersOf(podOf("p", "n", 1));
  const recreating = pod({ containerStatuses: [statusOf("app", { waiting: {} }, "")] });
  deepEqual(
    containersOf(recreating, earlier).map(({ digest }) => digest),
    [one],
  );
});

test("a container that runs without an image ID counts for its pinned digest, or for a substitute", () => {
  const status = {
    containerStatuses: [{ ...statusOf("app", { running: {} }, ""), containerID: "c1" }],
  };
  const digestsOf = (image: string, earlier = containersOf(pod({}))) =>
    containersOf({ ...pod(status), spec: { containers: [{ name: "app", image }] } }, earlier).map(
      ({ digest }) => digest,
    );
  const substitute = substituteFor("app:1", "c1");
  deepEqual(digestsOf(`app@${two}`), [two]);
  deepEqual(digestsOf("app:1"), [substitute]);
  deepEqual(digestsOf("app:1", containersOf(podOf("p", "n", 1))), [substitute, one]);
});
