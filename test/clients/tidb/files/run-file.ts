// Finds TiDB's SQL test files in the Go module cache, and runs one of them.

import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { isInstalled, launch, run } from "../../../harness/command.ts";
import { compilers } from "../../compilers.ts";
import { serverModule } from "../servers.ts";
import { connect, type Row } from "../sql.ts";
import { type Difference, differencesOf } from "./compare.ts";
import { runScript } from "./script.ts";

export async function testFolder(): Promise<string> {
  const go = compilers.Go.programs.find(isInstalled) ?? "go";
  const args = ["mod", "download", "-json", "github.com/pingcap/tidb"];
  const module: { Dir: string } = JSON.parse(await run(go, args, { directory: serverModule }));
  return join(module.Dir, "tests", "integrationtest");
}

/** In mysql-tester's order. Two files go first, because they list what the others leave behind. */
export async function namesIn(folder: string): Promise<string[]> {
  const all = await readdir(join(folder, "t"), { recursive: true });
  const paths = all.filter((path) => path.endsWith(".test")).sort();
  return [...new Set(["show", "infoschema", ...paths.map((path) => path.slice(0, -5))])].filter(
    (name) => paths.includes(`${name}.test`),
  );
}

/** Each file starts in a database of its own. The databases that it creates are dropped afterwards. */
export async function runFile(folder: string, name: string, port: number): Promise<Difference[]> {
  const script = await readFile(join(folder, "t", `${name}.test`), "utf8");
  // The files on collations have a result for each of TiDB's two collation frameworks.
  const suffix = /(^|\/)collation[^/]*$/.test(name) ? "_enabled" : "";
  const result = await readFile(join(folder, "r", `${name}${suffix}.result`), "utf8");
  // LOAD STATS asks the client for a file.
  const infileStreamFactory = (path: string) =>
    launch("unzip", ["-p", join(folder, "s.zip"), path]).process.stdout;
  const database = name.replaceAll("/", "__");
  const before = await databasesOf(port);
  try {
    await runAlone(port, `create database \`${database}\``);
    const login = { database, infileStreamFactory };
    return differencesOf(await runScript(script, port, login), result);
  } catch (error) {
    return [{ line: 1, statement: "the file", wanted: "", got: `${error}` }];
  } finally {
    for (const each of await databasesOf(port)) {
      if (before.includes(each)) continue;
      await runAlone(port, `drop database \`${each.replaceAll("`", "``")}\``);
    }
  }
}

async function databasesOf(port: number): Promise<string[]> {
  const rows = await runAlone(port, "show databases");
  return rows.map(([name]) => Buffer.from(name ?? "", "latin1").toString());
}

/** Leaves no connection open, because some files print the process list. */
async function runAlone(port: number, sql: string): Promise<readonly Row[]> {
  const session = await connect(port);
  try {
    return await session.rows(sql);
  } finally {
    await session.close();
  }
}
