// The realm that Keycloak imports. The registry's client is set up as docs/guides/logins.md describes.

/** The dot in the ID is also in the path of the client's roles. */
export const client = { id: "sampan.example", secret: "keycloak-client-secret" } as const;
/** A second application, which shows whether a browser has a single sign-on session. */
export const wiki = { id: "wiki", path: "/wiki" } as const;
export const password = "keycloak-user-password";

export const userIds = {
  ann: "00000000-0000-4000-8000-000000000001",
  bob: "00000000-0000-4000-8000-000000000002",
  eva: "00000000-0000-4000-8000-000000000004",
} as const;
export const builders = { id: "00000000-0000-4000-8000-000000000003", name: "builders" } as const;

function roleMapper(kind: "realm" | "client", claim: string, target: "id" | "userinfo") {
  return {
    name: `${kind} roles`,
    protocol: "openid-connect",
    protocolMapper: `oidc-usermodel-${kind}-role-mapper`,
    config: { "claim.name": claim, multivalued: "true", [`${target}.token.claim`]: "true" },
  };
}

function user(name: keyof typeof userIds) {
  return {
    id: userIds[name],
    username: name,
    firstName: name,
    lastName: "Example",
    email: `${name}@example.test`,
    emailVerified: true,
    enabled: true,
    credentials: [{ type: "password", value: password }],
    realmRoles: ["default-roles-staff", builders.name],
    clientRoles: { [client.id]: ["admins"] },
  };
}

export function realmFor(registry: string): { readonly realm: string } & Record<string, unknown> {
  return {
    realm: "staff",
    enabled: true,
    roles: { realm: [builders], client: { [client.id]: [{ name: "admins" }] } },
    users: [user("ann"), user("bob"), user("eva")],
    clients: [
      {
        clientId: client.id,
        secret: client.secret,
        redirectUris: [`${registry}/c/oidc/callback`],
        attributes: { "post.logout.redirect.uris": `${registry}/sign-in` },
        protocolMappers: [
          roleMapper("realm", "realm_access.roles", "id"),
          // biome-ignore lint/suspicious/noTemplateCurlyInString: Keycloak replaces it
          roleMapper("client", "resource_access.${client_id}.roles", "userinfo"),
        ],
      },
      { clientId: wiki.id, publicClient: true, redirectUris: [registry + wiki.path] },
    ],
  };
}
