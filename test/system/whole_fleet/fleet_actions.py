"""What devices, backends and operators do. A new feature adds its actions here.

An action changes the broker and the model alike, and takes its random choices from
`fleet.choices`. It must work in any state that the other actions leave.
"""

import functools

from fleet_clients import PASSWORD, next_millisecond
from fleet_driver import GUARD_AGE_SECONDS
from fleet_model import ALERTS, DEPOT, Command, merge
from fleet_site import PATIENCE_SECONDS, REPORT_SCHEMA
from http_api import ROLES, ApiClient
from narud_server import wait_until

ACTIONS = []  # One round, before it is shuffled.
KINDS = ("car", "thing", "meter")


def action(times=1):
    """Runs the function this many times in each round."""

    def register(function):
        ACTIONS.extend([function] * times)
        return function

    return register


def set_up(fleet):
    fleet.define("acl", "own-topics", access="readwrite", topic="vehicles/%u/#")
    for user, topic in (("chirpstack", "application/#"), ("backend", "notices/#")):
        fleet.define("users", user, password=PASSWORD)
        fleet.define("acl", user, user=user, access="readwrite", topic=topic)
    acl = ["readwrite vehicles/%u/#", "readwrite $aws/things/%u/#"]
    fleet.define("ca/templates", "device", acl=acl)
    fleet.create_token("reader", "admin")
    fleet.define("zones", "depot", geojson=DEPOT, margin_m=30)
    fleet.define("trips", "drive", begin="ignition = true")
    fleet.define("mappings", "plugs", match=["plug*"], topic="cmnd/${device}")
    for name, options in ALERTS.items():
        fleet.define("alerts", name, **options)
    route = {"from": "vehicles/+/protobuf", "to": "$state", "time": "measured_at"}
    fleet.define("rules", "protobuf", **route, payload="protobuf", proto=REPORT_SCHEMA)
    for worker in fleet.workers:
        name = worker.client_id
        fleet.define("users", name, password=PASSWORD)
        fleet.define("acl", name, user=name, access="read", topic="vehicles/+/jobs")
        worker.run(worker.take_jobs)
        fleet.disconnect(worker)
    for kind in ("car", *KINDS) * 2:
        fleet.add_device(kind)


# Devices and their state


@action()
def add_device(fleet):
    fleet.add_device(fleet.choices.choice(KINDS))


@action(3)
def go_offline(fleet):
    fleet.disconnect(fleet.clients[fleet.pick("car", "thing").name].link)


@action(8)
def report(fleet):
    values = {"speed": fleet.choices.choice((0, 0, 90)), "lat": fleet.choices.randrange(30, 40)}
    fleet.report(fleet.pick(), values)


@action()
def report_in_a_rush(fleet):
    """Several cars keep the node busy, and one logs enough changes for a compaction."""
    cars = fleet.model.of_kind("car")
    for number in range(12):
        for car in cars[:4]:
            fleet.report(car, {"trace": str(number % 10) * (4_000 if car is cars[0] else 1)})
    fleet.report(cars[0], {"trace": "0"})


@action()
def report_for_several_cars(fleet):
    cars = fleet.choices.sample(fleet.model.of_kind("car"), 3)
    for car in cars:
        car.report({"odometer": next(fleet.numbers)})
    feed = [{"id": car.name, "odometer": car.reported["odometer"]} for car in cars]
    client = fleet.clients[cars[0].name]
    fleet.settle(cars[0])
    client.link.run(functools.partial(client.send_feed, feed))


@action(3)
def desire(fleet):
    device = fleet.pick()
    update = {"climate": {fleet.choices.choice("ab"): fleet.choices.choice((None, 18, 21))}}
    fleet.site.call("PATCH", f"/v1/devices/{device.name}/state", {"desired": update})
    merge(device.desired, update)


@action()
def delete_state(fleet):
    car = fleet.pick("car")
    fleet.site.call("DELETE", f"/v1/devices/{car.name}/state")
    car.reported, car.desired = {}, {}
    car.set_alert("low-battery", False)
    fleet.send_command(car, fleet.new_guard())
    fleet.report(car, {"speed": 90, "lat": 35, "lon": 129})


@action(5)
def update_named_shadow(fleet):
    device, name = fleet.pick("car", "thing"), fleet.choices.choice(("doors", "engine", "seats"))
    state = {"desired": {fleet.choices.choice("ab"): next(fleet.numbers)}}
    if device.kind == "thing":
        thing = fleet.clients[device.name]
        thing.link.run(lambda: thing.update_shadow(state, name))
    else:
        fleet.site.call("POST", f"/v1/devices/{device.name}/shadow?shadow={name}", {"state": state})
    merge(device.shadows, {name: state["desired"]})


