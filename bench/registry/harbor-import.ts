// `npm run bench -- harbor-import`: `sampan import harbor` and `skopeo sync` take turns at copying the
// Harbor at HARBOR_URL to a new, empty Sampan, and then run again with nothing to copy. skopeo has
// less to do: it copies only what a tag references, and no times, labels or configuration.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fillContent } from "#clients/harbor/fill-content";
import { connectHarbor, type Harbor } from "#clients/harbor/servers";
import { createManagementClient } from "#clients/replication/management-client";
import { createRegistryClient } from "#clients/replication/registry-client";
import { adminPassword, createSampan, sampanProgram } from "../contenders/sampan.ts";
import { measureCommand, type Usage } from "../harness/process.ts";
import { type BenchOptions, BenchRefusal, type Row, row } from "../harness/result.ts";
import { skopeoMissing } from "./skopeo.ts";

interface Setup {
  readonly harbor: Harbor;
  readonly project: string;
  readonly repositories: readonly string[];
}

/** Prepares a copy to the Sampan at `url`, and returns a function that runs it. */
type Copier = (setup: Setup, url: string, directory: string) => Promise<() => Promise<Usage>>;

const login = { username: "admin", password: adminPassword };

export async function benchHarborImport({ artifacts, rounds }: BenchOptions): Promise<Row[]> {
  const setup = await prepareHarbor(artifacts);
  const ours: Record<"first" | "again", Usage>[] = [];
  const theirs: typeof ours = [];
  for (let round = 1; round <= rounds; round += 1) {
    console.error(`round ${round} of ${rounds}`);
    ours.push(await copyTwice(setup, prepareImport));
    theirs.push(await copyTwice(setup, prepareSkopeo));
  }
  const compare = (work: string, unit: string, figureOf: (sample: (typeof ours)[0]) => number) =>
    row({ work, unit, better: "less", bar: unit === "s" ? 1 : null, rounds }, ours.map(figureOf), {
      name: "skopeo sync",
      figures: theirs.map(figureOf),
    });
  const work = `import of ${artifacts.toLocaleString("en")} artifacts`;
  return [
    compare(work, "s", ({ first }) => first.seconds),
    compare(work, "MB, peak of the command", ({ first }) => first.megabytes),
    compare("second run, with nothing to copy", "s", ({ again }) => again.seconds),
  ];
}

/** Fills an empty Harbor. A later run of the same size reuses the content. */
async function prepareHarbor(artifacts: number): Promise<Setup> {
  const { HARBOR_URL: url, HARBOR_PASSWORD: password } = process.env;
  if (!url || !password)
    throw new BenchRefusal(
      "set HARBOR_URL and HARBOR_PASSWORD to those of an empty, disposable Harbor",
    );
  const missing = skopeoMissing();
  if (missing !== null) throw new BenchRefusal(missing);
  const harbor = await connectHarbor(new URL(url).origin, password);
  const project = `bench-${artifacts}`;
  // The label marks a fill that was not interrupted.
  const isFilled = (
    await harbor.api.read<unknown[] | null>(`/labels?scope=g&name=${project}-filled`)
  )?.length;
  if (
    (await listRepositories(harbor)).some((name) => !isFilled || !name.startsWith(`${project}/`))
  ) {
    throw new BenchRefusal(
      "the Harbor has other content, which only the import would copy; use an empty one",
    );
  }
  if (!isFilled) {
    console.error(`pushing ${artifacts} artifacts to Harbor`);
    // skopeo reads anonymously, because Harbor would be slow to check its password for each image.
    await harbor.api.create("/projects", { project_name: project, metadata: { public: "true" } });
    await fillContent(harbor, { projects: [project], artifacts });
    await harbor.api.create("/labels", { name: `${project}-filled`, scope: "g" });
  }
  return { harbor, project, repositories: await listRepositories(harbor) };
}

async function listRepositories({ api }: Harbor): Promise<string[]> {
  const names: string[] = [];
  for (let page = 1; ; page += 1) {
    const found = await api.read<{ name: string }[] | null>(
      `/repositories?page_size=100&page=${page}`,
    );
    if (!found?.length) return names;
    names.push(...found.map(({ name }) => name));
  }
}

async function copyTwice(setup: Setup, prepare: Copier) {
  const directory = mkdtempSync(join(tmpdir(), "sampan-bench-"));
  const sampan = await createSampan("password").start(directory);
  try {
    const copy = await prepare(setup, sampan.url, directory);
    return { first: await copy(), again: await copy() };
  } finally {
    await sampan.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

const prepareImport: Copier = async ({ harbor }, url) => {
  // The command inherits HARBOR_PASSWORD.
  const args = ["import", "harbor", harbor.url, "--username", "admin"];
  const env = { SAMPAN_URL: url, SAMPAN_USER: login.username, SAMPAN_PASSWORD: login.password };
  return () => measureCommand(process.execPath, [sampanProgram, ...args], env);
};

const prepareSkopeo: Copier = async ({ harbor, project, repositories }, url, directory) => {
  await createManagementClient(createRegistryClient(url, login)).create("/projects", {
    project_name: project,
  });
  const file = join(directory, "sync.yaml");
  const images = Object.fromEntries(repositories.map((name) => [name, []]));
  writeFileSync(file, JSON.stringify({ [harbor.host]: { images, "tls-verify": false } }));
  const options = [
    "--all",
    "--preserve-digests",
    "--src=yaml",
    "--dest=docker",
    "--dest-tls-verify=false",
    `--dest-creds=${login.username}:${login.password}`,
  ];
  return () =>
    measureCommand("skopeo", ["sync", ...options, file, `${new URL(url).host}/${project}`]);
};
