// Background jobs: schedules, executions, queues and workers.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

export const scheduleTypes = [
  "Hourly",
  "Daily",
  "Weekly",
  "Custom",
  "Manual",
  "None",
  "Schedule",
] as const;

const scheduleTimesSchema = {
  type: "object",
  required: ["type"],
  properties: {
    type: { type: "string", enum: scheduleTypes },
    /** Six fields, seconds first; UTC. */
    cron: { type: "string", maxLength: 255 },
    next_scheduled_time: time,
  },
} as const;

/** `Manual` starts a job now, `None` removes the schedule, and the other types set it. */
export const scheduleRequestSchema = {
  type: "object",
  required: ["schedule"],
  properties: {
    schedule: {
      type: "object",
      properties: {
        type: { type: "string", enum: scheduleTypes },
        cron: { type: ["string", "null"], maxLength: 255 },
      },
    },
    parameters: { type: ["object", "null"], additionalProperties: true },
  },
} as const;
export type ApiScheduleRequest = XStatic<typeof scheduleRequestSchema>;

/** One execution of a job, or its schedule. */
export const jobExecutionSchema = {
  type: "object",
  required: ["id", "job_name", "job_kind", "job_parameters", "job_status", "schedule"],
  properties: {
    id: { type: "integer" },
    job_name: { type: "string" },
    job_kind: { type: "string" },
    /** A JSON string with the job's parameters and results. */
    job_parameters: { type: "string" },
    job_status: { type: "string" },
    deleted: { type: "boolean" },
    schedule: scheduleTimesSchema,
    creation_time: time,
    update_time: time,
  },
} as const;
export type ApiJobExecution = XStatic<typeof jobExecutionSchema>;

export const jobStatuses = ["Pending", "Running", "Success", "Error", "Stopped"] as const;

/** A job of any type. Its `id` is the one that the job service's log and stop routes take. */
export const jobSchema = {
  type: "object",
  required: ["id", "job_type", "status", "status_message", "creation_time"],
  properties: {
    id: { type: "integer" },
    job_type: { type: "string" },
    status: { type: "string", enum: jobStatuses },
    /** The error of a failed job, or empty. */
    status_message: { type: "string" },
    /** Present if the job works on one artifact. */
    repository: { type: "string" },
    digest: { type: "string" },
    creation_time: time,
    start_time: time,
    end_time: time,
  },
} as const;
export type ApiJob = XStatic<typeof jobSchema>;

export const scheduleSchema = {
  type: "object",
  required: ["id", "vendor_type", "vendor_id", "cron", "update_time"],
  properties: {
    id: { type: "integer" },
    vendor_type: { type: "string" },
    /** The policy's id, or -1 for a system schedule. */
    vendor_id: { type: "integer" },
    cron: { type: "string" },
    update_time: time,
  },
} as const;
export type ApiSchedule = XStatic<typeof scheduleSchema>;

export const jobQueueSchema = {
  type: "object",
  required: ["job_type", "count", "latency", "paused"],
  properties: {
    job_type: { type: "string" },
    count: { type: "integer" },
    /** How many seconds the oldest pending job has waited. */
    latency: { type: "integer" },
    paused: { type: "boolean" },
    /** Why its jobs wait for the hold, except for dry runs. Absent if they do not. */
    hold: { type: "string" },
  },
} as const;
export type ApiJobQueue = XStatic<typeof jobQueueSchema>;

export const queueActionSchema = {
  type: "object",
  required: ["action"],
  properties: { action: { type: "string", enum: ["stop", "pause", "resume"] } },
} as const;
export type ApiQueueAction = XStatic<typeof queueActionSchema>;

/** A process that runs jobs. */
export const workerPoolSchema = {
  type: "object",
  required: ["worker_pool_id", "concurrency"],
  properties: {
    worker_pool_id: { type: "string" },
    /** Known only for the process that handles the request. */
    pid: { type: "integer" },
    host: { type: "string" },
    start_at: time,
    heartbeat_at: time,
    concurrency: { type: "integer" },
  },
} as const;
export type ApiWorkerPool = XStatic<typeof workerPoolSchema>;

export const workerSchema = {
  type: "object",
  required: ["id", "pool_id"],
  properties: {
    id: { type: "string" },
    pool_id: { type: "string" },
    /** Absent while the worker is idle. */
    job_name: { type: "string" },
    job_id: { type: "string" },
    start_at: time,
    checkin_at: time,
  },
} as const;
export type ApiWorker = XStatic<typeof workerSchema>;

export const schedulePausedSchema = {
  type: "object",
  required: ["paused"],
  properties: { paused: { type: "boolean" } },
} as const;