@action()
def delete_named_shadow(fleet):
    if devices := [device for device in fleet.model.devices.values() if device.shadows]:
        device = fleet.choices.choice(devices)
        name, _ = device.shadows.popitem()
        fleet.site.call("DELETE", f"/v1/devices/{device.name}/shadow?shadow={name}")


# Tags, alerts, trips and erasure


def set_tags(fleet, device, **tags):
    fleet.site.call("PATCH", f"/v1/devices/{device.name}/tags", {"tags": tags})
    merge(device.tags, tags)


@action(2)
def change_tags(fleet):
    set_tags(fleet, fleet.pick(), depot=fleet.choices.choice(("north", "성수", None)))


@action()
def import_tags(fleet):
    lines = ["device,depot"]
    for device in fleet.choices.sample(list(fleet.model.devices.values()), 4):
        device.tags["depot"] = fleet.choices.choice(("north", "007"))
        lines.append(f"{device.name},{device.tags['depot']}")
    fleet.site.call("POST", "/v1/tags", "\r\n".join(lines).encode())


@action(2)
def report_battery(fleet):
    for device in map(fleet.pick, KINDS):
        for level in fleet.choices.choices((10, 15, 22, 80), k=3):
            fleet.report(device, {"battery": level})


@action()
def acknowledge_alert(fleet):
    device = fleet.pick()
    fleet.report(device, {"battery": 5})
    fleet.site.call("POST", f"/v1/devices/{device.name}/alerts/low-battery/acknowledge")
    device.open_alerts["low-battery"] = True


@action()
def redefine_zone(fleet):
    """The other definitions, and their open alerts, must stay as they are."""
    if "yard" in fleet.model.definitions["zones"]:
        fleet.undefine("zones", "yard")
    fleet.define("zones", "yard", geojson=DEPOT, margin_m=fleet.choices.randrange(100))


def await_open_trips(fleet, names):
    def listed():
        return [each["device"] for each in fleet.site.call("GET", "/v1/open-trips")["trips"]]

    wait_until(lambda: listed() == names, PATIENCE_SECONDS, f"open trips of {names}")


def drive_out_of_depot(fleet, car, status):
    """The reports state their times, so each step stays below the 200 m that make it a jump."""
    set_tags(fleet, car, status=status)
    route = [
        {"ignition": speed != 0, "speed": speed, "lat": lat, "lon": 127}
        for speed, lat in ((90, 37.9992), (90, 38.0008), (0, 38.002))
    ]
    parked = {**route[0], "ignition": False, "speed": 0}  # A trip starts where the car stood.
    for values in (parked, parked, *route):  # The second report confirms the jump to the depot.
        fleet.report(car, values, is_fix_dated=True)
        await_open_trips(fleet, [car.name] if values["ignition"] else [])
    car.trips.append(route)


@action()
def make_trips(fleet):
    for status in ("rented", "parked"):
        drive_out_of_depot(fleet, fleet.pick("car"), status)


def add_used_car(fleet):
    fleet.add_device("car")
    car = fleet.model.of_kind("car")[-1]
    drive_out_of_depot(fleet, car, "parked")
    fleet.report(car, {"battery": 5})
    return car


@action()
def erase_car(fleet):
    car = add_used_car(fleet)
    fleet.send_command(car)
    fleet.site.call("DELETE", f"/v1/devices/{car.name}?all=true")
    fleet.clients.pop(car.name).link.drop()
    del fleet.model.devices[car.name]
    fleet.model.erased_devices.add(car.name)
    fleet.model.erase_records(car.name)


@action()
def erase_rental(fleet):
    """The trips before and after the rental stay."""
    car = add_used_car(fleet)
    start, first_serial = next_millisecond(), next(fleet.numbers)
    before = list(car.events), list(car.trips)
    drive_out_of_depot(fleet, car, "parked")
    fleet.site.call("DELETE", f"/v1/devices/{car.name}?from={start}&to={next_millisecond()}")
    car.events, car.trips = before
    fleet.model.erase_records(car.name, first_serial)
    drive_out_of_depot(fleet, car, "rented")


# Commands and guards


@action(2)
def send_commands(fleet):
    for kind in KINDS:
        fleet.send_command(fleet.pick(kind))
        fleet.send_command(fleet.pick(kind), fleet.new_guard())


