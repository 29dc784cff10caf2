"""With the strategy by_publisher, a pool of workers sees each car's messages in order."""
import collections
import contextlib
import time

import pytest

from cluster_actions import groups_on, names_on
from narud_network import Lan
from narud_server import wait_until
from raw_mqtt import V5, Kind, Missing, keep
from replicated_cluster import ReplicatedCluster, await_settled, await_leaders

BROKER_SETTINGS = "shards 2\nshared_subscription_strategy by_publisher"


class Pool:
    """Publishes numbered messages, and records them in the order of their acknowledgement."""

    def __init__(self, topic, cars):
        self.topic, self.cars, self.sent = topic, cars, 0
        self.numbers = collections.defaultdict(list)
        self.workers_of = collections.defaultdict(set)

    def send(self, count, qos=1):
        for number in range(self.sent, self.sent + count):
            for car in self.cars:
                payload = f"{car.client_id} {number}".encode()
                if qos == 1:
                    car.publish_unanswered(self.topic, payload)
                else:
                    car.publish(self.topic, payload, qos)
        self.sent += count

    def await_acks(self, count):
        for car in self.cars * count:
            car.await_kind(Kind.PUBACK)

    def publish(self, count, qos=1):
        self.send(count, qos)
        if qos == 1:
            self.await_acks(count)

    def poll(self, worker, limit=50):
        with contextlib.suppress(Missing):
            for _ in range(limit):
                car, number = worker.take(0.002).payload.decode().split()
                self.numbers[car].append(int(number))
                self.workers_of[car].add(worker)

    def work(self, workers, cars=None, allows_duplicates=False):
        cars = cars or [car.client_id for car in self.cars]
        deadline = time.monotonic() + 60
        while any(len(set(self.numbers[car])) < self.sent for car in cars):
            assert time.monotonic() < deadline, self.numbers
            for worker in workers:
                self.poll(worker)
        for car in cars:
            numbers = dict.fromkeys(self.numbers[car]) if allows_duplicates else self.numbers[car]
            assert list(numbers) == list(range(self.sent))

    def cars_of(self, worker):
        return [car for car, workers in self.workers_of.items() if worker in workers]


@pytest.fixture
def pool(broker, join, unique):
    return Pool(unique(), [join(broker) for _ in range(24)])


@pytest.fixture
def workers(broker, join, pool):
    """A clean and a persistent session."""
    clients = [join(broker), join(broker, **keep(V5))]
    for client in clients:
        client.subscribe(f"$share/g/{pool.topic}", 2)
    return clients


@pytest.mark.parametrize("published, subscribed", [(0, 1), (1, 0), (1, 1), (2, 2)])
def test_each_car_stays_on_one_worker(pool, workers, published, subscribed):
    for worker in workers:
        worker.subscribe(f"$share/g/{pool.topic}", subscribed)
    pool.cars.pop()  # With an even number, round robin would pass too.
    pool.publish(4, published)
    pool.work(workers)
    assert all(len(each) == 1 for each in pool.workers_of.values())
    assert all(pool.cars_of(worker) for worker in workers)


@pytest.mark.parametrize("index", [0, 1], ids=["clean", "persistent"])
def test_a_stuck_worker_delays_only_its_cars_and_they_move_in_order(pool, workers, index):
    stuck, other = workers[index], workers[1 - index]
    pool.publish(1)
    pool.work(workers)
    stuck.ping()
    for _ in range(3):
        pool.publish(10)
    pool.work([other], pool.cars_of(other))
    assert all(pool.numbers[car] == [0] for car in pool.cars_of(stuck))
    stuck.close()
    pool.work([other])


def test_cars_move_to_a_new_worker_in_order(broker, join, pool, workers):
    first, late = workers
    late.disconnect()
    wait_until(lambda: broker.is_disconnected(late.client_id), what="the disconnect")
    pool.publish(10)
    late = join(broker, V5, late.client_id, **keep(V5))
    pool.publish(10)
    pool.work([late, first])
    assert pool.cars_of(late)


def test_order_survives_session_takeovers_under_load(broker, join, pool, workers):
    for _ in range(15):
        pool.send(4)
        pool.poll(workers[0])
        pool.poll(workers[1], 10)
        workers[1] = join(broker, V5, workers[1].client_id, **keep(V5))
        pool.await_acks(4)
    pool.work(workers, allows_duplicates=True)


def test_a_message_in_flight_during_a_takeover_does_not_overtake(servers, join):
    """The group dispatches message 1 before the takeover, and it arrives after the takeover."""
    with contextlib.closing(Lan(2, is_replicated=False)) as lan:
        servers.extend(lan.nodes)
        for node in lan.nodes:
            node.settings += f"\n{BROKER_SETTINGS}"
        leader, other = lan.start().nodes
        [group], [name] = groups_on(leader, "t"), names_on(other, "worker")
        worker = join(other, V5, name, **keep(V5))
        worker.subscribe(group, 1)
        pool = Pool("t", [join(leader, V5, names_on(leader, "car")[0])])
        pool.publish(1)
        worker.await_kind(Kind.PUBLISH)  # Without a PUBACK, so the takeover requeues it.
        lan.network.deafen(other.number, leader.number)
        pool.publish(1)
        worker = join(other, V5, name, **keep(V5))
        lan.network.heal()
        pool.work([worker])


@pytest.mark.long
def test_a_long_backlog_is_in_order_after_a_crash(start_broker, join):
    broker = start_broker(BROKER_SETTINGS)
    for name in "abc":
        join(broker, V5, name, **keep(V5)).subscribe("$share/g/t", 1)
    pool = Pool("t", [join(broker) for _ in range(20)])
    for _ in range(40):
        pool.publish(10)
    broker.crash_and_restart()
    pool.work([join(broker, V5, name, **keep(V5)) for name in "abc"])


@pytest.mark.long
def test_cars_leave_a_worker_that_went_offline_with_a_qos2_message(broker, join, pool):
    gone, other = join(broker, **keep(V5, receive_maximum=1)), join(broker)
    gone.subscribe(f"$share/g/{pool.topic}", 2)
    pool.publish(2, 2)
    car, number = gone.await_kind(Kind.PUBLISH).payload.decode().split()
    pool.numbers[car].append(int(number))
    gone.close()
    other.subscribe(f"$share/g/{pool.topic}", 2)
    pool.work([other])


@pytest.mark.long
@pytest.mark.parametrize("qos", [1, 2])
def test_cars_keep_their_worker_and_order_across_a_failover(found, join, qos):
    cluster = ReplicatedCluster(3, BROKER_SETTINGS)
    found(cluster)
    await_settled(cluster.nodes)
    leader, *others = cluster.nodes
    [group] = groups_on(leader, "t")
    workers = [join(node, V5, names_on(node, stem)[0], **options) for node in others
               for stem, options in (("clean", {}), ("persistent", keep(V5)))]
    for worker in workers:
        worker.subscribe(group, qos)
    pool = Pool("t", [join(node, V5, name) for node in others for name in names_on(node, "car", 9)])
    pool.publish(2, 0)
    pool.work(workers)
    pool.publish(10, qos)
    leader.kill9()
    await_leaders(others)
    pool.publish(5, qos)
    pool.work(workers)
    assert all(len(each) == 1 for each in pool.workers_of.values())
