// Builds and runs the command line, `sampan <noun> <verb>`. Each noun has its own file, and
// commands load their heavy dependencies lazily.

import type { Command } from "commander";
import { accessNoun } from "./admin/access.ts";
import { advisoriesNoun } from "./admin/advisories.ts";
import { allowlistNoun } from "./admin/allowlist.ts";
import { artifactNoun } from "./admin/artifact.ts";
import { auditNoun } from "./admin/audit.ts";
import { blockNoun } from "./admin/block.ts";
import { addNoun, addVerb } from "./admin/client/verb.ts";
import { clockNoun } from "./admin/clock.ts";
import { configNoun } from "./admin/config.ts";
import { gcNoun } from "./admin/gc.ts";
import { groupNoun } from "./admin/group.ts";
import { jobNoun } from "./admin/job.ts";
import { keysNoun } from "./admin/keys.ts";
import { labelNoun } from "./admin/label.ts";
import { ldapNoun } from "./admin/ldap.ts";
import { memberNoun } from "./admin/member.ts";
import { oidcNoun } from "./admin/oidc.ts";
import { preheatInstanceNoun } from "./admin/preheat/instance.ts";
import { preheatPolicyNoun } from "./admin/preheat/policy.ts";
import { projectNoun } from "./admin/projects/project.ts";
import { quotaNoun } from "./admin/quota.ts";
import { registryNoun } from "./admin/registry.ts";
import { replicationNoun } from "./admin/replication/replication.ts";
import { repositoryNoun } from "./admin/repository.ts";
import { retentionNoun } from "./admin/retention/retention.ts";
import { robotNoun } from "./admin/robots/robot.ts";
import { roleNoun } from "./admin/role.ts";
import { runningNoun } from "./admin/running/running.ts";
import { sbomNoun } from "./admin/sbom.ts";
import { scannerNoun } from "./admin/scanner.ts";
import { scanNoun } from "./admin/scanning/scan.ts";
import { searchVerb } from "./admin/search.ts";
import { secondFactorNoun } from "./admin/second-factor.ts";
import { addSession } from "./admin/session.ts";
import { trustNoun } from "./admin/signing/trust.ts";
import { statusVerb } from "./admin/status.ts";
import { storeNoun } from "./admin/store.ts";
import { policyNoun } from "./admin/system-policy.ts";
import { tagNoun } from "./admin/tag.ts";
import { tokenNoun } from "./admin/token.ts";
import { trashNoun } from "./admin/trash/trash.ts";
import { userNoun } from "./admin/user.ts";
import { vexNoun } from "./admin/vex.ts";
import { webhookNoun } from "./admin/webhooks/webhook.ts";
import { addCopy } from "./artifact/copy-options.ts";
import { addKeygen } from "./artifact/keygen.ts";
import { addSignAndVerify } from "./artifact/signing-options.ts";
import { addBackup } from "./backup/backup.ts";
import { addCompletion } from "./completion.ts";
import { addDocs } from "./docs.ts";
import { addDoctor } from "./doctor/doctor.ts";
import { addGet } from "./get/get.ts";
import { addKv } from "./host/kv.ts";
import { addPreheat } from "./host/preheat.ts";
import { addRebuild } from "./host/rebuild.ts";
import { addResetPassword } from "./host/reset-password.ts";
import { addServe } from "./host/serve.ts";
import { addSupernode } from "./host/supernode.ts";
import { addUp } from "./host/up.ts";
import { addKubernetes } from "./kubernetes/kubernetes.ts";
import { addAgent } from "./node/agent.ts";
import { addSwarm } from "./node/swarm.ts";
import { buildProgram, runProgram } from "./program.ts";
import { importNoun } from "./state/import.ts";
import { applyVerb, exportVerb } from "./state/verbs.ts";
import type { Terminal } from "./terminal.ts";
import { addVersion } from "./version.ts";

export { dfgetMain } from "./get/get.ts";
export type { Terminal } from "./terminal.ts";

