#!/usr/bin/env python3
"""A car written with the AWS IoT Device SDK. It reports its state, follows deltas and runs jobs."""

import argparse
import queue
from typing import Any

from awscrt import mqtt_request_response  # type: ignore[import-not-found]
from awsiot import (  # type: ignore[import-not-found]
    ServiceStreamOptions,
    iotjobs,
    iotshadow,
    mqtt5_client_builder,
)


class Car:
    def __init__(self, name: str, mqtt: Any) -> None:
        options = mqtt_request_response.ClientOptions(6, 2, 30)
        self.name = name
        self.shadows = iotshadow.IotShadowClientV2(mqtt, options)
        self.jobs = iotjobs.IotJobsClientV2(mqtt, options)

    def report(self, values: dict[str, Any]) -> None:
        state = iotshadow.ShadowState(reported=values)
        request = iotshadow.UpdateShadowRequest(thing_name=self.name, state=state)
        self.shadows.update_shadow(request).result()
        print("reported", values, flush=True)

    def follow_delta(self) -> None:
        request = iotshadow.GetShadowRequest(thing_name=self.name)
        if delta := self.shadows.get_shadow(request).result().state.delta:
            self.report(delta)

    def run_jobs(self) -> None:
        request = iotjobs.StartNextPendingJobExecutionRequest(thing_name=self.name)
        while job := self.jobs.start_next_pending_job_execution(request).result().execution:
            version = job.job_document.get("version")
            if version:
                self.report({"firmware": version})
            status = "SUCCEEDED" if version else "REJECTED"
            update = iotjobs.UpdateJobExecutionRequest(
                thing_name=self.name, job_id=job.job_id, status=status
            )
            self.jobs.update_job_execution(update).result()
            print("job", job.job_id, status, flush=True)

    def run(self) -> None:
        # The SDK's threads must not block. A new subscription also wakes the loop, because the
        # car may have missed events while it was offline.
        events: queue.Queue[object] = queue.Queue()
        options = ServiceStreamOptions(events.put, events.put)
        streams = [
            self.shadows.create_shadow_delta_updated_stream(
                iotshadow.ShadowDeltaUpdatedSubscriptionRequest(thing_name=self.name), options
            ),
            self.jobs.create_next_job_execution_changed_stream(
                iotjobs.NextJobExecutionChangedSubscriptionRequest(thing_name=self.name), options
            ),
        ]
        self.report({"locked": True})
        for stream in streams:
            stream.open()
        while True:
            events.get()
            self.follow_delta()
            self.run_jobs()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("thing")
    for option in ("--endpoint", "--ca", "--cert", "--key"):
        parser.add_argument(option, required=True)
    parser.add_argument("--port", type=int, default=8883)
    arguments = parser.parse_args()
    mqtt = mqtt5_client_builder.mtls_from_path(
        endpoint=arguments.endpoint,
        port=arguments.port,
        ca_filepath=arguments.ca,
        cert_filepath=arguments.cert,
        pri_key_filepath=arguments.key,
        client_id=arguments.thing,
    )
    car = Car(arguments.thing, mqtt)
    mqtt.start()
    car.run()


if __name__ == "__main__":
    main()
