"""A command from a Kafka source keeps the digits of its numbers, and has a stable id."""
from raw_mqtt import V5, keep

PAYLOAD = '"payload":[123456789012345678901234567890,1.50,1e999]'


def test_a_command_from_kafka_keeps_its_digits(kafka, start_broker, join, unique):
    topic = kafka.create_topic(unique("numbers"), 1)
    broker = start_broker("", f"source kafka numbers\nbrokers {kafka.address}\nfrom {topic}\n"
                              f"group {topic}\ncommands true\n")
    car = join(broker, V5, "car1", **keep(V5))
    car.subscribe("vehicles/car1/commands/+", 1)
    kafka.write(topic, [("car1", f'{{"name":"set","expires_s":600,{PAYLOAD}}}')])
    assert PAYLOAD in car.take(60).payload.decode()


def test_a_null_id_is_the_records_id(kafka, start_broker, join, unique) -> None:
    topic = kafka.create_topic(unique("ids"), 1)
    broker = start_broker("", f"source kafka ids\nbrokers {kafka.address}\nfrom {topic}\n"
                              f"group {topic}\ncommands true\n")
    car = join(broker, V5, "car1", **keep(V5))
    car.subscribe("vehicles/car1/commands/+", 1)
    kafka.write(topic, [("car1", '{"id":null,"name":"unlock","expires_s":600}')])
    assert topic in car.take(60).topic