/** Runs the arguments (without the program name) and returns the exit code; see FailureExitCode. */
export async function main(argv: readonly string[], terminal: Terminal): Promise<number> {
  return await runProgram(addCommands, helpLast(argv), terminal);
}

/** Rewrites `help project create` as `project create --help`; commander's `help` takes one word. */
function helpLast(argv: readonly string[]): string[] {
  const [first, ...words] = argv;
  return first === "help" && words.length > 1 ? [...words, "--help"] : [...argv];
}

export function createProgram(terminal: Terminal): Command {
  return buildProgram(addCommands, terminal);
}

function addCommands(program: Command, terminal: Terminal): void {
  program
    .description(
      "Sampan is a container registry, a P2P image distribution system and a distributed " +
        "key-value store.",
    )
    .addHelpText("after", examples);
  program.commandsGroup("Run a server:");
  addUp(program, terminal);
  addServe(program, terminal);
  addSupernode(program, terminal);
  addAgent(program, terminal);
  addSwarm(program, terminal);
  addPreheat(program, terminal);
  addKv(program, terminal);
  addKubernetes(program, terminal);
  program.commandsGroup("Connect to a server:");
  addSession(program, terminal);
  addVerb(program, terminal, statusVerb);
  addDoctor(program, terminal);
  program.commandsGroup("Images:");
  addVerb(program, terminal, searchVerb);
  for (const noun of [projectNoun, repositoryNoun]) addNoun(program, terminal, noun);
  const artifact = addNoun(program, terminal, artifactNoun);
  addCopy(artifact, terminal);
  addSignAndVerify(artifact, terminal);
  for (const noun of [tagNoun, labelNoun, runningNoun]) addNoun(program, terminal, noun);
  for (const noun of [trashNoun, retentionNoun, webhookNoun]) addNoun(program, terminal, noun);
  for (const noun of [scanNoun, allowlistNoun, vexNoun, sbomNoun]) addNoun(program, terminal, noun);
  addNoun(program, terminal, blockNoun);
  addKeygen(addNoun(program, terminal, trustNoun), terminal);
  program.commandsGroup("Files:");
  addGet(program, terminal);
  program.commandsGroup("Access control:");
  addResetPassword(addNoun(program, terminal, userNoun), terminal);
  addNoun(program, terminal, groupNoun);
  for (const noun of [memberNoun, roleNoun, robotNoun, tokenNoun, secondFactorNoun])
    addNoun(program, terminal, noun);
  addNoun(program, terminal, accessNoun);
  addNoun(program, terminal, ldapNoun);
  addNoun(program, terminal, oidcNoun);
  program.commandsGroup("Administration:");
  const upkeep = [
    quotaNoun,
    gcNoun,
    storeNoun,
    clockNoun,
    keysNoun,
    jobNoun,
    auditNoun,
    configNoun,
    policyNoun,
    registryNoun,
  ];
  for (const noun of upkeep) {
    const command = addNoun(program, terminal, noun);
    if (noun === storeNoun) addRebuild(command, terminal);
  }
  for (const each of [exportVerb, applyVerb]) addVerb(program, terminal, each);
  addBackup(program, terminal);
  addNoun(program, terminal, importNoun);
  addNoun(program, terminal, replicationNoun);
  for (const noun of [preheatPolicyNoun, preheatInstanceNoun]) addNoun(program, terminal, noun);
  addNoun(program, terminal, scannerNoun);
  addNoun(program, terminal, advisoriesNoun);
  program.commandsGroup("Other:");
  addDocs(program, terminal);
  addVersion(program, terminal);
  addCompletion(program, terminal);
  program.helpCommand("help [command]", "show help for a command");
}

const examples = `
Examples:
  sampan up                       start a server on 127.0.0.1:8080
  sampan login                    log in (also for docker and podman)
  sampan project create team-a    create a private project

Short names: ls for list, rm for delete or remove, repo for repository, and
image for artifact.

Run any command with --help for details. \`sampan docs\` lists the pages of the
manual, and \`sampan docs configuration\` describes the settings.`;
