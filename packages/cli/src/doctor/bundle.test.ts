import { doesNotMatch, equal, match } from "node:assert/strict";
import { readFile, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { createDirectory, run, up } from "../testing/running-server.ts";

test("a bundle is private, has no secret, and is written even if the server is down", async (context) => {
  const directory = await createDirectory(context);
  const path = join(directory, "bundle.json");
  await writeFile(path, "", { mode: 0o644 });
  const names = [
    "ADMIN_PASSWORD",
    "PREHEAT_TOKEN",
    "BACKUP_PASSPHRASE",
    "BACKUP_S3_ACCESS_KEY",
    "BACKUP_S3_SECRET_KEY",
  ];
  const secret = "planted-in-a-setting";
  const { url, stop } = await up(context, join(directory, "data"), {
    ...Object.fromEntries(names.map((name) => [`SAMPAN_${name}`, secret])),
    SAMPAN_TRUSTED_PROXIES: "none",
  });
  const changed = await fetch(`${url}/api/v2.0/configurations`, {
    method: "PUT",
    headers: {
      authorization: `Basic ${btoa(`admin:${secret}`)}`,
      "content-type": "application/json",
      "x-forwarded-proto": "http",
    },
    body: JSON.stringify({
      ldap_url: "ldap://127.0.0.1:1",
      ldap_search_password: "planted-ldap",
      oidc_endpoint: "https://127.0.0.1:1/planted-path",
      oidc_client_secret: "planted-oidc",
      oidc_extra_redirect_parms: '{"api_key":"planted-parameter"}',
    }),
  });
  equal(changed.status, 200, await changed.text());
  const doctor = (file: string) =>
    run(["doctor", "--url", url, "--bundle", file], { environment: { SAMPAN_PASSWORD: secret } });

  equal((await doctor(path)).code, 0);
  equal((await stat(path)).mode & 0o777, 0o600);
  const text = await readFile(path, "utf8");
  doesNotMatch(text, /planted/);
  const { client, server } = JSON.parse(text);
  equal(server.version, client.version);
  equal(server.settings.auth, "password");
  equal(server.system_settings.ldap_url, "ldap://127.0.0.1:1");
  match(server.metrics.join("\n"), /^sampan_info/m);
  match(JSON.stringify(server.warnings), /untrusted proxy/);

  await stop();
  const down = await doctor(path);
  equal(down.code, 1);
  match(down.err, /the bundle lacks the server's part/);
  equal(JSON.parse(await readFile(path, "utf8")).health.findings[0].check, "server-unreachable");
  match((await doctor(directory)).err, /cannot write the bundle/);
});
