// Finds the name and address for the Debian package's Maintainer field.

import { spawnSync } from "node:child_process";

/** Debian requires the field. The domain is reserved, so the address reaches no one by accident. */
export const placeholderMaintainer = "Sampan maintainers <maintainers@sampan.invalid>";
const charsMax = 254;
const nameAndAddress = /^([^<>]*)<\s*([^<>]*?)\s*>$/;
const address = /^[\w.!#$%&'*+/=?^`{|}~[\]-]+@[a-z0-9-]+(\.[a-z0-9-]+)*$/i;

export interface MaintainerSources {
  /** The value of `--maintainer`. */
  readonly flag: string | undefined;
  /** The clone, whose git configuration is read. */
  readonly root: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
}

/**
 * Returns `NAME <ADDRESS>` from the flag, or else from Debian's variables, with what they lack from git.
 * Returns null if there is no address. Throws if the result is invalid.
 */
export function findMaintainer({ flag, root, environment }: MaintainerSources): string | null {
  if (flag !== undefined) return parseMaintainer(flag, "--maintainer");
  const lookUp = (variable: string, key: string) => {
    const value = environment[variable]?.trim();
    if (value) return { value, source: variable };
    const git = spawnSync("git", ["config", key], {
      cwd: root,
      env: environment,
      encoding: "utf8",
    });
    return { value: git.status === 0 ? git.stdout.trim() : "", source: `git's ${key}` };
  };
  const email = lookUp("DEBEMAIL", "user.email");
  if (email.value === "") return null;
  // As in Debian's own tools, DEBEMAIL may include the name, and DEBFULLNAME takes precedence.
  const [, ownName = "", bare = email.value] = nameAndAddress.exec(email.value) ?? [];
  const name = lookUp("DEBFULLNAME", "user.name");
  if (ownName.trim() !== "" && name.source !== "DEBFULLNAME")
    return parseMaintainer(email.value, email.source);
  return parseMaintainer(`${name.value} <${bare}>`, `${name.source} and ${email.source}`);
}

function parseMaintainer(text: string, source: string): string {
  const [, typed = "", email = ""] = nameAndAddress.exec(text.trim()) ?? [];
  const name = typed.trim().replace(/^"(.*)"$/, "$1");
  // A line break would begin another field of the control file.
  if (name === "" || /[\p{Cc}"]/u.test(name) || !address.test(email) || text.length > charsMax) {
    throw new Error(
      `the Debian package's maintainer ${JSON.stringify(text.trim())}, from ${source}, is invalid; ` +
        `pass --maintainer 'NAME <USER@HOST>', with at most ${charsMax} characters`,
    );
  }
  // Without quotes, a comma would separate two maintainers.
  return `${name.includes(",") ? `"${name}"` : name} <${email}>`;
}
