package main

import (
	"errors"
	"strconv"
	"strings"

	"github.com/goharbor/go-client/pkg/sdk/v2.0/client/artifact"
	"github.com/goharbor/go-client/pkg/sdk/v2.0/client/project"
	"github.com/goharbor/go-client/pkg/sdk/v2.0/client/retention"
	"github.com/goharbor/go-client/pkg/sdk/v2.0/models"
)

var retentionChecks = []check{
	{"creates a retention policy, whose dry run deletes nothing and whose run deletes", runRetention},
}

func keepLastPushed(projectID int32, cron string) *models.RetentionPolicy {
	return &models.RetentionPolicy{
		Algorithm: "or",
		Scope:     &models.RetentionPolicyScope{Level: "project", Ref: int64(projectID)},
		Trigger:   &models.RetentionRuleTrigger{Kind: "Schedule", Settings: map[string]any{"cron": cron}},
		Rules: []*models.RetentionRule{{
			Action:   "retain",
			Template: "latestPushedK",
			Params:   map[string]any{"latestPushedK": 1},
			TagSelectors: []*models.RetentionSelector{
				{Kind: "doublestar", Decoration: "matches", Pattern: "**", Extras: `{"untagged":true}`},
			},
			ScopeSelectors: map[string][]models.RetentionSelector{
				"repository": {{Kind: "doublestar", Decoration: "repoMatches", Pattern: "**"}},
			},
		}},
	}
}

func runRetention(b *bench) error {
	const name = "go-retention"
	made, err := b.project(name)
	if err != nil {
		return err
	}
	if err := errors.Join(b.push(b.other, name+"/app:old"), b.push(b.image, name+"/app:new")); err != nil {
		return err
	}
	metadata, err := b.api.Retention.GetRentenitionMetadata(b.ctx, &retention.GetRentenitionMetadataParams{})
	if err != nil {
		return err
	}
	created, err := b.api.Retention.CreateRetention(b.ctx, &retention.CreateRetentionParams{
		Policy: keepLastPushed(made.ProjectID, ""),
	})
	if err != nil {
		return err
	}
	id, err := strconv.ParseInt(idIn(created.Location), 10, 64)
	if err != nil {
		return err
	}
	_, changed := b.api.Retention.UpdateRetention(b.ctx, &retention.UpdateRetentionParams{
		ID:     id,
		Policy: keepLastPushed(made.ProjectID, "0 0 0 29 2 *"),
	})
	policy, err := b.api.Retention.GetRetention(b.ctx, &retention.GetRetentionParams{ID: id})
	if err != nil {
		return err
	}
	owner, err := b.api.Project.GetProject(b.ctx, &project.GetProjectParams{ProjectNameOrID: name})
	if err != nil {
		return err
	}
	if owner.Payload.Metadata.RetentionID == nil {
		return errors.New("the project has no retention_id")
	}
	settings, _ := policy.Payload.Trigger.Settings.(map[string]any)
	readOld := func() error {
		_, err := b.api.Artifact.GetArtifact(b.ctx, &artifact.GetArtifactParams{
			ProjectName:    name,
			RepositoryName: "app",
			Reference:      "old",
		})
		return err
	}
	dryRun := b.runRetention(id, true)
	kept := readOld()
	run := b.runRetention(id, false)
	_, deleted := b.api.Retention.DeleteRetention(b.ctx, &retention.DeleteRetentionParams{ID: id})
	return errors.Join(changed, dryRun, kept, run, deleted,
		equal("there are templates", len(metadata.Payload.Templates) > 0, true),
		equal("retention_id", *owner.Payload.Metadata.RetentionID, idIn(created.Location)),
		equal("cron", settings["cron"], any("0 0 0 29 2 *")),
		refused("the old image after the run", readOld(), 404),
	)
}

// Runs the policy, and checks that its only task retains one of the two images.
func (b *bench) runRetention(id int64, isDryRun bool) error {
	_, started, err := b.api.Retention.TriggerRetentionExecution(b.ctx, &retention.TriggerRetentionExecutionParams{
		ID:   id,
		Body: retention.TriggerRetentionExecutionBody{DryRun: isDryRun},
	})
	if err != nil {
		return err
	}
	if started == nil {
		return errors.New("starting an execution did not return status 201")
	}
	var newest *models.RetentionExecution
	err = b.until("the execution ends", func() (bool, error) {
		all, err := b.api.Retention.ListRetentionExecutions(b.ctx, &retention.ListRetentionExecutionsParams{ID: id})
		if err != nil || len(all.Payload) == 0 {
			return false, err
		}
		newest = all.Payload[0]
		return newest.EndTime != "" && newest.Status != "Running", nil
	})
	if err != nil {
		return err
	}
	tasks, err := b.api.Retention.ListRetentionTasks(b.ctx, &retention.ListRetentionTasksParams{ID: id, Eid: newest.ID})
	if err != nil {
		return err
	}
	if len(tasks.Payload) != 1 {
		return equal("tasks", len(tasks.Payload), 1)
	}
	task := tasks.Payload[0]
	log, err := b.api.Retention.GetRetentionTaskLog(b.ctx, &retention.GetRetentionTaskLogParams{
		ID:  id,
		Eid: newest.ID,
		Tid: task.ID,
	})
	if err != nil {
		return err
	}
	return errors.Join(
		equal("newest execution", strconv.FormatInt(newest.ID, 10), idIn(started.Location)),
		equal("status", newest.Status, "Success"),
		equal("dry run", newest.DryRun, isDryRun),
		equal("total", task.Total, 2),
		equal("retained", task.Retained, 1),
		equal("the log names the old tag", strings.Contains(log.Payload, "old"), true),
	)
}
