"""Firmware updates by the packaged naru-agent, against a real broker."""

import contextlib
import hashlib
import json
import os
import pathlib
import random
import re
import shlex
import shutil
import subprocess
import tempfile
import uuid

import pytest
from certificates import Authority, openssl
from command_devices import report
from device_agent import Agent, unpack_agent
from mobile_link import MobileLink
from narud_server import DEFAULT_SECTIONS, STATE_RULE, wait_until
from ports import free_port
from raft_node import single_broker
from scripted_http import Response, ScriptedServer

IMAGE = random.Random(1).randbytes(200_000)
WAIT = 60  # Seconds, for each condition.
SLOW = 20_000  # Bytes a second. A test acts during such a download.
STOPPED = {"condition": "speed = 0", "for_s": 0, "max_age_s": 600}
RECORD = 'echo "$2:$3:$(sha256sum < "$1" | cut -c 1-64)" >> runs'
INSTALL = 'echo "$3" > running'
AWAIT_GO = "while [ ! -e go ] && [ -e running ]; do sleep 0.05; done"


class Site:
    """A broker whose downloads pass through a link of their own. MQTT has plain TCP."""

    def __init__(self, more="", tls="", url=None):
        self.port = free_port()
        self.downloads = MobileLink(self.port)
        url = url or f"{'https' if tls else 'http'}://localhost:{self.downloads.port}"
        settings = (
            f"firmware_url {url}\n{more}\nlistener auto 127.0.0.1\n{tls}\n"
            f"listener {self.port} 127.0.0.1\nprotocol http_firmware\n{tls}"
        )
        self.broker = single_broker(settings, DEFAULT_SECTIONS + STATE_RULE)

    def close(self):
        self.downloads.close()
        self.broker.close()


