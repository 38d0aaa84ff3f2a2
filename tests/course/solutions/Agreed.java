import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;

/** One server of a class's cluster: Agreed NUMBER PORT PORT PORT. agreed.py describes the protocol. */
public class Agreed {
    private final TreeMap<byte[], JsonObject> entries = new TreeMap<>(Arrays::compareUnsigned);
    private final Map<String, String> stored = new HashMap<>();
    private final List<String> servers;
    private long revision;

    Agreed(List<String> servers) {
        this.servers = servers;
    }

    // -- the store

    static byte[] bytes(JsonObject object, String name) {
        return Base64.getDecoder().decode(Web.text(object, name));
    }

    static JsonArray list(JsonObject object, String name) {
        return object.has(name) ? object.getAsJsonArray(name) : new JsonArray();
    }

    List<byte[]> selected(JsonObject request) {
        byte[] key = bytes(request, "key");
        byte[] end = bytes(request, "end");
        boolean isOpen = Arrays.equals(end, new byte[] {0});
        return entries.tailMap(key).keySet().stream()
            .takeWhile(each -> end.length == 0 ? Arrays.equals(each, key) : isOpen || Arrays.compareUnsigned(each, end) < 0)
            .toList();
    }

    boolean holds(JsonObject compare) {
        JsonObject entry = entries.getOrDefault(bytes(compare, "key"), new JsonObject());
        int order = 0;
        if (compare.has("value")) {
            if (entry.size() == 0) {
                return false;
            }
            order = Arrays.compareUnsigned(bytes(entry, "value"), bytes(compare, "value"));
        }
        for (String name : List.of("createRevision", "modRevision", "version")) {
            order = compare.has(name) ? Long.compare(Web.number(entry, name), Web.number(compare, name)) : order;
        }
        return switch (Web.text(compare, "result")) {
            case "NOT_EQUAL" -> order != 0;
            case "LESS" -> order < 0;
            case "GREATER" -> order > 0;
            default -> order == 0;
        };
    }

    void write(byte[] key, JsonObject put) {
        JsonObject old = entries.remove(key);
        if (put != null) {
            entries.put(key, Web.object("key", put.get("key"), "value", Web.text(put, "value"), "modRevision", revision,
                "createRevision", old == null ? revision : Web.number(old, "createRevision"),
                "version", old == null ? 1 : Web.number(old, "version") + 1));
        }
    }

    JsonObject txn(JsonObject request) {
        boolean succeeded = true;
        for (JsonElement compare : list(request, "compares")) {
            succeeded &= holds(compare.getAsJsonObject());
        }
        var replies = new ArrayList<JsonObject>();
        var writes = new TreeMap<byte[], JsonObject>(Arrays::compareUnsigned); // null: delete
        for (JsonElement each : list(request, succeeded ? "then" : "otherwise")) {
            String kind = each.getAsJsonObject().keySet().iterator().next();
            JsonObject operation = each.getAsJsonObject().getAsJsonObject(kind);
            List<byte[]> keys = selected(operation);
            if (kind.equals("range")) {
                replies.add(Web.object(kind, Web.object("entries", keys.stream().map(entries::get).toList())));
            } else if (kind.equals("deleteRange")) {
                keys.forEach(key -> writes.put(key, null));
                replies.add(Web.object(kind, Web.object("deleted", keys.size())));
            } else {
                writes.put(bytes(operation, "key"), operation);
                replies.add(Web.object(kind, Web.object()));
            }
        }
        revision += writes.isEmpty() ? 0 : 1;
        writes.forEach(this::write);
        return Web.object("succeeded", succeeded, "replies", replies);
    }

    /** A single operation is a transaction without compares. */
    JsonObject alone(String kind, JsonObject request) {
        JsonObject reply = txn(Web.object("then", List.of(Web.object(kind, request))));
        return list(reply, "replies").get(0).getAsJsonObject().getAsJsonObject(kind);
    }

    JsonObject store(String key, JsonObject request) {
        stored.put(key, Web.text(request, "value"));
        revision++;
        return Web.object("key", key);
    }

    JsonObject load(String key) {
        if (!stored.containsKey(key)) {
            throw new Web.Refusal("not_found", "nothing is stored there", "");
        }
        return Web.object("value", stored.get(key));
    }

    // -- the protocol

    synchronized JsonObject run(JsonObject message) {
        JsonObject request = message.getAsJsonObject("request");
        JsonObject reply = switch (Web.text(message, "method")) {
            case "Range" -> alone("range", request);
            case "Put" -> alone("put", request);
            case "DeleteRange" -> alone("deleteRange", request);
            case "Store" -> store(Web.text(message, "key"), request);
            case "Load" -> load(Web.text(request, "key"));
            default -> txn(request);
        };
        reply.add("header", Web.object("revision", revision));
        return reply;
    }

    synchronized JsonObject decide(JsonObject message) {
        message.addProperty("key", UUID.randomUUID().toString().replace("-", ""));
        JsonObject reply = run(message);
        if (!List.of("Range", "Load").contains(Web.text(message, "method"))) {
            for (String server : servers.subList(1, servers.size())) {
                try {
                    Web.call(server, "kv.v1.Kv/Copy", message, "", 30_000);
                } catch (Web.Refusal refusal) {
                    System.out.println(refusal.getMessage());
                }
            }
        }
        return reply;
    }

    public static void main(String[] arguments) throws IOException {
        var self = new Agreed(Arrays.stream(arguments).skip(1).map(port -> "http://127.0.0.1:" + port).toList());
        var methods = new HashMap<String, Web.Method>();
        methods.put("Decide", (message, headers) -> self.decide(message));
        methods.put("Copy", (message, headers) -> self.run(message));
        for (String name : List.of("Range", "Put", "DeleteRange", "Txn", "Store", "Load")) {
            methods.put(name, (request, headers) ->
                Web.call(self.servers.get(0), "kv.v1.Kv/Decide", Web.object("method", name, "request", request), "", 30_000));
        }
        Web.serve(Integer.parseInt(arguments[Integer.parseInt(arguments[0])]), "kv.v1.Kv", methods);
    }
}
