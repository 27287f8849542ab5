// Parses the command line of `npm run sim -- swarm` into settings.

import { parseArgs } from "node:util";
import { pieceBytesMin } from "@sampan/oci/model";
import {
  defaultSettings,
  measuredLayers,
  type SwarmFaults,
  type SwarmSettings,
} from "./settings.ts";

interface Option {
  readonly value: string;
  readonly meaning: string;
}

/** The help lists the options in this order. */
const options = {
  nodes: { value: "N", meaning: "number of agents that download the image at once (1000)" },
  size: { value: "SIZE", meaning: "size of the image (200MB)" },
  layers: { value: "N", meaning: "number of layers, all of the same size (1)" },
  parallel: { value: "N", meaning: "number of layers that each runtime pulls at once (3)" },
  "piece-size": {
    value: "SIZE",
    meaning: "replace the product's piece size, to shorten a large run; at least 64KiB",
  },
  "supernode-cpu": {
    value: "MS",
    meaning: `supernodes' CPU time per agent and ${measuredLayers} layers (${defaultSettings.supernodeMs})`,
  },
  "handshake-cpu": {
    value: "MS",
    meaning: `CPU time of a handshake at each end (${defaultSettings.handshakeMs})`,
  },
  cold: { value: "", meaning: "connect to the supernodes when the pull begins, not before" },
  rate: { value: "RATE", meaning: "uplink and downlink rate of each agent (200Mbit)" },
  "seed-rate": { value: "RATE", meaning: "uplink rate of each supernode (4Gbit)" },
  "source-rate": {
    value: "RATE",
    meaning: "rate of the source that the supernodes read (10Gbit)",
  },
  supernodes: {
    value: "K",
    meaning: "number of supernodes, which divide the layers between them (1)",
  },
  zones: { value: "Z", meaning: "number of zones, each with 10 racks (1)" },
  neighbours: { value: "N", meaning: "number of peers that a supernode introduces at once (24)" },
  slow: { value: "SHARE", meaning: "share of agents with a quarter of the rate" },
  kill: { value: "SHARE", meaning: "share of agents that are killed midway" },
  late: { value: "SHARE", meaning: "share of agents that join late" },
  corrupt: { value: "SHARE", meaning: "share of agents that send corrupt pieces" },
  liars: {
    value: "SHARE",
    meaning: "share of agents that announce pieces and abort every transfer",
  },
  stalling: { value: "SHARE", meaning: "share of agents that announce pieces and never send them" },
  "supernode-away": {
    value: "FROM-TO",
    meaning: "supernode downtime relative to the lower bound, such as 50%-75%",
  },
  "source-dies": { value: "", meaning: "stop the source after it has served one copy" },
  seed: { value: "S", meaning: "random seed; the same seed gives the same run (1)" },
  json: { value: "FILE", meaning: "write the result as JSON" },
  help: { value: "", meaning: "show this help" },
} as const satisfies Record<string, Option>;

export function swarmUsage(): string {
  const lines = Object.entries(options).map(([name, { value, meaning }]) =>
    `  --${name} ${value}`.padEnd(28).concat(meaning),
  );
  return ["usage: npm run sim -- swarm [OPTIONS]", "", ...lines].join("\n");
}

export type SwarmCommand =
  | { readonly type: "run"; readonly settings: SwarmSettings; readonly json: string | null }
  | { readonly type: "help" }
  | { readonly type: "wrong"; readonly why: string };

export function parseSwarmCommand(args: readonly string[]): SwarmCommand {
  try {
    const given = valuesOf(args);
    if (given.get("help") !== undefined) return { type: "help" };
    return { type: "run", settings: settingsOf(given), json: given.get("json") ?? null };
  } catch (error) {
    if (error instanceof UsageError || error instanceof TypeError) {
      return { type: "wrong", why: error.message };
    }
    throw error;
  }
}

class UsageError extends Error {}

type Given = ReadonlyMap<string, string>;