class Car(Agent):
    """Runs version 1, which is in the file `running`. Its installer notes each run in `runs`."""

    def __init__(self, program, directory, site, name):
        super().__init__(program, directory)
        self.site, self.broker, self.name = site, site.broker, name
        self.settings = {"firmware_install": "install", "firmware_version": "version"}
        self.write("running", "1\n")
        self.write("version", "#!/bin/sh\ncat running\n")
        self.set_installer(INSTALL)

    def write(self, name, text):
        (self.directory / name).write_text(text)
        (self.directory / name).chmod(0o755)

    def set_installer(self, *lines):
        self.write("install", "\n".join(["#!/bin/sh", RECORD, *lines, ""]))

    def hold_version(self, from_call=1, program="version"):
        """From that call on, the version program waits for the file `go`."""
        hold = f'[ "$(wc -l < calls)" -lt {from_call} ] || {{ touch held; {AWAIT_GO}; }}'
        self.write(program, f"#!/bin/sh\necho >> calls\n{hold}\ncat running\n")

    def is_held(self):
        return (self.directory / "held").exists()

    def restart(self, port=None, **settings):
        """Kills the agent with SIGKILL if it runs."""
        self.settings |= settings
        self.start(port or self.broker.port, device=self.name, **self.settings)

    def mount(self, arguments):
        """Only the agent sees the mount, from its next start on."""
        namespace = ["unshare", "-m" if os.geteuid() == 0 else "-rm"]
        self.prefix = [*namespace, "sh", "-ec", f'mount {arguments}; exec "$@"', "sh", *self.prefix]

    def reboot(self, version):
        self.kill()
        self.write("running", f"{version}\n")
        self.write("boot_id", str(uuid.uuid4()))
        self.mount("--bind boot_id /proc/sys/kernel/random/boot_id")
        self.restart()

    def roll_out(self, version="2", image=IMAGE, **command):
        """The car's name is also the firmware's, so tests can share a broker."""
        status, answer = self.broker.api("PUT", f"/v1/firmware/{self.name}/{version}", image)
        assert status in (200, 201), answer
        firmware = {"name": self.name, "version": version}
        body = {"id": f"{self.name}-{version}", "devices": [self.name], "firmware": firmware}
        if command:
            body["command"] = {"expires_s": 900, **command}
        status, answer = self.broker.api("POST", "/v1/campaigns", body)
        assert status in (200, 201), answer

    def control(self, action):
        path = f"/v1/campaigns/{self.name}-2"
        request = ("DELETE", path) if action == "cancel" else ("POST", f"{path}/{action}")
        status, answer = self.broker.api(*request)
        assert status == 200, answer

    def command(self, version="2"):
        path = f"/v1/devices/{self.name}/commands/campaign-{self.name}-{version}"
        status, command = self.broker.api("GET", path)
        return command if status == 200 else {"state": None}

    def await_state(self, *states, version="2"):
        wait_until(lambda: self.command(version)["state"] in states, WAIT, f"one of {states}")

    def outcome(self, version="2"):
        self.await_state("succeeded", "failed", "rejected", version=version)
        command = self.command(version)
        return command["state"], command["result"]

    def await_log(self, text):
        wait_until(lambda: text in self.log(), WAIT, f"the log line {text!r}")

    def files(self):
        return list(self.directory.glob("firmware/*.firmware"))

    def downloaded(self):
        return sum(each.stat().st_size for each in self.files())

    def await_partial_file(self):
        """Stalls the download once it has begun. The agent's next download is fast."""
        wait_until(self.downloaded, WAIT, "the first bytes")
        self.site.downloads.downlink.clear()
        self.site.downloads.rate = None
        assert self.downloaded() < len(IMAGE)

    def begin_download(self, image=IMAGE, port=None, **command):
        self.site.downloads.rate = SLOW
        self.restart(port)
        self.roll_out("2", image, **command)
        if "guard" in command:
            self.await_log("connected")
            report(self.broker, self.name, speed=0)
        self.await_partial_file()

    def cut_download(self):
        self.site.downloads.cut()
        self.site.downloads.downlink.set()

    def reported_versions(self):
        records = self.broker.records("telemetry")
        readings = [json.loads(one["payload"]) for one in records if one["key"] == self.name]
        return [each["firmware"] for each in readings if "firmware" in each]

    def unlock(self):
        path = f"/v1/devices/{self.name}/commands"
        self.write("commands/unlock", "#!/bin/sh\n")
        command = self.broker.api("POST", path, {"name": "unlock", "expires_s": 900})[1]
        wait_until(lambda: self.broker.get(f"{path}/{command['id']}")["state"] == "succeeded", WAIT)

    def assert_installed_once(self, version="2"):
        state, result = self.outcome(version)
        assert (state, result["version"]) == ("succeeded", version), result
        assert self.runs() == [f"{self.name}:{version}:{hashlib.sha256(IMAGE).hexdigest()}"]
        assert self.files() == []

    def assert_failed(self, error, runs):
        state, result = self.outcome()
        assert (state, result["version"]) == ("failed", "1") and error in result["error"], result
        assert (len(self.runs()), self.files()) == (runs, [])


@pytest.fixture(scope="module")
def program():
    """Unlike pytest's directories, this one is open to the user `nobody`."""
    with tempfile.TemporaryDirectory(prefix="naru-agent-") as directory:
        os.chmod(directory, 0o755)
        yield unpack_agent(pathlib.Path(directory))


@pytest.fixture(scope="module")
def site():
    with contextlib.closing(Site()) as made:
        made.broker.start()
        yield made


@pytest.fixture
def make_car(program, unique, servers):
    with contextlib.ExitStack() as stack:

        def make(site):
            directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="naru-car-"))
            made = Car(program, pathlib.Path(directory), site, unique("car"))
            servers.append(site.broker)
            stack.callback(lambda: made.process and print(made.log()))  # Shown after a failure.
            return stack.enter_context(contextlib.closing(made))

        yield make


@pytest.fixture
def car(site, make_car):
    site.downloads.rate = None
    site.downloads.cut()
    site.downloads.downlink.set()
    return make_car(site)


