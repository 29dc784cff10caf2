"""The events and trips that the guide promises for a car's messages, computed with shapely.

The model shares no method with the broker: it projects each zone onto one plane in metres, and
sees a drive as a whole list of samples. A condition is True, False or None (not known).
"""
import itertools
import math

from shapely.geometry import Point, shape
from shapely.ops import transform, unary_union

METRES_PER_DEGREE = 6_371_008.8 * math.pi / 180
LASTS_MS = 25 * 60_000
DEFINITIONS = """
alert left-area
when not in_zone('area')

alert at-site
when in_zone('sites')

alert stays-at-site
when in_zone('sites')
for 25m

alert fast-at-depot
when in_zone('sites/depot', 60) and speed > 30

alert low-battery
when battery < 20
clear battery > 25

trip drive
begin speed > 0
for 25m
"""
MARGIN_M, DEPOT_MARGIN_M = 30, 60


class Plane:
    """Metres east and north of a centre."""

    def __init__(self, lon, lat):
        self.lon, self.lat = lon, lat
        self.east = METRES_PER_DEGREE * math.cos(math.radians(lat))

    def metres(self, lon, lat):
        return (lon - self.lon) * self.east, (lat - self.lat) * METRES_PER_DEGREE

    def degrees(self, x, y):
        return round(self.lon + x / self.east, 7), round(self.lat + y / METRES_PER_DEGREE, 7)

    def area_of(self, features):
        def project(feature):
            flat = transform(self.metres, shape(feature["geometry"]))
            radius = feature["properties"].get("radius")
            return flat.buffer(radius, 64) if radius else flat
        return unary_union([project(each) for each in features])


def negate(truth):
    return None if truth is None else not truth


def has_fix(sample):
    return (sample["lat"], sample["lon"]) != (0, 0)


def counted_samples(messages):
    """A batch counts in the order of measurement. Late and repeated samples do not count."""
    counted = []
    for message in messages:
        for sample in sorted(message, key=lambda each: each["at"]):
            if not counted or sample["at"] > counted[-1]["at"]:
                counted.append(sample)
    return counted


class Model:
    """zones: the lists of GeoJSON features of `area` and `sites`."""

    def __init__(self, plane, zones):
        self.plane = plane
        depot = [each for each in zones["sites"] if each["properties"]["name"] == "depot"]
        self.fences = [(plane.area_of(zones["area"]), MARGIN_M),
                       (plane.area_of(zones["sites"]), MARGIN_M),
                       (plane.area_of(depot), DEPOT_MARGIN_M)]
        self.edges = [(area.boundary, margin) for area, margin in self.fences]

    def is_too_close_to_call(self, x, y):
        """The plane and the sphere differ by centimetres."""
        point = Point(x, y)
        distances = [(edge.distance(point), margin) for edge, margin in self.edges]
        return any(min(metres, abs(metres - margin)) < 0.1 for metres, margin in distances)

    def place(self, sample):
        return self.plane.metres(sample["lon"], sample["lat"])

    def in_zones(self, sample):
        point = Point(self.place(sample))
        for area, margin in self.fences:
            metres = area.distance(point)
            yield None if not has_fix(sample) or 0 < metres <= margin else metres == 0

    def conditions(self, sample):
        """Returns `when`, `clear` and `for` by alert."""
        in_area, at_site, at_depot = self.in_zones(sample)
        is_fast = sample["speed"] > 30 and at_depot
        return {"left-area": (negate(in_area), in_area, 0),
                "at-site": (at_site, negate(at_site), 0),
                "stays-at-site": (at_site, negate(at_site), LASTS_MS),
                "fast-at-depot": (is_fast, negate(is_fast), 0),
                "low-battery": (sample["battery"] < 20, sample["battery"] > 25, 0)}

    def events(self, messages):
        """Returns (time, event, alert) in order. At one time, a clear comes before a raise."""
        events, raised, due, held = [], set(), {}, {}
        for sample in counted_samples(messages):
            now = sample["at"]
            for alert, (when, clear, lasts) in self.conditions(sample).items():
                if when and alert not in raised:
                    due.setdefault(alert, now + lasts)
                # A value holds until the next sample replaces it.
                if due.get(alert, math.inf) <= now and (when or held.get(alert)):
                    events.append((due[alert] if held.get(alert) else now, "raised", alert))
                    raised.add(alert)
                if when is False or alert in raised:
                    due.pop(alert, None)
                if clear and alert in raised:
                    events.append((now, "cleared", alert))
                    raised.remove(alert)
                held[alert] = when
        return sorted(events)

    def trips(self, messages):
        """Returns (start time, end time, top speed, metres) of each finished trip."""
        trips, driven = [], []
        runs = [list(group) for _, group in
                itertools.groupby(counted_samples(messages), lambda each: each["speed"] > 0)]
        for run, following in zip(runs, runs[1:] + [runs[-1][-1:]], strict=True):
            if run[0]["speed"] > 0:
                driven += run
            elif driven:
                driven.append(run[0])  # The drift of a standing car does not count.
                if following[0]["at"] - run[0]["at"] > LASTS_MS:
                    places = [self.place(each) for each in driven if has_fix(each)]
                    trips.append((driven[0]["at"], run[0]["at"],
                                  max(each["speed"] for each in driven),
                                  sum(map(math.dist, places, places[1:]))))
                    driven = []
        return trips
