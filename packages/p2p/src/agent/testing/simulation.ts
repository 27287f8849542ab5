// What the simulations need to run real agents and supernodes without sockets.

export { createKeys } from "../../exchange/testing/keys.ts";
export { putImage } from "./images.ts";
export { type Got, get } from "./node.ts";
export { MiB, type Running, runAgent, runSupernode } from "./parts.ts";
export { connectTo, play, type VirtualSupernode } from "./virtual-cluster.ts";
