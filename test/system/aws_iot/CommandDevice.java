// A device that runs one AWS IoT command with the Java SDK, and prints what happens.
// Arguments: PORT CA CERTIFICATE KEY THING

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import software.amazon.awssdk.crt.iot.MqttRequestResponseClientOptions;
import software.amazon.awssdk.crt.mqtt5.packets.ConnectPacket;
import software.amazon.awssdk.iot.AwsIotMqtt5ClientBuilder;
import software.amazon.awssdk.iot.V2ClientStreamOptions;
import software.amazon.awssdk.iot.iotcommands.IotCommandsV2Client;
import software.amazon.awssdk.iot.iotcommands.model.*;

public class CommandDevice {
  public static void main(String[] arguments) throws Exception {
    String thing = arguments[4];
    var mqtt =
        AwsIotMqtt5ClientBuilder.newDirectMqttBuilderWithMtlsFromPath(
                "localhost", arguments[2], arguments[3])
            .withPort(Long.valueOf(arguments[0]))
            .withCertificateAuthorityFromPath(null, arguments[1])
            .withConnectProperties(new ConnectPacket.ConnectPacketBuilder().withClientId(thing))
            .build();
    mqtt.start();
    var client =
        IotCommandsV2Client.newFromMqtt5(
            mqtt,
            MqttRequestResponseClientOptions.builder()
                .withMaxRequestResponseSubscriptions(4)
                .withMaxStreamingSubscriptions(2)
                .withOperationTimeoutSeconds(60)
                .build());

    var subscription = new CommandExecutionsSubscriptionRequest();
    subscription.deviceType = DeviceType.THING;
    subscription.deviceId = thing;
    var received = new CompletableFuture<CommandExecutionEvent>();
    var stream =
        client.createCommandExecutionsJsonPayloadStream(
            subscription,
            V2ClientStreamOptions.<CommandExecutionEvent>builder()
                .withStreamEventHandler(received::complete)
                .build());
    stream.open();
    var command = received.get(60, TimeUnit.SECONDS);
    System.out.println(command.executionId + " " + command.contentType);
    System.out.println(new String(command.payload));
    System.out.println(command.timeout);

    var update = new UpdateCommandExecutionRequest();
    update.deviceType = DeviceType.THING;
    update.deviceId = thing;
    update.executionId = command.executionId;
    update.statusReason = new StatusReason();
    update.statusReason.reasonCode = "DONE";
    for (var status : new String[] {"IN_PROGRESS", "SUCCEEDED", "FAILED"}) {
      update.status = CommandExecutionStatus.valueOf(status);
      try {
        System.out.println("accepted " + client.updateCommandExecution(update).get().executionId);
      } catch (ExecutionException failure) {
        var error = ((V2ErrorResponseException) failure.getCause()).getModeledError();
        System.out.println("rejected " + error.error);
      }
    }
    System.exit(0);
  }
}
