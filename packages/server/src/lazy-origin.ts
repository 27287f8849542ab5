// The origin of files, loaded at the first request so that it uses no memory in an idle process.

import type { Env } from "@sampan/env";
import type { FileSource, OriginSource, OriginSourceOptions } from "@sampan/p2p/files";

export function createLazyOrigin(
  env: Env,
  options: OriginSourceOptions,
): FileSource & { close(): Promise<void> } {
  let loading: Promise<OriginSource> | null = null;
  const load = (): Promise<OriginSource> => {
    loading ??= import("@sampan/p2p/files").then((files) => files.createOriginSource(env, options));
    return loading;
  };
  return {
    stat: async (file, signal) => await (await load()).stat(file, signal),
    read: async (file, info, range, signal) => await (await load()).read(file, info, range, signal),
    close: async () => (await loading)?.close(),
  };
}
