// Serves the web portal's static files, and the 404 response for unknown paths.

import { readFile } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { extname, join } from "node:path";
import { type Env, errorMessage } from "@sampan/env";
import { absentAsNull } from "@sampan/env/files";
import { pathOf } from "../base/index.ts";

export type PortalHandler = (request: IncomingMessage, response: ServerResponse) => void;

/** The placeholder in the portal's index.html. */
const noncePlaceholder = "STYLE_NONCE";
const assetPath = /^\/assets\/[\w-][\w.-]{0,127}$/;
const assetTypes: Readonly<Record<string, string>> = {
  ".css": "text/css; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".svg": "image/svg+xml",
  ".txt": "text/plain; charset=utf-8",
};
/** The build writes these copies of each asset. */
const encodings = [
  { name: "br", suffix: ".br" },
  { name: "gzip", suffix: ".gz" },
];

/**
 * `directory` holds the built portal. If it is null, every path is unknown. The page gets a `<meta>`
 * element for each entry of `meta`.
 */
export function createPortal(
  env: Env,
  directory: string | null,
  meta: Readonly<Record<string, string>> = {},
): PortalHandler {
  const elements = Object.entries(meta)
    .map(([name, content]) => `<meta name="${name}" content="${escapeHtml(content)}">`)
    .join("");

  async function sendPage(root: string, response: ServerResponse): Promise<void> {
    const nonce = Buffer.from(env.random.bytes(16)).toString("base64");
    const page = await readFile(join(root, "index.html"), "utf8");
    const body = Buffer.from(
      page.replace(noncePlaceholder, nonce).replace("</head>", (end) => elements + end),
    );
    response.writeHead(200, {
      "Content-Type": "text/html; charset=utf-8",
      "Content-Length": body.byteLength,
      "Cache-Control": "no-store",
      "Content-Security-Policy": contentSecurityPolicy(nonce),
      "Referrer-Policy": "same-origin",
      "X-Content-Type-Options": "nosniff",
    });
    response.end(body);
  }

  return (request, response) => {
    const path = pathOf(request);
    const isAsset = path.startsWith("/assets/");
    // The portal's router handles every other path that a browser opens.
    const isPage = path === "/" || (request.headers.accept ?? "").includes("text/html");
    const isRead = request.method === "GET" || request.method === "HEAD";
    if (path === "/" && !isRead) {
      response.setHeader("Allow", "GET, HEAD");
      sendJsonError(
        response,
        405,
        "METHOD_NOT_ALLOWED",
        "only GET and HEAD are allowed on this path",
      );
    } else if (directory === null || !isRead || !(isAsset || isPage)) {
      sendNotFound(response);
    } else {
      const sending = isAsset
        ? sendAsset(directory, request, response)
        : sendPage(directory, response);
      sending.catch((error: unknown) => {
        env.log.error("cannot read the portal's files", { error: errorMessage(error) });
        if (response.headersSent) response.destroy();
        else sendJsonError(response, 500, "UNKNOWN", "cannot read the portal's files");
      });
    }
  };
}

async function sendAsset(
  root: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const path = pathOf(request);
  const type = assetTypes[extname(path)];
  if (type === undefined || !assetPath.test(path)) return sendNotFound(response);
  const accepted = String(request.headers["accept-encoding"] ?? "").split(/\s*,\s*/);
  const encoding = encodings.find(({ name }) => accepted.includes(name));
  const body = await absentAsNull(readFile(join(root, path + (encoding?.suffix ?? ""))));
  if (body === null) return sendNotFound(response);
  response.writeHead(200, {
    "Content-Type": type,
    "Content-Length": body.byteLength,
    ...(encoding === undefined ? {} : { "Content-Encoding": encoding.name }),
    Vary: "Accept-Encoding",
    // The name of a script, style sheet or image contains the hash of its content.
    "Cache-Control": path.endsWith(".txt") ? "no-cache" : "public, max-age=31536000, immutable",
    "X-Content-Type-Options": "nosniff",
  });
  response.end(body);
}

function escapeHtml(text: string): string {
  return text.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}

function contentSecurityPolicy(nonce: string): string {
  return [
    "default-src 'none'",
    "script-src 'self'",
    `style-src 'self' 'nonce-${nonce}'`,
    "img-src 'self'",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'self'",
    "frame-ancestors 'none'",
  ].join("; ");
}

function sendNotFound(response: ServerResponse): void {
  sendJsonError(response, 404, "NOT_FOUND", "no such endpoint");
}

export function sendJsonError(
  response: ServerResponse,
  status: number,
  code: string,
  message: string,
): void {
  const body = Buffer.from(JSON.stringify({ errors: [{ code, message }] }));
  response.writeHead(status, {
    "Content-Type": "application/json; charset=utf-8",
    "Content-Length": body.byteLength,
    "X-Content-Type-Options": "nosniff",
  });
  response.end(body);
}
