// The repair's decisions, on a model of a node. `npm run clients -- kubernetes lazy` runs the real programs.

import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import type { Availability, Container, LazyNode } from "./lazy-node.ts";
import { createLayerRepair, type RepairDeps } from "./repair.ts";

interface Case {
  readonly state: Container["state"];
  /** The image name or the password with which the layers can be read. */
  readonly works?: string;
  readonly otherwise?: Availability;
  /** The passwords in the pod's secrets, or null if the Kubernetes API is down. */
  readonly secrets?: readonly string[] | null;
  readonly isPulled?: boolean;
  /** The layers were mounted before a restart of a snapshotter with a FUSE manager. */
  readonly ignoresLogins?: boolean;
  readonly pod?: null;
  readonly container?: Partial<Container>;
  /** The agent's response for a manifest, or null if the agent is down. */
  readonly status?: number | null;
  readonly passes?: number;
  /** Returns an availability that overrides the model's, given the repair's requests so far. */
  readonly onCheck?: (requests: readonly string[]) => Availability | undefined;
}

const [old, app] = ["r.test:5000/team/old:1", "r.test:5000/team/app:1"];

/** Returns what was stopped or removed, and then what each layer is read with. */
async function repair(given: Case, requests: string[] = []): Promise<string[]> {
  const {
    works,
    otherwise = "broken",
    secrets = [],
    isPulled = true,
    status = 200,
    passes = 1,
    pod = { namespace: "n", name: "p" },
  } = given;
  let { state } = given;
  const done: string[] = [];
  const sources = new Map([
    ["base", old],
    ["top", app],
  ]);
  const passwords = new Map<string, string>();
  const lent = new Map<string, string>();
  const access = () =>
    [...sources].map(([layer, name]) => lent.get(`blobs/${layer}`) ?? passwords.get(name) ?? name);
  const parents = { base: "", top: "base", "k8s.io/1/c": "top", "k8s.io/2/plain": "" };
  const node: LazyNode = {
    snapshots: async () =>
      Object.entries(parents).map(([name, parent]) => ({
        name,
        parent,
        source: sources.get(name) ?? null,
        digest: name,
      })),
    images: async () => [
      { names: [app], chainId: "top", isPulled },
      { names: ["r.test/plain:1"], chainId: "plain", isPulled: true },
    ],
    containers: async () => [
      { id: "c", image: app, pod, isSandbox: false, state, ...given.container },
    ],
    check: async ({ name }) =>
      given.onCheck?.(requests) ??
      (access()
        .slice(0, name === "base" ? 1 : 2)
        .every((each) => each === works)
        ? "available"
        : otherwise),
    setSource: async ({ name }, image) => void sources.set(name, image),
    async setLogin(image, { password }) {
      deepEqual(passwords.get(image) ?? password, password, "another layer may use this login");
      if (!given.ignoresLogins) passwords.set(image, password);
    },
    async stop() {
      state = "stopped";
      done.push("stop");
    },
    removeFiles: async () => void done.push("remove files"),
    removeImage: async ({ names }) =>
      void done.push(names.includes(app) ? "remove app" : "remove another image"),
  };
  const deps: RepairDeps = {
    async askAgent({ logins, path, query }) {
      requests.push(path);
      if (status === null) throw new IoError("unreachable", "connection refused");
      if (query !== "lend") return status;
      const [login] = await logins();
      if (login === undefined || login.password !== works) return 401;
      lent.set(path, login.password);
      return 204;
    },
    node,
    log: { info() {}, warn() {} },
    async loginsOf(_, repository) {
      deepEqual(repository, "r.test:5000/team/app");
      requests.push("secrets");
      if (secrets === null) throw new IoError("unreachable", "no response");
      return secrets.map((password) => ({ username: "ci", password }));
    },
  };
  const repairLayers = createLayerRepair();
  for (let pass = 0; pass < passes; pass++) await repairLayers(deps);
  return [...done, ...access()];
}