def test_a_signed_update_arrives_over_tls(make_car, tmp_path):
    ca, signing_key, public = Authority(tmp_path), tmp_path / "key", tmp_path / "public"
    certificate, key = ca.issue("broker", "localhost", alternative="DNS:localhost")
    openssl("genpkey", "-algorithm", "ed25519", "-out", signing_key)
    openssl("pkey", "-in", signing_key, "-pubout", "-out", public)
    tls = f"certfile {certificate}\nkeyfile {key}"
    with contextlib.closing(Site(f"command_signing_key {signing_key}", tls)) as site:
        site.broker.start()
        car = make_car(site)
        car.restart(ca_file=ca.crt, command_keys=[str(public)])
        car.roll_out()
        car.assert_installed_once()
        assert car.reported_versions()[:2] == ["1", "2"]
        wait_until(lambda: car.reported_versions() == ["1", "2", "2"], WAIT, "the last reading")
        states = [each["state"] for each in car.command()["states"]]
        assert states[-3:] == ["accepted", "running", "succeeded"]
        assert "https://" not in car.log()


def test_a_download_needs_a_trusted_certificate(make_car, tmp_path):
    ca = Authority(tmp_path)
    certificate = ca.issue("server", "server", alternative="IP:127.0.0.1")
    server = ScriptedServer(lambda _: Response(200, IMAGE), certificate)
    with contextlib.closing(server), contextlib.closing(Site(url=server.url)) as site:
        site.broker.start()
        car = make_car(site)
        car.restart()
        car.roll_out()
        car.await_log("certificate verify failed")
        car.prefix = ["env", f"SSL_CERT_FILE={ca.crt}"]  # It stands for the system's CAs.
        car.restart()
        car.assert_installed_once()


def test_updates_are_off_by_default(car):
    car.settings = {}
    car.restart()
    car.roll_out()
    assert car.outcome() == ("rejected", {"error": "there is no command 'naru-firmware'"})
    assert car.reported_versions() == [] and not (car.directory / "firmware").exists()


def test_one_program_alone_is_a_wrong_setting(car):
    car.restart(firmware_version="")
    assert car.process.wait(30) == 1 and "firmware_version" in car.log()


def test_a_missing_installer_rejects_the_update(car):
    car.restart(firmware_install="missing")
    car.roll_out()
    assert car.outcome() == ("rejected", {"error": "missing is missing or not executable"})


def test_the_running_version_is_not_installed(car):
    car.restart()
    car.roll_out("1")
    assert car.outcome("1") == ("succeeded", {"version": "1", "already_running": True})
    assert car.runs() == [] and "downloads" not in car.log()


def test_an_unknown_version_installs_nothing(car):
    car.write("running", "")
    car.restart(command_seconds=1)
    car.roll_out()
    state, result = car.outcome()
    assert (state, result["version"], car.runs()) == ("failed", None, [])
    assert result["error"].startswith(str(car.directory / "version"))


@pytest.mark.parametrize(
    ("installer", "error"),
    [("exit 3", "exited with status 3"), ("true", "1 runs after the installation, instead of 2")],
    ids=["status", "no effect"],
)
def test_a_failed_installation_is_explained(car, installer, error):
    car.set_installer(installer)
    car.restart()
    car.roll_out()
    car.assert_failed(error, runs=1)


def test_the_installer_has_a_time_limit(car):
    car.set_installer(AWAIT_GO)
    car.restart(firmware_seconds=1)
    car.roll_out()
    state, result = car.outcome()
    assert (state, result["error"]) == ("failed", "it was killed after 1 s")


def test_a_reboot_that_never_comes_fails_the_update(car):
    car.set_installer("exit 10")
    car.restart()
    car.roll_out()
    car.await_log("waits for the reboot")
    car.restart(firmware_seconds=1)
    car.assert_failed("did not reboot within 1 s", runs=1)


def test_a_download_holds_up_nothing_and_survives_a_cut_and_a_kill(car):
    car.begin_download()
    car.unlock()
    car.take('{"n": 7}')
    state = f"/v1/devices/{car.name}/state"
    wait_until(lambda: car.broker.get(state)["reported"].get("n") == 7, WAIT, "the reading")
    before_cut = car.downloaded()
    car.site.downloads.rate = SLOW
    car.cut_download()
    car.await_log(f"downloads from byte {before_cut}\n")
    wait_until(lambda: car.downloaded() > before_cut, WAIT, "more bytes")
    car.kill()
    car.cut_download()
    car.site.downloads.rate, before_kill = None, car.downloaded()
    car.restart()
    car.assert_installed_once()
    assert re.findall(r"downloads from byte (\d+)", car.log()) == [str(before_kill)]


