// Checks that the chart limits every pod to the image's platforms, and keeps the user's own affinity.

import { deepEqual } from "node:assert/strict";
import { fieldsNamed, type Manifest, titleOf } from "./manifests.ts";

const oneOf = (key: string, ...values: string[]) => ({ key, operator: "In", values });
const linux = oneOf("kubernetes.io/os", "linux");
const required = (...nodeSelectorTerms: object[]) => ({
  requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms },
});

/** `render` must enable every workload. */
export async function checkScheduling(
  render: (...args: string[]) => Promise<readonly Manifest[]>,
): Promise<void> {
  const affinities = async (...args: string[]) => {
    const workloads = (await render(...args)).filter(
      (manifest) => fieldsNamed("containers", manifest).length > 0,
    );
    const kinds = [...new Set(workloads.map(({ kind }) => kind))].sort();
    deepEqual(kinds, ["DaemonSet", "Deployment", "Job", "StatefulSet"]);
    return workloads.map((it) => ({ it, affinity: fieldsNamed("affinity", it) }));
  };
  for (const [args, matchExpressions] of [
    [[], [linux, oneOf("kubernetes.io/arch", "amd64", "arm64")]],
    // An upgrade with --reuse-values lacks the value.
    [["--set=image.architectures=null"], [linux]],
  ] as const) {
    for (const { it, affinity } of await affinities(...args))
      deepEqual(affinity, [{ nodeAffinity: required({ matchExpressions }) }], titleOf(it));
  }

  const limits = [linux, oneOf("kubernetes.io/arch", "arm64")];
  const pool = oneOf("pool", "a");
  const matchFields = [oneOf("metadata.name", "n1")];
  const podAntiAffinity = {
    requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: "z" }],
  };
  const preferred = {
    preferredDuringSchedulingIgnoredDuringExecution: [
      { weight: 1, preference: { matchExpressions: [pool] } },
    ],
  };
  const own = {
    podAntiAffinity,
    nodeAffinity: { ...preferred, ...required({ matchExpressions: [pool] }, { matchFields }, {}) },
  };
  const terms = [
    { matchExpressions: [pool, ...limits] },
    { matchFields, matchExpressions: limits },
  ];
  const merged = { podAntiAffinity, nodeAffinity: { ...preferred, ...required(...terms, {}) } };
  const plain = { nodeAffinity: required({ matchExpressions: limits }) };
  for (const { it, affinity } of await affinities(
    "--set=image.architectures={arm64}",
    `--set-json=p2p.agent.affinity=${JSON.stringify(own)}`,
  )) {
    deepEqual(affinity, [it.kind === "DaemonSet" ? merged : plain], titleOf(it));
  }
}
