// Logs in to Harbor once, as its portal does. Harbor hashes the password of every request that has
// one, which takes far longer than the request itself.

import {
  bytesSource,
  type Credentials,
  type HttpClient,
  type HttpResponse,
} from "@sampan/oci/remote";

const sessionCookie = "sid";
const tokenPath = "/service/token";
/** After this many, sessions evidently do not last, and every request carries the password. */
const loginsMax = 100;

/** Replaces the password of API and token requests with a session, if Harbor grants one. */
export function withSession(
  http: HttpClient,
  origin: string,
  credentials: Credentials,
): HttpClient {
  let session: Promise<string | null> | null = null;
  let logins = 0;
  return {
    close: () => http.close(),
    async send(given) {
      const { pathname, search } = given.url;
      const isApi = given.url.origin === origin && pathname.startsWith("/api/");
      if (!isApi && pathname !== tokenPath) return http.send(given);
      // Harbor names its token service by its public address, which is Sampan's after the cut-over.
      const request = { ...given, url: new URL(`${origin}${pathname}${search}`) };
      if (session === null && logins < loginsMax) {
        logins += 1;
        session = logIn(http, origin, credentials);
      }
      const used = session;
      const forget = () => {
        if (session === used) session = null;
      };
      const cookie = await used?.catch((error: unknown) => {
        forget();
        throw error;
      });
      if (!cookie) return http.send(request);

      const { authorization: _, ...headers } = request.headers;
      const response = await http.send({ ...request, headers: { ...headers, cookie } });
      // If the session has ended, Harbor starts an anonymous one. A list then succeeds, but holds
      // only what is public.
      const renewed = cookiesOf(response).get(sessionCookie);
      if (response.status !== 401 && (renewed ?? cookie) === cookie) return response;
      response.discard();
      forget();
      return http.send(request);
    },
  };
}

/** Returns the session's cookie, or null if Harbor refuses the login. */
async function logIn(
  http: HttpClient,
  origin: string,
  { username, password }: Credentials,
): Promise<string | null> {
  const url = new URL("/c/login", origin);
  const page = await http.send({ method: "GET", url, headers: {}, repeatable: true });
  page.discard();
  const token = page.header("x-harbor-csrf-token");
  if (token === null) return null;
  const cookies = cookiesOf(page);
  const fields = new URLSearchParams({ principal: username, password });
  const form = bytesSource(Buffer.from(fields.toString()));
  const response = await http.send({
    method: "POST",
    url,
    headers: {
      "content-type": "application/x-www-form-urlencoded",
      cookie: [...cookies.values()].join("; "),
      origin,
      referer: `${origin}/`,
      "x-harbor-csrf-token": token,
    },
    body: { bytes: form.bytes, open: () => form.read(0, form.bytes) },
    repeatable: true,
  });
  response.discard();
  if (response.status !== 200) return null;
  return cookiesOf(response).get(sessionCookie) ?? cookies.get(sessionCookie) ?? null;
}

/** Maps the name of each cookie that the response sets to its last `name=value`. */
function cookiesOf(response: HttpResponse): Map<string, string> {
  const pairs = (response.header("set-cookie") ?? "").matchAll(/(?:^|,)\s*(([\w-]+)=[^;,]*)/g);
  return new Map([...pairs].map(([, pair = "", name = ""]) => [name, pair]));
}
