// Tar entries that are valid but unusual, for tests of code that must preserve a layer's tree.

import type { TarEntry } from "./tar.ts";

type Attributes = Omit<Partial<TarEntry>, "type">;

export function tarFile(path: string, text: string, attributes: Attributes = {}): TarEntry {
  return { type: "file", path, bytes: Buffer.from(text), ...attributes };
}

const folder = (path: string, attributes: Attributes = {}): TarEntry => {
  return { type: "folder", path, ...attributes };
};
const gnuLong = (flag: "L" | "K", text: string): TarEntry => {
  return { type: "other", flag, path: "././@LongLink", bytes: Buffer.from(`${text}\0`) };
};

/** cap_net_raw=ep */
const capability = Buffer.from("0100000200200000000000000000000000000000", "hex");
const setuid = { mode: 0o6755, uid: 1000, gid: 2000, modifiedSeconds: 1_700_000_000 };
const xattrs = {
  "SCHILY.xattr.security.capability": capability,
  "SCHILY.xattr.user.binary": Buffer.of(0, 0xff, 0x0a, 0x3d, 0x80),
  "SCHILY.xattr.user.empty": "",
};

/** The layer below `oddLayer`. */
export const lowerLayer: readonly TarEntry[] = [
  folder("odd"),
  ...["odd/removed", "odd/replaced"].map((path) => tarFile(path, "lower")),
  ...["odd/opaque", "odd/merged", "odd/gone"].flatMap((path) => [
    folder(path),
    tarFile(`${path}/lower`, "lower"),
  ]),
];

/** eStargz can represent all of these. */
export const oddLayer: readonly TarEntry[] = [
  { type: "other", flag: "g", path: "pax_global_header", bytes: Buffer.from("13 comment=a\n") },
  folder(".", { mode: 0o700, uid: 7 }),
  folder("./odd", { mode: 0o700 }),
  tarFile("odd/setuid", "program", setuid),
  { type: "hardlink", path: "odd/hard", target: "./odd/setuid", ...setuid },
  { type: "hardlink", path: "odd/harder", target: "/odd/hard", ...setuid },
  tarFile("/odd/absolute", "absolute"),
  tarFile("odd//./empty", "", { mode: 0 }),
  tarFile("odd/xattrs", "ping", { pax: xattrs }),
  tarFile("odd/foreign-xattrs", "a", { pax: { "SCHILY.xattr.com.apple.provenance": "1" } }),
  tarFile("odd/nanoseconds", "a", { pax: { mtime: "1700000000.123456789", uid: "3000000000" } }),
  tarFile("odd/before-1970", "a", { pax: { mtime: "-5.5" } }),
  tarFile("odd/base-256", "a", { patch: { 108: Buffer.from("8000000001000000", "hex") } }),
  tarFile("pax-name", "a", { pax: { path: `odd/${"é".repeat(120)}` } }),
  tarFile("prefixed", "a", { patch: { 345: "odd" } }),
  tarFile('odd/"quoted"\\\n\u2028', "a"),
  gnuLong("L", `odd/${"n".repeat(200)}`),
  gnuLong("K", "t/".repeat(200)),
  { type: "link", path: "gnu-name", target: "gnu-target", patch: { 257: "ustar  \0" } },
  { type: "link", path: "odd/symlink", target: "../a//b/", pax: { "SCHILY.xattr.user.a": "1" } },
  { type: "char", path: "odd/null", major: 1, minor: 3, mode: 0o666 },
  { type: "block", path: "odd/disk", major: 259, minor: 70_000 },
  { type: "fifo", path: "odd/fifo" },
  { type: "other", flag: "\0", path: "odd/old-folder/", bytes: Buffer.alloc(0), mode: 0o1777 },
  tarFile("odd/late/child", "before its folder"),
  folder("odd/late", { mode: 0o750, gid: 5 }),
  tarFile("odd/twice", "first"),
  tarFile("odd/twice", "second", { mode: 0o600 }),
  tarFile("odd/now-folder", "file"),
  folder("odd/now-folder"),
  tarFile("odd/.wh.removed", ""),
  tarFile("odd/.wh.gone", ""),
  tarFile("odd/.wh.replaced", ""),
  tarFile("odd/replaced", "upper"),
  folder("odd/opaque"),
  tarFile("odd/opaque/upper", "upper"),
  tarFile("odd/opaque/.wh..wh..opq", ""),
  folder("odd/merged", { pax: { "SCHILY.xattr.trusted.overlay.opaque": "y" } }),
  tarFile("stargz.index.json", "not a table of contents"),
  tarFile("odd/.prefetch.landmark", "not a landmark"),
  folder("odd", { mode: 0o711 }),
];

const sparseRecords = {
  "GNU.sparse.major": "0",
  "GNU.sparse.minor": "1",
  "GNU.sparse.size": "8192",
  "GNU.sparse.numblocks": "1",
  "GNU.sparse.map": "4096,4",
};

/** Layers that containerd unpacks but eStargz cannot represent, by a part of the reason. */
export const unconvertibleLayers: Readonly<Record<string, readonly TarEntry[]>> = {
  "is a sparse file": [tarFile("sparse", "data", { pax: sparseRecords })],
  "not UTF-8": [tarFile("a", "a", { pax: { path: Buffer.from("caf\xe9", "latin1") } })],
  "has a reserved name": [tarFile(".no.prefetch.landmark", "mine")],
  "is below a link": [
    folder("real"),
    { type: "link", path: "alias", target: "real" },
    tarFile("alias/a", "a"),
  ],
  "conflicts with an earlier entry": [
    tarFile("linked", "first"),
    { type: "hardlink", path: "link", target: "linked" },
    tarFile("linked", "second"),
  ],
  "other attributes than its target": [
    tarFile("target", "a"),
    { type: "hardlink", path: "stricter", target: "target", mode: 0o600 },
  ],
};
