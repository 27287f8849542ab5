// The repair's decisions, on a model of a node. `npm run clients -- kubernetes lazy` runs the real programs.

import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import type { Availability, Container, LazyNode } from "./lazy-node.ts";
import { repairLayers } from "./repair.ts";

interface Case {
  readonly state: Container["state"];
  /** The image name or the password with which the layers can be read. */
  readonly works?: string;
  readonly otherwise?: Availability;
  /** The passwords in the pod's secrets, or null if the Kubernetes API is down. */
  readonly secrets?: readonly string[] | null;
  readonly isPulled?: boolean;
  readonly pod?: null;
}

const [old, app] = ["r.test:5000/team/old:1", "r.test:5000/team/app:1"];

/** Returns what was stopped or removed, and then what each layer is read with. */
async function repair(given: Case): Promise<string[]> {
  const {
    works,
    otherwise = "broken",
    secrets = [],
    isPulled = true,
    pod = { namespace: "n", name: "p" },
  } = given;
  let { state } = given;
  const done: string[] = [];
  const sources = new Map([
    ["base", old],
    ["top", app],
  ]);
  const passwords = new Map<string, string>();
  const access = () => [...sources.values()].map((name) => passwords.get(name) ?? name);
  const parents = { base: "", top: "base", "k8s.io/1/c": "top", "k8s.io/2/plain": "" };
  const node: LazyNode = {
    snapshots: async () =>
      Object.entries(parents).map(([name, parent]) => ({
        name,
        parent,
        source: sources.get(name) ?? null,
      })),
    images: async () => [
      { names: [app], chainId: "top", isPulled },
      { names: ["r.test/plain:1"], chainId: "plain", isPulled: true },
    ],
    containers: async () => [{ id: "c", image: app, pod, isSandbox: false, state }],
    check: async ({ name }) =>
      access()
        .slice(0, name === "base" ? 1 : 2)
        .every((each) => each === works)
        ? "available"
        : otherwise,
    setSource: async ({ name }, image) => void sources.set(name, image),
    setLogin: async (image, { password }) => void passwords.set(image, password),
    async stop() {
      state = "stopped";
      done.push("stop");
    },
    removeFiles: async () => void done.push("remove files"),
    removeImage: async ({ names }) =>
      void done.push(names.includes(app) ? "remove app" : "remove another image"),
  };
  await repairLayers({
    node,
    log: { info() {}, warn() {} },
    async loginsOf(_, repository) {
      deepEqual(repository, "r.test:5000/team/app");
      if (secrets === null) throw new IoError("unreachable", "no response");
      return secrets.map((password) => ({ username: "ci", password }));
    },
  });
  return [...done, ...access()];
}

const cases: Record<string, readonly [Case, readonly string[]]> = {
  "a healthy node is left alone": [{ state: "stopped", otherwise: "available" }, [old, app]],
  "the base of a deleted image is read under another name": [
    { state: "running", works: app },
    [app, app],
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
    { state: "running" },
    ["remove app", old, app],
  ],
  "an image and a container that are not the kubelet's stay": [
    { state: "detached", pod: null, isPulled: false },
    [old, app],
  ],
};

for (const [name, [given, expected]] of Object.entries(cases)) {
  test(name, async () => deepEqual(await repair(given), expected));
}
