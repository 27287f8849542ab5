// The contents of the test directory: an OpenLDAP domain, and one that imitates Active Directory.

export const domain = "dc=example,dc=test";
export const windowsDomain = "dc=corp,dc=test";
export const manager = { dn: "cn=manager,dc=test", password: "manager-secret" } as const;
export const searchAccount = { dn: `cn=search,${domain}`, password: "search-secret" } as const;
/** Search accounts that cannot read `entryUUID`, and no identifier at all. */
export const limitedSearchDns = [`cn=limited,${domain}`, `cn=minimal,${domain}`] as const;
/** The password of every person. It has characters that need care in Basic authentication. */
export const password = "pässword: 1 (ldap)";
/** More than the server returns without paging. */
export const crowdSize = 620;

export const personDn = (name: string): string => `uid=${name},ou=people,${domain}`;
export const groupDn = (name: string): string => `cn=${name},ou=groups,${domain}`;
export const windowsUsers = `ou=Users,${windowsDomain}`;
export const windowsGroupDn = `cn=Büro\\, Dev,${windowsUsers}`;

type Attributes = Record<string, string | Buffer | string[]>;

export function person(name: string, more: Attributes = {}): Attributes {
  return {
    objectClass: ["inetOrgPerson", "extensibleObject"],
    uid: name,
    cn: `${name} Example`,
    sn: "Example",
    mail: `${name.replace(/\W/g, "")}@example.test`,
    userPassword: password,
    ...more,
  };
}

const container = (dn: string): [string, Attributes] => {
  const [attribute = "", name = ""] = dn.split(/[=,]/);
  return [
    dn,
    { objectClass: attribute === "dc" ? "domain" : "organizationalUnit", [attribute]: name },
  ];
};

/** A groupOfNames must have a member, so each also lists the search account. */
const group = (name: string, members: string[]): [string, Attributes] => [
  groupDn(name),
  { objectClass: "groupOfNames", cn: name, member: [searchAccount.dn, ...members.map(personDn)] },
];

const windowsUser = (name: string, guid: string, flags: number): [string, Attributes] => [
  `cn=Doe\\, ${name},${windowsUsers}`,
  person(name, {
    cn: `Doe, ${name}`,
    sAMAccountName: name,
    objectGUID: Buffer.from(guid, "hex"),
    userAccountControl: String(flags),
    memberOf: [windowsGroupDn, "cn=Elsewhere,ou=Other,dc=corp,dc=test"],
  }),
];

const entries: [string, Attributes][] = [
  ...["dc=test", domain, windowsDomain, windowsUsers].map(container),
  ...["people", "groups", "crowd", "legacy"].map((name) => container(`ou=${name},${domain}`)),
  ...[searchAccount.dn, ...limitedSearchDns].map((dn): [string, Attributes] => [
    dn,
    {
      objectClass: "person",
      cn: dn.split(/[=,]/)[1] ?? "",
      sn: "search",
      userPassword: searchAccount.password,
    },
  ]),
  ...["ida", "ivo", "ike"].map((name): [string, Attributes] => [
    personDn(name),
    person(name, { nsUniqueId: `id-of-${name}` }),
  ]),
  // The overlay maintains memberOf only for changes to a running server.
  [personDn("alice"), person("alice", { memberOf: groupDn("developers") })],
  [personDn("bob"), person("bob", { memberOf: groupDn("guests") })],
  [personDn("carol"), person("carol", { memberOf: groupDn("admins") })],
  [personDn("nomail"), person("nomail", { mail: [] })],
  ...["dave", "erin", "frank", "admin", "local", "twin", "st*r (x)"].map(
    (name): [string, Attributes] => [personDn(name), person(name)],
  ),
  [`cn=twin Example,ou=people,${domain}`, person("twin")],
  [`uid=olga,ou=legacy,${domain}`, person("olga")],
  group("developers", ["alice"]),
  group("guests", ["bob"]),
  group("admins", ["carol"]),
  [groupDn("unix"), { objectClass: "posixGroup", cn: "unix", gidNumber: "100", memberUid: "erin" }],
  ...Array.from({ length: crowdSize }, (_, index): [string, Attributes] => [
    `uid=user${index},ou=crowd,${domain}`,
    person(`user${index}`),
  ]),

  // The first GUID is not UTF-8. The second is, with a byte order mark and filter characters.
  windowsUser("jane", "ff00fe2a28295c80c3a90102030405f6", 512),
  windowsUser("john", "efbbbf2a28295c004142434445464720", 512),
  windowsUser("gone", "000102030405060708090a0b0c0d0e0f", 514),
  [
    windowsGroupDn,
    { objectClass: "groupOfNames", cn: "Büro, Dev", member: `cn=Doe\\, jane,${windowsUsers}` },
  ],
];

export const ldif: string = entries
  .map(([dn, attributes]) => {
    const lines = Object.entries({ dn, ...attributes }).flatMap(([name, values]) =>
      [values].flat().map((value) => `${name}:: ${Buffer.from(value).toString("base64")}\n`),
    );
    return lines.join("");
  })
  .join("\n");
