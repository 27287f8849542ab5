// The text of the page of roles.

import { defineMessages } from "../../i18n/messages.ts";

export const { useText } = defineMessages(
  "roles",
  {
    roles: "Roles",
    rolesHint: "What the members of a project may do. A custom role can be given in every project.",
    builtIn: "Built in",
    permissions: "Permissions",
    permissionsHint: "Every role can read its project, and pushing includes pulling.",
    newRole: "New role",
    nameHint: "Lower-case letters and digits, such as release-manager",
    startFrom: "Start from",
    duplicate: "Duplicate",
    editRole: "Edit the role {{name}}",
    editWarning:
      "The change applies to every member who has this role, also if they are signed in.",
    roleCreated: "Role created",
    deleteRole: "Delete role",
    deleteRoleWarning:
      "The role {{name}} will be deleted. This is possible only if no member has it.",
    roleDeleted: "Role deleted",
  },
  {
    roles: "角色",
    rolesHint: "项目成员可以执行的操作。自定义角色可用于所有项目。",
    builtIn: "内置",
    permissions: "权限",
    permissionsHint: "每个角色都可以读取所在项目，推送权限包含拉取权限。",
    newRole: "新建角色",
    nameHint: "小写字母和数字，例如 release-manager",
    startFrom: "基于角色",
    duplicate: "创建副本",
    editRole: "编辑角色 {{name}}",
    editWarning: "更改将应用于拥有此角色的所有成员，包括已登录的成员。",
    roleCreated: "角色已创建",
    deleteRole: "删除角色",
    deleteRoleWarning: "将删除角色 {{name}}。仅当没有成员使用该角色时才能删除。",
    roleDeleted: "角色已删除",
  },
);
