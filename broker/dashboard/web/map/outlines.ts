// The countries' outlines of Natural Earth, at 1:110 million.
import { feature } from "topojson-client";
import atlas from "world-atlas/countries-110m.json";

type Topology = Parameters<typeof feature>[0];
type Ring = [lon: number, lat: number][];

/** Continues a ring beyond the antimeridian, where it would otherwise jump across the map. */
function unwrap(ring: number[][]): Ring {
  let previous = ring[0]?.[0] ?? 0;
  return ring.map(([lon = 0, lat = 0]) => {
    previous = lon - 360 * Math.round((lon - previous) / 360);
    return [previous, lat];
  });
}

function load(): Ring[] {
  const topology = atlas as unknown as Topology;
  const countries = topology.objects.countries;
  if (countries?.type !== "GeometryCollection") return [];
  return feature(topology, countries).features.flatMap(({ geometry, properties }) => {
    const country = (properties as { name: string }).name;
    const single = geometry.type === "Polygon" ? geometry.coordinates : [];
    const rings = geometry.type === "MultiPolygon" ? geometry.coordinates.flat() : single;
    return country === "Antarctica" ? [] : rings.map(unwrap);
  });
}

export const outlines = load();
