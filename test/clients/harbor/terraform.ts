// Creates objects in Harbor with its Terraform provider, and plans with the same state against the
// imported Sampan.

import { deepEqual, ok } from "node:assert/strict";
import { copyFile, mkdir, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { run } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";
import type { Check } from "../client.ts";
import { startEndpointStub } from "./endpoint-stub.ts";
import { importCommand } from "./import-command.ts";
import { type Server, type Site, startSampan, uniqueName } from "./servers.ts";

interface Plan {
  readonly resource_changes: readonly {
    readonly address: string;
    readonly change: { readonly actions: readonly string[] };
  }[];
}

export async function terraformChecks(site: Site): Promise<Check[]> {
  const { TOFU: program, HARBOR_PROVIDER: provider } = process.env;
  if (!program || !provider) {
    console.log("skip Harbor (terraform): TOFU or HARBOR_PROVIDER is not set");
    return [];
  }
  const { harbor } = site;
  const { database, secretKeyFile } = harbor;
  const flags =
    database && secretKeyFile ? ["--database", database, "--secret-key-file", secretKeyFile] : [];
  const sampan = await startSampan(site);
  const stub = await startEndpointStub(site);
  const directory = join(site.folder, "terraform");
  const settings = join(directory, "settings.tfrc");
  await mkdir(directory);
  await copyFile(join(root, "test/clients/harbor/testdata/main.tf"), join(directory, "main.tf"));
  // With an override and no other source, the program contacts no registry of providers.
  const override = `"goharbor/harbor" = ${JSON.stringify(dirname(resolve(provider)))}`;
  await writeFile(
    settings,
    `provider_installation {\n  dev_overrides {\n    ${override}\n  }\n}\n`,
  );
  const prefix = uniqueName("tf");
  const tofu = ({ url, login }: Server, ...args: string[]) =>
    run(program, args, {
      directory,
      timeoutMs: 600_000,
      environment: {
        CHECKPOINT_DISABLE: "1",
        TF_CLI_CONFIG_FILE: settings,
        TF_INPUT: "0",
        TF_VAR_prefix: prefix,
        TF_VAR_endpoint: stub.url,
        HARBOR_URL: url,
        HARBOR_USERNAME: login.username,
        HARBOR_PASSWORD: login.password,
      },
    });
  const changesOf = async (server: Server) => {
    await tofu(server, "plan", "-no-color", "-out=plan");
    const plan: Plan = JSON.parse(await tofu(server, "show", "-json", "plan"));
    ok(plan.resource_changes.length > 0);
    const lines = plan.resource_changes.map(
      ({ address, change }) => `${change.actions} ${address}`,
    );
    return lines.filter((line) => !line.startsWith("no-op"));
  };
  const apply = (server: Server, ...args: string[]) =>
    tofu(server, "apply", "-auto-approve", "-no-color", ...args);
  const expectSamePlan = async (...more: string[]) => {
    await importCommand(harbor, sampan, flags).report(...more);
    const usual = await changesOf(harbor);
    // Sampan never returns a webhook's auth_header.
    const expected = new Set([...usual, "update harbor_project_webhook.deploy"]);
    deepEqual(
      (await changesOf(sampan)).filter((line) => !expected.has(line)),
      [],
    );
    deepEqual(
      usual.filter((line) => !line.startsWith("update")),
      [],
    );
  };

  const checks: Record<string, () => Promise<void>> = {
    async "has a Terraform state that plans no replacement against the imported Sampan"() {
      await apply(harbor);
      await importCommand(harbor, sampan, flags).report();
      const replaced = [
        "harbor_robot_account.system",
        "harbor_project_member_user.lead",
        "harbor_immutable_tag_rule.releases",
      ];
      await apply(harbor, ...replaced.map((address) => `-replace=${address}`));
      await expectSamePlan("--finish");
    },
    async "has a Terraform state that destroys its objects, and no others, in Sampan"() {
      const names = async () =>
        (await sampan.api.read<{ name: string }[]>("/projects?page_size=100")).map(
          ({ name }) => name,
        );
      const others = (await names()).filter((name) => !name.startsWith(prefix));
      await apply(sampan, "-destroy");
      deepEqual(await names(), others);
    },
  };
  return Object.entries(checks).map(([name, check]) => ({ name, run: check }));
}
