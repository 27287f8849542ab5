// A minimal browser for tests: it keeps cookies and follows redirects.

export interface Visitor {
  readonly cookies: Map<string, string>;
  /** Sends one request, to the registry unless the URL is absolute. It posts a body as a form or as JSON. */
  send(url: string, body?: object): Promise<Response>;
  /** Signs in at the provider, and returns the callback URL without opening it. */
  authorize(account: string, next?: string): Promise<string>;
  /** Returns where the registry redirects to from this URL. */
  follow(url: string): Promise<string>;
  /** Returns the page that the browser ends on. */
  signIn(account: string, next?: string): Promise<string>;
  /** Returns the name of the signed-in user, or null. */
  userName(): Promise<string | null>;
}

export function createVisitor(registry: string): Visitor {
  const cookies = new Map<string, string>();

  const send: Visitor["send"] = async (url, body) => {
    const cookie = [...cookies].map(([name, value]) => `${name}=${value}`).join("; ");
    const isForm = body instanceof URLSearchParams;
    const response = await fetch(new URL(url, registry), {
      redirect: "manual",
      headers: isForm ? { cookie } : { cookie, "content-type": "application/json" },
      ...(body === undefined ? {} : { method: "POST", body: isForm ? body : JSON.stringify(body) }),
    });
    for (const header of response.headers.getSetCookie()) {
      const [, name = "", value = ""] = /^([^=]+)=([^;]*)/.exec(header) ?? [];
      if (value === "") cookies.delete(name);
      else cookies.set(name, value);
    }
    return response;
  };

  const follow: Visitor["follow"] = async (url) => {
    const response = await send(url);
    const text = await response.text();
    const location = response.headers.get("location");
    if (location === null) throw new Error(`${url} returned ${response.status}: ${text}`);
    return location;
  };

  const authorize: Visitor["authorize"] = async (account, next = "") => {
    let url = `${registry}/c/oidc/login?${new URLSearchParams({ redirect_url: next })}`;
    while (!url.startsWith(`${registry}/c/oidc/callback`)) {
      const query = url.includes("/interaction/") ? `?account=${account}` : "";
      url = new URL(await follow(url + query), url).href;
    }
    return url;
  };

  return {
    cookies,
    send,
    follow,
    authorize,
    signIn: async (account, next) => follow(await authorize(account, next)),
    async userName() {
      const response = await send("/api/v2.0/users/current");
      return ((await response.json()) as { username?: string }).username ?? null;
    },
  };
}
