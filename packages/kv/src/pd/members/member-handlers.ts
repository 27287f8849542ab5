// The gRPC routes of a PD member, leader or not.

import { replicationHandlers } from "../../multiraft/store-links.ts";
import { Driver } from "../../proto/driverpb.ts";
import { Cluster, KV, Lease, Maintenance, Watch } from "../../proto/etcdserverpb.ts";
import { Health, ServingStatus } from "../../proto/health.ts";
import { Keyspace } from "../../proto/keyspacepb.ts";
import { MetaStorage } from "../../proto/meta-storagepb.ts";
import { PD } from "../../proto/pdpb.ts";
import { Replication } from "../../proto/replicationpb.ts";
import { ResourceManager } from "../../proto/resource-manager.ts";
import type { Service } from "../../proto/service.ts";
import type { Handlers } from "../../rpc/handlers.ts";
import { type Route, routes } from "../../rpc/routes.ts";
import { memberHandlers as etcdMemberHandlers } from "../etcd/handlers.ts";
import { membersResponse } from "../pd-members.ts";
import { groupOf, hasJoined, type IdentityOptions } from "./identity.ts";
import { asRejection, leaderHandlers } from "./leader-handlers.ts";
import { forwardingHandlers } from "./leader-link.ts";
import { handleMemberApi } from "./member-api.ts";
import { notLeader, type PdLeader } from "./pd-leader.ts";
import type { PdMember } from "./pd-member.ts";
import { withQueuedLookups } from "./queued-lookups.ts";

/**
 * `member` returns null until the member has started; its port opens earlier so that other members
 * can reach it. `isNew` means that it had no data when the port opened (see `hasMemberIdentity`).
 * `initial` is the list that the member is opened with.
 */
export function memberRoutes(
  member: () => PdMember | null,
  { initial, isNew }: { readonly isNew: boolean; readonly initial?: IdentityOptions["initial"] },
): readonly Route[] {
  const present = (): PdMember => {
    const now = member();
    if (now === null) throw notLeader();
    return now;
  };
  const pdLeader = <Methods extends object>(
    service: Service<Methods>,
    handlers: (pdLeader: PdLeader) => Handlers<Methods>,
  ): Handlers<Methods> => {
    return leaderHandlers(service, {
      driver: async () => await present().driver(),
      hasLease: (pdLeader) => present().hasLease(pdLeader),
      handlers,
    });
  };
  const anyMember = <Methods extends object>(
    service: Service<Methods>,
    handlers: (pdLeader: PdLeader) => Handlers<Methods>,
  ): Handlers<Methods> => {
    const link = () => present().leaderLink;
    return forwardingHandlers(service, link, pdLeader(service, handlers));
  };
  const maintenance = anyMember(Maintenance, ({ driver }) => driver.handlers.Maintenance);
  const ofCluster = async () => {
    const clusterId = await present().clusterId();
    if (clusterId === null) throw notLeader();
    return { clusterId, members: () => present().asTold };
  };
  return [
    ...routes(PD, {
      ...withQueuedLookups(
        pdLeader(PD, ({ driver }) => driver.handlers.PD),
        () => present().lookups,
      ),
      GetMembers: async () => {
        const { clusterId, members } = await ofCluster();
        return { header: { clusterId }, ...membersResponse(members()) };
      },
    }),
    ...routes(
      Keyspace,
      pdLeader(Keyspace, ({ driver }) => driver.handlers.Keyspace),
    ),
    ...routes(
      ResourceManager,
      pdLeader(ResourceManager, ({ driver }) => driver.handlers.ResourceManager),
    ),
    ...routes(
      KV,
      anyMember(KV, ({ driver }) => driver.handlers.KV),
    ),
    ...routes(
      Lease,
      anyMember(Lease, ({ driver }) => driver.handlers.Lease),
    ),
    ...routes(
      Watch,
      anyMember(Watch, ({ driver }) => driver.handlers.Watch),
    ),
    ...routes(Maintenance, {
      // Clients compare the header's member with the leader, so it must be the one that they asked.
      Status: async (request, call) => {
        const status = await maintenance.Status?.(request, call);
        return { ...status, header: { ...status?.header, memberId: BigInt(present().id) } };
      },
    }),
    ...routes(
      MetaStorage,
      anyMember(MetaStorage, ({ driver }) => driver.handlers.MetaStorage),
    ),
    ...routes(Cluster, {
      MemberList: async () => etcdMemberHandlers(await ofCluster()).MemberList(),
    }),
    ...routes(Health, { Check: () => ({ status: ServingStatus.serving }) }),
    ...routes(Driver, {
      Join: async (request) => {
        return await present()
          .join(request)
          .catch((error: unknown) => {
            throw asRejection(error);
          });
      },
      HasStarted: ({ name }) => {
        // A member without data has no records. One that is still loading may have some, so it
        // fails.
        if (member() === null && isNew)
          return { hasStarted: false, group: BigInt(initial ? groupOf(initial) : 0) };
        const { groupId, hasReplayed, members } = present();
        const known = members.find((each) => each.name === name);
        // A member that has just joined has no records until it receives a snapshot.
        const mustJoin = known === undefined ? members.length > 0 : hasJoined({ peer: known.id });
        // A power failure can undo the record of a start, until the log has been applied again.
        if (known?.hasStarted === false && !mustJoin && !hasReplayed) throw notLeader();
        return {
          hasStarted: known?.hasStarted ?? false,
          mustJoin,
          group: BigInt(groupId),
          isExpected: known !== undefined,
        };
      },
      Page: async (question) => {
        const { body, ...rest } = await handleMemberApi(present(), question);
        return { ...rest, body: Buffer.from(body) };
      },
    }),
    ...routes(
      Replication,
      replicationHandlers(
        (envelope) => member()?.receive(envelope),
        null,
        (head, chunks) => present().receiveTables(head, chunks),
      ),
    ),
  ];
}
