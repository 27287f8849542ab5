// Reads what Linux shows of a volume and of a Kubernetes cluster. These marks stay the same when a
// container is created again, and differ for one that runs on a snapshot.

import { hash } from "node:crypto";
import { readdir, readFile, realpath } from "node:fs/promises";
import { basename, dirname, join, relative } from "node:path";
import type { StoreLocation } from "@sampan/registry/meta";

export type Marks = Required<StoreLocation>["marks"];

const serviceAccount = "var/run/secrets/kubernetes.io/serviceaccount";
/** The chart's pods have no service account token, so it mounts the other two files here. */
const fromChart = "etc/sampan/cluster";
/** The source of such a mount names the export or the data set. A device name would not be stable. */
const namedBySource = /^(?:nfs4?|ceph|cifs|smb3|zfs)$/;
const serialFiles = ["wwid", "device/wwid", "serial"];

/** Returns "" for a file that this system lacks or hides. */
export function readSystemFile(root: string, path: string): Promise<string> {
  return readFile(join(root, path), "utf8").then(
    (text) => text.trim(),
    () => "",
  );
}

export function isPod(): boolean {
  return process.env["KUBERNETES_SERVICE_HOST"] !== undefined;
}

/** A cluster is known by its CAs. While they are rotated, pods see the old and the new ones. */
export async function markCluster(root: string): Promise<Marks> {
  const read = async (name: string): Promise<string> =>
    (await readSystemFile(root, `${fromChart}/${name}`)) ||
    (await readSystemFile(root, `${serviceAccount}/${name}`));
  const [bundle, namespace] = [await read("ca.crt"), await read("namespace")];
  const certificates = bundle.match(/-----BEGIN[^-]+-----[^-]+/g) ?? [];
  return {
    ...(bundle && { cluster: certificates.map((each) => hash("sha256", each).slice(0, 16)) }),
    ...(namespace && { namespace: [namespace] }),
  };
}

/**
 * A volume is known by its path within its filesystem, which shows the name of a container's volume, and by
 * its disks. A pod's disks do not count, because some drivers give them a new ID on each node.
 */
export async function markVolume(root: string, directory: string): Promise<Marks> {
  const path = await realpath(directory).catch(() => directory);
  const mounts = (await readSystemFile(root, "proc/self/mountinfo")).split("\n").map(parseMount);
  // A later mount hides an earlier one, unless the earlier one is further down.
  const mount = mounts
    .filter(({ point }) => point !== "" && `${path}/`.startsWith(join(point, "/")))
    .toSorted((a, b) => a.point.length - b.point.length)
    .at(-1);
  if (mount === undefined) return {};
  // A file server has several names and addresses.
  const source = namedBySource.test(mount.type) ? mount.source.replace(/^.*:|^\/\/[^/]*/, "") : "";
  // Btrfs has a device number of its own, so only its source leads to the disk.
  const node = await realpath(join(root, mount.source)).catch(() => mount.source);
  const device =
    mount.type === "btrfs" ? `sys/class/block/${basename(node)}` : `sys/dev/block/${mount.device}`;
  const volume = [join("/", source, mount.root, relative(mount.point, path), ".")];
  return {
    volume,
    disks: isPod() ? [] : await serialsOf(join(root, device)),
  };
}

interface Mount {
  readonly device: string;
  readonly root: string;
  readonly point: string;
  readonly type: string;
  readonly source: string;
}

/** See proc_pid_mountinfo(5). */
function parseMount(line: string): Mount {
  const fields = line
    .split(" ")
    .map((field) =>
      field.replace(/\\([0-7]{3})/g, (_, code) => String.fromCharCode(Number.parseInt(code, 8))),
    );
  const [, , device = "", root = "", point = ""] = fields;
  const [type = "", source = ""] = fields.slice(fields.indexOf("-", 6) + 1);
  return { device, root, point, type, source };
}

/** Follows partitions, LVM and RAID down to the disks. */
async function serialsOf(link: string): Promise<string[]> {
  const device = await realpath(link).catch(() => null);
  if (device === null) return [];
  if ((await readSystemFile(device, "partition")) !== "") return await serialsOf(dirname(device));
  const members = await readdir(join(device, "slaves")).catch(() => []);
  const serials = await Promise.all([
    ...members.map((member) => serialsOf(join(device, "slaves", member))),
    ...serialFiles.map((file) => readSystemFile(device, file)),
  ]);
  return serials.flat().filter((serial) => serial !== "");
}
