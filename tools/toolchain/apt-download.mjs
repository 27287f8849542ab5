// Downloads packages with apt, which keeps its state in our folder and so needs no root.

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { capture, run } from "./run.mjs";

// The system's hooks update its own files, which only root may do.
const aptConfiguration = `
#clear APT::Update::Pre-Invoke;
#clear APT::Update::Post-Invoke;
#clear APT::Update::Post-Invoke-Success;
#clear APT::Install::Pre-Invoke;
#clear APT::Install::Post-Invoke-Success;
#clear AptCli::Hooks;
Acquire::Languages "none";
Acquire::Retries "3";
Acquire::IndexTargets::deb::Contents-deb::DefaultEnabled "false";
Acquire::IndexTargets::deb::DEP-11::DefaultEnabled "false";
APT::Install-Recommends "false";
Debug::NoLocking "true";
`;

/**
 * Lists the packages and all that they depend on, whether or not it is installed. `fetch` downloads them.
 *
 * @param {readonly string[]} wanted
 * @param {string} state
 * @param {Record<string, string>} [settings] Further options of apt, such as other sources.
 */
export async function planDownload(wanted, state, settings = {}) {
  for (const folder of ["lists", "archives", "no-archives"])
    mkdirSync(join(state, folder, "partial"), { recursive: true });
  writeFileSync(join(state, "status"), "");
  writeFileSync(join(state, "apt.conf"), aptConfiguration);
  const folders = {
    "Dir::State": state,
    "Dir::State::lists": join(state, "lists"),
    "Dir::State::status": join(state, "status"),
    "Dir::Cache": state,
    "Dir::Cache::archives": join(state, "archives"),
    "Dir::Cache::pkgcache": join(state, "pkgcache.bin"),
  };
  const options = [
    ...["--quiet", "--yes", "--config-file", join(state, "apt.conf")],
    ...Object.entries({ ...folders, ...settings }).flatMap(([name, path]) => [
      "-o",
      `${name}=${path}`,
    ]),
  ];
  const env = { ...process.env, LC_ALL: "C" };
  // One broken source fails the update, although the others may have all that is needed.
  const update = await capture("apt-get", [...options, "update"], { env });
  const install = [...options, "install", "--download-only", ...wanted];
  // apt prints only the files that it does not have yet.
  const all = ["--print-uris", "-o", `Dir::Cache::archives=${join(state, "no-archives")}`];
  const plan = await run("apt-get", [...install, ...all], env).catch((error) => {
    const problems = update.output.split("\n").filter((line) => /^[EW]: /.test(line));
    throw new Error([error.message, ...problems].join("\n"));
  });
  const packages = [...plan.matchAll(/^'(.+)' (([^_ ]+)_(\S+)\.deb) (\d+)/gm)].map(
    ([, uri = "", file = "", name = "", version = "", bytes]) => ({
      name,
      version,
      bytes: Number(bytes),
      // apt verifies the files of a local mirror where they are.
      path: uri.startsWith("file:")
        ? decodeURIComponent(new URL(uri).pathname)
        : join(state, "archives", file),
    }),
  );
  return { packages, fetch: () => run("apt-get", install, env) };
}
