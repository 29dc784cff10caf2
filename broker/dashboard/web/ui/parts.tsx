// The small parts that all pages are made of.
import { createContext, type ComponentChildren, type VNode } from "preact";
import { useContext, useEffect, useId } from "preact/hooks";
import { isOutage } from "../api/client";
import type { Loaded } from "../api/hooks";
import type { Device, Tags } from "../api/types";
import { href } from "../router";
import { ago, count, moment, number, words } from "./format";
import { Message } from "./Message";
import { useDeviceName } from "./names";
import { useRevealOutcome } from "./reveal";

export type Tone = "good" | "bad" | "warn" | "busy" | "plain";
type Children = { children?: ComponentChildren };

const TONES: Record<Exclude<Tone, "plain">, string> = {
  good: "online connected succeeded completed delivering receiving alive",
  bad: "failed rejected expired aborted stalled dead",
  warn: "paused disabled suspect left draining connecting",
  busy: "queued sent delivered accepted running preparing scheduled",
};

export function toneOf(state: string): Tone {
  const found = Object.entries(TONES).find(([, states]) => states.split(" ").includes(state));
  return (found?.[0] ?? "plain") as Tone;
}

/** A state that could not be read again loses its color. */
export function Badge({ state, tone }: { state: string; tone?: Tone }): VNode {
  if (useContext(LoadState).error) {
    return (
      <span class="badge plain" title="The last known state">
        {words(state)}
      </span>
    );
  }
  return <span class={`badge ${tone ?? toneOf(state)}`}>{words(state)}</span>;
}

/** A LoRaWAN device has no connection, so it is neither online nor offline. */
export function PresenceBadge({ device }: { device: Device }): VNode {
  if (device.protocol === "lorawan") return <span class="badge plain">LoRaWAN</span>;
  return <Badge state={device.connected ? "online" : "offline"} />;
}

export function PageHead(
  props: Children & { title: string; parent?: [string, string]; badge?: ComponentChildren },
): VNode {
  const { title, parent } = props;
  useEffect(() => void (document.title = `${title} · Naru`), [title]);
  return (
    <header class="page-head">
      <div>
        {parent && (
          <a class="parent" href={parent[1]}>
            ‹ {parent[0]}
          </a>
        )}
        <div class="row">
          <h1>{title}</h1>
          {props.badge}
        </div>
      </div>
      <div class="row">{props.children}</div>
    </header>
  );
}

export function Card(
  props: Children & { title: string; tools?: ComponentChildren; flush?: boolean },
): VNode {
  const id = useId();
  return (
    <section class="card" aria-labelledby={id}>
      <header>
        <h2 id={id}>{props.title}</h2>
        <div class="row">{props.tools}</div>
      </header>
      <div class={props.flush ? "flush" : "body"}>{props.children}</div>
    </section>
  );
}

/** The state of the load that the enclosed parts show. When provides it. */
export const LoadState = createContext<{ gap?: string; error?: Error }>({});

/** Returns true if the data is incomplete or out of date, so that an absence proves nothing. */
export function useIsUncertain(): boolean {
  const { gap, error } = useContext(LoadState);
  return Boolean(gap ?? error);
}

/** Returns a formatter for counts. An uncertain zero is "?", and a partial sum is a lower bound. */
export function useCount(): (value: number, noun?: string) => string {
  const { gap } = useContext(LoadState);
  const isUncertain = useIsUncertain();
  return (value, noun) => {
    if (isUncertain && value === 0) return noun ? `? ${noun}s` : "?";
    return (gap ? "≥ " : "") + (noun ? count(value, noun) : number(value));
  };
}

export function Count({ of }: { of: number }): VNode {
  return <>{useCount()(of)}</>;
}

function Unknown() {
  return <p class="empty muted">Unknown: the data is unavailable.</p>;
}

/** States that there is nothing, unless that is uncertain. `brief` makes it one quiet line. */
export function Empty({
  title,
  brief,
  children,
}: Children & { title: string; brief?: boolean }): VNode {
  if (useIsUncertain()) return <Unknown />;
  if (brief) return <p class="nothing muted">{title}</p>;
  return (
    <div class="empty">
      <strong>{title}</strong>
      {children && <p>{children}</p>}
    </div>
  );
}

export function Note({ tone, children }: Children & { tone: Tone }): VNode {
  return (
    <div
      ref={useRevealOutcome<HTMLDivElement>()}
      class={`note ${tone}`}
      role={tone === "bad" ? "alert" : "status"}
    >
      {children}
    </div>
  );
}

export function Failure({ error }: { error?: Error }): VNode | null {
  return error ? (
    <Note tone="bad">
      <Message text={error.message} />
    </Note>
  ) : null;
}

export function Warnings({ texts = [] }: { texts?: string[] }): VNode {
  return (
    <>
      {texts.map((text) => (
        <Note key={text} tone="warn">
          <Message text={text.replace(/^where: /, "")} />
        </Note>
      ))}
    </>
  );
}

/** Shows the loading and error states of `of`, and otherwise its data. */
export function When<T>(props: { of: Loaded<T>; children: (data: T) => ComponentChildren }): VNode {
  const { data, gap, error } = props.of;
  // The banner at the top reports an outage once for the whole page.
  const isReported = isOutage(error);
  return (
    <LoadState.Provider value={{ gap, error }}>
      {!isReported && <Failure error={error} />}
      {data !== undefined && props.children(data)}
      {data === undefined && isReported && <Unknown />}
      {data === undefined && !error && <div class="loading" role="status" aria-label="Loading" />}
    </LoadState.Provider>
  );
}

export function Time({ at }: { at: number | null }): VNode {
  if (!at) return <span class="muted">never</span>;
  return <time title={moment(at)}>{ago(at)}</time>;
}

export function DeviceLink({ id, tags }: { id: string; tags?: Tags }): VNode {
  return (
    <a class="name" href={href("fleet", id)} title={id}>
      {useDeviceName(id, tags)}
    </a>
  );
}

/**
 * A heading that ends with ">" is that of a column of numbers. With `wraps`, a row takes several
 * lines on a phone.
 */
export function Table({
  columns,
  wraps,
  children,
}: Children & { columns: string[]; wraps?: boolean }): VNode {
  return (
    <div class={wraps ? "scroll wraps" : "scroll"} tabIndex={0}>
      <table>
        <thead>
          <tr>
            {columns.map((column, index) => (
              <th key={index} scope="col" class={column.endsWith(">") ? "number" : undefined}>
                {column.replace(/>$/, "")}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </div>
  );
}

/** Leaves out the rows whose value is null. */
export function Facts({ rows }: { rows: [string, ComponentChildren][] }): VNode {
  return (
    <dl class="facts">
      {rows
        .filter(([, value]) => value !== null && value !== undefined)
        .map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
    </dl>
  );
}

export function Progress(props: { label: string; total: number; parts: [Tone, number][] }): VNode {
  return (
    <div class="progress" role="img" aria-label={props.label} title={props.label}>
      {props.parts.map(([tone, size]) => (
        <i key={tone} class={tone} style={{ width: `${(100 * size) / (props.total || 1)}%` }} />
      ))}
    </div>
  );
}
