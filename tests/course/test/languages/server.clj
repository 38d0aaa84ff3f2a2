(import '(java.net InetAddress ServerSocket))

(let [server (ServerSocket. (Integer/parseInt (first *command-line-args*)) 16 (InetAddress/getLoopbackAddress))]
  (while true
    (with-open [client (.accept server)]
      (try
        (.write (.getOutputStream client) (.getBytes "HTTP/1.0 200 OK\r\ncontent-type: text/plain\r\n\r\nhello"))
        (.shutdownOutput client)
        (slurp (.getInputStream client))
        (catch java.io.IOException _)))))
