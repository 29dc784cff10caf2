// The certificates of the device CA, soonest expiry first.
import type { VNode } from "preact";
import { call, path } from "../api/client";
import { useFields, useGet, useLaneCheck } from "../api/hooks";
import { may } from "../api/session";
import type { Certificate, CertificatePage } from "../api/types";
import { href, useParameter } from "../router";
import { Cell } from "../ui/Cell";
import { count, moment, roughDuration } from "../ui/format";
import { Choice, ConfirmButton, Field, FilterForm, usePager } from "../ui/forms";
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
        <Badge state={state} tone={state === "valid" ? "good" : "bad"} />
      </td>
      <Cell label="Expires">
        <Expiry at={certificate.expires_at} />
      </Cell>
      <Cell label="Template">{template ?? <span class="muted">none</span>}</Cell>
      <Cell label="Fingerprint">
        <span class="mono" title={id}>
          {id.slice(0, 12)}
        </span>
      </Cell>
      <td class="number">
        {state === "valid" && may("revokeCertificates") && (
          <ConfirmButton title={`Revoke ${name}?`} verb="Revoke" isDestructive work={revoke}>
            All its certificates stop working, and it is disconnected. This cannot be undone.
          </ConfirmButton>
        )}
      </td>
    </tr>
  );
}

export function CertificateTable(props: {
  certificates: Certificate[];
  reload: () => void;
}): VNode {
  return (
    <Table wraps columns={["Name", "State", "Expires", "Template", "Fingerprint", "Action>"]}>
      {props.certificates.map((each) => (
        <Row key={each.id} certificate={each} reload={props.reload} />
      ))}
    </Table>
  );
}

function NameFilter({ name, set }: { name: string; set: (name: string) => void }) {
  const { values, bind } = useFields({ name });
  const typed = values.name.trim();
  return (
    <FilterForm isApplied={typed === name} apply={() => set(typed)}>
      <Field label="Device or claim">
        <input placeholder="its whole name" {...bind("name")} />
      </Field>
    </FilterForm>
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
  const [name, setName] = useParameter("name");
  const pager = usePager("certificates", JSON.stringify([days, name]));
  const within = name || days === "all" ? undefined : (Number(days) || SOON_DAYS) * DAY_S;
  const query = { name, expires_within_s: within, limit: 50, after: pager.after };
  const [title, nothing] = name
    ? [`Certificates of ${name}`, "No certificate has exactly this name"]
    : within
      ? ["Expiring and not renewed", "No certificate expires in this time"]
      : ["All certificates", "No certificates yet"];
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
      pager.empty(<Empty title={nothing} />)
    );
  return (
    <>
      <PageHead title="Certificates" parent={["Fleet", href("fleet")]}>
        {!name && <Choice label="Expiring within" options={ranges} value={days} set={setDays} />}
      </PageHead>
      <NameFilter key={name} name={name} set={setName} />
      <Card title={title} flush>
        <When of={{ ...page, gap }}>
          {(data) => (
            <>
              {data.certificates.length === 0 ? (
                empty(data)
              ) : (
                <CertificateTable certificates={data.certificates} reload={page.reload} />
              )}
              {pager.controls(data.next)}
            </>
          )}
        </When>
      </Card>
    </>
  );
}
