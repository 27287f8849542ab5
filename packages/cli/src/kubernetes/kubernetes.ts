// `sampan kubernetes`: the commands that the Helm chart runs in pods.

import type { Command } from "commander";
import type { Terminal } from "../terminal.ts";
import { addCreateSecrets } from "./create-secrets.ts";
import type { ReportOptions } from "./reporter.ts";

export function addKubernetes(program: Command, terminal: Terminal): void {
  const kubernetes = program
    .command("kubernetes")
    .summary("run the Helm chart's tasks in a Kubernetes pod")
    .description("Run a task in a Kubernetes pod. The Helm chart uses these commands.");
  addCreateSecrets(kubernetes, terminal);
  kubernetes
    .command("report")
    .summary("report the images that pods run to a registry")
    .description(
      "Watch the pods of this cluster, and report their images to a registry until stopped. Run " +
        "it in a pod whose service account may list and watch all pods, and get the namespace " +
        "kube-system. It logs in with SAMPAN_USER and SAMPAN_PASSWORD_FILE or SAMPAN_PASSWORD, " +
        "and needs the system permission running:create.",
    )
    .option("--url <URL>", "the registry's URL [SAMPAN_URL]")
    .option(
      "--server-certificate <FILE>",
      "accept only the first certificate in this file, whatever its names and issuer",
    )
    .option("--ready <FILE>", "a file that exists while the registry's inventory is current")
    .addHelpText(
      "after",
      "\nExamples:\n  sampan kubernetes report --url https://registry.example.com",
    )
    .action(async (options: ReportOptions) => {
      const { runReporter } = await import("./reporter.ts");
      await runReporter(terminal, options);
    });
}
