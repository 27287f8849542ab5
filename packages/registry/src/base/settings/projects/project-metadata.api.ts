// Validates project metadata, with Harbor's keys. All values are strings, including "true" and
// "false".

import { err, ok, type Result } from "@sampan/env";
import { doublestarProblem } from "../../core/pattern-check.ts";
import { normalizeTrashSetting } from "../../core/trash-period.ts";
import { findProjectSetting } from "../../schema/project-settings.ts";
import { storageLimitBytesMax } from "../../schema/quota.ts";
import { noCopiesInProxy } from "./virtual.core.ts";

export function isProxyKey(key: string): boolean {
  return findProjectSetting(key)?.group === "proxy";
}

/** Returns the value to store, null if the key is to be omitted, or an error message. */
export function readMetadata(
  key: string,
  value: string,
  isProxy: boolean,
): Result<string | null, string> {
  const row = findProjectSetting(key);
  if (row === undefined) return err(`unknown metadata key ${JSON.stringify(key)}`);
  if (!isProxy && row.group === "proxy") return ok(null);
  if (row.isReadOnly)
    return value === "" ? ok(null) : err(`metadata ${key} cannot be set directly`);
  if (isProxy && key === "lazy_pull" && value.toLowerCase() !== "off") {
    return err(`cannot set metadata ${key}: ${noCopiesInProxy}`);
  }
  switch (row.type) {
    case "boolean":
      return readFlag(key, value);
    case "choice":
      if (row.choices.includes(value.toLowerCase())) return ok(value.toLowerCase());
      return err(`metadata ${key} must be one of ${row.choices.join(", ")}`);
    case "hours":
      if (/^\d{1,5}$/.test(value) && Number(value) <= row.max) return ok(`${Number(value)}`);
      return err(`metadata ${key} must be a whole number from 0 to ${row.max}`);
    case "id":
      return /^[1-9]\d{0,9}$/.test(value) ? ok(value) : err(`metadata ${key} must be an ID`);
    case "count":
    case "rate":
      if (/^(?:-1|\d{1,10})$/.test(value) && Number(value) < 2 ** 31) return ok(`${Number(value)}`);
      return err(`metadata ${key} must be a whole number below 2^31, or -1 for no limit`);
    case "size":
      if (/^(?:-1|\d{1,16})$/.test(value) && Number(value) <= storageLimitBytesMax) {
        return ok(`${Number(value)}`);
      }
      return err(`metadata ${key} must be a whole number of bytes up to 2^50, or -1 for no limit`);
    case "period":
      return readPeriod(key, value, isProxy);
    case "text":
      return key === "content_trust_excluded_repositories"
        ? readPattern(key, value.trim())
        : ok(value);
  }
}

function readPattern(key: string, value: string): Result<string, string> {
  const problem = value === "" ? null : doublestarProblem(value, { kind: "repository" });
  return problem === null ? ok(value) : err(`invalid ${key}: ${problem}`);
}

function readPeriod(key: string, value: string, isProxy: boolean): Result<string, string> {
  const period = normalizeTrashSetting(value);
  if (!period.ok) return err(`metadata ${key} ${period.error}`);
  if (!isProxy || ["off", "default"].includes(period.value)) return period;
  return err(`cannot set metadata ${key}: a proxy cache project has no recycle bin`);
}

// The values that Go's `strconv.ParseBool` accepts, since Harbor's clients may send any of them.
const yes = ["true", "True", "TRUE", "t", "T", "1"];
const no = ["false", "False", "FALSE", "f", "F", "0"];

function readFlag(key: string, value: string): Result<"true" | "false", string> {
  if (yes.includes(value)) return ok("true");
  return no.includes(value) ? ok("false") : err(`metadata ${key} must be "true" or "false"`);
}
