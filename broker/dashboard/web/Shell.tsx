// The navigation, and the page that the address names.
import type { VNode } from "preact";
import { useEffect, useErrorBoundary, useRef } from "preact/hooks";
import { isReachable, path } from "./api/client";
import { shortfalls, useGet } from "./api/hooks";
import { followLoginLink, logOut, may, type Session } from "./api/session";
import { Access } from "./pages/access/Access";
import { Alerts } from "./pages/alerts/Alerts";
import { DefinitionPage } from "./pages/alerts/DefinitionPage";
import { ALERT, TRIP } from "./pages/alerts/kinds";
import { NewAlertCount } from "./pages/alerts/OpenAlerts";
import { CampaignPage } from "./pages/Campaign";
import { Certificates } from "./pages/Certificates";
import { Cluster } from "./pages/Cluster";
import { Commands } from "./pages/Commands";
import { DevicePage } from "./pages/device/Device";
import { Firmware } from "./pages/firmware/Firmware";
import { Fleet, OpenDevice } from "./pages/Fleet";
import { Overview } from "./pages/Overview";
import { Pipeline } from "./pages/pipeline/Pipeline";
import { RulePage } from "./pages/pipeline/RulePage";
import { SinkPage } from "./pages/pipeline/SinkPage";
import { Streams } from "./pages/pipeline/Streams";
import { Topics } from "./pages/topics/Topics";
import { Zones } from "./pages/Zones";
import { href, route } from "./router";
import { useStore } from "./store";
import { toggleTheme } from "./theme";
import { Icon, type IconName } from "./ui/icons";
import { Message } from "./ui/Message";
import { Notices } from "./ui/Notices";
import { Empty, Failure, PageHead } from "./ui/parts";

const SECTIONS: [IconName, string][] = [
  ["overview", "Overview"],
  ["fleet", "Fleet"],
  ["alerts", "Alerts"],
  ["commands", "Commands"],
  ["firmware", "Firmware"],
  ["pipeline", "Pipeline"],
  ["topics", "Topics"],
  ["cluster", "Cluster"],
  ["access", "Access"],
];

function Page({
  section,
  name,
  devices,
}: {
  section: string;
  name?: string;
  devices: string | null;
}) {
  const [error] = useErrorBoundary() as [Error | undefined, unknown];
  if (error) return <Failure error={new Error(`This page could not be shown: ${error.message}`)} />;
  if (section === "fleet" && name) return <DevicePage id={name} />;
  if (!may("listDevices")) return <OpenDevice pattern={devices ?? "*"} />;
  if (section === "overview") return <Overview />;
  if (section === "fleet") return <Fleet />;
  if (section === "zones") return <Zones />;
  if (section === "alerts") return <Alerts />;
  if (section === "alert") return <DefinitionPage kind={ALERT} name={name} />;
  if (section === "trip") return <DefinitionPage kind={TRIP} name={name} />;
  if (section === "certificates") return <Certificates />;
  if (section === "commands") return name ? <CampaignPage id={name} /> : <Commands />;
  if (section === "firmware") return <Firmware />;
  if (section === "pipeline") return <Pipeline />;
  if (section === "rules") return <RulePage name={name} />;
  if (section === "sinks") return <SinkPage name={name} />;
  if (section === "streams") return <Streams name={name} />;
  if (section === "access") return <Access />;
  if (section === "topics") return <Topics />;
  if (section === "cluster") return <Cluster />;
  return (
    <>
      <PageHead title="Not found" />
      <Empty title="There is no such page">
        <a href={href()}>Go to the overview</a>
      </Empty>
    </>
  );
}

function Shortfall() {
  const [first] = useStore(shortfalls);
  if (!first) return null;
  return (
    <div class="note warn outage" role="status">
      <strong>This page is incomplete or out of date.</strong> <Message text={first.reason} />
    </div>
  );
}

export function Shell({ session }: { session: Session }): VNode {
  const [section = "overview", name] = useStore(route).path;
  const reachable = useStore(isReachable);
  // Notices a lost node and a revoked token on every page.
  useGet(path("identity"), 2000);
  const main = useRef<HTMLElement>(null);
  useEffect(() => {
    if (section === "login") followLoginLink();
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [section, name]);
  const current =
    {
      rules: "pipeline",
      sinks: "pipeline",
      streams: "pipeline",
      certificates: "fleet",
      zones: "fleet",
      alert: "alerts",
      trip: "alerts",
    }[section] ?? section;
  return (
    <div class="shell">
      <a class="brand" href={href()}>
        <img src="icon.svg" alt="" /> Naru
      </a>
      <nav aria-label="Sections">
        {SECTIONS.filter(([key]) => key === "fleet" || may("listDevices")).map(([key, label]) => (
          <a key={key} href={href(key)} aria-current={key === current ? "page" : undefined}>
            <Icon name={key} /> <span>{label}</span>
            {key === "alerts" && <NewAlertCount />}
          </a>
        ))}
      </nav>
      <div class="account">
        <div class="caller">
          <span class="name" title={session.caller}>
            {session.caller.replace(/^\w+:/, "")}
          </span>
          <small>{session.role}</small>
        </div>
        <button type="button" class="quiet" title="Light or dark" onClick={toggleTheme}>
          <Icon name="theme" />
        </button>
        <button type="button" class="quiet" title="Log out" onClick={logOut}>
          <Icon name="logout" />
        </button>
      </div>
      <main ref={main} tabIndex={-1} class={reachable ? undefined : "stale"}>
        <div class="banners">
          {!reachable && (
            <div class="note bad outage" role="alert">
              <strong>The node does not respond.</strong> What you see may be out of date.
              Reconnecting…
            </div>
          )}
          {reachable && <Shortfall />}
          <Notices />
        </div>
        <Page key={`${section}/${name}`} section={section} name={name} devices={session.devices} />
      </main>
    </div>
  );
}