def test_a_file_that_a_power_cut_has_damaged_is_downloaded_again(car):
    car.begin_download()
    car.kill()
    car.files()[0].write_bytes(bytes(car.downloaded()))
    (car.directory / "firmware/other").touch()
    car.cut_download()
    car.reboot("1")
    car.assert_installed_once()
    assert "downloads again" in car.log() and (car.directory / "firmware/other").exists()


@pytest.fixture
def file_server(make_car):
    """Returns a car, and the server that stands in for the firmware listener of its broker."""
    server = ScriptedServer()
    with contextlib.closing(server), contextlib.closing(Site(url=server.url)) as site:
        site.broker.start()
        yield make_car(site), server


@pytest.mark.parametrize(
    ("served", "error"),
    [(IMAGE[::-1], "SHA-256"), (IMAGE + b"x", "200001 bytes")],
    ids=["hash", "size"],
)
def test_a_wrong_file_is_not_installed(file_server, served, error):
    car, server = file_server
    server.script = lambda _: Response(200, served)
    car.restart()
    car.roll_out()
    car.assert_failed(error, runs=0)
    assert len(server.requests) == 2


def test_a_redirect_keeps_the_range_and_an_error_brings_a_new_address(file_server):
    car, server = file_server
    responses = [Response(403), Response(307, headers={"Location": "/bucket?s=1"})]
    responses.append(Response(200, IMAGE))  # This server ignores the range.
    server.script = lambda _: responses.pop(0)
    (car.directory / "firmware").mkdir()
    car.write(f"firmware/{hashlib.sha256(IMAGE).hexdigest()}.firmware", "begun")
    car.roll_out()
    car.await_state("queued")
    car.hold_version()  # Without an update, the agent would delete the file.
    car.restart()
    car.await_state("accepted")
    car.write("go", "")
    car.assert_installed_once()
    assert [each.headers["Range"] for each in server.requests] == ["bytes=5-"] * 3
    assert server.requests[-1].target == "/bucket?s=1"
    assert server.requests[0].target not in car.log() and "downloads again" not in car.log()


def test_the_operator_sees_why_a_download_fails(file_server):
    car, server = file_server
    server.script = lambda _: Response(503)
    car.restart()
    car.roll_out()
    progress = {"percent": 0, "error": "the download fails: the server responds with status 503"}
    wait_until(lambda: car.command().get("result") == progress, WAIT, "the progress reply")


def test_a_download_leaves_the_reserve_of_the_disk(car):
    (car.directory / "card").mkdir()
    car.mount("-t tmpfs -o size=12m tmpfs card")
    car.restart(store="card/db")
    car.roll_out()
    car.assert_failed("not enough disk space", runs=0)
    car.take("{}")


def test_a_paused_update_waits_and_continues(car):
    car.begin_download()
    car.control("pause")
    car.cut_download()
    car.await_log("waits to download")
    assert car.runs() == [] and car.downloaded() < len(IMAGE)
    car.control("resume")
    car.unlock()
    car.assert_installed_once()


@pytest.mark.parametrize("is_cut", [True, False], ids=["cut", "completed"])
def test_a_cancelled_update_is_deleted(car, is_cut):
    car.begin_download()
    car.control("cancel")
    car.await_state("cancelled")
    if is_cut:
        car.site.downloads.cut()
    car.site.downloads.downlink.set()
    car.await_log("is withdrawn")
    wait_until(lambda: not car.files(), WAIT, "the deletion")
    assert car.runs() == []


def test_a_newer_update_replaces_one_that_downloads(car):
    car.begin_download(image=IMAGE[::-1])
    car.roll_out("3")
    car.await_state("accepted", version="3")
    car.site.downloads.downlink.set()
    car.assert_installed_once("3")
    assert car.command()["state"] == "superseded"


