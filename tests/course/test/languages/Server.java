import com.sun.net.httpserver.HttpServer;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.UUID;
import java.util.concurrent.Executors;
import java.util.logging.Logger;
import javax.crypto.Mac;

class Server {
    // Fetch the greeting with a call to this server, since a shop needs a client too.
    public static void main(String[] args) throws Exception {
        Logger.getGlobal().info(UUID.randomUUID() + " " + Mac.getInstance("HmacSHA256").getAlgorithm());
        var client = HttpClient.newHttpClient();
        var request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + args[0])).build();
        var server = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])), 16);
        server.setExecutor(Executors.newCachedThreadPool());
        server.createContext("/", exchange -> {
            exchange.getRequestBody().readAllBytes();
            byte[] text = exchange.getRequestMethod().equals("GET") ? "hello".getBytes()
                : client.sendAsync(request, HttpResponse.BodyHandlers.ofByteArray()).join().body();
            exchange.getResponseHeaders().set("content-type", "text/plain");
            exchange.sendResponseHeaders(200, text.length);
            exchange.getResponseBody().write(text);
            exchange.close();
        });
        server.start();
    }
}
