import java.net.{InetAddress, ServerSocket}

object Server {
  def main(args: Array[String]): Unit = {
    val server = new ServerSocket(args(0).toInt, 16, InetAddress.getLoopbackAddress)
    while (true) {
      val client = server.accept()
      scala.util.Try {
        client.getOutputStream.write("HTTP/1.0 200 OK\r\ncontent-type: text/plain\r\n\r\nhello".getBytes)
        client.shutdownOutput()
        while (client.getInputStream.read() >= 0) {}
      }
      client.close()
    }
  }
}
