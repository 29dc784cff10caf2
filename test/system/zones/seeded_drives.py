"""Random zones, drives through them, and the messages in which a bad network delivers a drive."""
import math

# Longer than the test, so that samples decide every `for`, and no timer of the broker does.
STEP_MS = 10 * 60_000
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


def make_drive(model, choices, begins_at):
    """The car drives four legs. After each it parks on an edge, where its position drifts."""
    samples, battery = [], choices.randint(15, 40)

    def measure(x, y, speed):
        nonlocal battery
        battery = choices.randint(22, 40) if battery < 14 else battery + choices.randint(-3, 2)
        while True:
            angle, reach = choices.uniform(0, 2 * math.pi), choices.uniform(0, DRIFT_M)
            seen = x + reach * math.cos(angle), y + reach * math.sin(angle)
            if not model.is_too_close_to_call(*seen):
                break
        lon, lat = (0, 0) if choices.random() < 0.04 else model.plane.degrees(*seen)
        samples.append({"at": begins_at + len(samples) * STEP_MS, "lat": lat, "lon": lon,
                        "speed": speed, "battery": battery})

    x, y = choices.uniform(-1000, 1000), choices.uniform(-1000, 1000)
    for _ in range(4):
        goal = choices.choice(model.edges)[0].interpolate(choices.random(), normalized=True)
        for steps_left in range(choices.randint(4, 9), 0, -1):
            measure(x, y, choices.randint(5, 70))
            x, y = x + (goal.x - x) / steps_left, y + (goal.y - y) / steps_left
        for _ in range(choices.randint(1, 9)):
            measure(x, y, 0)
    return samples


def make_messages(samples, choices):
    """Returns lists of samples: single ones, shuffled batches, late backlogs and repeats."""
    messages, backlog, place = [], [], 0
    while place < len(samples):
        count = choices.choice((1, 1, 1, 2, 7))
        message, place = samples[place:place + count], place + count
        if choices.random() < 0.08:
            backlog += message
            continue
        if choices.random() < 0.2:
            message, backlog = message + backlog, []
        messages.append(choices.sample(message, len(message)))
        if backlog and choices.random() < 0.3:
            messages.append(backlog)
            backlog = []
        if choices.random() < 0.15:
            messages.append(choices.choice(messages[-4:]))
    return messages
