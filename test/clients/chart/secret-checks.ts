// Checks which Secrets the chart renders, and which it leaves to its Job.

import assert from "node:assert/strict";
import { join } from "node:path";
import type { Check } from "../client.ts";
import { withApiServer } from "./api-server.ts";
import { fieldsNamed, generatedSecrets, type Manifest } from "./manifests.ts";

/** `everything` is the argument that enables every workload. */
export function secretChecks(
  render: (...args: string[]) => Promise<readonly Manifest[]>,
  everything: string,
  folder: string,
): readonly Check[] {
  const kubeconfig = join(folder, "kubeconfig");
  const withLookups = ["--dry-run=server", `--kubeconfig=${kubeconfig}`];
  return [
    {
      name: "renders the same every time, with a Job that may touch only its Secrets",
      run: async () => {
        const manifests = await render(everything);
        assert.deepEqual(await render(everything), manifests);
        const resourceNames = [...generatedSecrets(manifests).keys()];
        assert.equal(resourceNames.length, 6);
        const own = manifests.filter(({ metadata }) => metadata.name.startsWith("sampan-secrets"));
        assert.deepEqual(fieldsNamed("rules", own).flat(), [
          {
            apiGroups: [""],
            resources: ["secrets"],
            resourceNames,
            verbs: ["get", "create", "patch"],
          },
        ]);
        assert.deepEqual(
          fieldsNamed("helm.sh/hook", own),
          Array(4).fill("pre-install,pre-upgrade"),
        );
      },
    },
    {
      name: "keeps a Secret of the Helm release in it, and gives the Job only unprotected ones",
      run: async () => {
        const data = { key: "eA==" };
        const annotated = (annotations: object) => ({ metadata: { annotations }, data });
        const objects = {
          "secrets/sampan-p2p-keys": annotated({ "meta.helm.sh/release-name": "sampan" }),
          "secrets/sampan-registry": annotated({ "helm.sh/resource-policy": "keep" }),
          "secrets/sampan-preheat": annotated({}),
        };
        await withApiServer({ objects, kubeconfig }, async () => {
          const values = "--set=p2p.enabled=true,kv.enabled=true";
          const manifests = await render(values, ...withLookups);
          const secrets = manifests.filter(({ kind }) => kind === "Secret");
          assert.deepEqual(
            secrets.map((it) => [it.metadata.name, it.data]),
            [["sampan-p2p-keys", data]],
          );
          assert.deepEqual(
            [...generatedSecrets(manifests).keys()],
            ["sampan-kv-tls", "sampan-preheat", "sampan-control"],
          );
        });
      },
    },
  ];
}
