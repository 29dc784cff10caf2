"""connection_messages: a line of the log for each client that comes and each that goes."""
from narud_server import wait_until
from raw_mqtt import V5, V311


def lines_of(broker, event):
    return [line.split(event, 1)[1].split() for line in broker.log().splitlines()
            if f" {event} " in line]


def await_lines(broker, event, count):
    return wait_until(lambda: len(lines_of(broker, event)) >= count and lines_of(broker, event),
                      what=f"{count} lines {event}")


def test_a_connection_has_a_line(start_broker, join):
    broker = start_broker("connection_messages true")
    join(broker, V311, "car1", clean=False, keep_alive=30)
    lines = await_lines(broker, "client_connected", 1)
    assert "client=car1" in lines[0]
    assert "protocol=3.1.1" in lines[0]
    assert "clean=false" in lines[0]
    assert "keep_alive=30" in lines[0]
    assert "session_expiry=never" in lines[0]
    assert any(word.startswith("address=127.0.0.1:") for word in lines[0])


def test_ends_have_their_reasons(start_broker, join):
    broker = start_broker("connection_messages true")
    polite = join(broker, V5, "polite", username="alice")
    line = await_lines(broker, "client_connected", 1)[0]
    assert "user=alice" in line and "session_expiry=0" in line and "protocol=5.0" in line
    polite.disconnect()
    assert await_lines(broker, "client_disconnected", 1)[0] == [
        "client=polite", "reason=normal_disconnection"]
    join(broker, V311, "lost").close()
    assert await_lines(broker, "client_disconnected", 2)[1] == [
        "client=lost", "reason=connection_lost"]
    first = join(broker, V5, "twice")
    join(broker, V5, "twice")
    first.expect_refusal(0x8E)
    assert await_lines(broker, "client_disconnected", 3)[2] == [
        "client=twice", "reason=session_taken_over"]
    broker.terminate()
    assert lines_of(broker, "client_disconnected")[3] == [
        "client=twice", "reason=server_shutting_down"]


def test_silent_unless_asked_for_and_reloadable(start_broker, join):
    broker = start_broker("# connection_messages true")
    quiet = join(broker, V5, "quiet")
    text = broker.config_file.read_text()
    broker.config_file.write_text(text.replace("# connection", "connection"))
    assert broker.api("POST", "/v1/config/reload") == (200, {"problems": []})
    join(broker, V5, "told")
    assert "client=told" in await_lines(broker, "client_connected", 1)[0]
    quiet.disconnect()
    assert "client=quiet" in await_lines(broker, "client_disconnected", 1)[0]
    assert len(lines_of(broker, "client_connected")) == 1


def test_a_message_has_no_line(start_broker, join):
    broker = start_broker("")
    client = join(broker, V5, "car1")
    client.subscribe("t", 1)
    client.publish("t", b"x", 1)
    before = broker.log()
    for _ in range(200):
        client.publish("t", b"x", 1)
        client.take()
    assert broker.log() == before
