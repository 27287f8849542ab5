// Moves a running Harbor that has every kind of object into Sampan, with the command that users run.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { buildArtifact, buildImage, content, randomImage, seededRandom } from "@sampan/oci/testing";
import { type Document, readDocument } from "@sampan/state";
import type { ImportReport } from "@sampan/state/harbor";
import { expectRefusal, run, startDaemon } from "../../harness/command.ts";
import { eventually } from "../../harness/wait.ts";
import type { Check } from "../client.ts";
import type { Login } from "../replication/registry-client.ts";
import { expectPulls, retentionVerdicts } from "./content.ts";
import { recordReplies } from "./content-sides.ts";
import { fillConfiguration } from "./fill-configuration.ts";
import { fillContent } from "./fill-content.ts";
import { idsOf, importCommand, importRecording, recordedStubHost } from "./import-command.ts";
import { apiOf, type Server, type Site, startSampan } from "./servers.ts";

export async function importChecks(site: Site): Promise<Check[]> {
  if (process.env["HARBOR_RECORD"]) return [{ name: "is recorded", run: () => recordImport(site) }];
  const { harbor } = site;
  const { database, secretKeyFile } = harbor;
  if (!database || !secretKeyFile) {
    console.log("skip Harbor (import): HARBOR_DATABASE or HARBOR_SECRET_KEY_FILE is not set");
    return [];
  }
  const databaseFlags = ["--database", database, "--secret-key-file", secretKeyFile];
  const artifacts = Number(process.env["HARBOR_ARTIFACTS"] || 2000);
  ok(artifacts >= 100, "HARBOR_ARTIFACTS must be at least 100");
  const { prefix, projects, users, robots, disabledRobot, secrets, stub } =
    await fillConfiguration(site);
  const { team, open } = projects;
  const filled = await fillContent(harbor, { projects: [team, open], artifacts });
  const repository = filled[0]?.repository ?? "";
  const sampan = await startSampan(site);
  const command = importCommand(harbor, sampan, databaseFlags);
  const random = seededRandom(4);
  const image = () => randomImage(random, { layers: 1, layerBytes: 100 });

  // Other parts of the suite leave objects in Harbor whose endpoints are gone.
  const expectComplete = ({ findings }: ImportReport) =>
    deepEqual(
      findings.filter(({ type, subject }) => subject.includes(prefix) && type !== "changed"),
      [],
    );
  const inspect = ({ username, password }: Login) => [
    ...["inspect", "--raw", "--tls-verify=false", "--creds", `${username}:${password}`],
    `docker://${sampan.host}/${repository}:v0`,
  ];
  const expectDenied = (login: Login) =>
    expectRefusal("skopeo", inspect(login), { says: /unauthorized|denied|invalid username/i });
  // Any project counts, because the turn of a given one can come minutes later.
  const untilCopying = ({ api }: Server) =>
    eventually("the first repository", async () =>
      ok((await api.read<unknown[]>("/repositories")).length),
    );

  const checks: Record<string, () => Promise<void>> = {
    async "refuses a login that is not an administrator's"() {
      const { code, stderr } = await importCommand(
        { ...harbor, login: users[0] as Login },
        sampan,
      ).run();
      equal(code, 1);
      match(stderr, /system administrator/);
    },
    async "is measured by a dry run, which writes nothing"() {
      const before = await sampan.sampan("export");
      const report = await command.report("--dry-run");
      expectComplete(report);
      ok(report.content.absent >= filled.length && report.content.bytes > 0);
      equal(await sampan.sampan("export"), before);
    },
    async [`is imported with ${filled.length} artifacts, after a kill of the command`]() {
      const logFile = join(site.folder, "killed-import.log");
      const killed = startDaemon(process.execPath, command.args, { ...command, logFile });
      site.atEnd(killed.stop);
      await untilCopying(sampan);
      ok(killed.isRunning());
      await killed.kill();
      const report = await command.report();
      expectComplete(report);
      const { copied, artifacts: total } = report.content;
      ok(copied > 0 && copied < total, `${copied} of ${total} were copied after the kill`);
      ok(report.waiting.includes(`retention policy ${team}`));
    },
    async "has nothing to add in another run"() {
      const { changes, content } = await command.report();
      deepEqual([changes, content.copied], [[], 0]);
    },
    "has objects that keep their IDs": () => expectSameIds(harbor, sampan, prefix),
    async "selects the same artifacts in a dry run of retention"() {
      const [expected = [], found] = await Promise.all(
        [harbor, sampan].map((each) => verdictsOf(each, team)),
      );
      ok(["DEL", "RETAIN"].every((verdict) => expected.some((row) => row.endsWith(verdict))));
      deepEqual(found, expected);
    },
    async "has passwords and robot secrets that work with skopeo"() {
      for (const login of [...users, ...robots]) {
        await run("skopeo", inspect(login));
        await expectDenied({ ...login, password: `${login.password}x` });
      }
      await expectDenied(disabledRobot);
    },
    async "has its untagged accessory without a subject copied"() {
      const layer = content("text/plain", random.bytes(9));
      const detached = buildArtifact("text/plain", layer, image().manifest);
      const { digest } = detached.manifest;
      await harbor.registry.push(`${open}/signatures`, detached, digest);
      expectComplete(await command.report());
      await sampan.registry.expectImage(`${open}/signatures`, digest, detached);
    },
    "has a pull policy lifted for one run, which stays on in Sampan": () =>
      liftPolicies(harbor, sampan, command, projects.strict),
    "has no digest that cannot be pulled": () => expectPulls(sampan, filled),
    async "is cut over while read-only, with its last pushes and revocations"() {
      const [leaver, ci] = [users[2], robots[0]] as [Login, Login];
      await revoke(harbor, team, leaver, ci);
      const last = image();
      await harbor.registry.push(repository, last, "last");
      const setReadOnly = (read_only: boolean) =>
        harbor.api.send("PUT", "/configurations", { read_only });
      await setReadOnly(true);
      expectComplete(await command.report("--finish").finally(() => setReadOnly(false)));
      await sampan.registry.expectImage(repository, "last", last);
      for (const login of [leaver, ci]) await expectDenied(login);
      const theirs = await configurationOf(harbor, prefix);
      // Harbor has no such mark. The import sets it on every project but a proxy cache.
      const projects = theirs.projects?.map((each) =>
        each.proxy_cache === undefined ? { ...each, shared_name: true } : each,
      );
      deepEqual(await configurationOf(sampan, prefix), { ...theirs, projects });
    },
    async "has webhooks that get new pushes, and none of the imported ones"() {
      const seen = stub.requests.length;
      await sampan.registry.push(repository, image(), "after");
      await eventually("the webhook", async () =>
        ok(stub.requests.slice(seen).some((each) => each.authorization === secrets.webhook)),
      );
      const policies = `/projects/${team}/webhook/policies`;
      const [policy] = await sampan.api.read<{ id: number }[]>(`${policies}?q=name=deploy`);
      await eventually("an execution", async () =>
        equal((await sampan.api.read<unknown[]>(`${policies}/${policy?.id}/executions`)).length, 1),
      );
    },
    async "is imported into a Sampan that is killed meanwhile"() {
      const other = await startSampan(site, "killed");
      const again = importCommand(harbor, other, databaseFlags);
      await Promise.all([again.run(), untilCopying(other).then(other.kill).then(other.start)]);
      expectComplete(await again.report());
      await expectPulls(other, filled);
    },
  };
  return Object.entries(checks).map(([name, check]) => ({ name, run: check }));
}

