// Lets a cache tell a private repository from a registry that serves nothing without a login.

/** On a 401, and on a manifest for a cache: the registry refuses anonymous clients in every repository. */
export const loginRequiredHeader = "sampan-login-required";
