// Chooses how much of the command line a process loads. A command loads only its own code,
// which halves its start. Node never unloads a module, so this also saves a server's memory.

import type { Noun, Verb } from "./admin/client/verb.ts";
import { nounAliases } from "./aliases.ts";
import { type AddCommands, runProgram } from "./program.ts";
import type { Terminal } from "./terminal.ts";
import { addVersion } from "./version.ts";

/** Any other first argument loads all of main.ts. */
export const loneCommands = new Map<string, () => Promise<AddCommands>>([
  ["version", async () => addVersion],
  ["up", async () => (await import("./host/up.ts")).addUp],
  ["serve", async () => (await import("./host/serve.ts")).addServe],
  ["supernode", async () => (await import("./host/supernode.ts")).addSupernode],
  ["agent", async () => (await import("./node/agent.ts")).addAgent],
  ["swarm", async () => (await import("./node/swarm.ts")).addSwarm],
  ["preheat", async () => (await import("./host/preheat.ts")).addPreheat],
  ["kv", async () => (await import("./host/kv.ts")).addKv],
  ["kubernetes", async () => (await import("./kubernetes/kubernetes.ts")).addKubernetes],
  ["login", async () => (await import("./admin/session.ts")).addSession],
  ["logout", async () => (await import("./admin/session.ts")).addSession],
  ["whoami", async () => (await import("./admin/session.ts")).addSession],
  ["doctor", async () => (await import("./doctor/doctor.ts")).addDoctor],
  ["get", async () => (await import("./get/get.ts")).addGet],
  ["backup", async () => (await import("./backup/backup.ts")).addBackup],
  ["docs", async () => (await import("./docs.ts")).addDocs],
  ["project", async () => noun((await import("./admin/projects/project.ts")).projectNoun)],
  ["repository", async () => noun((await import("./admin/repository.ts")).repositoryNoun)],
  ["tag", async () => noun((await import("./admin/tag.ts")).tagNoun)],
  ["trash", async () => noun((await import("./admin/trash/trash.ts")).trashNoun)],
  ["retention", async () => noun((await import("./admin/retention/retention.ts")).retentionNoun)],
  ["webhook", async () => noun((await import("./admin/webhooks/webhook.ts")).webhookNoun)],
  ["scan", async () => noun((await import("./admin/scanning/scan.ts")).scanNoun)],
  ["running", async () => noun((await import("./admin/running/running.ts")).runningNoun)],
  ["member", async () => noun((await import("./admin/member.ts")).memberNoun)],
  ["robot", async () => noun((await import("./admin/robots/robot.ts")).robotNoun)],
  ["token", async () => noun((await import("./admin/token.ts")).tokenNoun)],
  ["quota", async () => noun((await import("./admin/quota.ts")).quotaNoun)],
  ["gc", async () => noun((await import("./admin/gc.ts")).gcNoun)],
  ["job", async () => noun((await import("./admin/job.ts")).jobNoun)],
  ["audit", async () => noun((await import("./admin/audit.ts")).auditNoun)],
  ["config", async () => noun((await import("./admin/config.ts")).configNoun)],
  ["registry", async () => noun((await import("./admin/registry.ts")).registryNoun)],
  [
    "replication",
    async () => noun((await import("./admin/replication/replication.ts")).replicationNoun),
  ],
  ["advisories", async () => noun((await import("./admin/advisories.ts")).advisoriesNoun)],
  ["import", async () => noun((await import("./state/import.ts")).importNoun)],
  ["access", async () => noun((await import("./admin/access.ts")).accessNoun)],
  ["allowlist", async () => noun((await import("./admin/allowlist.ts")).allowlistNoun)],
  [
    "artifact",
    async () =>
      noun(
        (await import("./admin/artifact.ts")).artifactNoun,
        (await import("./artifact/copy-options.ts")).addCopy,
        (await import("./artifact/signing-options.ts")).addSignAndVerify,
      ),
  ],
  ["block", async () => noun((await import("./admin/block.ts")).blockNoun)],
  ["clock", async () => noun((await import("./admin/clock.ts")).clockNoun)],
  ["group", async () => noun((await import("./admin/group.ts")).groupNoun)],
  ["keys", async () => noun((await import("./admin/keys.ts")).keysNoun)],
  ["label", async () => noun((await import("./admin/label.ts")).labelNoun)],
  ["ldap", async () => noun((await import("./admin/ldap.ts")).ldapNoun)],
  ["oidc", async () => noun((await import("./admin/oidc.ts")).oidcNoun)],
  [
    "preheat-instance",
    async () => noun((await import("./admin/preheat/instance.ts")).preheatInstanceNoun),
  ],
  [
    "preheat-policy",
    async () => noun((await import("./admin/preheat/policy.ts")).preheatPolicyNoun),
  ],
  ["role", async () => noun((await import("./admin/role.ts")).roleNoun)],
  ["sbom", async () => noun((await import("./admin/sbom.ts")).sbomNoun)],
  ["scanner", async () => noun((await import("./admin/scanner.ts")).scannerNoun)],
  ["second-factor", async () => noun((await import("./admin/second-factor.ts")).secondFactorNoun)],
  [
    "trust",
    async () =>
      noun(
        (await import("./admin/signing/trust.ts")).trustNoun,
        (await import("./artifact/keygen.ts")).addKeygen,
      ),
  ],
  [
    "store",
    async () =>
      noun(
        (await import("./admin/store.ts")).storeNoun,
        (await import("./host/rebuild.ts")).addRebuild,
      ),
  ],
  ["policy", async () => noun((await import("./admin/system-policy.ts")).policyNoun)],
  [
    "user",
    async () =>
      noun(
        (await import("./admin/user.ts")).userNoun,
        (await import("./host/reset-password.ts")).addResetPassword,
      ),
  ],
  ["vex", async () => noun((await import("./admin/vex.ts")).vexNoun)],
  ["search", async () => verb((await import("./admin/search.ts")).searchVerb)],
  ["status", async () => verb((await import("./admin/status.ts")).statusVerb)],
  ["apply", async () => verb((await import("./state/verbs.ts")).applyVerb)],
  ["export", async () => verb((await import("./state/verbs.ts")).exportVerb)],
]);

async function noun(definition: Noun, ...subcommands: AddCommands[]): Promise<AddCommands> {
  const { addNoun } = await import("./admin/client/verb.ts");
  return (program, terminal) => {
    const command = addNoun(program, terminal, definition);
    for (const add of subcommands) add(command, terminal);
  };
}

async function verb(definition: Verb): Promise<AddCommands> {
  const { addVerb } = await import("./admin/client/verb.ts");
  return (program, terminal) => addVerb(program, terminal, definition);
}

function commandName(word: string): string {
  if (word === "--version" || word === "-V") return "version";
  return [...nounAliases].find(([, alias]) => alias === word)?.[0] ?? word;
}

/** Runs `sampan` with these arguments, as `main` does, and returns the exit code. */
export async function runSampan(argv: readonly string[], terminal: Terminal): Promise<number> {
  const load = loneCommands.get(commandName(argv[0] ?? ""));
  if (load === undefined) return await (await import("./main.ts")).main(argv, terminal);
  return await runProgram(await load(), argv, terminal);
}
