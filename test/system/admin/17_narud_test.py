"""narud itself: its options, its configuration, and the ends it may come to."""
import os
import pathlib
import signal
import socket
import subprocess
import tempfile

import pytest

from raw_mqtt import V5, Client
from narud_server import narud_binary, wait_until


def narud(*arguments, code=0):
    done = subprocess.run([narud_binary(), *map(str, arguments)], stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=60, check=False)
    assert done.returncode == code, done
    return done.stdout


def test_help_and_version():
    assert "--port-file" in narud("--help")
    assert "narud" in narud("--version")


@pytest.mark.parametrize("option", ["-c", "--data", "--listen", "--port-file", "--api-socket"])
def test_an_empty_argument_is_refused(option, tmp_path):
    """As a script says it whose variable is unset; an empty -c was a broker without a file."""
    said = narud("--data", tmp_path / "data", "--listen", "auto", option, "", code=2) \
        if option != "--data" else narud("--listen", "auto", option, "", code=2)
    assert "must not be empty" in said or "'' is not a valid [ADDRESS:]PORT" in said


def test_wrong_arguments_are_told_before_anything_is_done(tmp_path):
    data = "--data", tmp_path / "data"
    for text in "nowhere", "99999", "auto ::1", "1883\nallow_anonymous true":
        said = narud(*data, "--listen", text, code=2)
        assert text.split()[0] in said and "no client can connect" not in said
    assert "--api-socket: error: " in narud(*data, "--api-socket", "x" * 108, code=2)
    assert list(tmp_path.iterdir()) == []


def config(tmp_path, text):
    file = tmp_path / "narud.conf"
    file.write_text(text)
    return file


def test_check_accepts_a_good_configuration(tmp_path):
    narud("--check", "-c", config(tmp_path, "listener 1883 127.0.0.1\nallow_anonymous true\n"))


def test_check_names_all_errors_with_their_lines(tmp_path):
    text = "listener 1883 127.0.0.1\nnonsense 1\nmax_inflight_messages many\nrule r\nto nowhere\n"
    said = narud("--check", "-c", config(tmp_path, text), code=2)
    for expected in "2", "nonsense", "3", "max_inflight_messages", "nowhere":
        assert expected in said


def test_check_reads_the_files_though_a_line_is_wrong(tmp_path):
    rights = tmp_path / "acl"
    rights.write_text("topic read a\ntopick b\n")
    file = config(tmp_path, f"nonsense 1\npassword_file /no/passwd\nacl_file {rights}\n"
                            "listener 8883\ncertfile /no/crt\nkeyfile /no/key\n"
                            "listener 8884\ncertfile /no/crt\n"
                            "connection up\naddress a\ntopic # out\nbridge_cafile /no/ca\n"
                            "connection lost\ntopic # out\nbridge_cafile /no/ca\n")
    said = narud("--check", "-c", file, code=2)
    places = [line.split(": error: ")[0] for line in said.splitlines() if ": error: " in line]
    # What does not fit together is told once, and not a second time for what follows from it.
    assert sorted(places) == sorted(f"{file}:{n}" for n in (1, 2, 5, 6, 8, 12, 13))
    assert f"{rights}:2: " in said
    assert narud("-c", file, "--data", tmp_path / "data", code=2) == said
    narud("--check", "-c", file, "--listen", "nowhere", code=2).index("'nowhere'")


@pytest.mark.parametrize("line", ["plugin /x.so", "tls_engine x", "plugin_opt_a b"])
def test_a_protective_option_we_lack_refuses_the_start(tmp_path, line):
    said = narud("-c", config(tmp_path, f"{line}\nlistener auto 127.0.0.1\n"), "--data",
                 tmp_path, code=2)
    assert line.split()[0] in said


def test_the_process_id_stands_in_its_file_while_it_runs(start_broker, tmp_path):
    path = tmp_path / "narud.pid"
    broker = start_broker(f"pid_file {path}", sections="")
    wait_until(lambda: path.exists() and path.read_text().endswith("\n"), what="the pid file")
    assert int(path.read_text()) == broker.process.pid
    assert broker.terminate() == 0
    assert not path.exists()


def test_a_pid_file_that_cannot_be_written_ends_the_start_with_its_line(tmp_path):
    text = f"listener auto 127.0.0.1\nallow_anonymous true\npid_file {tmp_path}/none/narud.pid\n"
    said = narud("-c", config(tmp_path, text), "--data", tmp_path / "data", code=1)
    assert (f"{tmp_path}/narud.conf:3: error: pid_file {tmp_path}/none/narud.pid: "
            "No such file or directory; ") in said


def test_the_control_socket_follows_the_data_directory(tmp_path):
    text = f"persistence_location {tmp_path}/old/\n"
    said = narud("--dump", "-c", config(tmp_path, text), "--data", tmp_path / "new")
    assert f"persistence_location {tmp_path}/new\n" in said
    assert f"api_socket {tmp_path}/new/naru.sock\n" in said


def test_the_log_file_has_each_line_at_once(start_broker, tmp_path):
    """Also where the last that happened was no warning."""
    log = tmp_path / "narud.log"
    start_broker(f"log_dest file {log}", sections="")
    wait_until(lambda: log.exists() and " started version=" in log.read_text(), what="the line")


def test_signals_of_mosquitto_do_no_harm(own_broker):
    """SIGUSR1 has it write its database, SIGUSR2 print its subscriptions."""
    for number in signal.SIGUSR1, signal.SIGUSR2:
        own_broker.send_signal(number)
    own_broker.check_alive()


