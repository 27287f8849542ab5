// Checks the reporter's rights, and how it reaches the registry and logs in.

import assert from "node:assert/strict";
import type { Check } from "../client.ts";
import { variablesOf } from "./commands.ts";
import { fieldsNamed, generatedSecrets, type Manifest, workloadsOf } from "./manifests.ts";

const enabled = "--set=reporter.enabled=true";

export function reporterChecks(
  render: (...args: string[]) => Promise<readonly Manifest[]>,
): readonly Check[] {
  const rolesOf = async (...args: string[]) =>
    (await render(...args)).filter(({ kind }) => kind === "ClusterRole");
  return [
    {
      name: "has a ClusterRole only for a reporter, which only reads, and is named for its namespace",
      run: async () => {
        assert.deepEqual(await rolesOf(), []);
        // An upgrade with --reuse-values lacks the group.
        assert.deepEqual(await rolesOf("--set=reporter=null"), []);
        const [role] = await rolesOf(enabled);
        assert.deepEqual(fieldsNamed("verbs", role), [["list", "watch"], ["get"]]);
        assert.deepEqual(fieldsNamed("resources", role), [["pods"], ["namespaces"]]);
        const [other] = await rolesOf(enabled, "--namespace=other");
        assert.notEqual(other?.metadata.name, role?.metadata.name);
      },
    },
    {
      name: "gives the reporter a generated token, and the certificate of a registry with TLS",
      run: async () => {
        const manifests = await render(enabled, "--set=expose.tls.existingSecret=my-tls");
        assert.ok(generatedSecrets(manifests).has("sampan-reporter"));
        const [registry, reporter] = ["registry", "reporter"].map((it) => podOf(manifests, it));
        assert.ok(registry?.variables["SAMPAN_REPORTER_TOKEN_FILE"]);
        assert.ok(registry.secrets.some(({ secretName }) => secretName === "sampan-reporter"));
        assert.deepEqual(reporter?.secrets, [
          { secretName: "sampan-reporter", items: [{ key: "token", path: "password" }] },
          { secretName: "my-tls", items: [{ key: "tls.crt", path: "tls.crt" }] },
        ]);
        assert.ok(reporter.args.includes("--url=https://sampan-registry.default.svc"));
      },
    },
    {
      name: "makes no token for a reporter that has a robot",
      run: async () => {
        const manifests = await render(enabled, "--set=reporter.loginSecret=my-robot");
        assert.doesNotMatch(JSON.stringify(manifests), /--reporter=|REPORTER_TOKEN/);
        assert.deepEqual(podOf(manifests, "reporter").secrets, [
          { secretName: "my-robot", items: [{ key: "password", path: "password" }] },
        ]);
      },
    },
    {
      name: "lets the reporter through the registry's network policy",
      run: async () => {
        const ingress = "expose.type=ingress,expose.host=r.test,expose.proxyNamespace=proxies";
        const manifests = await render(enabled, `--set=${ingress}`);
        const [admitted] = fieldsNamed<object>("podSelector", fieldsNamed("from", manifests));
        assert.ok(admitted);
        assert.partialDeepStrictEqual(
          { matchLabels: podOf(manifests, "reporter").labels },
          admitted,
        );
      },
    },
  ];
}

function podOf(manifests: readonly Manifest[], component: string) {
  const workload = workloadsOf(manifests).find(
    ({ manifest }) => manifest.metadata.name === `sampan-${component}`,
  );
  const container = workload?.pod.containers[0];
  assert.ok(workload !== undefined && container !== undefined, `there is no ${component}`);
  return {
    labels: workload.labels,
    args: container.args ?? [],
    variables: variablesOf(container, component),
    secrets: fieldsNamed<{ secretName: string }>("secret", workload.pod.volumes),
  };
}
