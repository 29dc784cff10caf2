// The heading of a device's page, with the actions on its client and their outcomes.
import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { call, path } from "../../api/client";
import type { Loaded } from "../../api/hooks";
import { may } from "../../api/session";
import type { Device, Schema } from "../../api/types";
import { lastAddress } from "../../router";
import { clock } from "../../ui/format";
import { ConfirmDialog } from "../../ui/forms";
import { findTag, useDeviceName, USUAL_NAME_TAGS } from "../../ui/names";
import { Badge, Note, PageHead, PresenceBadge } from "../../ui/parts";
import { BanDialog, BanNotes, type Bans } from "./Bans";
import { EraseDialog, type Erasure } from "./Erase";
import { Menu } from "./Menu";
import { RawMessages } from "./RawMessages";
import { Trace } from "./Trace";

/** The tag that the user has chosen comes first, then `name` and `plate`. */
function useTitle(id: string, device?: Device): string {
  const tags = device?.tags ?? {};
  const chosen = useDeviceName(id, tags);
  if (chosen !== id) return chosen;
  return USUAL_NAME_TAGS.map((key) => findTag(tags, key)).find(Boolean) ?? id;
}

function DisconnectDialog(props: {
  id: string;
  onDone: (outcome: string) => void;
  onClose: () => void;
}) {
  const disconnect = async () => {
    await call("DELETE", path(["clients", props.id, "connection"]));
    props.onDone(`The client was disconnected at ${clock(Date.now())}.`);
  };
  return (
    <ConfirmDialog
      title="Disconnect this client?"
      verb="Disconnect"
      work={disconnect}
      onClose={props.onClose}
    >
      The client <code>{props.id}</code> keeps its persistent session, and can reconnect at once. A
      ban prevents that.
    </ConfirmDialog>
  );
}

/** `device` is missing for an id that has never connected, which can still be traced and banned. */
export function Head(props: {
  id: string;
  device?: Device;
  bans: Loaded<Bans>;
  onErased: (erasure: Erasure) => void;
}): VNode {
  const { id, device, bans } = props;
  const title = useTitle(id, device);
  const plate = findTag(device?.tags ?? {}, "plate");
  const [dialog, setDialog] = useState<"disconnect" | "ban" | "erase">();
  const [isTracing, setTracing] = useState(false);
  const [outcome, setOutcome] = useState<{ text: string; ban?: Schema<"Ban"> }>();
  const isOutcomeTrue =
    !outcome?.ban || bans.data?.bans.some((ban) => ban.created_at === outcome.ban?.created_at);
  const top = useRef<HTMLDivElement>(null);
  // For a control that disappears with its own action.
  const focusMenu = () => top.current?.querySelector("button")?.focus();
  const onClose = () => setDialog(undefined);
  const onDone = (text: string, ban?: Schema<"Ban">) => {
    setOutcome({ text, ban });
    bans.reload();
  };
  const isClient = device?.protocol !== "lorawan";
  const items = [
    isClient && may("startTrace") && { label: "Trace", choose: () => setTracing(true) },
    isClient &&
      may("disconnectClient") && {
        label: "Disconnect",
        isDisabled: !device?.connected || Boolean(device.gateway),
        choose: () => setDialog("disconnect"),
      },
    isClient && may("putBan") && { label: "Ban", choose: () => setDialog("ban") },
    may("eraseDevice") && { label: "Erase", isDestructive: true, choose: () => setDialog("erase") },
  ];
  const badges = (
    <>
      {[...new Set([plate, id])].map(
        (other) =>
          other &&
          other !== title && (
            <span key={other} class="text muted other-name">
              {other}
            </span>
          ),
      )}
      {device && <PresenceBadge device={device} />}
      {Boolean(bans.data?.bans.length || bans.data?.explain) && <Badge state="banned" tone="bad" />}
    </>
  );
  return (
    <>
      <div ref={top}>
        <PageHead title={title} parent={["Fleet", lastAddress("fleet")]} badge={badges}>
          {device && may("readStream") && <RawMessages id={id} />}
          <Menu label="Actions" items={items.filter((item) => item !== false)} />
        </PageHead>
      </div>
      {outcome && isOutcomeTrue && <Note tone="plain">{outcome.text}</Note>}
      <BanNotes
        data={bans.data}
        onDone={(text) => {
          onDone(text);
          setTimeout(focusMenu); // After the dialog has closed.
        }}
      />
      {isTracing && (
        <Trace
          id={id}
          onClose={() => {
            setTracing(false);
            focusMenu();
          }}
        />
      )}
      {dialog === "disconnect" && <DisconnectDialog id={id} onDone={onDone} onClose={onClose} />}
      {dialog === "ban" && (
        <BanDialog
          id={id}
          device={device}
          bans={bans.data?.bans}
          onDone={onDone}
          onClose={onClose}
        />
      )}
      {dialog === "erase" && <EraseDialog id={id} onErased={props.onErased} onClose={onClose} />}
    </>
  );
}
