// The agent's settings. Flags, variable names, help and the reference are generated from this
// table.

import {
  address,
  directory,
  duration,
  file,
  line,
  listOf,
  orOff,
  registries,
  registryHost,
  size,
  toggle,
} from "./kind.ts";
import { logSettings } from "./log-settings.ts";
import { originSettings } from "./origin-settings.ts";
import { proxySettings } from "./proxy-settings.ts";
import { type ConfigOf, optional, setting } from "./table.ts";
import { upstreams } from "./upstreams.ts";

const rate = orOff(size({ min: "64KiB", max: "100GiB" }));

export const agentSettings = {
  data: optional(directory, {
    absent:
      "`data-agent` in a clone of the repository, else `$XDG_DATA_HOME/sampan-agent` " +
      "(`~/.local/share/sampan-agent`)",
    description:
      "Directory for the node's key and piece cache. Only one process can use it at a time. Its " +
      "`pieces` subdirectory is only a cache and can be deleted.",
  }),
  listen: setting(address, {
    default: "127.0.0.1:4001",
    description:
      "Address of the registry mirror for this node's container runtime. It serves plain HTTP. " +
      "Port 0 picks a free port.",
  }),
  piecesListen: setting(address, {
    default: ":4005",
    description: "Address on which to serve pieces to other nodes, over mutual TLS.",
  }),
  piecesAddress: optional(address, {
    absent: "the source address of this node's connections, with the port of `piecesListen`",
    description:
      "Piece address advertised to other nodes. Set it behind NAT or on a node with several " +
      "networks.",
  }),
  supernodes: optional(listOf(address), {
    absent: "the supernode that the node joined, and all that it advertises",
    description:
      "Fixed list of supernodes. Turns off discovery; use it if their advertised addresses are " +
      "unreachable from this node.",
  }),
  joinTokenFile: optional(file, {
    absent: "none",
    description: "File that contains the join token. Only `sampan agent join` reads it.",
  }),
  zone: optional(
    line({ max: 200, allowed: "a path from widest to narrowest, such as eu-1/rack-7" }),
    {
      absent: "none",
      description:
        "Location of this node, such as `eu-1/rack-7`. Peers in the same rack and zone are " +
        "preferred, which reduces traffic between zones.",
    },
  ),
  cache: optional(size({ min: "64MiB", max: "1000TiB" }), {
    absent: "a tenth of the disk, at most 20GiB",
    description:
      "Disk space for the piece cache. The least recently used blobs are evicted first; a blob " +
      "that does not fit is shared in segments.",
  }),
  contentStore: optional(directory, {
    absent: "none",
    description:
      "Directory of containerd's content store, whose layers are then shared and not cached twice. " +
      "It is usually `io.containerd.content.v1.content` in `/var/lib/containerd`. The agent only reads it.",
  }),
  peerCompression: setting(toggle, {
    default: "true",
    description:
      "Compress pieces between nodes when that makes a transfer faster. A connection uses " +
      "compression only if both nodes allow it.",
  }),
  uploadLimit: setting(rate, {
    default: "off",
    description: "Maximum upload rate to other nodes, in bytes per second.",
  }),
  downloadLimit: setting(rate, {
    default: "off",
    description: "Maximum download rate from other nodes, in bytes per second.",
  }),
  defaultRegistry: setting(registryHost, {
    default: "docker.io",
    description: "Upstream registry for mirror requests that name none, such as Docker's.",
  }),
  upstreams: setting(upstreams, {
    default: "none",
    description:
      "Registries to read from another host when no supernode is reachable. Use the same value " +
      "as on the supernodes.",
  }),
  ...originSettings,
  plainHttp: setting(registries, {
    default: "none",
    description:
      "Registries to access over plain HTTP when no supernode is reachable. Registries on " +
      "loopback addresses need not be listed.",
  }),
  certsDir: optional(directory, {
    absent: "only the CAs in the `certs.d` directories of podman and Docker",
    description:
      "Directory of registries' CAs and client certificates. It has Docker's `certs.d` layout: " +
      "`HOST[:PORT]/ca.crt`, `client.cert` and `client.key`. It is used when no supernode is reachable.",
  }),
  runtimeSocket: optional(file, {
    absent: "none",
    description:
      "Socket of the container runtime, to report running images and for `sampan preheat --pull`. " +
      "containerd's is `/run/containerd/containerd.sock`. Access to it amounts to root on the node.",
  }),
  adminListen: setting(orOff(address), {
    default: "127.0.0.1:4002",
    description:
      "Address for metrics and health checks. It serves `/metrics`, `/healthz`, `/readyz` and " +
      "`/debug` without authentication. `off` disables it.",
  }),
  insecureListen: setting(toggle, {
    default: "false",
    description:
      "Treat the network as trusted. Allows a non-loopback admin address and turns off the " +
      "warning about a non-loopback mirror address.",
  }),
  drainTimeout: setting(duration({ min: "0s", max: "1h" }), {
    default: "10s",
    description:
      "How long to wait for in-flight requests after SIGTERM or SIGINT. A second signal exits " +
      "immediately. The container runtime fetches interrupted downloads from the upstream " +
      "registry.",
  }),
  handover: optional(directory, {
    absent: "a second agent on the same data directory is an error",
    description:
      "Take over from a running agent without closing its ports. Both agents need this setting. " +
      "The value is a directory of this process alone. In it, the file `ready` exists while the " +
      "agent serves or stands by, and `active` once it has the data directory.",
  }),
  ...proxySettings,
  ...logSettings,
} as const;

export type AgentConfig = ConfigOf<typeof agentSettings>;
