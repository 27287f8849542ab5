// An OpenLDAP server on free loopback ports, with its data in a temporary directory.

import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { Client } from "ldapts";
import { type Daemon, run, startDaemon } from "../../harness/command.ts";
import { programFolder } from "../built-programs.ts";
import type { Need } from "../client.ts";
import { libraryPath, unpackedPackages } from "../debian-packages.ts";
import { authorityNeeds, issueCertificate } from "../registry/authority.ts";
import {
  domain,
  ldif,
  limitedSearchDns,
  manager,
  searchAccount,
  windowsDomain,
} from "./ldap-entries.ts";

const slapd = unpackedPackages("slapd", ["slapd"]);

export const ldapServerNeeds: readonly Need[] = [slapd, ...authorityNeeds];

export interface LdapServer {
  readonly url: string;
  /** Its certificate is for `localhost`. */
  readonly tlsPort: string;
  /** The PEM file of the CA that issued the certificate. */
  readonly authority: string;
  /** Runs `body` with a client that may change every entry. */
  change(body: (client: Client) => Promise<void>): Promise<void>;
  /** Runs `body` while the server accepts connections but does not respond. */
  whileHanging(body: () => Promise<void>): Promise<void>;
  start(): Promise<void>;
  stop(): Promise<void>;
}

export async function createLdapServer(folder: string): Promise<LdapServer> {
  const root = programFolder(slapd);
  const program = join(root, "usr/sbin/slapd");
  const environment = { LD_LIBRARY_PATH: libraryPath(root) };
  const at = (name: string) => join(folder, name);
  await mkdir(at("db"), { recursive: true });
  const { authority, certificate, key } = await issueCertificate(folder, "localhost");
  await writeFile(at("slapd.conf"), configuration({ root, data: at("db"), certificate, key }));
  await writeFile(at("entries.ldif"), ldif);
  const file = ["-f", at("slapd.conf")];
  await run(program, ["-T", "add", "-q", ...file, "-l", at("entries.ldif")], { environment });

  const url = `ldap://${await freeAddress()}`;
  const tlsAddress = await freeAddress();
  let daemon: Daemon | undefined;
  const change: LdapServer["change"] = async (body) => {
    const client = new Client({ url });
    try {
      await client.bind(manager.dn, manager.password);
      await body(client);
    } finally {
      await client.unbind();
    }
  };
  const isUp = () =>
    change(async () => {}).then(
      () => true,
      () => false,
    );
  return {
    url,
    tlsPort: tlsAddress.split(":")[1] ?? "",
    authority,
    change,
    async whileHanging(body) {
      daemon?.process.kill("SIGSTOP");
      await body().finally(() => daemon?.process.kill("SIGCONT"));
    },
    async start() {
      // With -d, the server stays in the foreground.
      const args = ["-d", "none", ...file, "-h", `${url} ldaps://${tlsAddress}`];
      daemon = startDaemon(program, args, { environment, logFile: at("slapd.log") });
      await daemon.ready(isUp);
    },
    stop: async () => daemon?.stop(),
  };
}

/**
 * Like Active Directory, the server accepts a bind with an empty password and limits searches that
 * are not paged. In the Windows domain it hides entryUUID, so that objectGUID identifies users.
 */
function configuration(paths: Record<"root" | "data" | "certificate" | "key", string>): string {
  const schemas = ["core", "cosine", "inetorgperson", "nis"];
  const readBy = (...dns: string[]) => dns.map((dn) => `by dn.exact="${dn}" read`).join(" ");
  const syntax = "SYNTAX 1.3.6.1.4.1.1466.115.121.1";
  return `${schemas.map((name) => `include "${paths.root}/etc/ldap/schema/${name}.schema"`).join("\n")}
attributetype ( 1.2.840.113556.1.4.2 NAME 'objectGUID' EQUALITY octetStringMatch ${syntax}.40 )
attributetype ( 1.2.840.113556.1.4.8 NAME 'userAccountControl' EQUALITY integerMatch ${syntax}.27 )
attributetype ( 1.2.840.113556.1.4.221 NAME 'sAMAccountName' EQUALITY caseIgnoreMatch ${syntax}.15 )
attributetype ( 2.16.840.1.113730.3.1.542 NAME 'nsUniqueId' EQUALITY caseIgnoreMatch ${syntax}.15 )
modulepath "${paths.root}/usr/lib/ldap"
moduleload back_mdb
moduleload memberof
TLSCertificateFile "${paths.certificate}"
TLSCertificateKeyFile "${paths.key}"
allow bind_anon_dn
sizelimit size.soft=300 size.hard=300 size.prtotal=unlimited

database mdb
suffix "dc=test"
directory "${paths.data}"
dbnosync
rootdn "${manager.dn}"
rootpw ${manager.password}
overlay memberof
access to attrs=userPassword by * auth
access to dn.subtree="${windowsDomain}" attrs=entryUUID by * none
access to dn.subtree="ou=legacy,${domain}" attrs=entryUUID by * none
access to attrs=entryUUID ${readBy(searchAccount.dn)} by * none
access to attrs=nsUniqueId ${readBy(searchAccount.dn, limitedSearchDns[0])} by * none
access to * ${readBy(searchAccount.dn, ...limitedSearchDns)} by * auth
`;
}
