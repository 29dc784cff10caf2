"""The events and trips that the guide promises for a car's messages, computed with shapely.

The model shares no method with the broker: it projects each zone onto one plane in metres, and
sees a drive as a whole list of samples. A condition is True, False or None (not known).
"""
import collections
import copy
import math

from shapely.geometry import Point, shape
from shapely.ops import transform, unary_union

METRES_PER_DEGREE = 6_371_008.8 * math.pi / 180
LASTS_MS, SILENT_MS = 10 * 60_000, 30 * 60_000
DEFINITIONS = """
alert left-area
when not in_zone('area')

alert at-site
when in_zone('sites')

alert stays-at-site
when in_zone('sites')
for 10m

alert fast-at-depot
when in_zone('sites/depot', 60) and speed > 30

alert low-battery
when battery < 20
clear battery > 25
"""
TRIP = {"begin": "speed > 0", "for": "10m", "silent": "30m", "tags": "rental"}
MARGIN_M, DEPOT_MARGIN_M = 30, 60

# `before` and `after` are lists of messages, and a message is a list of samples. The car's rental
# changes between the two. `late` has the samples that arrive after the one that follows them.
Drive = collections.namedtuple("Drive", "before after late")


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


def both(first, second):
    return False if first is False or second is False else first and second


def above(value, limit):
    return None if value is None else value > limit


def metres_on_earth(first, second):
    def unit(sample):
        lat, lon = math.radians(sample["lat"]), math.radians(sample["lon"])
        return math.cos(lat) * math.cos(lon), math.cos(lat) * math.sin(lon), math.sin(lat)
    return math.degrees(2 * math.asin(math.dist(unit(first), unit(second)) / 2)) * METRES_PER_DEGREE


def live_samples(messages, newest=0):
    """A batch counts in the order of measurement. Late and repeated samples are not live."""
    for message in messages:
        for sample in sorted(message, key=lambda each: each["at"]):
            if sample["at"] > newest:
                newest = sample["at"]
                yield sample


class Map:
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

    def in_zones(self, fix):
        for area, margin in self.fences:
            metres = fix and area.distance(Point(self.plane.metres(fix["lon"], fix["lat"])))
            yield None if metres is None or 0 < metres <= margin else metres == 0


