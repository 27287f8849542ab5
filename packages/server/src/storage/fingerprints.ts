// Finds the location of a data directory and of a metadata store, by which a copy is noticed.

import { hash } from "node:crypto";
import { existsSync } from "node:fs";
import { readdir, realpath, stat } from "node:fs/promises";
import { hostname } from "node:os";
import { join } from "node:path";
import { marksOfUrl, type StoreLocation } from "@sampan/registry/meta";
import type { Config } from "../config/config.ts";
import { isPod, type Marks, markCluster, markVolume, readSystemFile } from "./marks.ts";
import type { Records } from "./records.ts";

type Identity = Required<Pick<StoreLocation, "deployment" | "recognized">>;

/** The ID of every deployment that cannot be identified. */
const unidentified: Identity = { deployment: [""], recognized: [""] };
/** Such an address leads to another database on each machine. `%2F` begins the path of a socket. */
const localDatabase = /^postgres:\/\/(?:localhost:|127\.|\[::1\]|%2F)/;
/** A container can move to another host with its storage, and WSL gets a new network card at each boot. */
const containerMarks = [".dockerenv", "run/.containerenv", "run/WSL"];

/** `root` is the root of the machine's filesystem. */
export async function locateStore(
  records: Pick<Records, "directory" | "sharedBy" | "fingerprint" | "database">,
  config: Pick<Config, "deploymentName" | "externalUrl" | "blobs" | "s3Endpoint" | "azureAccount">,
  root = "/",
): Promise<StoreLocation> {
  const { deploymentName, blobs } = config;
  const { path } = records.directory;
  const machine = await identifyMachine(root);
  const onMachine = withName(machine, deploymentName);
  const everywhere = { ...marksOfUrl(config.externalUrl), ...(await markCluster(root)) };
  // A name says that the machine and its disks may change.
  const markStorage = async (directory: string): Promise<Marks> =>
    deploymentName === null ? await markVolume(root, directory) : {};
  // Only a store of release 0.6.0 is compared by host name, because it recorded no other ID of its machine.
  const isOwnMachine = machine !== unidentified && deploymentName === null;
  const local = isOwnMachine ? { hostName: [hostname()] } : await markStorage(path);
  // A copy of a file has a new creation time. A rename, a new mount or a new device number keeps it.
  const format = await stat(join(path, "FORMAT"), { bigint: true });
  const directory = {
    fingerprint: format.birthtimeNs > 0n ? `created ${format.birthtimeNs}` : `inode ${format.ino}`,
    store: await realpath(path),
    ...onMachine,
    marks: { ...everywhere, ...local },
  };
  if (records.sharedBy === null) return { ...directory, directory, isShared: false };
  // The members of a cluster change without a move, and its fingerprint is its ID.
  const store = records.database?.address ?? "cluster";
  // Machines come and go around a store that runs elsewhere, but its blobs stay where they are.
  const isLocal = localDatabase.test(store);
  const identity = isLocal ? onMachine : withName(unidentified, deploymentName);
  const endpointHosts = Object.values(marksOfUrl(config.s3Endpoint)).flat();
  const bucketService = config.azureAccount ? [config.azureAccount] : endpointHosts;
  const ofBlobs =
    blobs === null
      ? await markStorage(records.directory.blobs)
      : { bucket: [`${blobs.bucket}/${blobs.prefix}`], bucketService };
  const marks = { ...everywhere, ...(isLocal && isOwnMachine && local), ...ofBlobs };
  const fingerprint = records.fingerprint ?? records.sharedBy;
  return { fingerprint, store, ...identity, marks, directory, isShared: true };
}

/**
 * A store that gets its first name on the machine where it last ran has not moved. Without a machine to
 * compare, a first name looks like a snapshot that was named to tell it from its unnamed original.
 */
function withName(machine: Identity, name: string | null): Identity {
  if (name === null) return machine;
  const before = machine === unidentified ? [] : machine.recognized;
  return { deployment: [name], recognized: [name, ...before] };
}

/**
 * Returns an ID for each network card. A cloned machine often keeps its machine ID and its host name, but
 * gets new hardware addresses. Addresses that are random or that software has set may change at a reboot,
 * and docks come and go. If this start or the last one had no other card, the machine ID alone decides.
 */
async function identifyMachine(root: string): Promise<Identity> {
  const read = (path: string): Promise<string> => readSystemFile(root, path);
  const has = (path: string): boolean => existsSync(join(root, path));
  const machine = await read("etc/machine-id");
  if (machine === "" || isPod() || containerMarks.some(has)) return unidentified;
  const cards: string[] = [];
  for (const name of await readdir(join(root, "sys/class/net")).catch(() => [])) {
    const card = `sys/class/net/${name}`;
    const isPermanent = has(`${card}/device`) && (await read(`${card}/addr_assign_type`)) === "0";
    const device = await realpath(join(root, card, "device")).catch(() => "");
    // The kernel marks the PCI devices behind a Thunderbolt port as removable.
    const isPluggedIn =
      /\/usb\d+\//.test(device) || (await read(`${card}/device/removable`)) === "removable";
    if (isPermanent && !isPluggedIn) cards.push(await read(`${card}/address`));
  }
  // The machine ID is confidential.
  const idOf = (card: string): string => hash("sha256", `${machine} ${card}`, "hex").slice(0, 16);
  const [withoutCards, withCards] = [idOf(""), idOf("any")];
  if (cards.length === 0)
    return { deployment: [withoutCards], recognized: [withoutCards, withCards] };
  const ids = cards.sort().map(idOf);
  return { deployment: [...ids, withCards], recognized: [...ids, withoutCards] };
}
