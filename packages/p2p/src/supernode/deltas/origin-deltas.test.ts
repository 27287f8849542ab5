import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { createMemoryCodec } from "@sampan/delta";
import { layerVersions } from "@sampan/delta/testing";
import { assert, ok as okResult } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { computeDigest } from "@sampan/oci/model";
import { putImage } from "../../agent/testing/images.ts";
import { MiB } from "../../agent/testing/parts.ts";
import { play, type VirtualCluster } from "../../agent/testing/virtual-cluster.ts";

const [v1, v2] = layerVersions(createSimulatedWorld(7).env.random, MiB) as [Buffer, Buffer];
const repository = "library/app";
const codec = createMemoryCodec();
const made = await codec.make({ base: v1, target: v2, bytesMax: MiB });
assert(made.ok, "the versions have a delta");
const delta = made.value.content as Uint8Array;

interface Case {
  readonly name: string;
  readonly outcome: "delta" | "whole after a request" | "whole";
  readonly bytesPerMs?: number;
  readonly served?: Uint8Array | null;
  readonly hasDeltas?: boolean;
  readonly waitMs?: number;
  /** The bases that the registry offers. By default it is the first version. */
  readonly bases?: readonly Uint8Array[];
  /** The supernode has the base from another registry, and this one serves zeros for it. */
  readonly lacksBase?: boolean;
}

const cases: readonly Case[] = [
  { name: "over a slow link", outcome: "delta" },
  { name: "if agents wait long for it", outcome: "delta", bytesPerMs: 20, waitMs: 50_000 },
  { name: "from the first offered base that it has", outcome: "delta", bases: [delta, v1] },
  { name: "if the registry does not offer its base", outcome: "whole", bases: [delta] },
  { name: "over a fast link", outcome: "whole", bytesPerMs: 200_000 },
  { name: "from another vendor's registry", outcome: "whole", hasDeltas: false },
  { name: "from a registry that lacks the base", outcome: "whole", lacksBase: true },
  { name: "if the registry has no delta", outcome: "whole after a request", served: null },
  {
    name: "if the delta is cut off",
    outcome: "whole after a request",
    served: delta.subarray(0, 99),
  },
];

async function* once(chunk: Uint8Array): AsyncGenerator<Uint8Array> {
  yield chunk;
}

/** Returns the bases of the deltas that the registry is asked for. */
function offerDeltas(cluster: VirtualCluster, given: Case): string[] {
  const { bases = [v1], hasDeltas = true, served = delta, waitMs = 0 } = given;
  const { source } = cluster;
  const { manifest, read } = source;
  const asked: string[] = [];
  source.manifest = async (wanted, signal) => {
    const found = await manifest(wanted, signal);
    return found.ok ? okResult({ ...found.value, hasDeltas }) : found;
  };
  source.read = async (wanted, range, signal) =>
    wanted.registry === "other.example" && wanted.digest === computeDigest(v1)
      ? okResult(once(new Uint8Array(range.end - range.start)))
      : await read(wanted, range, signal);
  source.listBases = async () => bases.map((base) => computeDigest(base));
  source.readDelta = async (_, { base }) => {
    asked.push(base);
    await cluster.world.env.clock.sleep(waitMs);
    return served && { bytes: served.length, chunks: once(served) };
  };
  return asked;
}

for (const given of cases) {
  const { bytesPerMs = 1_000, name, outcome } = given;
  const form = outcome === "delta" ? "as a delta" : "whole";
  test(`a supernode reads a new layer ${form} ${name}`, () =>
    play(async (cluster) => {
      cluster.loadCodec = async () => codec;
      const asked = offerDeltas(cluster, given);
      cluster.limitSource(bytesPerMs);
      const padding = Buffer.alloc(2 * MiB, 1);
      putImage(cluster.source, { repository, tag: "v1" }, [v1]);
      putImage(cluster.source, { repository, tag: "v2" }, [v2]);
      putImage(cluster.source, { repository: "library/other", tag: "v1" }, [padding]);
      cluster.supernode();
      const node = cluster.agent("agent");
      const get = async (registry: string, path: string): Promise<Buffer> =>
        (await node.manifest("", { path: `/v2/library/${path}?ns=${registry}` })).body;
      await get("registry.example", "app/manifests/v1");
      await get("registry.example", `app/blobs/${computeDigest(v1)}`);

      const registry = given.lacksBase ? "other.example" : "registry.example";
      for (const tag of ["v1", "v2"]) await get(registry, `app/manifests/${tag}`);
      // This measures the link to the other registry.
      if (given.lacksBase) await get(registry, `other/blobs/${computeDigest(padding)}`);
      const before = cluster.source.sentBytes;
      ok((await get(registry, `app/blobs/${computeDigest(v2)}`)).equals(v2));
      deepEqual(asked, outcome === "whole" ? [] : [computeDigest(v1)]);
      equal(cluster.source.sentBytes - before < v2.length / 2, outcome === "delta");
    }));
}
