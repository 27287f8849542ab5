package main

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"strconv"

	"github.com/goharbor/go-client/pkg/sdk/v2.0/client/webhook"
	"github.com/goharbor/go-client/pkg/sdk/v2.0/models"
)

// The registry must be on this machine and allow loopback targets.
var webhookChecks = []check{
	{"creates a webhook, receives a push and reads the history", deliverWebhook},
}

type delivery struct {
	Type          string `json:"type"`
	authorization string
}

func deliverWebhook(b *bench) error {
	const name = "go-webhook"
	if _, err := b.project(name); err != nil {
		return err
	}
	received := make(chan delivery, 1)
	target := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		one := delivery{authorization: request.Header.Get("Authorization")}
		_ = json.NewDecoder(request.Body).Decode(&one)
		select {
		case received <- one:
		default:
		}
	}))
	b.atEnd(target.Close)

	supported, err := b.api.Webhook.GetSupportedEventTypes(b.ctx, &webhook.GetSupportedEventTypesParams{ProjectNameOrID: name})
	if err != nil {
		return err
	}
	created, err := b.api.Webhook.CreateWebhookPolicyOfProject(b.ctx, &webhook.CreateWebhookPolicyOfProjectParams{
		ProjectNameOrID: name,
		Policy: &models.WebhookPolicy{
			Name:       "deploy",
			Enabled:    true,
			EventTypes: []string{"PUSH_ARTIFACT"},
			Targets:    []*models.WebhookTargetObject{{Type: "http", Address: target.URL, AuthHeader: "Bearer sail"}},
		},
	})
	if err != nil {
		return err
	}
	id, err := strconv.ParseInt(idIn(created.Location), 10, 64)
	if err != nil {
		return err
	}
	read := &webhook.GetWebhookPolicyOfProjectParams{ProjectNameOrID: name, WebhookPolicyID: id}
	policy, err := b.api.Webhook.GetWebhookPolicyOfProject(b.ctx, read)
	if err != nil {
		return err
	}
	// Writing back what was read must not lose the authorization header.
	policy.Payload.Description = "starts deployments"
	_, changed := b.api.Webhook.UpdateWebhookPolicyOfProject(b.ctx, &webhook.UpdateWebhookPolicyOfProjectParams{
		ProjectNameOrID: name,
		WebhookPolicyID: id,
		Policy:          policy.Payload,
	})
	all, err := b.api.Webhook.ListWebhookPoliciesOfProject(b.ctx, &webhook.ListWebhookPoliciesOfProjectParams{ProjectNameOrID: name})
	if err != nil {
		return err
	}
	if len(all.Payload) != 1 {
		return equal("policies", len(all.Payload), 1)
	}

	if err := b.push(b.image, name+"/app:1"); err != nil {
		return err
	}
	if err := b.readWebhookHistory(name, id); err != nil {
		return err
	}
	if len(received) == 0 {
		return errors.New("the history shows a success, but the target received nothing")
	}
	got := <-received
	_, deleted := b.api.Webhook.DeleteWebhookPolicyOfProject(b.ctx, &webhook.DeleteWebhookPolicyOfProjectParams{
		ProjectNameOrID: name,
		WebhookPolicyID: id,
	})
	_, gone := b.api.Webhook.GetWebhookPolicyOfProject(b.ctx, read)
	return errors.Join(changed, deleted,
		// Harbor's ten, and ROBOT_EXPIRING.
		equal("event types", len(supported.Payload.EventType), 11),
		equal("description", all.Payload[0].Description, "starts deployments"),
		equal("event", got.Type, "PUSH_ARTIFACT"),
		equal("authorization", got.authorization, "Bearer sail"),
		refused("the deleted one", gone, 404),
	)
}

// Waits for a successful execution, then reads its task and the task's log.
func (b *bench) readWebhookHistory(name string, id int64) error {
	var execution int64
	err := b.until("the delivery succeeds", func() (bool, error) {
		all, err := b.api.Webhook.ListExecutionsOfWebhookPolicy(b.ctx, &webhook.ListExecutionsOfWebhookPolicyParams{
			ProjectNameOrID: name,
			WebhookPolicyID: id,
		})
		if err != nil || len(all.Payload) == 0 {
			return false, err
		}
		execution = all.Payload[0].ID
		return all.Payload[0].Status == "Success", nil
	})
	if err != nil {
		return err
	}
	tasks, err := b.api.Webhook.ListTasksOfWebhookExecution(b.ctx, &webhook.ListTasksOfWebhookExecutionParams{
		ProjectNameOrID: name,
		WebhookPolicyID: id,
		ExecutionID:     execution,
	})
	if err != nil {
		return err
	}
	if len(tasks.Payload) != 1 {
		return equal("tasks", len(tasks.Payload), 1)
	}
	log, err := b.api.Webhook.GetLogsOfWebhookTask(b.ctx, &webhook.GetLogsOfWebhookTaskParams{
		ProjectNameOrID: name,
		WebhookPolicyID: id,
		ExecutionID:     execution,
		TaskID:          tasks.Payload[0].ID,
	})
	if err != nil {
		return err
	}
	return equal("the log has text", log.Payload != "", true)
}
