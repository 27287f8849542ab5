import assert from "node:assert/strict";
import { test } from "node:test";
import { formatAddress } from "@sampan/server/config";
import { createQuietEnv, createSandbox, registryRole } from "../compatibility/sandbox.ts";
import { eventually } from "../harness/wait.ts";

test("requests are counted under Harbor's names for their operations", async (context) => {
  const sandbox = await createSandbox(context);
  const env = createQuietEnv();
  const flags = { auth: "none", supernodeListen: "off", harborMetrics: "true" };
  const { listen } = await sandbox.start(registryRole(env, sandbox.directory, flags));
  for (const [path, code, operation] of [
    ["/api/v2.0/projects", 200, "ListProjects"],
    ["/api/v2.0/absent", 404, "unknown"],
    ["/v2/library/blobs/manifests/v1", 404, "v2_manifest"],
  ]) {
    await (await fetch(`http://${formatAddress(listen)}${path}`)).text();
    await eventually("the metrics", async () => {
      const page = await env.renderMetrics();
      const labels = `method="GET",operation="${operation}"`;
      assert.ok(page.includes(`harbor_core_http_request_total{${labels},code="${code}"} 1`), page);
      assert.ok(
        page.includes(`harbor_core_http_request_duration_seconds{quantile="0.9",${labels}}`),
      );
      assert.match(page, /^harbor_core_http_inflight_requests 0$/m);
    });
  }
});
