"""Random zones, drives through them, and the messages in which a bad network delivers a drive."""
import math

from drive_model import Drive

# Each `for` is longer than the test, so that samples decide it, and no timer of the broker does.
STEP_MS = 4 * 60_000
DRIFT_M = 14


def make_zones(plane, choices):
    """Returns features by zone: concave, in both windings, with a hole, in parts, and round."""
    def ring(x, y, radius, corners):
        points = []
        for corner in range(corners):
            angle, reach = 2 * math.pi * corner / corners, radius * choices.uniform(0.6, 1)
            points.append(plane.degrees(x + reach * math.cos(angle), y + reach * math.sin(angle)))
        return (points + points[:1])[::choices.choice((1, -1))]

    def feature(name, kind, coordinates, **more):
        return {"type": "Feature", "properties": {"name": name, **more},
                "geometry": {"type": kind, "coordinates": coordinates}}

    sites = [feature("depot", "Polygon", [ring(300, 200, 350, 9)])]
    for number in range(16):
        x, y = choices.uniform(-900, 900), choices.uniform(-900, 900)
        sites.append(feature(f"lot-{number}", "Polygon", [ring(x, y, 150, 7)]) if number % 4 else
                     feature(f"stop-{number}", "Point", plane.degrees(x, y), radius=120))
    parts = [[ring(0, 0, 900, 80), ring(-150, 0, 250, 8)], [ring(900, 900, 200, 5)]]
    return {"area": [feature("town", "MultiPolygon", parts)], "sites": sites}


def spoil(sample, choices):
    """Returns the sample, or now and then what a tracker makes of it."""
    faults = [{"lat": 0, "lon": 0}, {"valid": False}, {"speed": None}, {"battery": None},
              {"lat": choices.uniform(-60, -20), "lon": choices.uniform(-170, 170)}]
    chance = choices.random()
    if chance < 0.03:
        return {"at": sample["at"], "battery": sample["battery"]}  # A heartbeat.
    return {**sample, **choices.choice(faults)} if chance < 0.18 else sample


def make_legs(zones, choices, now):
    """The car drives five legs. After each it parks on an edge, where its position drifts."""
    battery = choices.randint(15, 40)

    def measure(x, y, speed):
        nonlocal battery, now
        battery = choices.randint(22, 40) if battery < 14 else battery + choices.randint(-3, 2)
        while True:
            angle, reach = choices.uniform(0, 2 * math.pi), choices.uniform(0, DRIFT_M)
            seen = x + reach * math.cos(angle), y + reach * math.sin(angle)
            if not zones.is_too_close_to_call(*seen):
                break
        lon, lat = zones.plane.degrees(*seen)
        now += STEP_MS
        return {"at": now, "lat": lat, "lon": lon, "valid": True, "speed": speed,
                "battery": battery}

    x, y = choices.uniform(-1000, 1000), choices.uniform(-1000, 1000)
    for number in range(5):
        goal = choices.choice(zones.edges)[0].interpolate(choices.random(), normalized=True)
        leg = []
        for steps_left in range(choices.randint(4, 9), 0, -1):
            leg.append(measure(x, y, choices.randint(5, 70)))
            x, y = x + (goal.x - x) / steps_left, y + (goal.y - y) / steps_left
            if number in (0, 4) and choices.random() < 0.1:
                now += choices.randint(2, 40) * STEP_MS  # A tunnel, or a garage.
        yield leg + [measure(x, y, 0) for _ in range(choices.randint(6 if number > 1 else 1, 9))]


def make_messages(samples, choices):
    """Returns lists of samples: single ones, shuffled batches and repeats."""
    messages, place = [], 0
    while place < len(samples):
        count = choices.choice((1, 1, 1, 2, 7))
        message, place = samples[place:place + count], place + count
        messages.append(choices.sample(message, len(message)))
        if choices.random() < 0.15:
            messages.append(choices.choice(messages[-4:]))
    return messages


def make_drive(zones, choices, begins_at):
    """The car is offline for its fourth leg. Then it sends its newest sample, and its buffer."""
    legs = [[leg[0], *(spoil(each, choices) for each in leg[1:-2]), *leg[-2:]]
            for leg in make_legs(zones, choices, begins_at)]
    *late, newest = legs[3]
    late[-4:] = [{**newest, "at": each["at"]} for each in late[-4:]]
    first = legs[0] + legs[1]
    cut = choices.randint(2, len(first))
    buffer = make_messages(late, choices)[::choices.choice((1, -1))]
    after = make_messages(first[cut:] + legs[2], choices) + [[newest], *buffer]
    return Drive(make_messages(first[:cut], choices), after + make_messages(legs[4], choices), late)
