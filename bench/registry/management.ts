// Benchmarks the list APIs with 100,000 artifacts, 500,000 tags and 16 clients without pauses. The
// target is a p99 of 50 ms for pages of 10 rows at any depth, as Harbor's clients request them.
// Larger pages are reported without a target.

import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { adminPassword, createSampan } from "../contenders/sampan.ts";
import { type Running, untilQuiet } from "../harness/process.ts";
import { type BenchOptions, BenchRefusal, type Row, row } from "../harness/result.ts";
import { loadProgramsMissing, type TimedRequests, wrkPaths } from "./load.ts";
import {
  largeRepository,
  projectNamed,
  repositoryNamed,
  type Shape,
  seedRegistry,
} from "./management-seed.ts";

const shape: Shape = {
  projects: 100,
  repositoriesOfProject: 100,
  artifactsOfRepository: 10,
  tagsOfArtifact: 5,
  artifactsOfLarge: 20_000,
};
const clients = 16;
const targetMs = 50;
const secondsPerRound = 4;
/** The number of paths that a workload cycles through. */
const pathsCount = 500;
const api = "/api/v2.0";

export async function benchManagement(options: BenchOptions): Promise<Row[]> {
  const complaint = loadProgramsMissing();
  if (complaint !== null) throw new BenchRefusal(complaint);
  return withLargeRegistry(async (server, directory) => {
    const rows: Row[] = [];
    for (const work of works().filter(({ name }) => name.includes(options.only))) {
      rows.push(...(await measure(server, work, { ...options, directory })));
    }
    return rows;
  });
}

/** Runs `use` against a registry with 100,000 artifacts. */
export async function withLargeRegistry(
  use: (server: Running, directory: string) => Promise<Row[]>,
): Promise<Row[]> {
  // Seeding takes minutes, so a named directory is seeded once and reused.
  const reused = process.env["SAMPAN_BENCH_DATA"];
  const directory = reused ?? mkdtempSync(join(tmpdir(), "sampan-bench-"));
  const server = await startSeeded(directory);
  try {
    return await use(server, directory);
  } finally {
    await server.stop();
    if (reused === undefined) rmSync(directory, { recursive: true, force: true });
  }
}

async function startSeeded(directory: string): Promise<Running> {
  const contender = createSampan("password");
  const data = join(directory, contender.name, "data");
  if (!existsSync(data)) {
    // The first start creates the administrator.
    const empty = await contender.start(directory);
    await empty.stop();
    await seedRegistry(data, shape);
  }
  const server = await contender.start(directory);
  await untilQuiet(server);
  return server;
}

interface Work {
  readonly name: string;
  /** Returns the path with this index, below `pathsCount`. */
  path(index: number): string;
  /** The response has 100 rows or more. */
  readonly isLarge?: true;
  /** The request is anonymous, so the server must filter by visibility. */
  readonly isAnonymous?: true;
}

