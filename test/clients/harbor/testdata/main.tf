# One object of each kind whose ID the provider stores.

terraform {
  required_providers {
    harbor = { source = "goharbor/harbor" }
  }
}

variable "prefix" {}
variable "endpoint" {}

# The names are not in the order of creation, so an import in the order of names would swap the IDs.
resource "harbor_project" "web" {
  name          = "${var.prefix}-web"
  storage_quota = 5
  force_destroy = true
}

resource "harbor_project" "billing" {
  name          = "${var.prefix}-billing"
  force_destroy = true
  depends_on    = [harbor_project.web]
}

resource "harbor_project" "cache" {
  name        = "${var.prefix}-cache"
  registry_id = harbor_registry.remote.registry_id
}

resource "harbor_user" "lead" {
  username  = "${var.prefix}-lead"
  password  = "Lead-password-1"
  full_name = "Lead"
  email     = "${var.prefix}@example.com"
}

resource "harbor_group" "developers" {
  group_name = "${var.prefix}-developers"
  group_type = 3
}

resource "harbor_project_member_user" "lead" {
  project_id = harbor_project.web.id
  user_name  = harbor_user.lead.username
  role       = "maintainer"
}

resource "harbor_project_member_group" "developers" {
  project_id = harbor_project.billing.id
  group_name = harbor_group.developers.group_name
  role       = "developer"
  type       = "oidc"
}

resource "harbor_robot_account" "system" {
  name  = "${var.prefix}-nodes"
  level = "system"
  permissions {
    kind      = "project"
    namespace = harbor_project.billing.name
    access {
      action   = "pull"
      resource = "repository"
    }
  }
}

resource "harbor_robot_account" "ci" {
  name     = "ci"
  level    = "project"
  duration = 30
  permissions {
    kind      = "project"
    namespace = harbor_project.web.name
    access {
      action   = "push"
      resource = "repository"
    }
  }
}

resource "harbor_label" "global" {
  name  = "${var.prefix}-approved"
  color = "#48960C"
}

resource "harbor_label" "reviewed" {
  name       = "reviewed"
  project_id = harbor_project.web.id
}

resource "harbor_registry" "remote" {
  name          = "${var.prefix}-remote"
  provider_name = "docker-registry"
  endpoint_url  = var.endpoint
  access_id     = "mirror"
  access_secret = "Registry-secret-1"
}

resource "harbor_replication" "push" {
  name        = "${var.prefix}-push"
  action      = "push"
  registry_id = harbor_registry.remote.registry_id
  filters {
    name = "${harbor_project.web.name}/**"
  }
}

resource "harbor_retention_policy" "web" {
  scope    = harbor_project.web.id
  schedule = "Weekly"
  rule {
    most_recently_pushed = 5
    repo_matching        = "**"
    tag_matching         = "**"
  }
}

resource "harbor_immutable_tag_rule" "releases" {
  project_id    = harbor_project.web.id
  repo_matching = "**"
  tag_matching  = "v*"
}

resource "harbor_project_webhook" "deploy" {
  name         = "deploy"
  project_id   = harbor_project.web.id
  address      = "${var.endpoint}/hook"
  auth_header  = "Bearer Webhook-secret-1"
  notify_type  = "http"
  events_types = ["PUSH_ARTIFACT"]
}

resource "harbor_preheat_instance" "p2p" {
  name     = "${var.prefix}-p2p"
  vendor   = "dragonfly"
  endpoint = var.endpoint
}
