// Translates a tar entry into an entry of eStargz's table of contents (TOC). The snapshotter shows
// the TOC as it is, so the entry must describe the file that containerd would create.

import { isUtf8 } from "node:buffer";
import { err, ok, type Result } from "@sampan/env";
import { LayerError } from "./layer-error.ts";
import type { TarEntry } from "./tar-headers.ts";

export type EntryType = "reg" | "hardlink" | "symlink" | "char" | "block" | "dir" | "fifo";

/** The properties are the TOC's fields. */
export interface TocEntry {
  readonly name: string;
  readonly type: EntryType;
  readonly size?: number | undefined;
  readonly modtime: string;
  readonly linkName?: string | undefined;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly devMajor?: number | undefined;
  readonly devMinor?: number | undefined;
  /** The values are in base64. */
  readonly xattrs?: Readonly<Record<string, string>> | undefined;
}

export const whiteoutPrefix = ".wh.";
export const noPrefetchLandmark = ".no.prefetch.landmark";
export const landmarks: readonly string[] = [noPrefetchLandmark, ".prefetch.landmark"];

const typesByFlag: Readonly<Record<string, EntryType>> = {
  0: "reg",
  1: "hardlink",
  2: "symlink",
  3: "char",
  4: "block",
  5: "dir",
  6: "fifo",
};

/** Linux's PATH_MAX. */
const pathBytesMax = 4096;
const idMax = 2 ** 32 - 2;
/** containerd replaces a time with 0 if it is negative or its nanoseconds overflow 63 bits. */
const secondsMax = 9_223_372_035;
const xattrPrefix = "SCHILY.xattr.";

/** Returns what is wrong with the entry if the TOC cannot describe it. */
export function toTocEntry(entry: TarEntry): Result<TocEntry, string> {
  if (Math.max(entry.name.length, entry.linkName.length) > pathBytesMax) {
    throw new LayerError(`the layer has a path of more than ${pathBytesMax} bytes`);
  }
  const keys = [...entry.records.keys()];
  if (entry.flag === "S" || keys.some((key) => key.startsWith("GNU.sparse."))) {
    return err("is a sparse file");
  }
  const type = typesByFlag[entry.flag];
  if (type === undefined) return err(`has the tar type ${JSON.stringify(entry.flag)}`);
  const isLink = type === "hardlink" || type === "symlink";
  const name = decode(entry.name);
  const linkName = isLink ? decode(entry.linkName) : undefined;
  if (name === null || linkName === null) return err("has a name or target that is not UTF-8");
  if (linkName === "") return err("is a link without a target");
  const { uid, gid, devMajor, devMinor } = entry;
  if (Math.min(uid, gid) < 0 || Math.max(uid, gid) > idMax) return err("has an invalid owner");
  const isDevice = type === "char" || type === "block";
  if (
    isDevice &&
    (Math.min(devMajor, devMinor) < 0 || devMajor >= 2 ** 12 || devMinor >= 2 ** 20)
  ) {
    return err("has an invalid device number");
  }
  const xattrs = readXattrs(entry, type);
  if (!xattrs.ok) return xattrs;
  return ok({
    name,
    type,
    size: entry.size || undefined,
    modtime: formatTime(entry.modified),
    linkName,
    // Linux ignores the mode of a symbolic link.
    mode: type === "symlink" ? 0o777 : entry.mode & 0o7777,
    uid,
    gid,
    devMajor: isDevice ? devMajor : undefined,
    devMinor: isDevice ? devMinor : undefined,
    xattrs: xattrs.value,
  });
}

/**
 * containerd skips `trusted.` attributes, with which a layer could control overlayfs. Linux rejects
 * unknown namespaces, and `user.` attributes on anything but files and directories.
 */
function readXattrs({ records }: TarEntry, type: EntryType): Result<TocEntry["xattrs"], string> {
  const allowsUser = type === "reg" || type === "dir" || type === "hardlink";
  const xattrs: [string, string][] = [];
  for (const [key, value] of records) {
    if (!key.startsWith(xattrPrefix)) continue;
    const name = decode(key.slice(xattrPrefix.length));
    if (name === null) return err("has an extended attribute whose name is not UTF-8");
    // The snapshotter would list the attribute without enforcing it.
    if (name.startsWith("system.posix_acl_")) return err("has an access control list");
    if (name.startsWith("security.") || (allowsUser && name.startsWith("user."))) {
      xattrs.push([name, Buffer.from(value, "latin1").toString("base64")]);
    }
  }
  xattrs.sort(([a], [b]) => (a < b ? -1 : 1));
  return ok(xattrs.length === 0 ? undefined : Object.fromEntries(xattrs));
}

/** The time is never left out, because the snapshotter would then show the year 1. */
function formatTime(modified: string): string {
  const [whole = "", fraction = ""] = modified.split(".");
  if (whole.startsWith("-") || Number(whole) > secondsMax) return formatTime("0");
  const seconds = new Date(Number(whole) * 1000).toISOString().slice(0, -".000Z".length);
  return `${seconds}${`.${fraction.slice(0, 9)}`.replace(/\.?0*$/, "")}Z`;
}

/** Returns null for bytes that JSON cannot hold. */
function decode(text: string): string | null {
  if (!/[\x80-\xff]/.test(text)) return text;
  const bytes = Buffer.from(text, "latin1");
  return isUtf8(bytes) ? bytes.toString() : null;
}
