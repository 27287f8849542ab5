import { deepEqual, doesNotMatch, equal, ok } from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { resolveConfig, settingNames, settings } from "../config/config.ts";
import { parsePostgresLocation } from "../config/postgres-location.ts";
import { redactedWarnings } from "./registry-bundle.ts";

test("a bundle has the latest warnings, without the value of any secret setting", async (context) => {
  const directory = await mkdtemp(join(tmpdir(), "sampan-bundle-"));
  context.after(() => rm(directory, { recursive: true, maxRetries: 5 }));
  const s3SecretKeyFile = join(directory, "key");
  await writeFile(s3SecretKeyFile, "planted-file\n");
  const names = settingNames.filter((name) => settings[name].kind.name === "secret");
  const secrets = Object.fromEntries(names.map((name) => [name, `planted-${name}`]));
  const defaults = resolveConfig([]);
  const store = parsePostgresLocation("postgres://bob:planted%2Furl@127.0.0.1/db");
  ok(defaults.ok && store.ok);
  const azureVariables = { AZURE_STORAGE_SAS_TOKEN: "?sv=1&sig=planted%2Bsas" };
  const given = { ...secrets, s3SecretKeyFile, store: store.value, azureVariables };
  const config = { ...defaults.value.config, ...given };

  const stream = { write: () => true };
  const env = createNodeEnv({ service: "test", log: { level: "info", format: "json", stream } });
  for (let count = 0; count < 300; count++) env.log.warn(`warning ${count}`);
  const quoted = ["planted-file", "planted/url", "planted%2Bsas", "planted+sas"];
  const cause = new Error([...Object.values(secrets), ...quoted].join(" "));
  env.log
    .with({ target: "https://example.com/planted" })
    .error("last", { error: new Error("failed", { cause }) });
  env.log.info("no warning");

  const warnings = (await redactedWarnings(env, config)) as { msg: string }[];
  equal(warnings.length, 200);
  deepEqual([warnings[0]?.msg, warnings.at(-1)?.msg], ["warning 101", "last"]);
  doesNotMatch(JSON.stringify(warnings), /planted/);
});
