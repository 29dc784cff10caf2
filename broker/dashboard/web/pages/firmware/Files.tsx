// The catalogue of firmware files.
import type { VNode } from "preact";
import { path } from "../../api/client";
import { useGet } from "../../api/hooks";
import type { Schema } from "../../api/types";
import { bytes } from "../../ui/format";
import { Card, Empty, Table, Time, When } from "../../ui/parts";

type Catalogue = Schema<"FirmwareFiles">;

function FileTable({ files }: Pick<Catalogue, "files">) {
  return (
    <Table columns={["File", "Size>", "Added", "SHA-256"]} wraps>
      {files.map(({ name, version, size, sha256, created_at }) => (
        <tr key={`${name}/${version}`}>
          <td class="text">
            {name} <strong>{version}</strong>
          </td>
          <td class="number">{bytes(size)}</td>
          <td>
            <Time at={created_at} />
          </td>
          <td class="brief">
            <code class="name" title={sha256}>
              {sha256}
            </code>
          </td>
        </tr>
      ))}
    </Table>
  );
}

export function Files(): VNode {
  const catalogue = useGet<Catalogue>(path("firmware"), 5000);
  return (
    <Card title="Files" flush>
      <When of={catalogue}>
        {({ enabled, files }) => (
          <>
            {!enabled && (
              <Empty title="Firmware updates are off">
                To turn them on, set <code>firmware_url</code> in the configuration, and add a
                listener with <code>protocol http_firmware</code>.
              </Empty>
            )}
            {enabled && files.length === 0 && (
              <Empty title="No files yet">
                Add one with <code>naru firmware add FILE --name NAME --version VERSION</code>.
              </Empty>
            )}
            {files.length > 0 && <FileTable files={files} />}
          </>
        )}
      </When>
    </Card>
  );
}
