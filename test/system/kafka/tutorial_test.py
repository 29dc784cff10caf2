"""The commands of deploy/guide/tutorial.md and backup.md work, on three loopback addresses.

tutorial_machines.sh replaces SSH, apt and systemd. Step 1 builds, and is not run here. Each other
step must print what its page shows.
"""

import os
import pathlib
import pwd
import re
import shlex
import shutil
import tempfile

import pytest
from guide_steps import COLUMN_WIDTHS, OPEN_COMMAND_STATES, check_output, run_steps, step_blocks
from narud_server import ROOT, naru_binary, narud_binary
from ports import free_port

GUIDE = ROOT / "deploy" / "guide"
TUTORIAL = (GUIDE / "tutorial.md").read_text()
BACKUP = (GUIDE / "backup.md").read_text().replace("monday", "tuesday")  # Step 8 has used monday.
MACHINES = pathlib.Path(__file__).resolve().with_name("tutorial_machines.sh")
PATIENCE_SECONDS = 150
# What depends on the run, or on the load of the machine.
VARYING = {
    **COLUMN_WIDTHS,
    **OPEN_COMMAND_STATES,
    r"\b[0-9a-f]{64}\b": "CERTIFICATE_ID",
    r"(?m)^\d+ 127\.0\.0\.\d:\d+ .*": "NODE",  # Leaders are still moving.
    r"(?m)(^node-127\.0\.0\.\d \d+ % .*\n?)+": "LOAD\n",  # A peer may not have reported yet.
    r"(?m)^(main telemetry) .*": r"\1 PROGRESS",
    r"(?m)^(files|bytes|version) \d+$": r"\1 COUNT",
    r"@\[[\d.]+\]": "@[UNIX_SECONDS]",
    r"(?m)^directory \S*/backup/": "directory /backup/",
    # kcat's notices, and naru's errors while a loop waits. The wording of a TLS error varies too.
    r"(?m)^(%|naru: (?!set device_ca|the broker refused the message)).*\n": "",
}


def block_list(page, heading, language="sh"):
    section = page.split(f"\n## {heading}")[1].split("\n## ")[0]
    return re.findall(rf"```{language}\n(.*?)```", section, re.DOTALL)


def blocks(page, heading, language="sh"):
    return "".join(block_list(page, heading, language))


class Site:
    """The workstation as step 1 leaves it, and three empty machines."""

    def __init__(self, directory, kafka):
        self.directory = pathlib.Path(directory)
        self.workstation = self.directory / "fleet"
        self.changes = {port: str(free_port()) for port in ("8883", "8443", "9091")}
        topic = f"tutorial-{self.changes['8883']}"
        kafka.create_topic(topic)
        self.changes |= {
            "10.0.0.": "127.0.0.",
            "broker.example": "localhost",
            "kafka.example:9092": kafka.address,
            "topic telemetry": f"topic {topic}",
            "-t telemetry": f"-t {topic}",
        }
        for name in (".", "fleet", "127.0.0.1", "127.0.0.2", "127.0.0.3"):
            (self.directory / name).mkdir(exist_ok=True)
            (self.directory / name).chmod(0o755)
        # Copies, because the service's user may have no access to the build.
        shutil.copy(naru_binary(), self.directory / "naru")
        shutil.copy(narud_binary(), self.directory / "narud")
        shutil.copy(ROOT / "deploy/monitoring/alerts.yml", self.workstation)
        (self.workstation / "naru_0.deb").touch()
        (self.workstation / "fleet.conf").write_text(self.adapt(blocks(TUTORIAL, "3.", "conf")))

    def adapt(self, text):
        pattern = "|".join(map(re.escape, self.changes))
        return re.sub(pattern, lambda match: self.changes[match[0]], text)

    def environment(self):
        user = pwd.getpwuid(os.getuid()) if os.getuid() else pwd.getpwnam("nobody")
        return {
            "PATH": f"{self.directory}:{os.environ['PATH']}",
            "SITE": str(self.directory),
            "DEPLOY": str(ROOT / "deploy"),
            "SERVICE_USER": user.pw_name,
            "SERVICE_GROUP": str(user.pw_gid),
            "PEER_PORT": str(free_port()),
        }

    def follow(self, steps, afterwards=""):
        """Runs the steps in one shell, and checks their output. Returns that of `afterwards`."""
        scripts = {number: step_blocks(TUTORIAL, number, "sh") for number in steps}
        scripts = {"machines": f"source {shlex.quote(str(MACHINES))}"} | {
            name: self.adapt(script) for name, script in (scripts | {"last": afterwards}).items()
        }
        try:
            printed = run_steps(scripts, self.workstation, self.environment(), PATIENCE_SECONDS)
        finally:
            for log in sorted(self.directory.glob("*/*.log")):
                print(f"--- {log}\n{log.read_text()[-2000:]}")
        for number in steps:
            shown = self.adapt(step_blocks(TUTORIAL, number, "text"))
            check_output(printed[number], shown, VARYING)
        return printed["last"]


