// A device's certificates of the device CA, and whether they keep it from connecting.
import type { VNode } from "preact";
import { get, path } from "../../api/client";
import { usePoll, type Loaded } from "../../api/hooks";
import { may } from "../../api/session";
import type { Certificate, CertificatePage } from "../../api/types";
import { moment } from "../../ui/format";
import { Card, Note, When } from "../../ui/parts";
import { CertificateTable } from "../Certificates";

/** A certificate is registered under the client id, or under the user if the id has a suffix. */
export function useCertificates(id: string, user?: string | null): Loaded<Certificate[]> {
  const names = [...new Set([id, user || id])];
  const read = (name: string) => get<CertificatePage>(path(["ca", "certificates"], { name }));
  return usePoll(
    may("listCertificates") ? JSON.stringify(names) : null,
    async () => (await Promise.all(names.map(read))).flatMap((page) => page.certificates),
    5000,
  );
}

/** Returns a sentence if the device has certificates, and none of them is valid. */
export function describeInvalid(certificates: Certificate[] = []): string | undefined {
  if (certificates.some(({ state }) => state === "valid")) return undefined;
  const endOf = (each: Certificate) => Math.min(each.revoked_at ?? Infinity, each.expires_at);
  const last = certificates.toSorted((a, b) => endOf(a) - endOf(b)).at(-1);
  if (!last) return undefined;
  const fate = endOf(last) === last.revoked_at ? "was revoked" : "expired";
  return `It cannot connect, because its certificate ${fate} at ${moment(endOf(last))}.`;
}

export function CertificateNote({ of }: { of?: Certificate[] }): VNode | null {
  const reason = describeInvalid(of);
  if (!reason) return null;
  return (
    <Note tone="warn">
      <strong>This device has no valid certificate.</strong> {reason}
      <p>
        Its attempts fail in the TLS handshake, so a trace shows none of them. To issue a new
        certificate, run <code>naru ca issue {of?.[0]?.name}</code>.
      </p>
    </Note>
  );
}

export function DeviceCertificates({ of }: { of: Loaded<Certificate[]> }): VNode | null {
  if (!of.data?.length) return null;
  return (
    <Card title="Certificates" flush>
      <When of={of}>{(data) => <CertificateTable certificates={data} reload={of.reload} />}</When>
    </Card>
  );
}
