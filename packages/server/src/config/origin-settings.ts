// Settings that agents and supernodes share: the disk space that their caches leave, how they read
// from origins, and what they serve while one is down.

import { diskReserve } from "./disk-reserve.ts";
import { duration, orOff, size } from "./kind.ts";
import { type ConfigOf, optional, setting } from "./table.ts";

const maxAge = orOff(duration({ min: "1s", max: "365d" }));

export const originSettings = {
  diskReserve: optional(diskReserve, {
    absent: "17% of the disk; at most 2GiB unless `/var/lib/kubelet` exists",
    description:
      "Free disk space that the P2P cache leaves to other programs. The cache shrinks when they " +
      "fill the disk. On a Kubernetes node, keep it above the kubelet's eviction thresholds.",
  }),
  originLimit: setting(orOff(size({ min: "1MiB", max: "100GiB" })), {
    default: "off",
    description:
      "Maximum download rate from origins, in bytes per second. All upstream registries and " +
      "file sources share it.",
  }),
  offlineMaxAge: setting(maxAge, {
    default: "7d",
    description:
      "How long to serve a cached public image while its registry is down. The time counts from " +
      "the registry's last response for it. For private images, see `offlineLoginMaxAge`.",
  }),
  offlineTagMaxAge: setting(maxAge, {
    default: "7d",
    description:
      "How long to use a tag's last known digest while its registry is down. It counts from when " +
      "the registry last confirmed the tag, and a shorter `offlineMaxAge` ends it sooner. With `off`, " +
      "only pulls by digest succeed.",
  }),
  offlineLoginMaxAge: setting(maxAge, {
    default: "off",
    description:
      "How long a login can pull a cached private image while its registry is down. The time counts " +
      "from when the registry last allowed that login to pull from the repository, and covers tags and " +
      "digests. A login that is revoked during an outage keeps working for that long. Set it on " +
      "supernodes and agents.",
  }),
} as const;

export type OriginConfig = ConfigOf<typeof originSettings>;
