// A chart of values over time. The heading shows the newest value, or the one at a cursor.
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { useStore } from "../store";
import { color, theme } from "../theme";
import { clock, count, day, measure, moment, shortNumber } from "./format";
import "./Chart.css";

export interface Series {
  label: string;
  values: (number | null)[];
}

interface Props {
  title: string;
  unit?: string;
  /** Unix milliseconds, ascending. */
  times: number[];
  series: Series[];
  /** Parallel to the first series: its value where that is an outlier. */
  outliers?: (number | null)[];
  fromZero?: boolean;
  /** Marks this time, and shows the last value up to it. The pointer takes precedence. */
  cursor?: number | null;
}

const HEIGHT = 140;

function optionsOf(lines: number, fromZero: boolean, onHover: (at: number | null) => void) {
  const axis: uPlot.Axis = {
    stroke: color("muted"),
    font: "11px Inter, system-ui, sans-serif",
    ticks: { show: false },
    grid: { stroke: color("line"), width: 1 },
  };
  const line = (index: number): uPlot.Series => ({
    stroke: color(`series-${index}`),
    fill: lines === 1 ? color(`series-${index}`) + "1f" : undefined,
    width: 1.75,
    points: { show: false },
  });
  const marks: uPlot.Series = {
    paths: () => null,
    points: { show: true, size: 8, fill: color("bad"), stroke: color("bad") },
  };
  const times: uPlot.Axis.Values = (_plot, ticks, _axis, _space, step) =>
    ticks.map((at) =>
      clock(at) === "00:00:00" ? day(at) : clock(at).slice(0, step < 60_000 ? 8 : 5),
    );
  const zeroBased: uPlot.Range.Function = (_plot, _min, max) => [0, max > 0 ? max * 1.15 : 1];
  return {
    ms: 1,
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, points: { show: false } },
    padding: [10, 26, 0, 0],
    scales: { y: fromZero ? { range: zeroBased } : {} },
    axes: [
      { ...axis, grid: { show: false }, space: 90, size: 24, values: times },
      { ...axis, size: 54, space: 28, values: (_plot, ticks) => ticks.map(shortNumber) },
    ],
    series: [{}, ...Array.from({ length: lines }, (_, index) => line(index)), marks],
    hooks: { setCursor: [(plot) => onHover(plot.cursor.idx ?? null)] },
  } satisfies Partial<uPlot.Options>;
}

/** The time axis covers at least a minute. */
function spanOf(times: number[]): { min: number; max: number } {
  const end = times.at(-1) ?? Date.now();
  return { min: Math.min(times[0] ?? end, end - 60_000), max: end };
}

export function Chart(props: Props): VNode {
  const { title, unit, times, series, outliers, fromZero = false, cursor = null } = props;
  const box = useRef<HTMLDivElement>(null);
  const [plot, setPlot] = useState<uPlot>();
  const [hovered, setHovered] = useState<number | null>(null);
  const shownTheme = useStore(theme);
  useEffect(() => {
    const element = box.current;
    if (!element) return;
    const size = () => ({ width: element.clientWidth, height: HEIGHT });
    const options = optionsOf(series.length, fromZero, setHovered);
    const made = new uPlot({ ...options, ...size() }, undefined, element);
    const observer = new ResizeObserver(() => made.setSize(size()));
    observer.observe(element);
    setPlot(made);
    return () => {
      observer.disconnect();
      made.destroy();
    };
  }, [series.length, fromZero, shownTheme]);
  useEffect(() => {
    if (!plot) return;
    const values = series.map((each) => each.values);
    plot.setData([times, ...values, outliers ?? times.map(() => null)]);
    plot.setScale("x", spanOf(times));
  }, [plot, times, series, outliers]);
  useEffect(() => {
    const { min, max } = spanOf(times);
    const share = cursor === null ? NaN : (cursor - min) / (max - min);
    plot?.over.classList.toggle("has-cursor", share >= 0 && share <= 1);
    plot?.over.style.setProperty("--cursor", `${100 * share}%`);
  }, [plot, times, cursor]);

  const pointed = hovered ?? (cursor === null ? null : times.findLastIndex((at) => at <= cursor));
  const index = pointed ?? times.length - 1;
  const marked = outliers?.filter((value) => value !== null).length ?? 0;
  return (
    <figure class="chart" aria-label={title}>
      <figcaption>
        <div class="row between">
          <span class="name muted">{title}</span>
          {pointed !== null && index >= 0 && <small>{moment(times[index] ?? 0)}</small>}
          {pointed === null && marked > 0 && <small class="mark">{count(marked, "outlier")}</small>}
        </div>
        <div class="row">
          {series.map(({ label, values }, line) => (
            <span key={label} class="reading">
              {series.length > 1 && <i class={`swatch series-${line}`} />}
              <b>{typeof values[index] === "number" ? measure(values[index]) : "–"}</b>
              <small>{series.length > 1 ? label : unit}</small>
            </span>
          ))}
        </div>
      </figcaption>
      <div ref={box} class="plot" />
    </figure>
  );
}
