"""The definitions of the set-ups with alerts in main_job.py: 20 alerts and 5,000 zones.

naru_fleet_load draws every value from 0 to 90, also the position. So each report changes the input
of every alert, and lands in another part of the zones' index. The thresholds make events rare.
"""
import json
import math
import pathlib
import random

SIGNALS = ("speed", "heading", "battery", "range", "rpm", "voltage", "cabin", "throttle")


def site(number, choices):
    lon, lat = choices.uniform(1, 89), choices.uniform(1, 89)
    ring = [[round(lon + 0.03 * math.cos(corner * math.pi / 6), 6),
             round(lat + 0.03 * math.sin(corner * math.pi / 6), 6)] for corner in range(13)]
    return {"type": "Feature", "properties": {"name": f"site-{number}"},
            "geometry": {"type": "Polygon", "coordinates": [ring]}}


def alert_sections(directory):
    """Writes the zones into the directory, and returns the configuration."""
    choices = random.Random(1)
    file = pathlib.Path(directory) / "sites.geojson"
    file.write_text(json.dumps({"type": "FeatureCollection",
                                "features": [site(number, choices) for number in range(5000)]}))
    alerts = [*(f"when {name} > 89.99" for name in SIGNALS),
              *(f"when {name} < 0.11\nclear {name} > 5" for name in SIGNALS),
              "when in_zone('sites')",
              "when in_zone('sites') and speed > 30\nfor 10s",
              "when not in_zone('sites') and outside > 89.99",
              "silent 10m"]
    return f"\nzone sites\nfile {file}\nmargin 30\n" + "".join(
        f"\nalert alert-{number}\n{lines}\n" for number, lines in enumerate(alerts))