const removal = ["remove files", "remove app"];
const cases: Record<string, readonly [Case, readonly string[]]> = {
  "a healthy node is left alone": [{ state: "stopped", otherwise: "available" }, [old, app]],
  "the base of a deleted image is read under another name": [
    { state: "running", works: app },
    [app, app],
  ],
  "the agent gets a rotated secret that the snapshotter cannot take": [
    { state: "running", works: "new", secrets: ["bad", "new"], ignoresLogins: true },
    ["new", "new"],
  ],
  "every layer gets a rotated secret": [
    { state: "running", works: "new", secrets: ["bad", "new"] },
    ["new", "new"],
  ],
  "after a reboot, the image is removed": [
    { state: "stopped", secrets: null },
    ["remove files", "remove app", old, app],
  ],
  "a container without its files is replaced": [
    { state: "detached" },
    ["stop", "remove files", "remove app", old, app],
  ],
  "nothing is removed during an outage": [{ state: "stopped", otherwise: "silent" }, [old, app]],
  "a running pod waits for its secret to change": [
    { state: "running", secrets: ["bad"] },
    [old, app],
  ],
  "a running pod waits for the Kubernetes API": [{ state: "running", secrets: null }, [old, app]],
  "a running pod without secrets pulls at its next start": [
    { state: "running", status: 401 },
    ["remove app", old, app],
  ],
  "an image and a container that are not the kubelet's stay": [
    { state: "detached", pod: null, isPulled: false },
    [old, app],
  ],
  "a container without its files runs on in an outage": [
    { state: "detached", status: 502 },
    [old, app],
  ],
  "it also runs on if its image is deleted": [{ state: "detached", status: 404 }, [old, app]],
  "it also runs on if its secret is wrong": [
    { state: "detached", status: 401, secrets: ["bad"] },
    [old, app],
  ],
  "it is replaced if its layers are mounted again": [
    { state: "detached", otherwise: "available", status: 502 },
    ["stop", old, app],
  ],
  "a sandbox whose layers are mounted again keeps its pod": [
    { state: "detached", otherwise: "available", container: { isSandbox: true } },
    [old, app],
  ],
  "an outage that fails at once removes nothing": [
    { state: "stopped", status: 503, passes: 20 },
    [old, app],
  ],
  "a running pod keeps an image that is deleted": [{ state: "running", status: 404 }, [old, app]],
  "a restart of the agent removes nothing": [
    { state: "stopped", status: null, passes: 4 },
    [old, app],
  ],
  "a node recovers without its agent": [
    { state: "stopped", status: null, passes: 5 },
    [...removal, old, app],
  ],
  "a fault that has passed removes nothing": [
    {
      state: "stopped",
      onCheck: (sent) => (sent.includes("manifests/1") ? "available" : undefined),
    },
    [old, app],
  ],
  "removals that do not help are paused": [
    { state: "stopped", passes: 100 },
    [...removal, ...removal, ...removal, old, app],
  ],
  "no secret is used for an image's ID": [
    { state: "running", works: "new", secrets: ["new"], container: { image: "sha256:1" } },
    [old, app],
  ],
  "a failed search leaves the layer with its source": [
    {
      state: "running",
      onCheck(sent) {
        if (sent.length > 0) throw new IoError("refused", "no space left on device");
        return undefined;
      },
    },
    [old, app],
  ],
};

test("an outage causes few requests to the Kubernetes API", async () => {
  const requests: string[] = [];
  await repair({ state: "running", otherwise: "silent", passes: 20 }, requests);
  deepEqual(requests, ["secrets", "secrets"]);
});

test("a pod's logins are read once for all layers, and rarely if the fault lasts", async () => {
  for (const [secret, reads] of [
    ["new", 1],
    ["bad", 40],
  ] as const) {
    const requests: string[] = [];
    await repair({ state: "running", works: "new", secrets: [secret], passes: 130 }, requests);
    deepEqual(requests.filter((each) => each === "secrets").length, reads);
  }
});

for (const [name, [given, expected]] of Object.entries(cases)) {
  test(name, async () => deepEqual(await repair(given), expected));
}