@action(3)
def send_waiting_command(fleet):
    fleet.send_command(fleet.pick("car", "thing"), fleet.new_guard(wait=True))


@action()
def cancel_command(fleet):
    device = fleet.pick("car", "thing")
    fleet.disconnect(fleet.clients[device.name].link)
    command_id = fleet.send_command(device)
    fleet.site.call("DELETE", f"/v1/devices/{device.name}/commands/{command_id}")
    device.commands[command_id].state = "cancelled"


def park_a_car(fleet):
    car = fleet.pick("car")
    fleet.report(car, {"speed": 0})
    return car


@action()
def send_waiting_command_to_parked_car(fleet):
    """The speed of the earlier connection must not release the command."""
    car = park_a_car(fleet)
    fleet.disconnect(fleet.clients[car.name].link)
    fleet.send_command(car, fleet.new_guard(wait=True))
    fleet.report(car, {"speed": 90})
    fleet.report(car, {"speed": 0})


@action()
def stop_at_red_light(fleet):
    """A short stop must not release a command that waits until the car has parked."""
    car = fleet.pick("car")
    fleet.send_command(car, fleet.new_guard(wait=True, for_s=GUARD_AGE_SECONDS))
    for speed in (0, 0, 90):
        fleet.report(car, {"speed": speed})


@action()
def upload_expanding_burst(fleet):
    """Each batch grows to many times its size, and fills the budget of an event loop iteration."""
    car = fleet.pick("car")
    client = fleet.clients[car.name]
    for lat in (34, 35, 35):  # A jump counts once the next report confirms it.
        client.link.run(functools.partial(client.upload, [{"lat": lat, "lon": 128}], copies=600))
    car.report({"lat": 35, "lon": 128})
    fleet.settle(car)


@action()
def drive_with_silent_sensor(fleet):
    car = park_a_car(fleet)
    fleet.report(car, {"speed": 90, "tyres": [2.5, None, 2.5, 2.25]})
    fleet.send_command(car, fleet.new_guard())


@action()
def drive_with_unmergeable_report(fleet):
    car, too_deep = park_a_car(fleet), 1
    for _ in range(12):
        too_deep = {"part": too_deep}
    fleet.publish_report(car, {"lat": 33, "speed": too_deep})
    car.reported["lat"], car.speed_is_fit = 33, False
    fleet.send_command(car, fleet.new_guard())


@action(2)
def upload_batch_through_tunnel(fleet):
    car = fleet.pick("car")
    client = fleet.clients[car.name]
    fleet.settle(car)

    def is_on_map():
        shown = fleet.site.call("GET", f"/v1/devices/{car.name}")["position"]
        return shown["lat"] == car.reported["lat"]

    confirmed_jump = [{"lat": 31, "lon": 128}] * 2
    for samples in ([{"speed": 90}, {"lat": 0, "lon": 0}], [*confirmed_jump, {"speed": 0}]):
        wait_until(is_on_map, PATIENCE_SECONDS, "the fix")  # A lone latitude waits for its pair.
        client.link.run(functools.partial(client.upload, samples))
    car.report({"lat": 31, "lon": 128, "speed": 0})
    fleet.settle(car)
    fleet.send_command(car, fleet.new_guard())


@action()
def stop_with_protobuf_report(fleet):
    """Protobuf does not encode 0 and false, and they must still reach the state and a guard."""
    car = fleet.pick("car")
    client = fleet.clients[car.name]
    for values in ({"speed": 90, "locked": True}, {"speed": 0, "locked": False}):
        fleet.settle(car)
        client.link.run(functools.partial(client.send_protobuf, values))
        car.report(values)
    fleet.settle(car)
    fleet.send_command(car, fleet.new_guard())


@action()
def drive_with_speed_as_text(fleet):
    car = park_a_car(fleet)
    fleet.report(car, {"speed": "unknown"})
    fleet.send_command(car, fleet.new_guard())


@action()
def drive_with_clock_ahead(fleet):
    """An old sample whose time lacks its zone seems to come from the future."""
    car = fleet.pick("car")
    fleet.report(car, {"speed": 90})
    fleet.publish_report(car, {"speed": 0}, age_s=-8 * 3600)
    car.reported["speed"], car.speed_is_fit = 0, False
    fleet.send_command(car, fleet.new_guard())


