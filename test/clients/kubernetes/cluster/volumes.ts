// A volume provisioner. When the scheduler has chosen a node for a claim, the claim gets a local
// PersistentVolume on that node. Volumes are kept until the cluster is removed.

import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { errorMessage } from "@sampan/env";
import type { Api } from "./control-plane.ts";
import type { ClusterFiles } from "./layout.ts";

interface Claim {
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly uid: string;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly spec: {
    readonly accessModes: readonly string[];
    readonly resources: { readonly requests: object };
  };
}

const storageClassName = "local";
const pollMs = 500;

export async function createStorageClass(api: Api): Promise<void> {
  await api("/apis/storage.k8s.io/v1/storageclasses", {
    metadata: {
      name: storageClassName,
      annotations: { "storageclass.kubernetes.io/is-default-class": "true" },
    },
    provisioner: "sampan.test/local",
    volumeBindingMode: "WaitForFirstConsumer",
  });
}

export async function provisionVolumes(files: ClusterFiles, api: Api): Promise<never> {
  const provisioned = new Set<string>();
  for (;;) {
    try {
      const { items } = await api<{ items: Claim[] }>("/api/v1/persistentvolumeclaims");
      for (const claim of items) {
        const node = claim.metadata.annotations?.["volume.kubernetes.io/selected-node"];
        const { uid } = claim.metadata;
        if (node === undefined || provisioned.has(uid)) continue;
        await mkdir(join(files.node(node), "lib", "volumes", uid), { recursive: true });
        await api("/api/v1/persistentvolumes", volumeFor(claim, node));
        provisioned.add(uid);
      }
    } catch (error) {
      console.error(`cannot provision volumes: ${errorMessage(error)}; retrying`);
    }
    await setTimeout(pollMs);
  }
}

function volumeFor({ metadata, spec }: Claim, node: string): object {
  const onNode = { key: "kubernetes.io/hostname", operator: "In", values: [node] };
  return {
    metadata: { name: `pvc-${metadata.uid}` },
    spec: {
      storageClassName,
      accessModes: spec.accessModes,
      capacity: spec.resources.requests,
      claimRef: { namespace: metadata.namespace, name: metadata.name, uid: metadata.uid },
      local: { path: `/var/lib/volumes/${metadata.uid}` },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [onNode] }] } },
    },
  };
}
