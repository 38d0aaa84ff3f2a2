import com.google.gson.JsonObject;
import com.sun.net.httpserver.Headers;
import java.io.IOException;
import java.util.Map;

/**
 * A server to start from, which answers only health checks:
 *
 * <pre>
 * javac -cp /usr/share/java/gson.jar *.java
 * java -cp /usr/share/java/gson.jar:. Server PORT
 * </pre>
 *
 * Copy this folder, name your service below, and add a method for each of its methods.
 */
public class Server {
    /** Each call has a thread of its own, so guard shared data with a lock. */
    static JsonObject check(JsonObject request, Headers headers) {
        System.out.println("Check " + request + " by " + headers.getFirst("authorization"));
        if (!Web.text(request, "service").isEmpty()) {
            throw new Web.Refusal("not_found", "there is no such service", "");
        }
        return Web.object("status", "SERVING");
    }

    public static void main(String[] arguments) throws IOException {
        Web.serve(Integer.parseInt(arguments[0]), "grpc.health.v1.Health", Map.of("Check", Server::check));
    }
}