def test_options_of_mosquitto_are_known(tmp_path):
    said = narud("-d", "-c", config(tmp_path, "listener 1883 127.0.0.1\n"), code=2)
    assert "narud always runs in the foreground" in said
    said = narud("-v", "-p", "auto", "--dump", "-c", config(tmp_path, "listener 1 127.0.0.1\n"))
    assert "log_type all" in said and "listener auto 127.0.0.1" in said


def test_a_data_directory_has_one_narud(own_broker):
    narud("--data", own_broker.data, "--listen", "auto", code=1)
    Client(own_broker.port, V5).connect("")


def test_a_port_in_use_is_said_and_not_shared(tmp_path):
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        port = taken.getsockname()[1]
        assert str(port) in narud("--data", tmp_path, "--listen", port, code=1)


def test_two_naruds_do_not_share_a_port(own_broker, tmp_path):
    narud("--data", tmp_path, "--listen", own_broker.port, code=1)


def test_a_configuration_of_mosquitto_works(start_broker, join, version):
    broker = start_broker("# as Debian ships it\npersistence true\nlog_dest stderr\n"
                          "allow_anonymous true\nautosave_interval 60\nlistener auto 127.0.0.1\n",
                          sections="")
    client = join(broker, version)
    client.subscribe("a", 1)
    client.publish("a", b"x", 1)
    assert client.take().payload == b"x"


# ------------------------------------------------------- what a start would write

UNPRIVILEGED = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "--"]


def check_as(prefix, *arguments, code=0):
    """narud --check under another user, where this one may do everything."""
    done = subprocess.run([*prefix, narud_binary(), "--check", *map(str, arguments)], text=True,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, timeout=60, check=False)
    assert done.returncode == code, done
    return done.stdout


def everything_in(directory):
    return sorted((str(each), each.stat().st_mtime_ns) for each in directory.rglob("*"))


def test_check_names_what_a_start_could_not_write(tmp_path):
    (tmp_path / "file").write_text("")
    (tmp_path / "directory").mkdir()
    file = config(tmp_path, "listener auto 127.0.0.1\nallow_anonymous true\n"
                            f"log_dest file {tmp_path}/directory\npid_file {tmp_path}/none/pid\n"
                            f"port_file {tmp_path}/directory\n"
                            f"persistence_location {tmp_path}/file/data\n")
    before = everything_in(tmp_path)
    said = check_as([], "-c", file, code=2)
    assert said.splitlines() == [
        f"{file}:3: error: log_dest file {tmp_path}/directory: the path is a directory; "
        "specify a file",
        f"{file}:4: error: pid_file {tmp_path}/none/pid: there is no directory {tmp_path}/none; "
        "create it, or choose another path",
        f"{file}:5: error: port_file {tmp_path}/directory: the path is a directory; specify a file",
        f"{file}:6: error: persistence_location {tmp_path}/file/data: {tmp_path}/file/data: Not a "
        "directory; choose another path"]
    assert everything_in(tmp_path) == before
    said = check_as([], "-c", file, "--data", tmp_path / "file", "--port-file", "/no/ports", code=2)
    assert f"--data: error: persistence_location {tmp_path}/file: " in said
    assert "--port-file: error: port_file /no/ports: there is no directory /no; " in said


def test_a_directory_that_a_service_makes_may_be_missing(tmp_path):
    file = config(tmp_path, "listener auto 127.0.0.1\nallow_anonymous true\n"
                            f"persistence_location {tmp_path}/data\npid_file /run/no-such/pid\n")
    said = check_as([], "-c", file)
    assert said.startswith(f"{file}:4: notice: pid_file /run/no-such/pid: there is no directory ")


def test_check_makes_nothing(tmp_path):
    file = config(tmp_path, "listener auto 127.0.0.1\nallow_anonymous true\n"
                            f"log_dest file {tmp_path}/a/b/log\npid_file {tmp_path}/pid\n"
                            f"persistence_location {tmp_path}/c/d/\nmax_packet_size 2M\n")
    before = everything_in(tmp_path)
    assert check_as([], "-c", file) == "the configuration is valid\n"
    assert everything_in(tmp_path) == before


@pytest.mark.skipif(os.geteuid() != 0, reason="cannot become another user")
def test_check_names_what_this_user_may_not_write(tmp_path):
    """And the line that counts, where one of include_dir comes behind it."""
    with tempfile.TemporaryDirectory() as name:  # Where other users may come.
        root = pathlib.Path(name)
        root.chmod(0o755)
        (root / "conf.d").mkdir()
        (root / "data" / "store").mkdir(parents=True)
        (root / "data").chmod(0o777)
        (root / "log").write_text("")
        file = config(root, "listener auto 127.0.0.1\nallow_anonymous true\nlog_dest file /tmp/x\n"
                            f"persistence_location {root}/data\ninclude_dir {root}/conf.d\n"
                            f"pid_file {root}/pid\n")
        own = root / "conf.d" / "own.conf"
        own.write_text(f"\nlog_dest file {root}/log\nlog_dest stderr\n")
        said = check_as(UNPRIVILEGED, "-c", file, code=2)
        may_not = "user nobody cannot write to "
        then = "; grant write permission, or choose another path"
        assert said.splitlines() == [
            f"{own}:2: error: log_dest file {root}/log: {may_not}{root}/log{then}",
            f"{file}:6: error: pid_file {root}/pid: {may_not}{root}{then}",
            f"{file}:4: error: persistence_location {root}/data: {may_not}{root}/data/store{then}"]


def test_a_log_that_cannot_be_opened_ends_the_start_with_its_line(tmp_path):
    text = f"listener auto 127.0.0.1\nlog_dest file {tmp_path}\nlog_dest stderr\n"
    said = narud("-c", config(tmp_path, text), "--data", tmp_path / "data", code=2)
    assert f"narud: {tmp_path}/narud.conf:2: error: cannot open the log file {tmp_path}: " in said
