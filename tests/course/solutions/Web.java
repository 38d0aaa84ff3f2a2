import com.google.gson.Gson;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;

/** What the servers need: POST /package.Service/Method with JSON, and errors with a reason. */
public class Web {
    private static final Gson GSON = new Gson();

    interface Method {
        JsonObject call(JsonObject request, Headers headers);
    }

    /** An error for the caller. The code is a name such as "not_found", and the reason may be empty. */
    @SuppressWarnings("serial")
    static class Refusal extends RuntimeException {
        final String code;
        final String reason;

        Refusal(String code, String message, String reason) {
            super(message);
            this.code = code;
            this.reason = reason;
        }

        JsonObject body(String domain) {
            JsonObject info = object("type", "google.rpc.ErrorInfo", "debug", object("reason", reason, "domain", domain));
            return object("code", code, "message", getMessage(), "details", reason.isEmpty() ? List.of() : List.of(info));
        }
    }

    /** Make an object from names and values in turn. */
    static JsonObject object(Object... pairs) {
        JsonObject object = new JsonObject();
        for (int i = 0; i < pairs.length; i += 2) {
            object.add((String) pairs[i], GSON.toJsonTree(pairs[i + 1]));
        }
        return object;
    }

    /** Return a string field. JSON leaves out empty ones. */
    static String text(JsonObject object, String name) {
        return object.has(name) ? object.get(name).getAsString() : "";
    }

    /** Return a number field. JSON leaves out zeros, and quotes numbers of 64 bits. */
    static long number(JsonObject object, String name) {
        return object.has(name) ? object.get(name).getAsLong() : 0;
    }

    private static JsonObject parse(byte[] bytes) {
        return JsonParser.parseString(bytes.length == 0 ? "{}" : new String(bytes, StandardCharsets.UTF_8)).getAsJsonObject();
    }

    private static String reasonOf(JsonObject error) {
        var details = error.getAsJsonArray("details");
        var debug = details == null || details.size() == 0 ? null : details.get(0).getAsJsonObject().getAsJsonObject("debug");
        return debug == null ? "" : text(debug, "reason");
    }

    /** Call a server such as http://HOST:PORT, once. After "unavailable", a change may have been made. */
    static JsonObject call(String server, String method, JsonObject request, String token, int timeoutMs) {
        try {
            var connection = (HttpURLConnection) URI.create(server + "/" + method).toURL().openConnection();
            connection.setReadTimeout(timeoutMs);
            if (!token.isEmpty()) {
                connection.setRequestProperty("authorization", "Bearer " + token);
            }
            connection.setRequestProperty("content-type", "application/json");
            connection.setDoOutput(true);
            connection.getOutputStream().write(request.toString().getBytes(StandardCharsets.UTF_8));
            if (connection.getResponseCode() == 200) {
                return parse(connection.getInputStream().readAllBytes());
            }
            JsonObject error = parse(connection.getErrorStream().readAllBytes());
            throw new Refusal(text(error, "code"), text(error, "message"), reasonOf(error));
        } catch (IOException error) {
            throw new Refusal("unavailable", server + " gives no answer", "");
        }
    }

    private static void handle(HttpExchange exchange, String service, Map<String, Method> methods) throws IOException {
        String path = exchange.getRequestURI().getPath();
        byte[] request = exchange.getRequestBody().readAllBytes();
        Method method = path.startsWith("/" + service + "/") ? methods.get(path.substring(service.length() + 2)) : null;
        int status = 400;
        JsonObject reply;
        try {
            if (method == null) {
                throw new Refusal("unimplemented", "there is no " + path, "");
            }
            reply = method.call(parse(request), exchange.getRequestHeaders());
            status = 200;
        } catch (Refusal refusal) {
            reply = refusal.body(service.substring(0, Math.max(0, service.lastIndexOf('.'))));
        } catch (RuntimeException bug) { // HttpServer would close the connection, and print nothing.
            bug.printStackTrace();
            reply = new Refusal("internal", bug.toString(), "").body("");
        }
        byte[] body = reply.toString().getBytes(StandardCharsets.UTF_8);
        exchange.getResponseHeaders().set("content-type", "application/json");
        exchange.sendResponseHeaders(status, body.length);
        exchange.getResponseBody().write(body);
        exchange.close();
    }

    static void serve(int port, String service, Map<String, Method> methods) throws IOException {
        System.setProperty("sun.net.httpserver.nodelay", "true"); // Otherwise each call takes 40 ms.
        System.setProperty("sun.net.http.retryPost", "false"); // Otherwise call() may send a change twice.
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", port), 128);
        server.createContext("/", exchange -> handle(exchange, service, methods));
        server.setExecutor(Executors.newCachedThreadPool());
        server.start();
        System.out.println("listening on http://127.0.0.1:" + server.getAddress().getPort());
    }
}
