// The campaigns that send firmware.
import type { VNode } from "preact";
import type { Campaign } from "../../api/types";
import { href } from "../../router";
import { count } from "../../ui/format";
import { Message } from "../../ui/Message";
import { Card, Empty, Table, Time, When } from "../../ui/parts";
import { CampaignBadge, CampaignProgress, titleOf, useCampaigns } from "../Campaign";

function Row({ campaign }: { campaign: Campaign }) {
  const { id, rollout } = campaign;
  return (
    <tr>
      <td>
        <a class="name" href={href("commands", id)} title={id}>
          {titleOf(campaign)}
        </a>
      </td>
      <td>
        <CampaignBadge campaign={campaign} />
      </td>
      <td>{rollout && `Stage ${rollout.stage} of ${rollout.stages.length}`}</td>
      <td>
        <CampaignProgress campaign={campaign} />
      </td>
      <td>{count(campaign.devices, "device")}</td>
      <td>
        <Time at={campaign.created_at} />
      </td>
      <td class="text">{rollout?.reason && <Message text={rollout.reason} />}</td>
    </tr>
  );
}

export function Rollouts(): VNode {
  const list = useCampaigns();
  const rollouts = list.data?.campaigns.filter(({ firmware }) => firmware) ?? [];
  return (
    <Card title="Rollouts" flush>
      <When of={list}>
        {() =>
          rollouts.length === 0 ? (
            <Empty title="No rollouts yet">
              A rollout sends a file to the fleet in stages. Start one with{" "}
              <code>naru firmware rollout NAME VERSION</code>.
            </Empty>
          ) : (
            <Table
              columns={["Firmware", "State", "Stage", "Health", "Size", "Created", "Reason"]}
              wraps
            >
              {rollouts.map((campaign) => (
                <Row key={campaign.id} campaign={campaign} />
              ))}
            </Table>
          )
        }
      </When>
    </Card>
  );
}
