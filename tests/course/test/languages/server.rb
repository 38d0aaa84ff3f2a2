require "json"
require "socket"

server = TCPServer.new("127.0.0.1", Integer(ARGV[0]))
loop do
  client = server.accept
  client.write("HTTP/1.0 200 OK\r\ncontent-type: text/plain\r\n\r\n", JSON.parse('["hello"]')[0])
  client.close_write
  client.read
rescue SystemCallError
  next
ensure
  client&.close
end