@action()
def drive_and_upload_backlog(fleet):
    car = fleet.pick("car")
    fleet.report(car, {"speed": 90}, ticks_per_second=1000 ** fleet.choices.randint(1, 3))
    for ticks in (1, 10**3, 10**6, 10**9):
        fleet.publish_report(car, {"speed": 0}, age_s=2 * GUARD_AGE_SECONDS, ticks_per_second=ticks)
    fleet.send_command(car, fleet.new_guard())


@action(2)
def start_campaign(fleet):
    everything = list(fleet.model.devices.values())
    listed, lat = fleet.choices.sample(everything, 4), fleet.pick().reported["lat"]
    selections = [
        ({"devices": [device.name for device in listed]}, listed),
        ({"match": "car-*"}, fleet.model.of_kind("car")),
        ({"where": f"lat = {lat}"}, [each for each in everything if each.reported["lat"] == lat]),
    ]
    if parked := [each for each in everything if each.tags.get("status") == "parked"]:
        selections.append(({"tags": {"status": "parked"}}, parked))
    selection, devices = fleet.choices.choice(selections)
    name, guard = fleet.new_name("recall"), fleet.choices.choice((None, fleet.new_guard()))
    command_id = f"campaign-{name}"
    body = {"id": name, "command": fleet.command_body(command_id, guard), **selection}
    dry_run = fleet.site.call("POST", "/v1/campaigns", {**body, "dry_run": True})
    assert set(dry_run["preview"]) <= {device.name for device in devices}, body
    body["selection"] = dry_run.get("selection")
    assert fleet.site.call("POST", "/v1/campaigns", body)["devices"] == len(devices), body
    fleet.model.campaigns[name] = [device.name for device in devices]
    for device in devices:
        device.commands[command_id] = Command(guard)

    def has_reached_all():
        return all(fleet.stored_state(device, command_id) for device in devices)

    wait_until(has_reached_all, PATIENCE_SECONDS, f"the commands of {name}")
    fleet.settle_all()


# A pool of workers, which is offline between the actions


def send_jobs(fleet, car):
    """Returns their serial numbers."""
    client, first = fleet.clients[car.name], len(fleet.model.jobs)
    serials = list(range(first, first + 4))
    for serial in serials:
        client.link.run(functools.partial(client.send_job, serial))
    fleet.model.jobs.update(serials)
    fleet.settle(car)
    return serials


@action(2)
def queue_jobs(fleet):
    send_jobs(fleet, fleet.pick("car"))


@action()
def run_workers(fleet):
    """No job may be lost. A car can move while a worker joins or a leader changes, so it sends
    jobs until one worker gets a whole series in order. With round robin, none would."""
    car = fleet.pick("car")

    def has_all_jobs():
        for worker in fleet.workers:
            worker.run(worker.take_jobs)
        return {job for worker in fleet.workers for job in worker.jobs} == fleet.model.jobs

    def stays_on_one_worker():
        serials = send_jobs(fleet, car)
        wait_until(has_all_jobs, PATIENCE_SECONDS, "the new jobs")
        shares = [[job for job in worker.jobs if job in serials] for worker in fleet.workers]
        return sorted(shares) == [[], serials]

    wait_until(has_all_jobs, PATIENCE_SECONDS, "the queued jobs")
    wait_until(stays_on_one_worker, PATIENCE_SECONDS, f"one worker for {car.name}")
    for worker in fleet.workers:
        fleet.disconnect(worker)


# Credentials, definitions and other stored items


@action()
def replace_certificate(fleet):
    link = fleet.choices.choice([link for link in fleet.links() if link.certificate])
    known = fleet.model.certificates[link.client_id]
    fleet.disconnect(link)
    if len(known) > 1:
        fleet.remove_identity(link)
    else:
        fleet.change_record_set("DELETE", f"/v1/ca/identities/{link.client_id}/certificates")
        known.update(dict.fromkeys(known, "revoked"))
    fleet.site.ca.expect_rejected(fleet.site.any_node(), link.certificate)
    fleet.issue_certificate(link)


@action(2)
def rotate_token(fleet):
    for name in fleet.model.tokens.keys() - {"reader"}:
        fleet.site.call("DELETE", f"/v1/tokens/{name}")
        del fleet.model.tokens[name]
    fleet.create_token(fleet.new_name("token"), fleet.choices.choice(ROLES))


