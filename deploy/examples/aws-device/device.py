#!/usr/bin/env python3
"""A car written with the AWS IoT Device SDK.

It provisions itself, reports its state, follows deltas and runs jobs.
"""

import argparse
import json
import os
import pathlib
import queue
from typing import Any

from awscrt import mqtt_request_response  # type: ignore[import-not-found]
from awsiot import (  # type: ignore[import-not-found]
    ServiceStreamOptions,
    iotidentity,
    iotjobs,
    iotshadow,
    mqtt5_client_builder,
)

REQUEST_OPTIONS = mqtt_request_response.ClientOptions(6, 2, 30)


def create_client(arguments: argparse.Namespace, name: str, certificate: str, key: str) -> Any:
    return mqtt5_client_builder.mtls_from_bytes(
        endpoint=arguments.endpoint,
        port=arguments.port,
        ca_filepath=arguments.ca,
        cert_bytes=certificate.encode(),
        pri_key_bytes=key.encode(),
        client_id=name,
    )


def provision(arguments: argparse.Namespace) -> dict[str, str]:
    """Returns the car's own name, certificate and key, which it gets with the claim."""
    claim = arguments.claim_cert.read_text(), arguments.claim_key.read_text()
    mqtt = create_client(arguments, arguments.serial, *claim)
    identity = iotidentity.IotIdentityClientV2(mqtt, REQUEST_OPTIONS)
    mqtt.start()
    made = identity.create_keys_and_certificate(
        iotidentity.CreateKeysAndCertificateRequest()
    ).result()
    request = iotidentity.RegisterThingRequest(
        template_name=arguments.template,
        certificate_ownership_token=made.certificate_ownership_token,
        parameters={"SerialNumber": arguments.serial},
    )
    name = identity.register_thing(request).result().thing_name
    mqtt.stop()
    print("provisioned as", name, flush=True)
    return {"name": name, "certificate": made.certificate_pem, "key": made.private_key}


class Car:
    def __init__(self, name: str, mqtt: Any) -> None:
        self.name = name
        self.shadows = iotshadow.IotShadowClientV2(mqtt, REQUEST_OPTIONS)
        self.jobs = iotjobs.IotJobsClientV2(mqtt, REQUEST_OPTIONS)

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
            # A started job comes without its document while its guard fails.
            version = (job.job_document or {}).get("version")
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
    parser.add_argument("serial")
    for option in ("--endpoint", "--ca"):
        parser.add_argument(option, required=True)
    for option in ("--claim-cert", "--claim-key"):
        parser.add_argument(option, required=True, type=pathlib.Path)
    parser.add_argument("--port", type=int, default=8883)
    parser.add_argument("--template", default="car")
    arguments = parser.parse_args()
    saved = pathlib.Path(f"{arguments.serial}.json")
    if not saved.exists():
        os.umask(0o077)
        saved.write_text(json.dumps(provision(arguments)))
    own = json.loads(saved.read_text())
    mqtt = create_client(arguments, own["name"], own["certificate"], own["key"])
    car = Car(own["name"], mqtt)
    mqtt.start()
    car.run()


if __name__ == "__main__":
    main()
