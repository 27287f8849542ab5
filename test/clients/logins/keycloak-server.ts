// A Keycloak server on a free loopback port, with one realm and its database in memory.

import { ok } from "node:assert/strict";
import { cp, mkdir, rm, symlink, writeFile } from "node:fs/promises";
import { hostname } from "node:os";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { isInstalled, run, startDaemon } from "../../harness/command.ts";
import { returns200 } from "../../harness/probes.ts";
import { programFolder } from "../built-programs.ts";
import type { Need, PreparedNeed, Workspace } from "../client.ts";
import { installConda } from "../scan/installers.ts";

const version = "26.7.3";
/** The server runs only briefly, so the optimizing compiler would cost more than it saves. */
const javaOptions = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xms256m -Xmx1g";
const startTimeoutMs = 900_000;
const admin = { username: "admin", password: "keycloak-admin-password" } as const;

const distribution: PreparedNeed = {
  command: "keycloak",
  version,
  whyUnavailable: () => (isInstalled("micromamba") ? null : "micromamba is not installed"),
  async prepare(folder) {
    const [home, downloads] = [join(folder, "server"), join(folder, "downloads")];
    for (const each of [home, downloads]) await mkdir(each, { recursive: true });
    await installConda(join(folder, "java"), ["openjdk==25.0.2"]);
    const copy = [
      "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy",
      `-Dartifact=org.keycloak:keycloak-quarkus-dist:${version}:tar.gz`,
      `-DoutputDirectory=${downloads}`,
    ];
    await run("mvn", ["--batch-mode", "--quiet", ...copy], {
      directory: downloads,
      environment: { MAVEN_OPTS: javaOptions },
    });
    const archive = join(downloads, `keycloak-quarkus-dist-${version}.tar.gz`);
    await run("tar", ["--strip-components=1", "-C", home, "-xf", archive]);
    // Without this step, every start would repeat it.
    await run(join(home, "bin/kc.sh"), ["build", "--db=dev-mem"], await isolated(downloads));
    await rm(downloads, { recursive: true });
  },
};

export const keycloakNeeds: readonly Need[] = [
  { command: "mvn", packages: ["maven"] },
  distribution,
];

/** Keeps Keycloak from the system's D-Bus, from DNS and from the caller's `KC_` variables. */
async function isolated(folder: string, more: Record<string, string> = {}) {
  const hosts = join(folder, "hosts");
  await writeFile(hosts, `127.0.0.1 localhost ${hostname()}\n`);
  const environment = {
    PATH: process.env["PATH"],
    JAVA_HOME: join(programFolder(distribution), "java/lib/jvm"),
    JAVA_OPTS: `${javaOptions} -Djdk.net.hosts.file=${hosts} -Djava.io.tmpdir=${folder}`,
    DBUS_SYSTEM_BUS_ADDRESS: `unix:path=${join(folder, "no-bus")}`,
    ...more,
  };
  return { directory: folder, inheritEnvironment: false, environment };
}

export interface Keycloak {
  readonly issuer: string;
  /** Calls the realm's administration API, and returns the parsed response or null. */
  manage(method: string, path: string, body?: object): Promise<unknown>;
}

export async function startKeycloak(
  { folder, atEnd }: Workspace,
  realm: { readonly realm: string },
): Promise<Keycloak> {
  // Keycloak writes below its home directory, so each run has its own.
  const [built, home] = [join(programFolder(distribution), "server"), join(folder, "keycloak")];
  await mkdir(join(home, "data/import"), { recursive: true });
  for (const name of ["bin/kc.sh", "conf"]) {
    await cp(join(built, name), join(home, name), { recursive: true });
  }
  for (const name of ["lib", "providers", "themes"]) {
    await symlink(join(built, name), join(home, name));
  }
  await writeFile(join(home, `data/import/${realm.realm}-realm.json`), JSON.stringify(realm));

  const url = `http://${await freeAddress()}`;
  const { hostname: host, port } = new URL(url);
  const http = ["--http-enabled=true", `--http-host=${host}`, `--http-port=${port}`];
  const args = ["start", "--optimized", "--import-realm", "--cache=local", `--hostname=${url}`];
  const options = await isolated(home, {
    KC_BOOTSTRAP_ADMIN_USERNAME: admin.username,
    KC_BOOTSTRAP_ADMIN_PASSWORD: admin.password,
  });
  const daemon = startDaemon(join(home, "bin/kc.sh"), [...args, ...http], {
    ...options,
    logFile: join(folder, "keycloak.log"),
  });
  atEnd(() => daemon.stop());
  const issuer = `${url}/realms/${realm.realm}`;
  await daemon.ready(() => returns200(issuer), { timeoutMs: startTimeoutMs, pollMs: 1_000 });
  return {
    issuer,
    manage: (method, path, body) => manage(url, method, `/${realm.realm}${path}`, body),
  };
}

async function manage(url: string, method: string, path: string, body?: object): Promise<unknown> {
  // An administrator's token lasts only a minute.
  const login = await fetch(`${url}/realms/master/protocol/openid-connect/token`, {
    method: "POST",
    body: new URLSearchParams({ ...admin, grant_type: "password", client_id: "admin-cli" }),
  });
  const { access_token: token } = (await login.json()) as { access_token: string };
  const response = await fetch(`${url}/admin/realms${path}`, {
    method,
    headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
    body: body === undefined ? null : JSON.stringify(body),
  });
  const text = await response.text();
  ok(response.ok, `${method} ${path} returned ${response.status}: ${text}`);
  return text === "" ? null : JSON.parse(text);
}
