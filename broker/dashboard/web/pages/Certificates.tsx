// The certificates of the device CA, soonest expiry first.
import type { VNode } from "preact";
import { call, path } from "../api/client";
import { useGet, useLaneCheck } from "../api/hooks";
import { may } from "../api/session";
import type { Certificate, CertificatePage } from "../api/types";
import { href, useParameter } from "../router";
import { count, moment, roughDuration } from "../ui/format";
import { Choice, ConfirmButton, usePager } from "../ui/forms";
import { Badge, Card, DeviceLink, Empty, Note, PageHead, Table, When } from "../ui/parts";

const DAY_S = 86_400;
const SOON_DAYS = 30;

function Expiry({ at }: { at: number }) {
  const seconds = (at - Date.now()) / 1000;
  const text = seconds > 0 ? `in ${roughDuration(seconds)}` : `${roughDuration(-seconds)} ago`;
  return <time title={moment(at)}>{text}</time>;
}

function Row({ certificate, reload }: { certificate: Certificate; reload: () => void }) {
  const { id, name, claim, template, state } = certificate;
  const revoke = () =>
    call("DELETE", path(["ca", "identities", name, "certificates"])).then(reload);
  return (
    <tr>
      <td>{claim ? <span class="name">{name} (claim)</span> : <DeviceLink id={name} />}</td>
      <td>
        <Expiry at={certificate.expires_at} />
      </td>
      <td>
        <Badge state={state} tone={state === "valid" ? "good" : "bad"} />
      </td>
      <td>{template ?? <span class="muted">none</span>}</td>
      <td class="mono" title={id}>
        {id.slice(0, 12)}
      </td>
      <td>
        {state === "valid" && may("revokeCertificates") && (
          <ConfirmButton title={`Revoke ${name}?`} verb="Revoke" work={revoke}>
            All its certificates stop working, and it is disconnected. This cannot be undone.
          </ConfirmButton>
        )}
      </td>
    </tr>
  );
}

/** Shows nothing unless a certificate expires soon and has not been renewed. */
export function ExpiryNote(): VNode | null {
  const query = { expires_within_s: SOON_DAYS * DAY_S };
  const { data } = useGet<CertificatePage>(path(["ca", "certificates"], query), 60_000);
  if (!data?.certificates.length) return null;
  return (
    <Note tone="warn">
      Expired, or expiring within {SOON_DAYS} days:{" "}
      <a href={href("certificates")}>
        {data.next && "more than "}
        {count(data.certificates.length, "certificate")}
      </a>
    </Note>
  );
}

export function Certificates(): VNode {
  const [days, setDays] = useParameter("days", String(SOON_DAYS));
  const pager = usePager("certificates", days);
  const within = days === "all" ? undefined : (Number(days) || SOON_DAYS) * DAY_S;
  const query = { expires_within_s: within, limit: 50, after: pager.after };
  const page = useGet<CertificatePage>(path(["ca", "certificates"], query), 5000);
  const { gap } = useLaneCheck();
  const ranges: [string, string][] = [
    ["30", "30 days"],
    ["90", "90 days"],
    ["all", "All"],
  ];
  const empty = ({ ca }: CertificatePage) =>
    ca === null ? (
      <Empty title="There is no device CA">
        Run <code>naru ca init</code> and set <code>device_ca</code>.
      </Empty>
    ) : (
      pager.empty(
        <Empty title={within ? "No certificate expires in this time" : "No certificates yet"} />,
      )
    );
  return (
    <>
      <PageHead title="Certificates" parent={["Fleet", href("fleet")]}>
        <Choice label="Expiring within" options={ranges} value={days} set={setDays} />
      </PageHead>
      <Card title={within ? "Expiring and not renewed" : "All certificates"} flush>
        <When of={{ ...page, gap }}>
          {(data) => (
            <>
              {data.certificates.length === 0 ? (
                empty(data)
              ) : (
                <Table columns={["Name", "Expires", "State", "Template", "Fingerprint", "Action"]}>
                  {data.certificates.map((each) => (
                    <Row key={each.id} certificate={each} reload={page.reload} />
                  ))}
                </Table>
              )}
              {pager.controls(data.next)}
            </>
          )}
        </When>
      </Card>
    </>
  );
}