function works(): Work[] {
  const { projects, repositoriesOfProject, artifactsOfRepository, artifactsOfLarge } = shape;
  // The large stride keeps consecutive requests far apart in the data.
  const some = (index: number, count: number) => (index * 7_919) % count;
  const project = (index: number) => projectNamed(some(index, projects));
  const encoded = (name: string) => encodeURIComponent(encodeURIComponent(name));
  const repository = (index: number) =>
    `${api}/projects/${project(index)}/repositories/` +
    encoded(repositoryNamed(some(index >> 2, repositoriesOfProject)));
  const [largeProject, largeName = ""] = largeRepository.split("/");
  const large = `${api}/projects/${largeProject}/repositories/${encoded(largeName)}/artifacts`;
  const page = (index: number, entries: number, size = 10) =>
    `page=${1 + some(index, Math.ceil(entries / size))}&page_size=${size}`;
  const repositories = projects * repositoriesOfProject;
  return [
    { name: "projects", path: (index) => `${api}/projects?${page(index, projects)}` },
    {
      name: "all projects on one page",
      path: () => `${api}/projects?page_size=100`,
      isLarge: true,
    },
    { name: "project summary", path: (index) => `${api}/projects/${project(index)}/summary` },
    {
      name: "repositories of a project",
      path: (index) =>
        `${api}/projects/${project(index)}/repositories?${page(index, repositoriesOfProject)}`,
    },
    {
      name: "repositories of all projects",
      path: (index) => `${api}/repositories?${page(index, repositories)}`,
    },
    {
      name: "repositories of all projects, 100 a page",
      path: (index) => `${api}/repositories?${page(index, repositories, 100)}`,
      isLarge: true,
    },
    {
      name: "repositories of all public projects, anonymous",
      path: (index) => `${api}/repositories?${page(index, repositories / 3)}`,
      isAnonymous: true,
    },
    {
      name: "artifacts of a repository",
      path: (index) => `${repository(index)}/artifacts?${page(index, artifactsOfRepository)}`,
    },
    {
      name: `artifacts of a repository with ${artifactsOfLarge.toLocaleString("en")}`,
      path: (index) => `${large}?${page(index, artifactsOfLarge)}`,
    },
    {
      name: `artifacts of a repository with ${artifactsOfLarge.toLocaleString("en")}, 100 a page`,
      path: (index) => `${large}?${page(index, artifactsOfLarge, 100)}`,
      isLarge: true,
    },
    {
      name: "tags of an artifact",
      path: (index) => `${repository(index)}/artifacts/1.0.${some(index, 10)}/tags`,
    },
    {
      name: "search that finds 10 repositories",
      path: (index) => `${api}/search?q=${project(index)}/team/service`,
    },
    {
      name: "search that finds 1,000 repositories",
      path: () => `${api}/search?q=service`,
      isLarge: true,
    },
    {
      name: "quotas of all projects, the fullest first",
      path: () => `${api}/quotas?page_size=100&sort=-used.storage`,
    },
    { name: "statistics", path: () => `${api}/statistics` },
    { name: "audit", path: (index) => `${api}/auditlog-exts?${page(index, 120_000)}` },
    {
      name: "audit of a project",
      path: (index) => `${api}/projects/${project(index)}/auditlog-exts?${page(index, 1_000)}`,
    },
  ];
}

async function measure(
  server: Running,
  { name, path, isAnonymous, isLarge }: Work,
  options: BenchOptions & { readonly directory: string },
): Promise<Row[]> {
  const paths = Array.from({ length: pathsCount }, (_, index) => path(index));
  const credentials = Buffer.from(`admin:${adminPassword}`).toString("base64");
  const load = {
    seconds: secondsPerRound,
    directory: options.directory,
    connections: clients,
    headers: isAnonymous === true ? {} : { Authorization: `Basic ${credentials}` },
  };
  await options.warmUp.run(name, [server], () => wrkPaths(server.url, paths, load));
  const seen: TimedRequests[] = [];
  const cpuMs: number[] = [];
  for (let round = 0; round < options.rounds; round += 1) {
    const before = server.cpuSeconds();
    const timed = await wrkPaths(server.url, paths, load);
    seen.push(timed);
    cpuMs.push(((server.cpuSeconds() - before) * 1000) / timed.count);
  }
  const told = (figures: readonly number[]) => figures.map((each) => each.toFixed(2)).join(", ");
  const p99 = told(seen.map(({ p99Ms }) => p99Ms));
  console.error(`${name}: p99 ${p99} ms, CPU ${told(cpuMs)} ms a request`);
  const { rounds } = options;
  const what = { work: name, better: "less", rounds } as const;
  const bar = isLarge === true ? null : { name: "target", figures: [targetMs] };
  return [
    row(
      { ...what, unit: "req/s", better: "more" },
      seen.map((each) => each.perSecond),
      null,
    ),
    row(
      { ...what, unit: "ms, p50" },
      seen.map((each) => each.p50Ms),
      null,
    ),
    row(
      { ...what, unit: "ms, p99", bar: 1 },
      seen.map((each) => each.p99Ms),
      bar,
    ),
  ];
}
