// Settings that agents and supernodes share: how they read from origins, and what they serve while
// one is down.

import { duration, orOff, size } from "./kind.ts";
import { type ConfigOf, setting } from "./table.ts";

const maxAge = orOff(duration({ min: "1s", max: "365d" }));

export const originSettings = {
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
      "the registry's last response for it. Private images are never served this way.",
  }),
  offlineTagMaxAge: setting(maxAge, {
    default: "off",
    description:
      "How long to use a tag's last known digest while its registry is down. With `off`, only " +
      "pulls by digest succeed. `offlineMaxAge` applies too.",
  }),
} as const;

export type OriginConfig = ConfigOf<typeof originSettings>;
