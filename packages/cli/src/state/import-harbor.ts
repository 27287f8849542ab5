// Runs `sampan import harbor`: reads its inputs, connects, and sets the exit code.

import { type Env, errorCode, errorMessage } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { decodeText } from "@sampan/env/parse";
import { ApiError } from "@sampan/state";
import {
  connectHarbor,
  connectSampan,
  importHarbor,
  readHarborDatabase,
  translateInstaller,
} from "@sampan/state/harbor";
import { withScheme } from "../admin/client/server-client.ts";
import type { Call } from "../admin/client/verb.ts";
import { createProgressLine } from "../backup/progress.ts";
import { CommandFailure } from "../failure.ts";
import { numberOf, readPem, readSmallFile, rejectUnused } from "../input.ts";
import { printJson } from "../output.ts";
import { readSecret } from "../secret-source.ts";
import { followProgress } from "./import-progress.ts";
import { findingsText, printReport } from "./import-report.ts";

export interface ImportFlags {
  readonly username?: string;
  readonly passwordFile?: string;
  readonly database?: string;
  readonly secretKeyFile?: string;
  readonly dryRun?: boolean;
  readonly finish?: boolean;
  readonly merge?: readonly string[];
  readonly overwrite?: boolean;
  readonly newIds?: boolean;
  readonly concurrency?: string;
  readonly caFile?: string;
  readonly insecure?: boolean;
  readonly harborYml?: string;
}

const concurrencyMax = 64;
const outages = ["unreachable", "stalled", "interrupted", "server-error"];

export async function runImport(call: Call<ImportFlags>, url: string | undefined): Promise<void> {
  const { terminal, server, options } = call;
  const { harborYml, dryRun = false, finish = false, overwrite = false, merge = [] } = options;
  if (harborYml !== undefined) {
    const unused = { URL: url, "--database": options.database, "--finish": options.finish };
    rejectUnused(unused, "with --harbor-yml");
    return printInstaller(call, harborYml);
  }
  const concurrency = parseConcurrency(options.concurrency);
  const harbor = await readHarborOptions(call, url);
  if (server.user === null)
    throw new CommandFailure(`not logged in to Sampan (${server.url}); run: sampan login URL`, 2);
  const env = createNodeEnv({ service: "cli", log: { level: "warn", format: "pretty" } });
  const database = await readDatabase(env, call);
  const credentials = { username: server.user, password: server.password() };
  const sides = {
    harbor: connectHarbor(env, harbor),
    sampan: connectSampan(env, { url: server.url, credentials }),
  };
  const progress = followProgress(createProgressLine(terminal, env.clock), env.clock);
  const report = await importHarbor(env, sides, {
    database,
    dryRun,
    finish,
    overwrite,
    newIds: options.newIds,
    merge,
    concurrency,
    onProgress: progress.show,
  })
    .catch(explain)
    .finally(() => {
      progress.close();
      for (const side of Object.values(sides)) side.close();
    });
  if (options.json === true) printJson(terminal, { dry_run: dryRun, ...report });
  else printReport(terminal, report, { dryRun, route: `${harbor.url} into ${server.url}` });
  const open = report.findings.filter(({ type }) => type === "missing" || type === "conflict");
  const denied = report.findings.filter(({ type }) => type === "denied");
  const counts = [
    ...(open.length > 0 ? [`${open.length} missing or in conflict`] : []),
    ...(denied.length > 0 ? [`${denied.length} served by Harbor but denied by Sampan`] : []),
  ];
  if (counts.length > 0) {
    throw new CommandFailure(
      `the import ${dryRun ? "would be" : "is"} incomplete: ${counts.join(", ")}`,
    );
  }
}

function explain(error: unknown): never {
  if (error instanceof ApiError) throw new CommandFailure(`cannot import: ${error.message}`);
  if (!outages.includes(errorCode(error) ?? "")) throw error;
  throw new CommandFailure(
    `${errorMessage(error)}\nrun the same command again to continue the import`,
    3,
  );
}

function parseConcurrency(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const count = numberOf(text, "--concurrency");
  if (Number.isInteger(count) && count >= 1 && count <= concurrencyMax) return count;
  throw new CommandFailure(`--concurrency must be between 1 and ${concurrencyMax}`, 2);
}

async function readHarborOptions({ terminal, options }: Call<ImportFlags>, text = "") {
  if (text === "")
    throw new CommandFailure("give Harbor's URL as the argument; --url is that of Sampan", 2);
  const url = URL.parse(withScheme(text.trim()));
  // The text is not repeated, because it may contain a password.
  if (url === null || !/^https?:$/.test(url.protocol) || url.username + url.password !== "") {
    throw new CommandFailure(
      "expected Harbor's URL without a login, such as https://harbor.example.com",
      2,
    );
  }
  const { username = "admin", passwordFile: path, caFile, insecure = false } = options;
  const origin = "HARBOR_PASSWORD";
  const password =
    (await readSecret({ noun: "password", text: terminal.environment[origin], origin, path })) ??
    (await terminal.ask(`Harbor password for ${username}: `, "secret"));
  if (!password)
    throw new CommandFailure(`no password for Harbor's ${username}; use --password-file`, 2);
  const trust = caFile === undefined ? {} : { ca: await readPem("--ca-file", caFile) };
  return { url: url.origin, credentials: { username, password }, insecure, ...trust };
}

async function readDatabase(env: Env, { terminal, options }: Call<ImportFlags>) {
  const { database: url, secretKeyFile } = options;
  if (url === undefined && secretKeyFile === undefined) return null;
  if (url === undefined || secretKeyFile === undefined)
    throw new CommandFailure("--database and --secret-key-file must be used together", 2);
  const secretKey = await readFlagFile("--secret-key-file", secretKeyFile);
  return readHarborDatabase(env, { url, secretKey, variables: terminal.environment });
}

/** The error omits the path, in case the secret itself was passed. */
function readFlagFile(flag: string, path: string): Promise<Buffer> {
  return readSmallFile(path).catch((error: unknown) => {
    throw new CommandFailure(`${flag}: ${errorMessage(error).replace(`, open '${path}'`, "")}`, 2);
  });
}

async function printInstaller({ terminal, options }: Call, path: string): Promise<void> {
  const text = decodeText(await readFlagFile("--harbor-yml", path));
  if (!text.ok) throw new CommandFailure(`--harbor-yml: ${text.error}`, 2);
  const translation = translateInstaller(text.value);
  if (options.json === true) return printJson(terminal, translation);
  terminal.out(translation.configuration);
  terminal.err(findingsText(translation.findings));
}