async function expectSameIds(harbor: Server, sampan: Server, prefix: string): Promise<void> {
  const [theirs = [], ours] = await Promise.all(
    [harbor, sampan].map(async (each) =>
      // The first preheat instance is Sampan's built-in one.
      Object.entries(await idsOf(apiOf(each)))
        .filter(([name]) => name.includes(prefix) && !name.startsWith("preheat instance"))
        .sort(),
    ),
  );
  ok(theirs.length > 20);
  deepEqual(ours, theirs);
}

async function liftPolicies(
  harbor: Server,
  sampan: Server,
  command: ReturnType<typeof importCommand>,
  project: string,
): Promise<void> {
  const path = `/projects/${project}`;
  const setPolicies = (value: string) =>
    harbor.api.send("PUT", path, {
      metadata: { enable_content_trust_cosign: value, prevent_vul: value },
    });
  await harbor.registry.push(`${project}/unsigned`, buildImage([]), "v1");
  match((await command.run()).stdout, /pull policy denies it/);
  await setPolicies("false");
  equal((await command.report().finally(() => setPolicies("true"))).content.copied, 1);
  const { metadata } = await sampan.api.read<{ metadata: Record<string, string> }>(path);
  await harbor.api.send("DELETE", `${path}/repositories/unsigned`);
  deepEqual([metadata["enable_content_trust_cosign"], metadata["prevent_vul"]], ["true", "true"]);
}

async function verdictsOf({ api }: Server, project: string): Promise<string[]> {
  const { metadata } = await api.read<{ metadata: { retention_id: string } }>(
    `/projects/${project}`,
  );
  return retentionVerdicts(api, metadata.retention_id);
}

/** Removes the user from the project, and deletes the project's robot. */
async function revoke({ api }: Server, project: string, user: Login, robot: Login): Promise<void> {
  const members = `/projects/${project}/members`;
  const [member] = await api.read<{ id: number; project_id: number }[]>(
    `${members}?entityname=${user.username}`,
  );
  await api.send("DELETE", `${members}/${member?.id}`);
  const robots = await api.read<{ id: number; name: string }[]>(
    `/robots?q=Level=project,ProjectID=${member?.project_id}`,
  );
  await api.send("DELETE", `/robots/${robots.find(({ name }) => name === robot.username)?.id}`);
}

async function configurationOf(server: Server, prefix: string): Promise<Document> {
  const { document } = await readDocument(apiOf(server));
  const ours = ({ name }: { readonly name: string }) => name.startsWith(prefix);
  return {
    schedules: document.schedules,
    projects: document.projects?.filter(ours),
    robots: document.robots?.filter(ours),
    replication: document.replication?.filter(ours),
    labels: document.labels?.filter(ours),
    users: document.users?.filter(ours),
  };
}

/** Records the replies that import.test.ts replays. Harbor must be empty. */
async function recordImport(site: Site): Promise<void> {
  const { projects, stub } = await fillConfiguration(site, "acme");
  await fillContent(site.harbor, { projects: [projects.team], artifacts: 2, layerBytes: 1 });
  const sampan = await startSampan(site);
  const lines = await recordReplies(site.harbor, (recorder) =>
    importCommand(recorder, sampan).report(),
  );
  await writeFile(importRecording, lines.replaceAll(new URL(stub.url).host, recordedStubHost));
}