function valuesOf(args: readonly string[]): Given {
  const types = Object.entries(options).map(([name, { value }]) => {
    return [name, { type: value === "" ? "boolean" : "string" } as const] as const;
  });
  const { values } = parseArgs({ args: [...args], options: Object.fromEntries(types) });
  return new Map(Object.entries(values).map(([name, value]) => [name, String(value)]));
}

function settingsOf(given: Given): SwarmSettings {
  const read = <T>(name: keyof typeof options, parse: (text: string) => T | null, or: T): T => {
    const text = given.get(name);
    if (text === undefined) return or;
    const value = parse(text);
    if (value === null) throw new UsageError(`--${name} ${text}: ${options[name].meaning}`);
    return value;
  };
  const share = (name: keyof typeof options) => read(name, parseShare, 0);
  const base = defaultSettings;
  const faults: SwarmFaults = {
    killed: share("kill"),
    late: share("late"),
    corrupt: share("corrupt"),
    liars: share("liars"),
    stalling: share("stalling"),
    supernodeAway: read<readonly [number, number] | null>("supernode-away", parseSpan, null),
    sourceDies: given.has("source-dies"),
  };
  return {
    seed: read("seed", parseCount, base.seed),
    nodes: read("nodes", parseCount, base.nodes),
    bytes: read("size", parseSize, base.bytes),
    layers: read("layers", parseCount, base.layers),
    parallel: read("parallel", parseCount, base.parallel),
    pieceBytes: read("piece-size", parsePieceSize, base.pieceBytes),
    supernodeMs: read("supernode-cpu", parseMs, base.supernodeMs),
    handshakeMs: read("handshake-cpu", parseMs, base.handshakeMs),
    isCold: given.has("cold"),
    rate: read("rate", parseRate, base.rate),
    slow: share("slow"),
    supernodes: read("supernodes", parseCount, base.supernodes),
    seedRate: read("seed-rate", parseRate, base.seedRate),
    sourceRate: read("source-rate", parseRate, base.sourceRate),
    zones: read("zones", parseCount, base.zones),
    neighboursAim: read("neighbours", parseCount, base.neighboursAim),
    faults,
    costs: base.costs,
  };
}

function parseCount(text: string): number | null {
  return /^[1-9]\d{0,6}$/.test(text) ? Number(text) : null;
}

function parseMs(text: string): number | null {
  return /^\d{1,4}(\.\d+)?$/.test(text) ? Number(text) : null;
}

function parsePieceSize(text: string): number | null {
  const bytes = parseSize(text) ?? 0;
  return bytes >= pieceBytesMin ? Math.round(bytes) : null;
}

/** Accepts `30%` or `0.3`. The share must be below 1, so that some agents remain. */
function parseShare(text: string): number | null {
  const [, number, percent] = text.match(/^(\d+(?:\.\d+)?)(%?)$/) ?? [];
  const share = Number(number) / (percent === "%" ? 100 : 1);
  return share >= 0 && share < 1 ? share : null;
}

function parseSpan(text: string): readonly [number, number] | null {
  const [from, to, more] = text.split("-").map((part) => {
    const number = Number(part.replace("%", ""));
    return part === "" || Number.isNaN(number) ? null : number / (part.endsWith("%") ? 100 : 1);
  });
  if (from == null || to == null || more !== undefined || to <= from) return null;
  return [from, to];
}

const unitsOfSize = { B: 1, KB: 1e3, MB: 1e6, GB: 1e9, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30 };
const unitsOfRate = { Kbit: 1e3, Mbit: 1e6, Gbit: 1e9 };

const parseSize = (text: string) => parseWithUnit(text, unitsOfSize);
const parseRate = (text: string) => parseWithUnit(text, unitsOfRate);

function parseWithUnit(text: string, units: Readonly<Record<string, number>>): number | null {
  const [, number, unit] = text.match(/^(\d+(?:\.\d+)?)([A-Za-z]+)$/) ?? [];
  const factor = units[unit ?? ""];
  const value = Number(number) * (factor ?? 0);
  return value > 0 ? value : null;
}