@pytest.fixture
def site(kafka):
    # A short path, for the Unix sockets. Killed nodes may still be writing at the cleanup.
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
        yield Site(directory, kafka)


@pytest.mark.smoke
def test_a_car_reports_to_kafka_and_is_unlocked_and_the_cluster_is_restored(site):
    empty = shlex.quote(block_list(BACKUP, "Restoring a site")[1])
    restore = shlex.quote(block_list(BACKUP, "Restoring a backup by hand")[1])
    release = shlex.quote(blocks(BACKUP, "After a restore"))
    output = site.follow(
        [2, 3, 4, 5, 6, 8],
        f"""naru cmd send car-0002 lock --id pending --expires 1h
        ssh root@10.0.0.1 {shlex.quote(block_list(BACKUP, "Backups by hand")[1])}
        for node in $nodes; do ssh root@$node {empty}; done
        ssh root@10.0.0.1 {restore}
        for node in 10.0.0.2 10.0.0.3; do ssh root@$node systemctl start naru; done
        until ssh root@10.0.0.1 naru --json nodes | grep '"settled": *true'; do sleep 1; done
        ssh root@10.0.0.1 {release}
        until naru status | grep 'health.*green'; do sleep 1; done
        naru cmd list car-0001""",
    )
    assert len(list(site.workstation.glob("monday/node-*"))) == 3
    assert "sink kafka" in (site.workstation / "fleet.conf").read_text()
    assert "retention" in (site.workstation / "naru.conf").read_text()
    assert re.search(r"settled.*pending.*green.*rental-1", output, re.DOTALL)


def test_all_steps_and_a_restore_of_one_node(site):
    steps = [int(number) for number in re.findall(r"^## (\d+)\.", TUTORIAL, re.MULTILINE)]
    restore = block_list(BACKUP, "Restoring a site")[1]  # Empties the data directory.
    restore += block_list(BACKUP, "Restoring a backup by hand")[0]
    output = site.follow(
        steps[1:],
        f"""ssh root@10.0.0.1 {shlex.quote(block_list(BACKUP, "Backups by hand")[0])}
        naru ca issue car-0002 --template car
        ssh root@10.0.0.1 {shlex.quote(restore)}
        until naru status | grep 'health.*green'; do sleep 1; done
        ssh root@10.0.0.2 systemctl stop naru
        ssh root@10.0.0.2 {shlex.quote(blocks(BACKUP, "Disk snapshots"))}
        ssh root@10.0.0.2 systemctl start naru
        until naru status | grep 'health.*green'; do sleep 1; done
        naru cmd show car-0001 drill
        naru ca list""",
    )
    assert output.split("green")[-1].count("car-0002") == 1, "issued after the backup"
    assert "succeeded" in output
    assert "revoked" in output
    assert not (site.directory / "127.0.0.2/var/lib/naru/rolled_back").exists(), "the start took it"