def test_the_guard_sees_the_readings_that_were_stored_during_the_download(car):
    with contextlib.closing(MobileLink(car.broker.port)) as link:
        car.begin_download(port=link.port, guard=STOPPED)
        link.rate = 2 * SLOW
        for _ in range(10):
            car.take(json.dumps({"text": "x" * 5000}))
        car.take('{"speed": 80}')
        car.site.downloads.downlink.set()
        car.await_log("waits to install: the guard does not hold: speed")
        assert (car.command()["state"], car.runs()) == ("accepted", [])
        car.kill()
    car.hold_version()
    car.restart()
    car.await_log("connected")
    report(car.broker, car.name, speed=0)
    car.write("go", "")
    car.assert_installed_once()
    assert "downloads" not in car.log()


def test_a_permission_that_has_stalled_in_the_link_starts_no_installation(car):
    with contextlib.closing(MobileLink(car.broker.port)) as link:
        car.begin_download(port=link.port)
        car.hold_version(from_call=2)  # The calls precede the hash, and the request to install.
        car.site.downloads.downlink.set()
        wait_until(car.is_held, WAIT, "the verified file")
        # The agent asks only once it has the PUBACKs of its replies, so the downlink stalls later.
        car.unlock()
        link.uplink.clear()
        car.write("go", "")
        unanswered = "does not answer the request to install"
        car.await_log(unanswered)
        link.downlink.clear()
        link.uplink.set()
        car.await_state("running")
        car.control("pause")
        before = car.log().count(unanswered)
        wait_until(lambda: car.log().count(unanswered) > before, WAIT, "the request's timeout")
        link.downlink.set()
        car.await_log("waits to install: the rollout is paused")
        assert car.runs() == []


def test_an_installation_that_outlives_the_agent_is_not_repeated(car):
    car.set_installer(AWAIT_GO, INSTALL)
    car.restart()
    car.roll_out()
    wait_until(car.runs, WAIT, "the installation")
    car.restart()
    car.unlock()
    assert car.command()["state"] == "running" and car.files()
    car.write("go", "")
    car.assert_installed_once()


def test_a_power_cut_during_the_installation_fails_the_update(car):
    car.set_installer(AWAIT_GO)
    car.restart()
    car.roll_out()
    wait_until(car.runs, WAIT, "the installation")
    car.reboot("1")
    car.assert_failed("1 runs after an interrupted installation", runs=1)


@pytest.mark.parametrize("booted", ["2", "1"], ids=["new version", "fallback"])
def test_the_version_after_the_reboot_decides(car, booted):
    car.set_installer(INSTALL, "exit 10")
    car.restart()
    car.roll_out()
    car.await_log("waits for the reboot")
    car.restart()  # This is no reboot, although the version program prints the new version.
    car.unlock()
    assert car.command()["state"] == "running"
    car.reboot(booted)
    if booted == "2":
        car.assert_installed_once()
    else:
        car.assert_failed("1 runs after the reboot, instead of 2", runs=1)
    assert car.reported_versions()[-1] == booted


def test_a_result_survives_kills_before_and_after_its_reply_is_queued(car):
    car.set_installer(AWAIT_GO, INSTALL)
    with contextlib.closing(MobileLink(car.broker.port)) as link:
        car.restart(link.port)
        car.roll_out()
        wait_until(car.runs, WAIT, "the installation")
        link.uplink.clear()
        car.write("go", "")
        car.await_log("has succeeded")
        car.kill()
        link.cut()
    assert car.command()["state"] == "running"
    (car.directory / "go").unlink()
    # The third call is for the reading that follows the reply's PUBACK. A call by the killed agent
    # can still be starting, and must not count.
    car.hold_version(from_call=3, program="counted")
    car.restart(firmware_version="counted")
    car.assert_installed_once()
    wait_until(car.is_held, WAIT, "the third call")
    car.kill()
    car.write("go", "")
    before = len(car.reported_versions())
    car.restart()
    wait_until(lambda: len(car.reported_versions()) == before + 2, WAIT, "two more readings")
    car.assert_installed_once()


# SWUpdate passes the image to its installer thread through a socket, and then asks for the state.
# If all of it fits into the socket's buffer, that thread may not have begun, and SWUpdate exits
# with 1 although the installation succeeds. No real system image is so small.
SYSTEM = IMAGE * 10


