// Finds spikes. A ramp or a step is normal for a vehicle, so neither is an outlier.

const NEIGHBORS = 3;
const STEPS_AWAY = 5;

function quantile(values: number[], share: number): number {
  return values.toSorted((a, b) => a - b)[Math.floor(share * (values.length - 1))] ?? 0;
}

/**
 * Returns each value that lies far above, or far below, the medians of both the values before it
 * and those after it, and null for the others. Far is five times the series' usual step.
 */
export function findOutliers(values: number[]): (number | null)[] {
  const steps = values.slice(1).map((value, index) => Math.abs(value - (values[index] ?? value)));
  const spread = quantile(values, 0.9) - quantile(values, 0.1);
  const far = Math.max(STEPS_AWAY * quantile(steps, 0.8), spread / 4);
  return values.map((value, index) => {
    if (index < NEIGHBORS || index >= values.length - NEIGHBORS) return null;
    const before = quantile(values.slice(index - NEIGHBORS, index), 0.5);
    const after = quantile(values.slice(index + 1, index + 1 + NEIGHBORS), 0.5);
    const isSpike = value > Math.max(before, after) + far || value < Math.min(before, after) - far;
    return isSpike ? value : null;
  });
}
