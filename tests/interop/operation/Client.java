// gRPC for Java as a client; peers.py says how a client behaves.
//   java -Djdk.net.hosts.file=FILE Client LANE...
// FILE gives "localhost" the servers' addresses.
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.internal.JsonParser;
import io.grpc.stub.ClientCalls;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

public class Client implements MethodDescriptor.Marshaller<byte[]> {
    private static final CountDownLatch STOPS = new CountDownLatch(1);

    @Override
    public InputStream stream(byte[] bytes) {
        return new ByteArrayInputStream(bytes);
    }

    @Override
    public byte[] parse(InputStream in) {
        try {
            return in.readAllBytes();
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    private static void runLane(Channel channel, int number, String[] lane) throws Exception {
        byte[] request = Files.readAllBytes(Path.of(lane[1]));
        var method = MethodDescriptor.newBuilder(new Client(), new Client())
            .setFullMethodName(lane[0].substring(1)).setType(MethodDescriptor.MethodType.UNARY).build();
        do {
            var options = CallOptions.DEFAULT.withDeadlineAfter(Long.parseLong(lane[2]), TimeUnit.MILLISECONDS);
            try {
                byte[] reply = ClientCalls.blockingUnaryCall(channel, method, options, request);
                System.out.println(number + " 0 " + (reply.length == 3 ? (char) reply[2] : '-'));
            } catch (StatusRuntimeException error) {
                String text = (error.getMessage() + " " + error.getCause()).replace('\n', ' ');
                System.out.println(number + " " + error.getStatus().getCode().value() + " " + text);
            }
        } while (!STOPS.await(Long.parseLong(lane[3]), TimeUnit.MILLISECONDS));
    }

    @SuppressWarnings("unchecked")
    public static void main(String[] lanes) throws Exception {
        var builder = ManagedChannelBuilder.forTarget("dns:///localhost:" + System.getenv("PORT")).usePlaintext();
        if (System.getenv("CONFIG") != null) {
            builder.defaultServiceConfig((Map<String, ?>) JsonParser.parse(System.getenv("CONFIG"))).enableRetry();
        }
        Channel channel = builder.build();
        for (int i = 0; i < lanes.length; i++) {
            int number = i;
            new Thread(() -> {
                try {
                    runLane(channel, number, lanes[number].split(","));
                } catch (Exception error) {
                    throw new IllegalStateException(error);
                }
            }).start();
        }
        System.in.readAllBytes();
        STOPS.countDown();
    }
}
