import java.net.InetAddress
import java.net.ServerSocket

fun main(args: Array<String>) {
    val server = ServerSocket(args[0].toInt(), 16, InetAddress.getLoopbackAddress())
    while (true) runCatching {
        server.accept().use {
            it.getOutputStream().write("HTTP/1.0 200 OK\r\ncontent-type: text/plain\r\n\r\nhello".toByteArray())
            it.shutdownOutput()
            it.getInputStream().readBytes()
        }
    }
}
