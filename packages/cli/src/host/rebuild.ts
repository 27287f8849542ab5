// `sampan store rebuild`: brings images back from the blob store, without a running server.

import { limitHeap, planMemory, readRegistrySecrets, trimOnGrowth } from "@sampan/server/config";
import type { OmissionReason, Rebuilt } from "@sampan/server/roles/rebuild";
import type { Command } from "commander";
import { confirm } from "../admin/client/results.ts";
import { percentBar } from "../artifact/progress.ts";
import { createProgressLine } from "../backup/progress.ts";
import { targetSettingNames } from "../backup/restore.ts";
import { CommandFailure } from "../failure.ts";
import { printJson } from "../output.ts";
import { asCalledHere } from "../program-name.ts";
import type { Terminal } from "../terminal.ts";
import { readVersion } from "../version.ts";
import { dataPath } from "./data-path.ts";
import { addSettings, resolveSettings, type SettingsOptions } from "./settings-options.ts";

/** Adds the verb to the `store` command. Unlike the other verbs, it does not call the API. */
export function addRebuild(store: Command, terminal: Terminal): void {
  const rebuild = store
    .command("rebuild")
    .summary("bring back images after the metadata was lost")
    .description(
      "Bring back projects, repositories, manifests, tags and labels from the journal in the blob store, " +
        "and repeat the deletions and purges that the metadata has lost. Stop all registries first. " +
        "To resume an interrupted rebuild, run it again. The exit code is 1 if content is missing.",
    )
    .option("--dry-run", "show what would come back, and change nothing")
    .option("-y, --yes", "do not ask for confirmation")
    .option("--json", "print JSON")
    .addHelpText("after", examples)
    .action((options: RebuildOptions) => runRebuild(terminal, options));
  addSettings(rebuild, [...targetSettingNames, "blobsTakeOver", "deploymentName"]);
}

const examples = `
Examples:
  sampan store rebuild --data /var/lib/sampan --dry-run
  sampan store rebuild --data /var/lib/sampan \\
    --store postgres://sampan@db.example.com/sampan --blobs s3://images`;

type RebuildOptions = SettingsOptions & {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly json?: boolean;
};

async function runRebuild(terminal: Terminal, options: RebuildOptions): Promise<void> {
  const resolved = await readRegistrySecrets((await resolveSettings(terminal, options)).config);
  if (!resolved.ok) throw new CommandFailure(resolved.error, 2);
  const { config } = resolved.value;
  limitHeap(planMemory(config));
  if (config.data === null) throw new CommandFailure("specify the data directory with --data", 2);
  const { createNodeEnv } = await import("@sampan/env/node");
  const { rebuildStore, hasLosses, omissionReasons, trimAllocator } = await import(
    "@sampan/server/roles/rebuild"
  );
  trimOnGrowth(() => void trimAllocator());
  const stream = terminal.logStream === null ? {} : { stream: terminal.logStream };
  const env = createNodeEnv({
    service: "rebuild",
    log: { level: "warn", format: "pretty", ...stream },
  });
  const progress = createProgressLine(terminal, env.clock);
  const isDryRun = options.dryRun === true;
  const rebuilt = await rebuildStore(env, {
    config,
    data: { ...dataPath(config.data, terminal.environment), version: readVersion() },
    isDryRun,
    signal: terminal.stopSignal(),
    confirm: (blobStore) =>
      confirm(
        { terminal, options },
        `This adds the images in ${blobStore} to the metadata, and repeats lost deletions. ` +
          "No other installation can use the blob store afterwards.",
      ),
    showPassword: (password) => progress.warn(`the new password of admin is ${password}`),
    onProgress: (done, total) =>
      progress.show(`${percentBar(done, total)}  ${done} of ${total} manifests`),
  }).finally(() => {
    progress.close();
    env.flush();
  });
  if (!rebuilt.ok) throw new CommandFailure(rebuilt.error);
  if (options.json === true) printJson(terminal, { ...rebuilt.value, isDryRun });
  else terminal.out(asCalledHere(reportText(rebuilt.value, omissionReasons, isDryRun), terminal));
  if (hasLosses(rebuilt.value)) {
    throw new CommandFailure("some content cannot be rebuilt; the registry works without it");
  }
}

const shownNamesMax = 10;

const notInJournal = `The journal has no users, members, robots, tokens, settings, quotas, policies,
scan results, audit log or recycle bin. Added projects are private.`;

const unknownLabels = `Labels are unknown: release 0.5.0 wrote all or part of the journal, or it has a gap.
Retention and replication rules wait, because they may depend on labels.
Add the missing labels before you accept the loss.`;

const nextSteps = `Next, start the registry with the same storage settings, and check your images.
While the health check reports lost commits, unused blobs are kept and rules wait.`;

const endsByItself = `This hold ends by itself if the journal shows that nothing important is missing.
Otherwise, run:
  sampan store accept-loss`;

/** The journal cannot show what an empty store has lost, or which labels it lacks itself. */
const endsByCommand = `To end this hold, run:
  sampan store accept-loss`;

function reportText(
  { added, purged, omissions, wasEmpty, isJournalFilled, hasLabels }: Rebuilt,
  reasons: Readonly<Record<OmissionReason, string>>,
  isDryRun: boolean,
): string {
  const counts = Object.entries(added).map(
    ([kind, count]) =>
      `  ${(kind === "assignments" ? "labels on images" : kind).padEnd(18)}${count}`,
  );
  const paragraphs = [[isDryRun ? "Would add:" : "Added:", ...counts].join("\n")];
  if (purged > 0)
    paragraphs.push(`${isDryRun ? "Would purge" : "Purged"} again: ${purged} manifests`);
  for (const [reason, { count, names }] of Object.entries(omissions)) {
    const more = count > shownNamesMax ? ["… (--json lists more)"] : [];
    const title = `Found ${reasons[reason as OmissionReason]} (${count}):`;
    paragraphs.push([title, ...names.slice(0, shownNamesMax), ...more].join("\n  "));
  }
  if (!isJournalFilled)
    paragraphs.push("The journal was still being filled, so it may lack older images.");
  if (!hasLabels) paragraphs.push(unknownLabels);
  const ending = wasEmpty || !hasLabels ? endsByCommand : endsByItself;
  paragraphs.push(notInJournal, isDryRun ? "Nothing was changed." : `${nextSteps}\n${ending}`);
  return `${paragraphs.join("\n\n")}\n`;
}
