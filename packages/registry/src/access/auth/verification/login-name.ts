// People type passwords into the name field, so the name of a failed login is logged or stored only
// if it belongs to an account or cannot be a password.

import { passwordCharsMin } from "../passwords/passwords.ts";

/** Returns what to record for a name that is not known to belong to an account. */
export function redactLoginName(name: string): string {
  const isHarmless = name.length < passwordCharsMin && /^\w[\w.-]*$/.test(name);
  // A user name cannot contain "#", so no account can be confused with this.
  return isHarmless ? name : "#unknown";
}
