// An Active Directory domain on two Samba servers that run only the LDAP service. The second is a copy of
// the first and does not replicate, so every change is made on both. Samba's ports are fixed and its
// certificate needs a name, so this runs only in the suite's own network and /etc.

import { appendFile, cp, mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Client } from "ldapts";
import { type Daemon, run, startDaemon } from "../../harness/command.ts";
import { programFolder } from "../built-programs.ts";
import type { Need, Workspace } from "../client.ts";
import { libraryPath, unpackedPackages } from "../debian-packages.ts";
import { machineNeeds } from "../own-machine.ts";
import { authorityNeeds, type Issued, issueCertificate } from "../registry/authority.ts";

const samba = unpackedPackages("samba", [
  "samba",
  "samba-ad-provision",
  "samba-dsdb-modules",
  "samba-vfs-modules",
  "winbind",
]);

export const sambaNeeds: readonly Need[] = [samba, ...machineNeeds, ...authorityNeeds];

export const realm = "corp.example.com";
export const domainDn = "DC=corp,DC=example,DC=com";
const administratorPassword = "Administrator-secret-1";

export interface Controller {
  readonly host: string;
  /** Runs `body` while the server accepts connections but does not respond. */
  whileHanging(body: () => Promise<void>): Promise<void>;
  /** Runs `body` with a client that may change every entry of this server. */
  change<T>(body: (client: Client) => Promise<T>): Promise<T>;
  start(): Promise<void>;
  stop(): Promise<void>;
}

export interface Domain {
  readonly controllers: readonly [Controller, Controller];
  /** The PEM file of the CA that issued the servers' certificate. */
  readonly authority: string;
  /** Makes a change on both servers. */
  change(body: (client: Client) => Promise<unknown>): Promise<void>;
}

// Samba finds its modules and schemas only at their installed paths, and creates directories in /var.
const mounts = `
set -e
mount -t overlay overlay -o "lowerdir=$1/usr:/usr" /usr
for name in lib log cache; do
  mount -t tmpfs tmpfs /var/$name
  mkdir /var/$name/samba
done
shift
exec "$@"
`;

/** Returns the arguments of `unshare` that run a program of the unpacked packages. */
function unpacked(...command: string[]): string[] {
  const root = programFolder(samba);
  const program = ["env", `LD_LIBRARY_PATH=${libraryPath(root)}`, ...command];
  return ["--mount", "--propagation", "private", "sh", "-c", mounts, "sh", root, ...program];
}

export async function startDomain({ folder, atEnd }: Workspace): Promise<Domain> {
  const issued = await issueCertificate(folder, `*.${realm}`);
  const [first, second] = [join(folder, "dc1"), join(folder, "dc2")];
  await mkdir(first);
  await writeFile(join(first, "smb.conf"), configuration(first, "127.0.0.11", issued));
  await run(
    "unshare",
    unpacked(
      ...["/usr/bin/samba-tool", "domain", "provision", `--configfile=${first}/smb.conf`],
      ...[`--realm=${realm}`, "--domain=CORP", "--server-role=dc", "--dns-backend=NONE"],
      ...["--host-name=dc1", "--host-ip=127.0.0.11", `--adminpass=${administratorPassword}`],
    ),
  );
  await cp(first, second, { recursive: true });
  const controllers = [
    await createController(first, { host: `dc1.${realm}`, address: "127.0.0.11", issued }),
    await createController(second, { host: `dc2.${realm}`, address: "127.0.0.12", issued }),
  ] as const;
  for (const controller of controllers) {
    atEnd(() => controller.stop());
    await controller.start();
  }
  return {
    controllers,
    authority: issued.authority,
    async change(body) {
      for (const controller of controllers) await controller.change(body);
    },
  };
}

async function createController(
  folder: string,
  { host, address, issued }: { host: string; address: string; issued: Issued },
): Promise<Controller> {
  await appendFile("/etc/hosts", `${address} ${host}\n`);
  const file = join(folder, "smb.conf");
  await writeFile(file, configuration(folder, address, issued));
  const tlsOptions = { ca: await readFile(issued.authority) };
  let daemon: Daemon | undefined;
  const change: Controller["change"] = async (body) => {
    const client = new Client({ url: `ldaps://${host}`, tlsOptions });
    try {
      await client.bind(`Administrator@${realm}`, administratorPassword);
      return await body(client);
    } finally {
      await client.unbind();
    }
  };
  return {
    host,
    change,
    async whileHanging(body) {
      daemon?.process.kill("SIGSTOP");
      await body().finally(() => daemon?.process.kill("SIGCONT"));
    },
    async start() {
      const options = ["--foreground", "--no-process-group", "--debug-stdout", "--model=single"];
      const args = unpacked("/usr/sbin/samba", `--configfile=${file}`, ...options);
      daemon = startDaemon("unshare", args, { logFile: join(folder, "samba.log") });
      await daemon.ready(() => change(async () => true).catch(() => false));
    },
    stop: async () => daemon?.kill(),
  };
}

/** By default, Samba refuses a simple bind without TLS. */
function configuration(folder: string, address: string, issued: Issued): string {
  return `[global]
netbios name = DC1
realm = ${realm.toUpperCase()}
workgroup = CORP
server role = active directory domain controller
server services = ldap
interfaces = ${address}/8
bind interfaces only = yes
private dir = ${folder}/private
binddns dir = ${folder}/dns
state directory = ${folder}/state
cache directory = ${folder}/cache
lock directory = ${folder}/lock
pid directory = ${folder}
ncalrpc dir = ${folder}/ncalrpc
vfs objects = dfs_samba4 acl_xattr xattr_tdb
xattr_tdb:file = ${folder}/xattr.tdb
tls certfile = ${issued.certificate}
tls keyfile = ${issued.key}
tls cafile = ${issued.authority}

[sysvol]
path = ${folder}/state/sysvol
read only = no

[netlogon]
path = ${folder}/state/sysvol/${realm}/scripts
read only = no
`;
}