class Car:
    """Takes samples in the order of their times. A value holds until a sample replaces it."""

    def __init__(self):
        self.values, self.fix, self.last_fix = {}, None, None
        self.raised, self.due, self.held = {}, {}, {}
        self.since = {}  # By alert: the start of its `for`.
        self.trip, self.place, self.was_cut = None, None, False
        self.events, self.trips = [], []
        # By alert: the time of its first result after the gap that is not null, and if it was open.
        self.first_result = {}
        self.lasted = []  # The alert, the start of its `for`, and the time of its raise.

    def conditions(self, zones):
        """Returns `when`, `clear` and `for` by alert."""
        in_area, at_site, at_depot = zones.in_zones(self.fix)
        is_fast = both(above(self.values["speed"], 30), at_depot)
        battery = self.values["battery"]
        return {"left-area": (negate(in_area), in_area, 0),
                "at-site": (at_site, negate(at_site), 0),
                "stays-at-site": (at_site, negate(at_site), LASTS_MS),
                "fast-at-depot": (is_fast, negate(is_fast), 0),
                "low-battery": (negate(above(battery, 19)), above(battery, 25), 0)}

    def raise_alert(self, alert, at):
        self.events.append((at, "raised", alert))
        self.raised[alert] = at
        self.lasted.append((alert, self.since[alert], at))
        del self.due[alert]

    def joins(self, alert, at, gap_end):
        """A stretch that goes on after the gap raises its alert once."""
        resumed, _ = self.first_result[alert]
        if any(name == alert and since <= resumed and gap_end <= to
               for name, since, to in self.lasted):
            return True
        if alert not in self.due or self.since[alert] > resumed:
            return False
        self.since[alert], self.due[alert], self.held[alert] = at - LASTS_MS, at, True
        return True

    def end_trip(self, reason):
        trip, self.trip = self.trip, None
        self.trips.append((trip["start"], trip["stop"] or trip["heard"], reason, trip["top"],
                           sum(map(metres_on_earth, trip["way"], trip["way"][1:], strict=False))))
        self.was_cut = not trip["stop"]

    def wait(self, sample):
        """Lets the time pass until the sample."""
        now, trip = sample["at"], self.trip
        for alert, due in list(self.due.items()):
            if due < now and self.held[alert]:
                self.raise_alert(alert, due)
        if trip and trip["stop"]:
            if now > trip["stop"] + LASTS_MS:
                self.end_trip("stopped")
        elif trip and now > trip["heard"] + SILENT_MS:
            fix = self.fix_after(sample)
            self.end_trip("silence" if fix and fix["at"] > trip["heard"] else "no_fix")

    def fix_after(self, sample):
        if "lat" not in sample:
            return self.fix
        last = self.last_fix
        can_reach = not last or metres_on_earth(last, sample) <= 0.15 * (sample["at"] - last["at"])
        is_fix = sample["valid"] and (sample["lat"], sample["lon"]) != (0, 0) and can_reach
        return sample if is_fix else None

    def take(self, sample, zones):
        now = sample["at"]
        self.wait(sample)
        for alert in self.due:
            if self.held[alert] is None:  # The time of a null result does not count.
                self.due[alert] += now - self.values["at"]
        self.values.update(sample)
        self.fix = self.fix_after(sample)
        self.last_fix = self.fix or self.last_fix
        self.travel(sample, self.fix if "lat" in sample else None)
        for alert, (when, clear, lasts) in self.conditions(zones).items():
            if alert not in self.due:
                self.since[alert] = now
            if when and alert not in self.raised and self.due.setdefault(alert, now + lasts) <= now:
                self.raise_alert(alert, now)
            if when is False:
                self.due.pop(alert, None)
            if clear and alert in self.raised:
                self.events.append((now, "cleared", alert))
                del self.raised[alert]
            self.held[alert] = when
            if when is not None:
                self.first_result.setdefault(alert, (now, alert in self.raised))

    def travel(self, sample, fix):
        speed, now = sample.get("speed"), sample["at"]
        step = metres_on_earth(self.place, fix) if fix and self.place else 0
        if not self.trip and speed and (fix or not self.was_cut):
            self.trip = {"start": now, "heard": now, "stop": None, "top": 0,
                         "way": [self.place] if self.place else []}
        trip = self.trip
        if not trip:
            self.was_cut = self.was_cut and speed != 0
            if fix and (not self.place or (step >= 50 and speed is not None)):
                self.place = fix
            return
        stands = self.stands()
        if trip["stop"] and stands is not False:
            return  # The drift of a standing car does not count.
        trip["stop"] = now if stands else None
        trip["top"] = max(trip["top"], speed or 0)
        trip["has_moved"] = trip.get("has_moved") or speed
        arrives = stands and speed is None and len(trip["way"]) > 1
        is_step = fix and (trip["has_moved"] or arrives or step >= (200 if speed == 0 else 50))
        if is_step:
            trip["way"].append(fix)
            trip["has_moved"], self.place = speed, fix
        if is_step or (fix and speed is not None):
            trip["heard"] = now

    def start_at(self, place):
        """The open trip, or else the next one, starts at the newer of two parking places."""
        way = self.trip["way"] if self.trip else [self.place]
        way[0] = max(way[0], place, key=lambda fix: fix["at"])
        self.place = way[-1]

    def stands(self):
        """If the speed is null, the fixes decide."""
        if self.values["speed"] is not None:
            return self.values["speed"] == 0
        drift = 200 if self.trip["stop"] else 50
        return self.fix and self.place and metres_on_earth(self.place, self.fix) < drift


def late_pairs(events, raised, live, gap_end):
    """Late changes come in pairs, unless the condition has been null since the gap.

    `raised` has the alerts that were open at the end of the gap, or at their first result after it.
    """
    for alert in {each[2] for each in events}:
        changes = [each for each in events if each[2] == alert]
        if len(changes) % 2:
            at, kind, _ = changes[-1]
            if at >= gap_end or (kind == "raised") == (alert in raised):
                changes.pop()
            elif alert not in live.first_result:
                live.due.pop(alert, None)
                live.raised.pop(alert, None)
                if kind == "raised":
                    live.raised[alert] = at
            elif alert == "stays-at-site" and live.joins(alert, at, gap_end):
                changes.pop()
            else:
                changes.append((gap_end, "cleared" if kind == "raised" else "raised", alert))
        yield from changes


def results(drive, zones, delay=None):
    """Returns the live and the late events, and the live and the late trips.

    An event is (time, kind, alert). At one time, a clear comes before a raise.
    A trip is (start time, end time, reason, top speed, metres).
    The late samples run after `delay` further live samples, or else after all.
    """
    car = Car()
    for sample in live_samples(drive.before):
        car.take(sample, zones)
    if car.trip:
        car.end_trip("tags_changed")
    samples = list(live_samples(drive.after, car.values["at"]))
    newest, *later = (each for each in samples if each["at"] > drive.late[0]["at"])
    for sample in samples[:samples.index(newest)]:
        car.take(sample, zones)
    car.wait(newest)
    then = copy.deepcopy(car)
    then.events, then.trips = [], []
    for sample in [*drive.late, newest]:
        then.take(sample, zones)
    car.first_result = {}
    car.take(newest, zones)
    raised, sooner = set(car.raised), later[:delay]
    for sample in sooner:
        car.take(sample, zones)
    raised |= {alert for alert, (_, is_open) in car.first_result.items() if is_open}
    events, car.events = sorted(car.events), []
    late_events = sorted(late_pairs(then.events, raised, car, newest["at"]))
    car.start_at(then.place)
    for sample in later[len(sooner):]:
        car.take(sample, zones)
    return events + sorted(car.events), late_events, car.trips, then.trips