def send_and_revoke(fleet, query="", **limits):
    """Sends a command to an offline car with a new token, and revokes the token."""
    car, name = fleet.pick("car"), fleet.new_name("token")
    fleet.disconnect(fleet.clients[car.name].link)
    fleet.create_token(name, "commander", **limits)
    api = ApiClient(fleet.site.any_node(), fleet.secrets[name]["token"])

    def send():
        body = {"id": name, "name": "unlock", "expires_s": 86400}
        response = api.post(f"/v1/devices/{car.name}/commands", body)
        return response.status < 300 and response.json["id"]

    car.commands[wait_until(send, PATIENCE_SECONDS, "a command")] = Command(None, "cancelled")
    fleet.site.call("DELETE", f"/v1/tokens/{name}{query}")
    del fleet.model.tokens[name]
    return name


@action()
def end_rental(fleet):
    send_and_revoke(fleet, commands=["unlock"])


@action()
def cancel_commands_of_revoked_token(fleet):
    name = send_and_revoke(fleet, fleet.choices.choice(["", "?keep_commands=true"]))
    fleet.site.call("DELETE", f"/v1/commands?sender=token:{name}")


@action(2)
def define_stream_and_rule(fleet):
    if len(rules := fleet.model.copy_rules()) > 1:
        old = fleet.choices.choice(list(rules))
        fleet.undefine("rules", old)
        fleet.undefine("streams", old)
        fleet.model.streams.pop(old, None)
    name = fleet.new_name("copy")
    fleet.define("streams", name, retention="7d")
    fleet.define("rules", name, to=name, **{"from": "vehicles/+/telemetry"})


@action(3)
def define_sink(fleet):
    """Adds a sink or changes one."""
    if len(sinks := fleet.model.definitions["sinks"]) > 1:
        fleet.undefine("sinks", fleet.choices.choice(list(sinks)))
    name = fleet.choices.choice([*sinks, fleet.new_name("hook")])
    body = {"kind": "http", "from": "telemetry", "url": f"{fleet.site.hook.url}/{name}"}
    size = fleet.choices.randrange(20, 500)
    fleet.define("sinks", name, **body, header="X-Key ${secret:hook}", batch_records=size)


def pick_sink(fleet):
    if not (sinks := fleet.model.definitions["sinks"]):
        define_sink(fleet)
    return fleet.choices.choice(list(sinks))


@action()
def stall_sink(fleet):
    """The round goes on while the webhook hangs, and the sink must then catch up."""
    name = pick_sink(fleet)
    fleet.site.hook.stall(name)
    fleet.report(fleet.pick("car"), {"speed": 90})

    def shows_lag():
        sinks = fleet.site.call("GET", "/v1/sinks")["sinks"]
        return any(each["name"] == name and each["lag"] for each in sinks)

    wait_until(shows_lag, PATIENCE_SECONDS, f"the lag of {name}")


@action()
def pause_sink(fleet):
    """Every node warns of the pause while it lasts, and the sink must then catch up."""
    name = pick_sink(fleet)

    def warnings_are(expected):
        return all(
            any(f"sink {name} is paused" in each for each in node.status()["warnings"]) == expected
            for node in fleet.site.running()
        )

    fleet.site.hook.resume()
    fleet.site.call("POST", f"/v1/sinks/{name}/pause")
    fleet.report(fleet.pick("car"), {"speed": 90})
    wait_until(lambda: warnings_are(True), PATIENCE_SECONDS, f"the warning of {name}")
    fleet.site.call("POST", f"/v1/sinks/{name}/resume")
    wait_until(lambda: warnings_are(False), PATIENCE_SECONDS, f"the end of the warning of {name}")


@action()
def rewind_sink(fleet):
    """The webhook loses what one sink has sent, and must get all of it again."""
    name = pick_sink(fleet)
    fleet.model.rewinds[name] = len(fleet.site.hook.accepted)
    fleet.site.call("POST", f"/v1/sinks/{name}/rewind?to=0")


@action(2)
def write_record(fleet):
    fleet.define("records/depots", fleet.choices.choice("abc"), value=next(fleet.numbers))


@action(2)
def retain(fleet):
    topic, payload = f"notices/{fleet.choices.randrange(4)}", fleet.new_name("notice")
    fleet.site.call("POST", "/v1/publish", {"topic": topic, "payload": payload, "retain": True})
    fleet.model.retained[topic] = payload


@action()
def commit_consumer(fleet):
    name, path = fleet.choices.choice(("billing", "maps")), "/v1/streams/telemetry"
    cursor = fleet.site.call("GET", f"{path}/records?from=latest")["cursor"]
    fleet.site.call("PUT", f"{path}/consumers/{name}", {"cursor": cursor})
    fleet.model.consumers[name] = len(fleet.model.streams["telemetry"])
