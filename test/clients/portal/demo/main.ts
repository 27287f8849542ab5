// `npm run demo`: runs a throwaway registry with sample data until it is interrupted.

import { parseArgs } from "node:util";
import { interruptions } from "../../../harness/command.ts";
import { members } from "./demo.ts";
import { password } from "./site.ts";
import { withDemo } from "./with-demo.ts";

const usage = `usage: npm run demo -- [--listen HOST:PORT]

Starts a registry with sample data, and deletes the data when it stops.

  --listen HOST:PORT  the registry's address; default: a free port on 127.0.0.1.
                      The passwords are not secret, so do not use a public address
`;

try {
  const { values } = parseArgs({
    options: { listen: { type: "string" }, help: { type: "boolean" } },
  });
  if (values.help) process.stdout.write(usage);
  else await runUntilInterrupted(values.listen);
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}

async function runUntilInterrupted(listen: string | undefined): Promise<void> {
  const interrupted = new Promise<unknown>((resolve) => {
    for (const signal of interruptions) process.on(signal, resolve);
  });
  console.log("Starting a registry and filling it with sample data…");
  await withDemo(listen, async ({ site, secondSite }) => {
    console.log(`
Portal       ${site.url}
Accounts     admin, ${Object.keys(members).join(", ")}
Password     ${password}
Second site  ${secondSite.url} (admin only)

Press Ctrl-C to stop the registries and delete their data.`);
    await interrupted;
  });
}
