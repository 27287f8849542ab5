// Writes a robot's login as a Kubernetes Secret. The command line and the portal share this.

const nameCharsMax = 253;

/** Returns a DNS subdomain, as Kubernetes requires: `robot$team-a+ci` becomes `robot-team-a.ci`. */
export function pullSecretName(robot: string): string {
  const labels = robot
    .toLowerCase()
    .slice(-nameCharsMax)
    .split(/[+.]/)
    .map((label) => label.replace(/[^a-z0-9]+/g, "-").replace(/^-|-$/g, ""));
  return labels.filter((label) => label !== "").join(".") || "robot";
}

/** It names no namespace, so `kubectl apply -n` chooses one. */
export function pullSecretYaml(
  host: string,
  { name, secret }: { readonly name: string; readonly secret: string },
): string {
  const login = { username: name, password: secret, auth: base64(`${name}:${secret}`) };
  return `apiVersion: v1
kind: Secret
metadata:
  name: "${pullSecretName(name)}"
type: kubernetes.io/dockerconfigjson
data:
  .dockerconfigjson: ${base64(JSON.stringify({ auths: { [host]: login } }))}
`;
}

function base64(text: string): string {
  return btoa(String.fromCharCode(...new TextEncoder().encode(text)));
}
