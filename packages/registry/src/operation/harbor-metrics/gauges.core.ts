// The gauges of Harbor's exporter. Each name lacks the prefix `harbor_`.

/** The help text, followed by the labels. */
export const gauges = {
  health: ["1 if the metadata store can be read."],
  up: ["1 if the component works: core (this process) or database.", "component"],
  system_info: ["Always 1.", "auth_mode", "harbor_version", "self_registration"],
  project_total: ["Number of projects.", "public"],
  project_quota_byte: ["A project's storage quota, or -1.", "project_name"],
  project_quota_usage_byte: ["Storage that a project uses.", "project_name"],
  project_member_total: ["Users who are direct members of a project.", "project_name"],
  project_repo_total: ["Repositories of a project.", "project_name", "public"],
  project_artifact_total: ["Manifests of a project.", "project_name", "public", "artifact_type"],
  artifact_pulled: ["Pulls from a project's repositories.", "project_name"],
  statistics_total_project_amount: ["Number of projects."],
  statistics_public_project_amount: ["Number of public projects."],
  statistics_private_project_amount: ["Number of private projects."],
  statistics_total_repo_amount: ["Number of repositories."],
  statistics_public_repo_amount: ["Repositories in public projects."],
  statistics_private_repo_amount: ["Repositories in private projects."],
  statistics_total_storage_consumption: ["Bytes of all distinct blobs."],
  task_queue_size: ["Jobs that wait in a queue.", "type"],
  task_queue_latency: ["Seconds that the oldest job of a queue has waited.", "type"],
  task_concurrency: ["Running jobs, by registry.", "type", "pool"],
  task_scheduled_total: ["Number of schedules."],
} as const;

/** The labels' values are in the order of the table. Samples of one series are added up. */
export type Sample = readonly [name: keyof typeof gauges, value: number, ...labels: string[]];
