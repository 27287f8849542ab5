// grpc-js sends the target's host as the TLS server name even if it is an IP address. RFC 6066 forbids
// that, and Node 26 refuses to connect. No channel option leaves the name out, and OpenTelemetry's
// exporter creates its own credentials, so the correction is made in the class of all TLS credentials.

import { isIP } from "node:net";
import type { ConnectionOptions, SecureContext } from "node:tls";
import { credentials } from "@grpc/grpc-js";

interface TlsCredentials {
  _createSecureConnector(...args: unknown[]): { readonly connectionOptions: ConnectionOptions };
}

let isCorrected = false;

/** Without a server name, Node verifies the certificate against `host`, which is the same address. */
export function omitAddressesFromServerNames(): void {
  if (isCorrected) return;
  isCorrected = true;
  // This instance only leads to the class. A real context would load the system's CAs.
  const instance = credentials.createFromSecureContext({} as SecureContext);
  const prototype: TlsCredentials = Object.getPrototypeOf(instance);
  const createConnector = prototype._createSecureConnector;
  prototype._createSecureConnector = function (...args) {
    const connector = createConnector.apply(this, args);
    const options = connector.connectionOptions;
    if (isIP(options.servername ?? "") !== 0) delete options.servername;
    return connector;
  };
}
