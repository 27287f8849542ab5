// Validates user names and profiles. The rules are Harbor's, plus two: a name must be usable in
// Basic authentication, and must not look like another user's name.

import { imitatedReservedName, reservedNames } from "./look-alike.core.ts";

export interface Profile {
  readonly email: string;
  readonly realName: string;
  readonly comment: string;
}

const charsMax = 255;
/** Harbor's limit. */
const commentCharsMax = 30;
/** The characters that Harbor rejects. Its clients split lists of names at commas. */
const refusedChars = /[,"~#%$]/;
/**
 * A local part, an @ and a host of two or more labels; nothing that could end a header or a list.
 */
const emailForm = /^[^\s@<>()[\]\\,;:"\p{C}]+@(?:[\p{L}\p{N}-]+\.)+[\p{L}\p{N}-]{2,}$/u;

/** These scripts have look-alike letters, as in `аdmin` with a Cyrillic `а`. */
const alphabets = [
  /\p{Script=Latin}/u,
  /\p{Script=Cyrillic}/u,
  /\p{Script=Greek}/u,
  /\p{Script=Armenian}/u,
  /\p{Script=Cherokee}/u,
];

/** Returns the error message for an invalid user name, or null. */
export function userNameProblem(name: string): string | null {
  if (name === "" || name.length > charsMax)
    return `username must have 1 to ${charsMax} characters`;
  if (refusedChars.test(name) || name.includes(":")) {
    return 'username must not contain any of , " ~ # % $ :';
  }
  if (/[\p{C}\p{Zl}\p{Zp}]|^\s|\s$/u.test(name)) {
    return "username must not contain invisible characters, or start or end with a space";
  }
  if (name !== name.normalize("NFKC"))
    return "username must not contain Unicode compatibility characters, such as full-width letters";
  if (alphabets.filter((alphabet) => alphabet.test(name)).length > 1) {
    return "username must not mix alphabets with look-alike letters, such as Latin and Cyrillic";
  }
  const reserved = imitatedReservedName(name);
  if (reserved === null) return null;
  return `username must not look like "${reserved}", which is reserved for the audit log`;
}

/** Like `userNameProblem`, for a name that is in use in another registry and cannot be changed there. */
export function importedNameProblem(name: string): string | null {
  const isUsable = /^[^:\p{Cc}\p{Cs}]+$/u.test(name) && [...name].length <= charsMax;
  return isUsable && !reservedNames.includes(name) ? null : userNameProblem(name);
}

/** Returns the error message for an invalid profile, or null. */
export function profileProblem({ email, realName, comment }: Profile): string | null {
  if (email === "") return "email is missing";
  if (email.length > charsMax || !emailForm.test(email)) return "email is not a valid address";
  if (realName === "" || realName.length > charsMax) {
    return `realname must have 1 to ${charsMax} characters`;
  }
  if (refusedChars.test(realName)) return 'realname must not contain any of , " ~ # % $';
  return commentProblem(comment);
}

/** The provider sets an external user's address and real name. They may be omitted or repeated. */
export function externalProfileProblem(before: Profile, after: Profile): string | null {
  const isKept = (field: "email" | "realName") => [before[field], ""].includes(after[field]);
  if (isKept("email") && isKept("realName")) return commentProblem(after.comment);
  return "email and realname come from the login provider; change them there";
}

function commentProblem(comment: string): string | null {
  if (comment.length > commentCharsMax)
    return `comment must have at most ${commentCharsMax} characters`;
  return null;
}

/** Returns the storable part of a profile from a login provider, which the user cannot correct. */
export function usableProfile(given: Omit<Profile, "comment">): Omit<Profile, "comment"> {
  const email = given.email.trim();
  return {
    email: email.length <= charsMax && emailForm.test(email) ? email : "",
    realName: given.realName
      .slice(0, charsMax)
      .replace(/[\p{Cc}\p{Cs}]/gu, " ")
      .trim(),
  };
}
