// Runs a changing request of the management API, and makes sure that the audit log has its client and
// its values (ADR 0056).

import { errorMessage, ok } from "@sampan/env";
import { isObject } from "@sampan/env/parse";
import type { Reader } from "@sampan/kv/txn";
import {
  type AnyReply,
  type ApiRequest,
  actorOf,
  type ReadState,
  type Route,
  type RouteCall,
  sessionIn,
  nameOf as sessionName,
  sessionSource,
  sourceOf,
} from "../../../access/index.ts";
import {
  addEvents,
  apiBase,
  auditTermsOf,
  type EventSource,
  type OutboxEvent,
  projectOfEvent,
  recordingStore,
  runTransaction,
} from "../../../base/index.ts";
import { changesBetween, truncate } from "./changes.ts";
import { hidden, isSecretField } from "./redaction.ts";

const nameCharsMax = 512;

/** Returns the routes, with the handlers of those that can change something wrapped. */
export function withRecording(routes: readonly Route[]): Route[] {
  return routes.map((route) => {
    // The token service is on the path of every pull.
    if (route.audit === undefined || route.path === "/service/token") return route;
    return {
      ...route,
      handle: (context, request) => handleRecorded({ context, request, route, routes }),
    };
  });
}

async function handleRecorded(call: RouteCall): Promise<AnyReply> {
  const { context, request, route } = call;
  const state = typeof route.audit === "string" ? undefined : route.audit?.state;
  const source = sourceOfRequest(request);
  const seen = { commits: false, writes: false, events: false };
  const store = recordingStore(context.store, {
    source,
    ...(state && { readState: (reader: Reader) => tryState(state, reader, call) }),
    describe: (events, before, after) =>
      withChanges(call, events, { before, after, isFirst: !seen.events }),
    onCommit({ hasWrites, hasEvents }) {
      seen.commits = true;
      seen.writes ||= hasWrites;
      seen.events ||= hasEvents;
    },
  });
  const auth = { ...context.auth, ...context.auth.withStore?.(store) };
  const reply = await route.handle({ ...context, store, auth }, request);
  const isDryRun = sentFields(call)["dry_run"] === true;
  // A handler that ran no transaction here may have acted in another way.
  const mayHaveActed = reply.status < 300 && (seen.writes || !(seen.commits || isDryRun));
  // An anonymous client must not be able to fill the log.
  const isAudited = request.identity.type !== "anonymous" && route.audit !== null;
  if (mayHaveActed && isAudited && !seen.events) await logRequest(call, source, reply);
  return reply;
}

function sourceOfRequest(request: ApiRequest): EventSource {
  const { identity, headers } = request;
  const source = sourceOf({ identity, request });
  const isSession = source.credential !== undefined && headers.authorization === undefined;
  const secret = isSession ? sessionIn(headers.cookie) : null;
  return secret === null ? source : { ...source, ...sessionSource(sessionName(secret)) };
}

/** Returns undefined on a failure, because a damaged record must still be replaceable. */
async function tryState(state: ReadState, reader: Reader, call: RouteCall): Promise<unknown> {
  try {
    return await state(reader, call);
  } catch (error) {
    const fields = { operation: call.route.operation, error: errorMessage(error) };
    call.context.env.log.warn("cannot read an object's values for the audit log", fields);
    return undefined;
  }
}

function withChanges(
  call: RouteCall,
  events: readonly OutboxEvent[],
  {
    before,
    after,
    isFirst,
  }: { readonly before: unknown; readonly after: unknown; readonly isFirst: boolean },
): readonly OutboxEvent[] {
  const { request, route } = call;
  const hasStates = before !== undefined && after !== undefined;
  if (events.length === 0) {
    const changes = hasStates && route.method !== "DELETE" ? changesBetween(before, after) : [];
    return changes.length === 0 ? [] : [{ ...requestEvent(call), changes }];
  }
  // The values must not reach the log of a project that the change only touches.
  const resource = typeof route.audit === "string" ? route.audit : route.audit?.resource;
  const main =
    events.find((event) => auditTermsOf(event).resourceType === resource) ??
    events.find((event) => isFirst && projectOfEvent(event) === (request.project?.name ?? null));
  if (main === undefined) return events;
  // A request to a schedule can start a job instead, which changes no state.
  const changes =
    hasStates && auditTermsOf(main).resourceType !== "job"
      ? changesBetween(before, after, sentFields(call))
      : changesBetween(null, sentFields(call));
  return events.map((event) =>
    event === main && changes.length > 0 ? { ...event, changes } : event,
  );
}

/** Leaves out the fields that the route does not declare, which had no effect. Logins have no values. */
function sentFields({ route, request }: RouteCall): Record<string, unknown> {
  if (route.access === "open" || route.audit === null) return {};
  const declared = (schema: object | undefined, value: unknown) => {
    if (schema === undefined || !isObject(value)) return [];
    const known = "properties" in schema && isObject(schema.properties) ? schema.properties : value;
    return Object.entries(value).filter(([name]) => Object.hasOwn(known, name));
  };
  const { query, body } = route.schema;
  return Object.fromEntries([...declared(query, request.query), ...declared(body, request.body)]);
}

/** The event for a handler that writes none. It has its own resource type, so no consumer acts on it. */
function requestEvent({ context, request, route }: RouteCall): OutboxEvent {
  const params = isObject(request.params) ? request.params : {};
  const path = route.path
    .replace(apiBase, "")
    .replace(/:(\w+)/g, (_, name: string) => (isSecretField(name) ? hidden : String(params[name])));
  return {
    type: "managed",
    resource: "request",
    operation: route.method === "DELETE" ? "delete" : "update",
    name: truncate(path, nameCharsMax),
    details: route.operation,
    project: request.project?.name ?? null,
    actor: actorOf(request.identity),
    occurredMs: context.env.clock.now(),
  };
}

/** The request has already taken effect, so after a failure its entry goes to the server's log. */
async function logRequest(call: RouteCall, source: EventSource, reply: AnyReply): Promise<void> {
  const { env, store } = call.context;
  const changes = changesBetween(null, { ...sentFields(call), ...reply.audited });
  const event = { ...requestEvent(call), source, changes };
  const error = await runTransaction<void, never>(store, async (transaction) =>
    ok(addEvents(transaction, [event])),
  ).then((logged) => (logged.ok ? null : logged.error.code), errorMessage);
  if (error === null) return;
  env.log.error("cannot write an entry to the audit log", { entry: JSON.stringify(event), error });
}
