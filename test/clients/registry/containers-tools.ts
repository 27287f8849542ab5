// The shared setup of skopeo, podman and buildah. Their configuration is in a temporary directory,
// so that they do not read or change this machine's images, logins or settings.

import { mkdir, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { expectRefusal, run } from "../../harness/command.ts";
import type { Bench, Check, DebianNeed } from "../client.ts";
import { trustChecks, trustInFolder, untrusted } from "./trust.ts";

/** The test images contain a static busybox. */
export const containersNeeds: readonly DebianNeed[] = [
  { command: "busybox", packages: ["busybox-static"] },
];

export async function containersEnvironment(
  bench: Pick<Bench, "folder"> & Partial<Bench>,
): Promise<Record<string, string>> {
  const { folder } = bench;
  const at = (name: string) => join(folder, name);
  for (const name of ["home", "run", "tmp"])
    await mkdir(at(name), { recursive: true, mode: 0o700 });
  await writeFile(at("auth.json"), JSON.stringify({ auths: {} }));
  await writeFile(at("storage.conf"), storageConf(folder));
  await writeFile(at("containers.conf"), containersConf(folder));
  await writeFile(at("registries.conf"), bench.registry ? registriesConf(bench.registry) : "");
  return {
    HOME: at("home"),
    XDG_RUNTIME_DIR: at("run"),
    TMPDIR: at("tmp"),
    REGISTRY_AUTH_FILE: at("auth.json"),
    CONTAINERS_STORAGE_CONF: at("storage.conf"),
    CONTAINERS_CONF: at("containers.conf"),
    CONTAINERS_REGISTRIES_CONF: at("registries.conf"),
  };
}

function storageConf(folder: string): string {
  return `[storage]
driver = "overlay"
runroot = "${join(folder, "storage-run")}"
graphroot = "${join(folder, "storage")}"
`;
}

// podman's default ulimits may be forbidden in a CI container, and crun rejects hybrid cgroups.
// `podman system reset` deletes tmp_dir and the networks, so parallel suites must not share them.
function containersConf(folder: string): string {
  return `[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
tmp_dir = "${join(folder, "libpod")}"
lock_type = "file"
[network]
network_config_dir = "${join(folder, "networks")}"
`;
}

// For the commands that have no option for plain HTTP.
function registriesConf(registry: Bench["registry"]): string {
  return `[[registry]]
location = "${registry.host}"
insecure = ${registry.authority === null}
`;
}

/** Returns the option that allows plain HTTP, if the registry uses it. */
export function plainHttp(bench: Bench, option = "--tls-verify=false"): string[] {
  return bench.registry.authority === null ? [option] : [];
}

/** Returns the login arguments for skopeo, podman and buildah. */
export function loginArguments(bench: Bench, password: string): string[] {
  const { host, username } = bench.registry;
  return ["login", ...plainHttp(bench), "-u", username, "-p", password, host];
}

const trustFolder = "/etc/containers/certs.d";

/** Checks certificate trust with a login, which works the same in all three tools. */
export function containersTrust(
  bench: Bench,
  command: string,
  environment: Readonly<Record<string, string>>,
): Check[] {
  const { host, username, password } = bench.registry;
  const login = ["login", "-u", username, "-p", password, host];
  return trustChecks(bench, {
    refuse: () => expectRefusal(command, login, { environment, says: untrusted }),
    learn: (authority) => trustInFolder(bench, trustFolder, authority),
    accept: async () => {
      await run(command, login, { environment });
      await run(command, ["logout", host], { environment });
    },
  });
}

/** Pushes a fixture image with skopeo, for another client's checks. */
export async function pushWithSkopeo(
  bench: Bench,
  layout: { readonly path: string; readonly tag: string },
  to: { readonly image: string; readonly options?: readonly string[] },
): Promise<void> {
  const environment = await containersEnvironment(bench);
  const { authority } = bench.registry;
  if (authority !== null) await trustInFolder(bench, trustFolder, authority);
  await run(
    "skopeo",
    [
      ...["copy", ...plainHttp(bench, "--dest-tls-verify=false")],
      ...["--dest-creds", credentials(bench), ...(to.options ?? [])],
      ...[`oci:${layout.path}:${layout.tag}`, `docker://${to.image}`],
    ],
    { environment },
  );
}

export function credentials(bench: Bench): string {
  return `${bench.registry.username}:${bench.registry.password}`;
}

/** Uses a different unknown user for each client, because the registry throttles failed logins. */
export function wrongCredentials(bench: Bench): string {
  return `${unknownUser(bench)}:not-the-password`;
}

export function unknownUser(bench: Bench): string {
  return `unknown-${basename(bench.folder)}`;
}

/** Matches the authorization errors of registries and clients. */
export const refusal =
  /unauthorized|authentication required|denied|401|invalid username\/password/i;
