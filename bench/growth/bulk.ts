// The operations that work on many records. They run in the order of these lists.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { adminPassword } from "../contenders/sampan.ts";
import type { Call } from "./call.ts";
import { prepareCommand } from "./commands.ts";
import type { Installation } from "./installation.ts";

/** A command whose work grows with the installation. */
function bulk(name: string, lineOf = (_: Installation): string => name, input = ""): Call {
  return {
    name,
    isBulk: true,
    async prepare(on) {
      const run = prepareCommand(on, lineOf(on), input);
      return () => run().then(() => on.scale);
    },
  };
}

/** A command that leaves its work to jobs. */
function job(line: string): Call {
  return { ...bulk(line), hasJobs: true };
}

/** The output of `export`, which takes too long to repeat. */
const exported = new WeakMap<Installation, string>();

const exportAll: Call = {
  name: "export",
  isBulk: true,
  async prepare(on) {
    const run = prepareCommand(on, "export");
    return async () => {
      exported.set(on, await run());
      return on.scale;
    };
  },
};

async function documentOf(on: Installation): Promise<string> {
  return exported.get(on) ?? (await prepareCommand(on, "export")());
}

const applyAll: Call = {
  name: "apply, everything unchanged",
  isBulk: true,
  prepare: async (on) => applying(on, await documentOf(on), on.scale),
};

const applyOne: Call = {
  name: "apply, one project",
  isBulk: true,
  async prepare(on) {
    const [header] = (await documentOf(on)).match(/^(apiVersion|version):.*$/m) ?? [""];
    return await applying(on, `${header}\nprojects:\n  - name: project-0\n    public: true\n`, 1);
  },
};

async function applying(on: Installation, document: string, resultSize: number) {
  const file = join(on.directory, "state.yaml");
  await writeFile(file, document);
  const run = prepareCommand(on, `apply --file ${file} --yes`);
  return () => run().then(() => resultSize);
}

function copyLine({ url }: Installation): string {
  const { host } = new URL(url);
  return `artifact copy ${host}/main/multi:v1 ${host}/library/copy:v1 --src-creds-stdin --dst-creds-stdin`;
}

/** These run first, because routes and commands then read their executions and logs. */
export const bulkBeforeReads: readonly Call[] = [
  job("gc run --wait"),
  job("retention run main --dry-run"),
  job("replication run first --wait"),
  job("preheat-policy run main first"),
  job("scan export main"),
  job("audit purge run --keep 30 --wait"),
  job("trash restore main/old --yes"),
  bulk("repository delete main/old --yes"),
];

export const bulkAfterReads: readonly Call[] = [
  bulk("replication run first --dry-run"),
  job("scan all --no-wait"),
  bulk("store check"),
  job("store scrub --start"),
  bulk("audit export"),
  bulk("audit verify"),
  exportAll,
  applyAll,
  applyOne,
  bulk("backup create", ({ directory }) => `backup create ${join(directory, "backup")}`),
  bulk("artifact copy, an index", copyLine, `admin:${adminPassword}\n`.repeat(2)),
  bulk("trash purge main/old --yes"),
];
