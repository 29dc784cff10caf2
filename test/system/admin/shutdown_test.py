"""Work that arrives while narud stops. Under ASan, a use of a destroyed part fails these tests."""
import signal

import pytest

from narud_server import STOP_SECONDS, let_pass, wait_until
from stopped_thread import Stopped, find_thread

pytestmark = [pytest.mark.core, pytest.mark.threads]


def test_a_read_that_arrives_after_the_reader_thread_has_ended_is_dropped(start_broker):
    broker = start_broker("sys_interval 1")
    wait_until(lambda: find_thread(broker.process, "naru-reader"), what="the reader thread")
    # The stop waits for this thread, as for a long backup, and the shards keep running.
    with Stopped(broker.process, "naru-backup"):
        broker.expected_to_run = False
        broker.send_signal(signal.SIGTERM)
        wait_until(lambda: not find_thread(broker.process, "naru-reader"), STOP_SECONDS,
                   "the end of the reader thread")
        let_pass(2)  # The next update of $SYS reads the store's figures.
    assert broker.process.wait(STOP_SECONDS) == 0, broker.log()
