package main

import (
	"errors"
	"strconv"

	"github.com/goharbor/go-client/pkg/sdk/v2.0/client/member"
	"github.com/goharbor/go-client/pkg/sdk/v2.0/client/usergroup"
	"github.com/goharbor/go-client/pkg/sdk/v2.0/models"
)

var groupChecks = []check{
	{"creates a user group, makes it a project member and deletes it", createGroup},
}

const oidcGroup = 3

func createGroup(b *bench) error {
	if _, err := b.project("go-group"); err != nil {
		return err
	}
	create := &usergroup.CreateUserGroupParams{Usergroup: &models.UserGroup{GroupName: "go-crew", GroupType: oidcGroup}}
	created, err := b.api.Usergroup.CreateUserGroup(b.ctx, create)
	if err != nil {
		return err
	}
	id, err := strconv.ParseInt(idIn(created.Location), 10, 64)
	if err != nil {
		return err
	}
	remove := &usergroup.DeleteUserGroupParams{GroupID: id}
	b.atEnd(func() { _, _ = b.api.Usergroup.DeleteUserGroup(b.ctx, remove) })
	_, again := b.api.Usergroup.CreateUserGroup(b.ctx, create)
	_, renamed := b.api.Usergroup.UpdateUserGroup(b.ctx, &usergroup.UpdateUserGroupParams{
		GroupID:   id,
		Usergroup: &models.UserGroup{GroupName: "go-sailors", GroupType: oidcGroup},
	})
	one, err := b.api.Usergroup.GetUserGroup(b.ctx, &usergroup.GetUserGroupParams{GroupID: id})
	if err != nil {
		return err
	}
	listed, err := b.api.Usergroup.ListUserGroups(b.ctx, &usergroup.ListUserGroupsParams{GroupName: some("go-sail")})
	if err != nil {
		return err
	}
	found, err := b.api.Usergroup.SearchUserGroups(b.ctx, &usergroup.SearchUserGroupsParams{Groupname: "go-sail"})
	if err != nil {
		return err
	}

	added, err := b.api.Member.CreateProjectMember(b.ctx, &member.CreateProjectMemberParams{
		ProjectNameOrID: "go-group",
		ProjectMember:   &models.ProjectMember{RoleID: developer, MemberGroup: &models.UserGroup{ID: id}},
	})
	if err != nil {
		return err
	}
	memberID, err := strconv.ParseInt(idIn(added.Location), 10, 64)
	if err != nil {
		return err
	}
	read := &member.GetProjectMemberParams{ProjectNameOrID: "go-group", Mid: memberID}
	membership, err := b.api.Member.GetProjectMember(b.ctx, read)
	if err != nil {
		return err
	}
	_, deleted := b.api.Usergroup.DeleteUserGroup(b.ctx, remove)
	_, gone := b.api.Member.GetProjectMember(b.ctx, read)
	return errors.Join(renamed, deleted,
		refused("a second one", again, 409),
		equal("name", one.Payload.GroupName, "go-sailors"),
		equal("listed", listed.XTotalCount, 1),
		equal("found", len(found.Payload), 1),
		equal("member type", membership.Payload.EntityType, "g"),
		equal("member name", membership.Payload.EntityName, "go-sailors"),
		refused("the membership of the deleted group", gone, 404),
	)
}
