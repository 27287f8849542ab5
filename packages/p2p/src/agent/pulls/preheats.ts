// Makes a preheat of an image count as a pull of it.

import type { Loader } from "../../preheat/task.ts";
import type { BlobRequest } from "../../wire/messages.ts";
import type { BlobRead } from "./pull.ts";
import { failureOf, type Pulls } from "./pulls.ts";

export function withPullReports(loader: Loader, pulls: Pick<Pulls, "manifest" | "read">): Loader {
  const watch = async <Value>(
    wanted: BlobRequest,
    read: Pick<BlobRead, "isPart" | "sentBytes">,
    load: () => Promise<Value>,
    signal: AbortSignal,
  ): Promise<Value> => {
    const end = pulls.read([wanted], { ...read, digest: wanted.digest, client: "preheat" });
    try {
      const loaded = await load();
      end(null);
      return loaded;
    } catch (error) {
      end(failureOf(error, signal));
      throw error;
    }
  };
  return {
    ...loader,
    async manifest(wanted, signal) {
      const found = await loader.manifest(wanted, signal);
      if (found.ok) pulls.manifest(wanted, found.value, "preheat");
      return found;
    },
    // A preheat sends nothing to a client, so its progress is what the node receives.
    blob: (request, report, signal) => {
      const load = () => loader.blob(request, report, signal);
      return watch(request(), { isPart: false, sentBytes: () => 0 }, load, signal);
    },
    pieces: (pieces, signal) => {
      const load = () => loader.pieces(pieces, signal);
      return watch(pieces.request(), { isPart: true, sentBytes: () => 0 }, load, signal);
    },
  };
}
