// Parses and compares LDAP distinguished names (RFC 4514). Two DNs name the same entry if they differ
// only in case, insignificant spaces, escaping or the order within a multi-valued RDN. Values are
// compared with caseIgnoreMatch (RFC 4517), the rule of all usual naming attributes.

export const dnCharsMax = 1_024;

interface Attribute {
  /** The short name in lower case. */
  readonly type: string;
  /** Without escapes. */
  readonly value: string;
  /** The value was given as `#` and hexadecimal digits, and is left encoded. */
  readonly isEncoded: boolean;
}

/** The other names of the attributes of RFC 4514, section 3. */
const shortTypes = new Map(
  Object.entries({
    cn: ["commonname", "2.5.4.3"],
    c: ["countryname", "2.5.4.6"],
    l: ["localityname", "2.5.4.7"],
    st: ["stateorprovincename", "2.5.4.8"],
    street: ["streetaddress", "2.5.4.9"],
    o: ["organizationname", "2.5.4.10"],
    ou: ["organizationalunitname", "2.5.4.11"],
    dc: ["domaincomponent", "0.9.2342.19200300.100.1.25"],
    uid: ["userid", "0.9.2342.19200300.100.1.1"],
  }).flatMap(([short, others]) => others.map((other) => [other, short] as const)),
);

/** Returns a text that is equal for equal DNs, or null if `dn` is empty, malformed or too long. */
export function normalizeDn(dn: string): string | null {
  const rdns = parseDn(dn);
  return rdns?.map((rdn) => rdn.map(normalizeAttribute).sort().join("+")).join(",") ?? null;
}

/** A malformed DN equals nothing. */
export function isSameDn(a: string, b: string): boolean {
  const normalized = normalizeDn(a);
  return normalized !== null && normalized === normalizeDn(b);
}

/** Returns the first value, such as `Developers` of `cn=Developers,dc=example`. */
export function firstDnValue(dn: string): string | null {
  return parseDn(dn)?.[0]?.[0]?.value ?? null;
}

function normalizeAttribute({ type, value, isEncoded }: Attribute): string {
  if (isEncoded) return `${type}=${value.toLowerCase()}`;
  const folded = value.normalize("NFKC").toLowerCase().replace(/ +/g, " ").replace(/^ | $/g, "");
  const hexEscape = (char: string) => `\\${char.charCodeAt(0).toString(16).padStart(2, "0")}`;
  return `${type}=${folded.replace(/[\\,+;"<>#\0]/g, hexEscape)}`;
}

const typePattern = /\s*(?:oid\.)?([a-z][a-z\d-]*|\d+(?:\.\d+)+)/.source;
const quotedPattern = /"((?:\\.|[^\\"])*)"\s*/.source;
const plainPattern = /(?! )((?:\\.|[^\\,+;"])+)/.source;

/** Also accepts the quoted values and semicolons of RFC 2253, as directories do. */
function parseDn(dn: string): Attribute[][] | null {
  if (dn.length > dnCharsMax || dn.includes("\0")) return null;
  const pattern = new RegExp(
    `${typePattern} *= *(?:${quotedPattern}|${plainPattern})([,+;]|$)`,
    "isy",
  );
  const rdns: Attribute[][] = [];
  for (let separator = ","; separator !== "";) {
    const match = pattern.exec(dn);
    if (match === null) return null;
    const [, name = "", quoted, plain = "", next = ""] = match;
    const value = unescapeValue(quoted ?? plain)?.replace(/^ +| +$/g, "");
    if (value === undefined) return null;
    const type = shortTypes.get(name.toLowerCase()) ?? name.toLowerCase();
    if (separator !== "+") rdns.push([]);
    rdns.at(-1)?.push({ type, value, isEncoded: /^#(?:[\da-f]{2})+\s*$/i.test(plain) });
    separator = next;
  }
  return rdns;
}

const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Returns null for an unknown escape, or escaped bytes that are not UTF-8. */
function unescapeValue(text: string): string | null {
  let isValid = true;
  const value = text.replace(/((?:\\[\da-f]{2})+)|\\(.)/gis, (_, hex?: string, char = "") => {
    if (hex === undefined) {
      isValid &&= ' "#+,;<=>\\'.includes(char);
      return char;
    }
    try {
      return utf8.decode(Buffer.from(hex.replaceAll("\\", ""), "hex"));
    } catch {
      isValid = false;
      return "";
    }
  });
  return isValid ? value : null;
}
