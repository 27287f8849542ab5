// Every secret can be given in a file, and a secret that was given is never printed.

import { equal, match, ok } from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { createDirectory, password, run, up } from "./testing/running-server.ts";

test("a server, a client and an agent read their secrets from files", async (context) => {
  const directory = await createDirectory(context);
  const data = join(directory, "registry");
  const passwordFile = join(directory, "password");
  await writeFile(passwordFile, `\ufeff${password}\r\n`);
  const server = await up(context, data, {
    SAMPAN_ADMIN_PASSWORD_FILE: passwordFile,
    SAMPAN_LOG_LEVEL: "debug",
  });
  const created = await run(["project", "create", "team"], {
    environment: { SAMPAN_URL: server.url, SAMPAN_PASSWORD_FILE: passwordFile },
  });
  equal(created.code, 0, created.err);

  // This command shares the server's configuration, but does not need its secrets.
  const invited = await run(["supernode", "token", "--data", data], {
    environment: { SAMPAN_ADMIN_PASSWORD_FILE: "/nonexistent" },
  });
  const [, address = "", token = ""] = /agent join (\S+) --token (\S+)/.exec(invited.out) ?? [];
  const tokenFile = join(directory, "token");
  const config = join(directory, "agent.yaml");
  await writeFile(tokenFile, `${token}\n`);
  await writeFile(config, `joinTokenFile: ${tokenFile}\n`);
  const forms = [
    { flags: ["--join-token-file", tokenFile], environment: {} },
    { flags: ["--config", config], environment: {} },
    { flags: [], environment: { SAMPAN_JOIN_TOKEN_FILE: tokenFile } },
  ];
  let printed = "";
  for (const [index, { flags, environment }] of forms.entries()) {
    const own = ["--data", join(directory, `agent-${index}`), "--log-level", "debug"];
    const joined = await run(["agent", "join", address, "--join-only", ...own, ...flags], {
      environment,
    });
    equal(joined.code, 0, joined.err);
    printed += joined.out + joined.err + joined.log;
  }
  printed += await (await fetch(`${server.adminUrl}/debug`)).text();
  await server.stop();
  printed += server.terminal.output() + server.terminal.errors() + server.terminal.logs();
  ok(!printed.includes(password), "the password was printed");
  ok(!printed.includes(token), "the join token was printed");
});

test("a missing file, or a secret in both forms, is a usage error", async (context) => {
  const commands = {
    SAMPAN_ADMIN_PASSWORD: "up",
    SAMPAN_PASSWORD: "project list",
    SAMPAN_PREHEAT_TOKEN: "preheat app:1 --supernode http://127.0.0.1:1",
    SAMPAN_JOIN_TOKEN: "get http://127.0.0.1:1/file --agent off --supernode 127.0.0.1:1",
  };
  const common = {
    SAMPAN_DATA: await createDirectory(context),
    SAMPAN_URL: "http://127.0.0.1:1",
    SAMPAN_ADVISORY_FEED: "off",
  };
  for (const [variable, command] of Object.entries(commands)) {
    const environment = { ...common, [`${variable}_FILE`]: "/nonexistent/secret" };
    const missing = await run(command.split(" "), { environment });
    match(missing.err, /cannot read .+ file \/nonexistent\/secret: no such file/);
    const both = await run(command.split(" "), {
      environment: { ...environment, [variable]: password },
    });
    match(both.err, new RegExp(`${variable}\\b.*; remove one of them`));
    ok(missing.code === 2 && both.code === 2 && !both.err.includes(password), command);
  }
});
