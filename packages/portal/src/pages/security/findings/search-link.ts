// The URL of the administrators' vulnerability search.

export function searchLink(filters: Readonly<Record<string, string>>): string {
  return `/admin/security/vulnerabilities?${new URLSearchParams(filters)}`;
}