def make_swu(directory, target, signer):
    """Returns a signed image of SWUpdate, which writes the file `target` and nothing else."""
    directory.mkdir()
    (directory / "system").write_bytes(SYSTEM)
    digest = hashlib.sha256(SYSTEM).hexdigest()
    (directory / "sw-description").write_text(
        'software = { version = "2"; hardware-compatibility = ["1"]; files = ('
        f'{{ filename = "system"; path = "{target}"; sha256 = "{digest}"; }}); }};\n'
    )
    openssl("cms", "-sign", "-binary", "-nosmimecap", "-outform", "DER", "-signer", signer,
            "-in", directory / "sw-description", "-out", directory / "sw-description.sig")
    names = b"sw-description\nsw-description.sig\nsystem\n"
    return subprocess.check_output(["cpio", "-o", "-H", "crc"], input=names, cwd=directory)


def make_signer(path):
    """The file has the key and the certificate."""
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
            "-addext", "keyUsage=digitalSignature", "-addext", "extendedKeyUsage=emailProtection",
            "-subj", f"/CN={path.stem}", "-keyout", path, "-out", path)
    return path


@pytest.fixture
def example(car, program):
    """Installs the packaged example in the car's directory, and returns the example's folder."""
    folder = car.directory / "swupdate"
    shutil.copytree(program.parents[1] / "share/doc/naru-agent/examples/swupdate", folder)
    for file in folder.iterdir():
        text = re.sub("/(etc|run)/naru-agent|/etc|/run", str(car.directory), file.read_text())
        file.write_text(text.replace("take_seconds=10", "take_seconds=60"))
    for name in "naru-swupdate", "tmp":
        (car.directory / name).mkdir()
    car.write("sw-versions", f"{car.name} 1\nmodem 7\n")
    car.settings = {f"firmware_{name}": str(folder / name) for name in ("install", "version")}
    car.prefix = ["setpriv", "--no-new-privs"]
    if os.geteuid() == 0:
        shutil.chown(car.directory, "nobody")
        car.prefix += ["--reuid=nobody", "--regid=nogroup", "--clear-groups"]
    return folder


def run_service(car, example):
    """Plays the part of systemd, up to the reboot. Returns True if a reboot would follow."""
    request = re.search("PathExists=(.*)", (example / "naru-swupdate.path").read_text())[1]
    wait_until(lambda: os.path.exists(request), WAIT, "the request")
    line = re.search("ExecStart=(.*)", (example / "naru-swupdate.service").read_text())[1]
    no_bootloader = ["-H", "car:1", "-M", "-m"]
    environment = {"PATH": os.environ["PATH"], "TMPDIR": str(car.directory / "tmp")}
    done = subprocess.run([*shlex.split(line), *no_bootloader], env=environment, check=False)
    return done.returncode == 0


def test_the_units_of_the_example_are_valid(example):
    words = ["systemd-analyze", "verify", *example.glob("naru-swupdate.*")]
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    assert (done.returncode, "naru-swupdate" in done.stderr) == (0, False), done.stderr


def test_swupdate_installs_only_a_signed_image_for_an_agent_without_root(car, example, tmp_path):
    partition = car.directory / "naru-swupdate/partition"  # Only the service can write it.
    signer, stranger = make_signer(example / "signer.pem"), make_signer(tmp_path / "other.pem")
    car.restart()
    car.roll_out("3", make_swu(tmp_path / "3", partition, stranger))
    assert not run_service(car, example)
    state, result = car.outcome("3")
    assert (state, result["version"], partition.exists()) == ("failed", "1", False)
    # SWUpdate prints this before it closes the image's socket. It can exit before later lines.
    assert "Authentication of all signatures failed" in result["output"]

    car.roll_out("2", make_swu(tmp_path / "2", partition, signer))
    assert run_service(car, example)
    car.await_log("waits for the reboot")
    assert partition.read_bytes() == SYSTEM
    car.write("sw-versions", f"{car.name} 2\nmodem 7\n")
    car.reboot("2")
    assert car.outcome() == ("succeeded", {"version": "2"})
    assert car.files() == []
