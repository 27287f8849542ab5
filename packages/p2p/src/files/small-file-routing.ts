// Keeps small files out of the download threads, where each would cost several times as much. The size of
// a file is unknown until its request is answered, so it is predicted from similar URLs.

import { posix } from "node:path";
import { BoundedCache } from "@sampan/env/cache";
import { type HttpClient, statedLength } from "@sampan/oci/remote";

const smallBytesMax = 1024 * 1024;
/** After this many small files in a row with one directory and extension, the next is taken to be small. */
export const streakMin = 4;
const kindsMax = 1_024;

export function routeSmallFiles(threaded: HttpClient, direct: HttpClient): HttpClient {
  const streaks = new BoundedCache<string, number>({ max: kindsMax });
  return {
    async send(request) {
      const { headers, url } = request;
      // The threaded client knows the size of a closed range.
      if (/\d$/.test(headers["range"] ?? "")) return await threaded.send(request);
      const { dir, ext } = posix.parse(url.pathname);
      const kind = `${url.origin}${dir} ${ext}`;
      const client = (streaks.get(kind) ?? 0) >= streakMin ? direct : threaded;
      const response = await client.send(request);
      const isSmall = (statedLength(response) ?? Number.POSITIVE_INFINITY) <= smallBytesMax;
      streaks.set(kind, isSmall && response.status < 300 ? (streaks.get(kind) ?? 0) + 1 : 0);
      return response;
    },
    close() {
      threaded.close();
      direct.close();
    },
  };
}
